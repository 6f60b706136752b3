#include "daemon/node/limits/limits.h"

#include <algorithm>
#include <functional>

#include "daemon/node/base/shared/next_range.h"

namespace torc::node {

Limits::Limits(Runtime& runtime, ClusterState& cluster, const DiskState& disk,
               const ExpiryClock& expiry, Replica& replica, Coordinator& coordinator)
    : runtime_(runtime),
      cluster_(cluster),
      disk_(disk),
      expiry_(expiry),
      replica_(replica),
      evictor_(runtime, cluster, expiry, coordinator, board_, reads_, [this] { timer_.wake(); }) {
  coordinator.context().on_cache_read = std::bind_front(&RecentReads::note, &reads_);
}

void Limits::on_view_changed(const ClusterView* before) {
  const ClusterView& view = *cluster_.view;
  const storage::DatabaseSet limited = view.limited_databases();
  if (limited.none() && running_.empty()) return;
  evictor_.on_view_changed();
  for (Database database = 0; before != nullptr && database < kDatabases; ++database) {
    if (limited[database] && before->last_flush(database) == view.last_flush(database)) continue;
    board_.forget(database);
    evictor_.forget(database);
  }
  if (limited.none()) {
    running_.cancel();
    listing_.cancel();
    replica_.on_limited_record = nullptr;
    return board_.judge(false);
  }
  if (before == nullptr || (limited & ~before->limited_databases()).any()) {
    listing_.cancel();
    is_ready_ = false;
    read_all_again();
  } else if ((view.caches() & ~before->caches()).any()) {
    listing_.cancel();
    read_all_again();
  }
  for (uint32_t partition = 0; before != nullptr && partition < view.partitions(); ++partition) {
    if (!contains(before->owners(partition), cluster_.self)) unlisted_.insert(partition);
  }
  tick_now();
  if (!running_.empty()) return;
  replica_.on_limited_record = std::bind_front(&Limits::on_record, this);
  running_.start(run());
}

void Limits::on_message(const pb::Envelope& message) {
  if (running_.empty()) return;
  if (message.has_read_report()) return reads_.on_report(message.read_report());
  if (board_.on_report({message.from()}, message.size_report())) tick_now();
  timer_.wake();
}

// A disk in doubt may lack keys.
bool Limits::is_able() const {
  return !is_stopped_ && !disk_.is_doubtful && cluster_.view->counts(cluster_.self);
}

void Limits::on_record(uint32_t partition, std::string_view key,
                       const storage::RecordView& record) {
  const Database database = storage::database_of(key);
  if (!cluster_.view->limited_databases()[database] || storage::is_internal(key)) return;
  note({key, partition, storage::KeySize::of(key, record)}, false);
  if (board_.has_drifted(database)) timer_.wake();
}

void Limits::note(SizedKey key, bool is_listed) {
  const ClusterView& view = *cluster_.view;
  if (!view.limited_databases()[storage::database_of(key.name)] ||
      key.size.flush < view.last_flush_of(key.name)) {
    return;
  }
  if (key.size.has_expired(expiry_.past_ms())) key.size.bytes = 0;
  board_.note(key);
  evictor_.note(key, is_listed);
}

// ---- Turns

void Limits::tick_now() {
  next_tick_ = {};
  timer_.wake();
}

Task<> Limits::run() {
  while (true) {
    const bool is_tick = runtime_.now.at >= next_tick_;
    if (is_tick) tick();
    // Turns come as often as a cache changes, so the reads are reported before it has turned over.
    reads_.send();
    evictor_.find_oldest();
    board_.judge(is_tick);
    if (is_able()) {
      const std::optional<uint32_t> wanted = evictor_.evict();
      if (listing_.empty() && wanted) unlisted_.insert(*wanted);
      if (listing_.empty() && !unlisted_.empty()) listing_.start(list_partitions());
    }
    co_await timer_.wait(next_tick_);
  }
}

void Limits::tick() {
  next_tick_ = runtime_.now.at + kTick;
  board_.recount(expiry_.past_ms(), is_able(), is_ready_);
  evictor_.on_tick();
  const bool is_pass_due =
      next_pass_ != kNever && (runtime_.now.at >= next_pass_ || board_.needs_reading());
  if (!is_pass_due || !is_able()) return;
  next_pass_ = kNever;
  pass_began_ = runtime_.now.at;
  for (uint32_t partition = 0; partition < cluster_.view->partitions(); ++partition)
    unlisted_.insert(partition);
}

// ---- Reading the store

Task<> Limits::list_partitions() {
  // The stores of which it was not told are on the disk by then.
  if (!is_ready_) co_await wait_for(runtime_, kTick);
  while (!unlisted_.empty() && is_able()) {
    const uint32_t partition = unlisted_.extract(unlisted_.begin()).value();
    if (contains(cluster_.view->owners(partition), cluster_.self)) co_await list(partition);
  }
  if (!unlisted_.empty() || next_pass_ != kNever) co_return;
  const Instant now = runtime_.now.at;
  next_pass_ = now + std::max<Duration>(kPassRestMin, kPassRestFactor * (now - pass_began_));
  is_ready_ = true;
  tick_now();
}

Task<> Limits::list(uint32_t partition) {
  constexpr uint32_t kRangeKeys = 4096;
  constexpr uint32_t kRangeBytes = 256 << 10;
  const Instant began = runtime_.now.at;
  evictor_.begin_listing(partition);
  // With a time, the read passes over the pages of collections.
  storage::ReadRange read{partition, 0, kRangeKeys, kRangeBytes, std::nullopt, 1};
  read.measured = cluster_.view->limited_databases();
  for (bool has_more = true; has_more;) {
    const storage::StorageResult result = co_await result_of(runtime_, read);
    if (result.status.code() == StatusCode::kBusy) {
      co_await wait_for(runtime_, kTick);
      continue;
    }
    if (!result.status.ok()) break;  // The next pass tries again.
    const auto& range = std::get<storage::ReadRangeResult>(result.value);
    for (auto size = range.sizes.begin(); const auto& entry : range.keys)
      note({entry.key, partition, *size++}, true);
    has_more = move_behind(range, read);
    if (!has_more) board_.on_read(partition, began);
    timer_.wake();
  }
  evictor_.end_listing(partition);
}

}  // namespace torc::node
