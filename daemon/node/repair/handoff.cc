#include "daemon/node/repair/handoff.h"

#include <utility>

#include "storage/reconcile.h"
#include "storage/record.h"

namespace torc::node {

std::string Handoff::name_of(uint64_t number) {
  return std::string(kLogName) + "/" + std::to_string(number);
}

std::pair<std::string, std::string> Handoff::encode_log() const {
  return {std::string(kLogName), log_.SerializeAsString()};
}

void Handoff::start() {
  disk_.kept_hlc = kAnyAge;
  runtime_.submit(*this, kLog, storage::ReadMeta{{std::string(kLogName)}});
}

void Handoff::look_at(Instant time) {
  if (timer_ == 0) timer_ = runtime_.deadlines.set(time, *this, 0);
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
  runtime_.submit(*this, kNoted, storage::WriteMeta{.values = {encode_log()}});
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
  storing_.emplace(number, asker);
  note_write(write.key(), record.version, number);
  const uint64_t hlc = record.is_only_log() ? storage::oldest_hlc(record) : record.version.hlc;
  if (disk_.kept_hlc == 0 || hlc < disk_.kept_hlc) set_kept_hlc(hlc);
  runtime_.submit(*this, kNumbers + number,
                  storage::WriteMeta{{{name_of(number), std::move(entry)}, encode_log()}});
  return pb::OK;
}

void Handoff::tell(const Asker& asker, pb::ReplicaStatus status) {
  if (!asker.member) return;
  pb::Envelope message;
  pb::KeptReply& reply = *message.mutable_handoff_reply();
  reply.set_operation(asker.operation);
  reply.set_status(status);
  runtime_.send_to(asker.member, asker.address, Channel::kStream, message);
}

void Handoff::on_storage_done(uint64_t cookie, storage::StorageResult& result) {
  if (cookie >= kNumbers) {
    const uint64_t number = cookie - kNumbers;
    const auto stored = storing_.extract(number);
    // A write that failed may be there all the same; then it is handed over like the others.
    kept_.insert(number);
    if (!result.status.ok())
      std::erase_if(newest_, [&](const auto& of) { return of.second.number == number; });
    look_at(runtime_.now.at + kRetry);
    return tell(stored.mapped(), result.status.ok() ? pb::OK : pb::STORAGE_ERROR);
  }
  if (cookie == kNoted) return;  // whatever is left is handed over again
  const auto* read = std::get_if<storage::ReadMetaResult>(&result.value);
  if (cookie == kBatch) {
    if (!result.status.ok()) {
      reading_.clear();
      return look_at(runtime_.now.at + kRetry);
    }
    hand_over(*read);
    reading_.clear();
    return go_on();
  }
  if (!result.status.ok()) return look_at(runtime_.now.at + kRetry);
  if (read->values[0]) static_cast<void>(log_.ParseFromString(*read->values[0]));
  for (uint64_t number = log_.first(); number < log_.next(); ++number) kept_.insert(number);
  loaded_ = true;
  is_surveyed_ = kept_.empty();
  set_kept_hlc(kept_.empty() ? 0 : std::max(log_.kept_hlc(), kAnyAge));
  if (!kept_.empty()) look_at(runtime_.now.at + kRetry);
}

// ---- handing over ----

void Handoff::on_deadline(uint64_t /*cookie*/) {
  timer_ = 0;
  if (!loaded_) return start();
  if (kept_.empty() || !reading_.empty() || !running_.empty()) return;
  // Others could not tell that an old disk keeps what the owners have had long ago.
  if (is_leaving() && disk_.is_doubtful) return look_at(runtime_.now.at + kRetry);
  read_batch();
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

void Handoff::read_batch() {
  auto at = kept_.lower_bound(position_);
  if (at == kept_.begin()) at = kept_.end();
  storage::ReadMeta read;
  while (at != kept_.begin() && reading_.size() < kBatchMax) {
    reading_.push_back(*--at);
    read.names.push_back(name_of(*at));
  }
  position_ = reading_.back();
  runtime_.submit(*this, kBatch, std::move(read));
}

const Handoff::Newest& Handoff::note_write(const std::string& key, const storage::Version& version,
                                           uint64_t number) {
  Newest& newest = newest_[key];
  if (version >= newest.version) newest = {version, number};
  return newest;
}

void Handoff::hand_over(const storage::ReadMetaResult& read) {
  for (size_t i = 0; i < reading_.size(); ++i) {
    pb::KeptWrite write;
    const std::string entry = read.values[i].value_or(std::string());
    const bool is_whole = write.ParseFromString(entry);
    const auto record = storage::RecordView::parse(write.record());
    if (entry.empty() || !is_whole || !record ||
        (record->is_only_log() && storage::log_of(record->causal).updates.empty())) {
      remove(reading_[i], entry.size());
      continue;
    }
    // An older one could get a version above the newest one, also where it is passed on to.
    const Newest& newest = note_write(write.key(), record->version, reading_[i]);
    if (record->version < newest.version && !record->is_only_log()) {
      if (!storing_.contains(newest.number)) remove(reading_[i], entry.size());
      continue;
    }
    if (!is_surveyed_) continue;
    running_.emplace(reading_[i], entry.size());
    if (is_leaving()) {
      healer_.relay(*this, reading_[i], std::move(write));
      continue;
    }
    if (record->is_only_log()) {
      healer_.hand_off(*this, reading_[i],
                       CausalPutRequest{.key = write.key(),
                                        .values = {},
                                        .context = {},
                                        .is_oversize = true,
                                        .sent = std::string(record->causal),
                                        .is_stale = reading_[i] < log_.restored_until(),
                                        .kept_flush = record->flush});
      continue;
    }
    PutRequest request;
    request.key = write.key();
    request.value = record->value;
    request.tombstone = record->tombstone;
    request.kept_under = record->version;
    request.kept_flush = record->flush;
    if (reading_[i] >= log_.old_until())
      request.written_at_ms = storage::Hlc::to_ms(record->version.hlc);
    if (const uint64_t at = record->expires_at(); at != 0) {
      request.expires_at_ms = static_cast<int64_t>(at);
    }
    healer_.hand_off(*this, reading_[i], std::move(request));
  }
}

void Handoff::on_healed(uint64_t number, const Reply& reply) {
  const auto handed = running_.extract(number);
  const auto* failed = std::get_if<ErrorReply>(&reply);
  // The key is of the other kind, and stays so.
  const bool is_void = failed != nullptr && failed->code == ErrorReply::kWrongType;
  if (std::holds_alternative<PutReply>(reply) || is_void) remove(number, handed.mapped());
  go_on();
}

void Handoff::go_on() {
  if (!running_.empty()) return;
  if (!kept_.empty() && *kept_.begin() < position_) return read_batch();
  // The pass is over.
  position_ = 0;
  std::erase_if(newest_, [this](const auto& of) {
    return !kept_.contains(of.second.number) && !storing_.contains(of.second.number);
  });
  const bool has_helped = std::exchange(has_removed_, false) || !is_surveyed_;
  is_surveyed_ = true;
  if (!kept_.empty()) look_at(runtime_.now.at + (has_helped ? Duration(0) : kRetry));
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
  runtime_.submit(*this, kNoted,
                  storage::WriteMeta{.values = {encode_log()}, .removed = {name_of(number)}});
}

}  // namespace torc::node
