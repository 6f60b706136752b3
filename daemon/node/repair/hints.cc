#include "daemon/node/repair/hints.h"

#include <algorithm>
#include <utility>

#include "daemon/node/base/state/owners.h"

namespace torc::node {

std::string Hints::segment_name(NodeId member, uint64_t number) {
  return std::string(kIndexName) + "/" + member.to_string() + "/" + std::to_string(number);
}

Task<> Hints::run() {
  storage::ReadMeta read{{std::string(kIndexName)}};
  if (const auto result = co_await result_of(runtime_, std::move(read)); result.status.ok()) {
    const auto& stored = std::get<storage::ReadMetaResult>(result.value).values[0];
    if (pb::HintIndex index; stored && index.ParseFromString(*stored)) {
      for (const pb::HintLog& log : index.logs()) logs_[NodeId{log.member()}].stored = log;
    }
  }
  loaded_ = true;
  if (!logs_.empty()) look_after(kRetry);
  while (true) {
    co_await timer_.wait();
    for (auto at = logs_.begin(); at != logs_.end();) {
      const auto here = at++;
      auto& [member, log] = *here;
      const auto age = std::chrono::milliseconds(time_.best_time_ms() - log.stored.since_ms());
      log.stored.keys() > 0 && time_.is_sure() && age > kAgeMax ? drop(here) : flush(member, log);
    }
    for (auto& [member, log] : logs_) {
      const bool is_due = log.stored.next() > log.stored.first() && cluster_.is_live(member);
      if (!is_due || writing_ > 0 || std::exchange(log.is_replayed, true)) continue;
      log.replay = replay(member, log);
      log.replay.start();
    }
  }
}

void Hints::look_after(Duration delay) {
  if (!timer_.is_set()) timer_.wake_at(runtime_.now.at + delay);
}

// ---- what was missed ----

void Hints::missed(NodeId owner, const std::string& key) {
  Log& log = logs_[owner];
  // While the disk has not told what it holds, the rest is left to the Comparer.
  if (log.open_bytes >= 2 * kSegmentBytes || !log.open_keys.insert(key).second) return;
  log.open.add_keys(key);
  log.open_bytes += key.size() + sizeof(uint32_t);
  if (log.open_bytes >= kSegmentBytes) flush(owner, log);
  look_after(kFlushDelay);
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
  runtime_.submit(std::move(write), [this](const storage::StorageResult& result) {
    if (!result.status.ok()) comparer_.suspect_all();
    if (--writing_ == 0) look_after(Duration(0));
  });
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
  if (!logs_.empty()) look_after(kFlushDelay);
}

Task<> Hints::replay(NodeId member, Log& log) {
  storage::ReadMeta read{{segment_name(member, log.stored.first())}};
  const storage::StorageResult result = co_await result_of(runtime_, std::move(read));
  pb::HintSegment segment;
  bool is_healed = false;
  if (result.status.ok()) {
    const auto& stored = std::get<storage::ReadMetaResult>(result.value).values[0];
    if (stored && !segment.ParseFromString(*stored)) segment.Clear();
    is_healed = co_await heal(member, log.bucket, segment);
  }
  log.is_replayed = false;
  is_healed ? end_segment(member, log, segment) : look_after(kRetry);
}

Task<bool> Hints::heal(NodeId member, TokenBucket& bucket, const pb::HintSegment& segment) {
  Healer::Window heals(healer_, kReplayingMax);
  int left = segment.keys_size();
  for (; left > 0 && cluster_.is_live(member); --left) {
    if (bucket.free_at() > runtime_.now.at) co_await wait_until(runtime_, bucket.free_at());
    bucket.take(1, kReplayedPerSecond, runtime_.now.at);
    Command heal{.request = HealRequest{.key = segment.keys(left - 1), .member = member}};
    if (!co_await heals.add(std::move(heal))) break;
  }
  co_return co_await heals.join() && left == 0;
}

void Hints::end_segment(NodeId member, Log& log, const pb::HintSegment& segment) {
  pb::HintLog& stored = log.stored;
  const std::string name = segment_name(member, stored.first());
  stored.set_first(stored.first() + 1);
  stored.set_keys(stored.keys() - std::min<uint64_t>(stored.keys(), segment.keys().size()));
  stored.set_bytes(stored.bytes() - std::min<uint64_t>(stored.bytes(), segment.ByteSizeLong()));
  if (stored.first() == stored.next()) {
    stored.set_keys(0);
    stored.set_bytes(0);
  }
  store({.values = {}, .removed = {name}});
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
