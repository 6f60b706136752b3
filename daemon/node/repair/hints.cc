#include "daemon/node/repair/hints.h"

#include <algorithm>
#include <utility>

#include "daemon/node/base/owners.h"

namespace torc::node {

std::string Hints::segment_name(NodeId member, uint64_t number) {
  return std::string(kIndexName) + "/" + member.to_string() + "/" + std::to_string(number);
}

void Hints::start() {
  runtime_.submit(*this, kIndex, storage::ReadMeta{{std::string(kIndexName)}});
}

void Hints::look_at(Instant time) {
  if (timer_ == 0) timer_ = runtime_.deadlines.set(time, *this, 0);
}

// ---- what was missed ----

void Hints::missed(NodeId owner, const std::string& key) {
  Log& log = logs_[owner];
  // While the disk has not told what it holds, the rest is left to the Comparer.
  if (log.open_bytes >= 2 * kSegmentBytes || !log.open_keys.insert(key).second) return;
  log.open.add_keys(key);
  log.open_bytes += key.size() + sizeof(uint32_t);
  if (log.open_bytes >= kSegmentBytes) flush(owner, log);
  look_at(runtime_.now.at + kFlushDelay);
}

void Hints::unanswered(uint32_t partition) {
  if (runtime_.now.at - unanswered_since_ > kUnansweredMax) {
    unanswered_since_ = runtime_.now.at;
    unanswered_before_ = std::exchange(unanswered_, PartitionSet(cluster_.view->partitions()));
  }
  unanswered_.insert(partition);
}

void Hints::on_peer_lost(const Address& peer) {
  for (const PartitionSet* set : {&unanswered_, &unanswered_before_}) {
    for (const uint32_t partition : set->partitions()) {
      const auto is_lost = [&](NodeId owner) { return cluster_.address_of(owner) == peer; };
      if (std::ranges::any_of(cluster_.view->owners(partition), is_lost)) {
        comparer_.suspect(partition);
      }
    }
  }
}

void Hints::flush(NodeId member, Log& log) {
  if (!loaded_ || log.open_bytes == 0) return;
  if (log.stored.bytes() + log.open_bytes > kLogBytesMax) return drop(logs_.find(member));
  if (log.stored.keys() == 0) log.stored.set_since_ms(time_.best_time_ms());
  log.stored.set_member(member.value);
  const std::string name = segment_name(member, log.stored.next());
  log.stored.set_next(log.stored.next() + 1);
  log.stored.set_keys(log.stored.keys() + static_cast<uint64_t>(log.open.keys_size()));
  log.stored.set_bytes(log.stored.bytes() + log.open_bytes);
  storage::WriteMeta write{{{name, log.open.SerializeAsString()}}};
  log.open.Clear();
  log.open_bytes = 0;
  log.open_keys.clear();
  store(std::move(write));
}

void Hints::store(storage::WriteMeta write) {
  pb::HintIndex index;
  for (const auto& [member, log] : logs_) {
    if (log.stored.next() > log.stored.first()) *index.add_logs() = log.stored;
  }
  write.values.emplace_back(std::string(kIndexName), index.SerializeAsString());
  ++writing_;
  runtime_.submit(*this, kWritten, std::move(write));
}

void Hints::drop(Logs::iterator at) {
  const auto& [member, log] = *at;
  storage::WriteMeta write;
  for (uint64_t number = log.stored.first(); number < log.stored.next(); ++number) {
    write.removed.push_back(segment_name(member, number));
  }
  for (uint32_t partition = 0; partition < cluster_.view->partitions(); ++partition) {
    if (contains(cluster_.view->owners(partition), member)) comparer_.suspect(partition);
  }
  logs_.erase(at);
  store(std::move(write));
}

// ---- the member is back ----

void Hints::on_view_changed() {
  const uint32_t partitions = cluster_.view->partitions();
  if (unanswered_.bytes().empty()) unanswered_ = unanswered_before_ = PartitionSet(partitions);
  for (auto at = logs_.begin(); at != logs_.end();) {
    const auto here = at++;
    if (loaded_ && !cluster_.view->counts(here->first)) drop(here);
  }
}

void Hints::on_liveness_changed() {
  if (!logs_.empty()) look_at(runtime_.now.at + kFlushDelay);
}

void Hints::on_deadline(uint64_t /*cookie*/) {
  timer_ = 0;
  if (!loaded_) return look_at(runtime_.now.at + kRetry);
  const int64_t age_max = std::chrono::duration_cast<std::chrono::milliseconds>(kAgeMax).count();
  for (auto at = logs_.begin(); at != logs_.end();) {
    const auto here = at++;
    auto& [member, log] = *here;
    if (log.stored.keys() > 0 && time_.is_sure() &&
        time_.best_time_ms() - log.stored.since_ms() > age_max) {
      drop(here);
      continue;
    }
    flush(member, log);
  }
  for (auto& [member, log] : logs_) replay(member, log);
}

void Hints::replay(NodeId member, Log& log) {
  if (log.stored.next() == log.stored.first() || !cluster_.is_live(member)) {
    return;
  }
  if (log.replaying.empty() && log.running == 0) {
    if (writing_ > 0) return;
    if (!std::exchange(log.reading, true)) {
      reading_.push_back(member);
      runtime_.submit(*this, kSegment,
                      storage::ReadMeta{{segment_name(member, log.stored.first())}});
    }
    return;
  }
  while (!log.replaying.empty() && log.running < kReplayingMax) {
    if (log.bucket.free_at() > runtime_.now.at) return look_at(log.bucket.free_at());
    log.bucket.take(1, kReplayedPerSecond, runtime_.now.at);
    ++log.running;
    healer_.heal(*this, member.value, {.key = log.replaying.back(), .member = member});
    log.replaying.pop_back();
  }
}

void Hints::on_healed(uint64_t cookie, const Reply& reply) {
  const auto at = logs_.find(NodeId{cookie});
  if (at == logs_.end() || at->second.running == 0) return;
  Log& log = at->second;
  --log.running;
  if (std::holds_alternative<ErrorReply>(reply)) {
    // The segment is read again, later.
    log.replaying.clear();
    log.failed = true;
    return look_at(runtime_.now.at + kRetry);
  }
  if (!log.replaying.empty() || log.running > 0) return replay(at->first, log);
  if (std::exchange(log.failed, false)) return look_at(runtime_.now.at + kRetry);
  end_segment(at->first, log);
}

void Hints::end_segment(NodeId member, Log& log) {
  const std::string name = segment_name(member, log.stored.first());
  log.stored.set_first(log.stored.first() + 1);
  log.stored.set_keys(log.stored.keys() - std::min(log.stored.keys(), log.segment_keys));
  log.stored.set_bytes(log.stored.bytes() - std::min(log.stored.bytes(), log.segment_bytes));
  if (log.stored.first() == log.stored.next()) {
    log.stored.set_keys(0);
    log.stored.set_bytes(0);
  }
  store({.values = {}, .removed = {name}});
  replay(member, log);
}

void Hints::on_storage_done(uint64_t cookie, storage::StorageResult& result) {
  if (cookie == kWritten) {
    if (!result.status.ok()) comparer_.suspect_all();
    if (--writing_ == 0) look_at(runtime_.now.at);
    return;
  }
  const auto* read = std::get_if<storage::ReadMetaResult>(&result.value);
  if (cookie == kIndex) {
    loaded_ = true;
    pb::HintIndex index;
    if (result.status.ok() && read->values[0] && index.ParseFromString(*read->values[0])) {
      for (const pb::HintLog& log : index.logs()) logs_[NodeId{log.member()}].stored = log;
    }
    if (!logs_.empty()) look_at(runtime_.now.at + kRetry);
    return;
  }
  const NodeId member = reading_.front();
  reading_.erase(reading_.begin());
  const auto at = logs_.find(member);
  if (at == logs_.end() || !at->second.reading) return;
  Log& log = at->second;
  log.reading = false;
  if (!result.status.ok()) return look_at(runtime_.now.at + kRetry);
  pb::HintSegment segment;
  if (read->values[0] && !segment.ParseFromString(*read->values[0])) segment.Clear();
  log.replaying.assign(segment.keys().begin(), segment.keys().end());
  log.segment_keys = log.replaying.size();
  log.segment_bytes = segment.ByteSizeLong();
  if (log.replaying.empty()) return end_segment(member, log);
  replay(member, log);
}

uint64_t Hints::keys() const {
  uint64_t keys = 0;
  for (const auto& [member, log] : logs_) {
    keys += log.stored.keys() + static_cast<uint64_t>(log.open.keys_size());
  }
  return keys;
}

uint64_t Hints::bytes() const {
  uint64_t bytes = 0;
  for (const auto& [member, log] : logs_) bytes += log.stored.bytes() + log.open_bytes;
  return bytes;
}

}  // namespace torc::node
