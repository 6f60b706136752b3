#include "daemon/node/repair/handoff.h"

#include <utility>

#include "storage/records/reconcile.h"
#include "storage/records/record.h"

namespace torc::node {

std::string Handoff::name_of(uint64_t number) {
  return std::string(kLogName) + "/" + std::to_string(number);
}

std::pair<std::string, std::string> Handoff::encode_log() const {
  return {std::string(kLogName), log_.SerializeAsString()};
}

Task<> Handoff::load() {
  disk_.kept_hlc = kAnyAge;
  const storage::ReadMeta read{{std::string(kLogName)}};
  storage::StorageResult result = co_await result_of(runtime_, read);
  while (!result.status.ok()) {
    co_await wait_for(runtime_, kRetry);
    result = co_await result_of(runtime_, read);
  }
  if (const auto& stored = std::get<storage::ReadMetaResult>(result.value).values[0])
    static_cast<void>(log_.ParseFromString(*stored));
  for (uint64_t number = log_.first(); number < log_.next(); ++number) kept_.insert(number);
  loaded_ = true;
  is_surveyed_ = kept_.empty();
  set_kept_hlc(kept_.empty() ? 0 : std::max(log_.kept_hlc(), kAnyAge));
  passes_.start(make_passes());
}

void Handoff::set_kept_hlc(uint64_t hlc) {
  log_.set_kept_hlc(hlc);
  disk_.kept_hlc = hlc;
}

void Handoff::follow_up() {
  const bool is_restored = disk_.has_lost_writes;
  if (kept_.empty() || (is_restored ? log_.restored_until() : log_.old_until()) == log_.next())
    return;
  if (!is_restored && !cluster_.named_in_topology(cluster_.self)->out()) return;
  if (is_restored) log_.set_restored_until(log_.next());
  log_.set_old_until(log_.next());
  runtime_.submit(storage::WriteMeta{.values = {encode_log()}});
}

// ---- keeping ----

void Handoff::on_message(const pb::Envelope& message) {
  const pb::KeptWrite& write = message.handoff();
  const Asker asker{write.operation(), {message.from()}, Address::from_bytes(message.sender())};
  const auto record = storage::RecordView::parse(write.record());
  const bool is_sound = record && record->version &&
                        storage::plain_name(write.key()).size() <= kKeyBytesMax &&
                        write.record().size() <= kRecordBytesMax;
  if (is_sound) runtime_.observe(storage::newest_hlc(*record));
  const pb::ReplicaStatus status = is_sound ? keep(write, *record, asker) : pb::STORAGE_ERROR;
  if (status != pb::OK) tell(asker, status);
}

void Handoff::keep_own(uint32_t partition, const std::string& key, const std::string& record) {
  pb::KeptWrite write;
  write.set_partition(partition);
  write.set_key(key);
  write.set_record(record);
  keep(write, *storage::RecordView::parse(record), {});
}

pb::ReplicaStatus Handoff::keep(const pb::KeptWrite& write, const storage::RecordView& record,
                                const Asker& asker) {
  if (disk_.is_disk_low) return pb::DISK_FULL;
  if (!loaded_ || dismissed_at_) return pb::BUSY;
  std::string entry = write.SerializeAsString();
  if (log_.bytes() + entry.size() > kBytesMax) return pb::DISK_FULL;
  const uint64_t number = log_.next();
  log_.set_next(number + 1);
  log_.set_bytes(log_.bytes() + entry.size());
  note_write(write.key(), record.version, number);
  const uint64_t hlc = record.is_only_log() ? storage::oldest_hlc(record) : record.version.hlc;
  if (disk_.kept_hlc == 0 || hlc < disk_.kept_hlc) set_kept_hlc(hlc);
  tasks_.start(store(number, std::move(entry), asker));
  return pb::OK;
}

Task<> Handoff::store(uint64_t number, std::string entry, Asker asker) {
  storage::WriteMeta write{{{name_of(number), std::move(entry)}, encode_log()}};
  storing_.insert(number);
  const bool is_stored = (co_await result_of(runtime_, std::move(write))).status.ok();
  storing_.erase(number);
  // A write that failed may be there all the same; then it is handed over like the others.
  kept_.insert(number);
  if (!is_stored)
    std::erase_if(newest_, [&](const auto& of) { return of.second.number == number; });
  if (passes_.empty()) passes_.start(make_passes());
  tell(asker, is_stored ? pb::OK : pb::STORAGE_ERROR);
}

void Handoff::tell(const Asker& asker, pb::ReplicaStatus status) {
  if (!asker.member) return;
  pb::Envelope message;
  pb::KeptReply& reply = *message.mutable_handoff_reply();
  reply.set_operation(asker.operation);
  reply.set_status(status);
  runtime_.send_to(asker.member, asker.address, Channel::kStream, message);
}

// ---- handing over ----

Task<> Handoff::make_passes() {
  uint64_t position = 0;
  for (Duration pause = kRetry; !kept_.empty();) {
    co_await wait_for(runtime_, std::exchange(pause, kRetry));
    // Others could not tell that an old disk keeps what the owners have had long ago.
    if (is_leaving() && disk_.is_doubtful) continue;
    bool is_read = true;
    do {
      is_read = co_await hand_over_batch(position);
    } while (is_read && !kept_.empty() && *kept_.begin() < position);
    if (!is_read) continue;
    position = 0;
    std::erase_if(newest_, [this](const auto& of) {
      return !kept_.contains(of.second.number) && !storing_.contains(of.second.number);
    });
    const bool has_helped = std::exchange(has_removed_, false) || !is_surveyed_;
    is_surveyed_ = true;
    if (has_helped) pause = Duration(0);
  }
}

bool Handoff::is_leaving() const {
  return dismissed_at_ || cluster_.named_in_topology(cluster_.self)->role() == pb::LEAVING;
}

bool Handoff::finish() {
  const Instant now = runtime_.now.at;
  if (!dismissed_at_) dismissed_at_ = now;
  const bool is_done = loaded_ && kept_.empty() && storing_.empty();
  const bool is_stuck = !is_done && now - *dismissed_at_ >= kRelayMax;
  runtime_.conditions.set(Symptom::kHandoffStuck, is_stuck);
  return is_done || disk_.is_doubtful;
}

Task<bool> Handoff::hand_over_batch(uint64_t& position) {
  auto at = kept_.lower_bound(position);
  if (at == kept_.begin()) at = kept_.end();
  std::vector<uint64_t> numbers;
  storage::ReadMeta read;
  while (at != kept_.begin() && numbers.size() < kBatchMax) {
    numbers.push_back(*--at);
    read.names.push_back(name_of(*at));
  }
  position = numbers.back();
  storage::StorageResult result = co_await result_of(runtime_, std::move(read));
  if (!result.status.ok()) co_return false;
  auto& entries = std::get<storage::ReadMetaResult>(result.value).values;
  TaskGroup handing(runtime_);
  for (size_t i = 0; i < numbers.size(); ++i)
    handing.start(hand_over(numbers[i], std::move(entries[i]).value_or("")));
  co_await handing.join();
  co_return true;
}

const Handoff::Newest& Handoff::note_write(const std::string& key, const storage::Version& version,
                                           uint64_t number) {
  Newest& newest = newest_[key];
  if (version >= newest.version) newest = {version, number};
  return newest;
}

Task<> Handoff::hand_over(uint64_t number, std::string entry) {
  pb::KeptWrite write;
  const size_t bytes = entry.size();
  const bool is_whole = write.ParseFromString(std::exchange(entry, {}));
  const auto record = storage::RecordView::parse(write.record());
  if (bytes == 0 || !is_whole || !record ||
      (record->is_only_log() && storage::log_of(record->causal).updates.empty())) {
    co_return remove(number, bytes);
  }
  // An older one could get a version above the newest one, also where it is passed on to.
  const Newest newest = note_write(write.key(), record->version, number);
  if (record->version < newest.version && !record->is_only_log()) {
    if (!storing_.contains(newest.number)) remove(number, bytes);
    co_return;
  }
  if (!is_surveyed_) co_return;
  Task<Reply> handing = is_leaving() ? healer_.relay(std::move(write))
                                     : healer_.hand_off(request_for(number, write.key(), *record));
  write = pb::KeptWrite();  // the request has a copy
  const Reply reply = co_await handing;
  const auto* const failed = std::get_if<ErrorReply>(&reply);
  // The key is of the other kind, and stays so.
  const bool is_void = failed != nullptr && failed->code == ErrorReply::kWrongType;
  if (std::holds_alternative<PutReply>(reply) || is_void) remove(number, bytes);
}

Request Handoff::request_for(uint64_t number, const std::string& key,
                             const storage::RecordView& record) const {
  if (record.is_only_log()) {
    return CausalPutRequest{.key = key,
                            .values = {},
                            .context = {},
                            .is_oversize = true,
                            .sent = std::string(record.causal),
                            .is_stale = number < log_.restored_until(),
                            .kept_flush = record.flush};
  }
  PutRequest request;
  request.key = key;
  request.value = record.value;
  request.tombstone = record.tombstone;
  request.kept_under = record.version;
  request.kept_flush = record.flush;
  if (number >= log_.old_until()) request.written_at_ms = storage::Hlc::to_ms(record.version.hlc);
  if (record.expires_at() != 0) request.expires_at_ms = static_cast<int64_t>(record.expires_at());
  return request;
}

void Handoff::remove(uint64_t number, size_t bytes) {
  kept_.erase(number);
  has_removed_ = true;
  log_.set_bytes(log_.bytes() - std::min<uint64_t>(log_.bytes(), bytes));
  if (kept_.empty() && storing_.empty()) {
    log_.set_bytes(0);
    set_kept_hlc(0);
  }
  log_.set_first(kept_.empty() ? log_.next() - storing_.size() : *kept_.begin());
  // If this fails, the write is handed over again.
  runtime_.submit(storage::WriteMeta{.values = {encode_log()}, .removed = {name_of(number)}});
}

}  // namespace torc::node
