#include "daemon/node/coordinator/transaction_batch.h"

#include <algorithm>
#include <cassert>
#include <utility>

namespace torc::node {

TransactionBatch::~TransactionBatch() {
  context_.transaction_bytes -= read_bytes_;
  context_.transaction_keys -= large_keys_;
}

// ---- Keys

bool TransactionBatch::add_new_keys() {
  const std::vector<NewKey> new_keys = find_new_keys();
  if (new_keys.empty()) return false;
  size_t name_bytes = 0;
  for (const Row& row : rows_) name_bytes += row.key.size();
  for (const NewKey& key : new_keys) name_bytes += key.name.size();
  if (!reserve_keys(rows_.size() + new_keys.size(), name_bytes)) return true;
  // The Coordinator has already added the time for keys that the transactions name.
  if (new_keys.size() >= Rounds::kOpenMax && !run_.unnamed.empty())
    more_time_ += new_keys.size() * kTimePerKey;
  merge_in(new_keys);
  on_keys_added();
  return true;
}

// The result is sorted, and has each key once. A key needs its value if any transaction does.
std::vector<TransactionBatch::NewKey> TransactionBatch::find_new_keys() const {
  std::vector<NewKey> keys;
  const auto add = [&](std::string_view name, bool needs_value) {
    if (!std::ranges::binary_search(rows_, name, {}, &Row::key))
      keys.push_back({name, needs_value});
  };
  for (const Command& command : commands) {
    for (const auto& key : command.transaction()->keys) add(key.name, key.needs_value);
  }
  for (const auto& unnamed : run_.unnamed) {
    for (const std::string& name : unnamed) add(name, true);
  }
  // The keys that one transaction names are sorted already.
  if (commands.size() > 1 || !run_.unnamed.empty()) {
    std::ranges::sort(keys, {},
                      [](const NewKey& key) { return std::pair(key.name, !key.needs_value); });
  }
  keys.erase(std::ranges::unique(keys, {}, &NewKey::name).begin(), keys.end());
  return keys;
}

bool TransactionBatch::reserve_keys(size_t keys, size_t name_bytes) {
  const size_t keys_max = runtime_.config.transaction_keys_max;
  if (keys > keys_max || name_bytes > TransactionRequest::kKeyBytesMax) {
    fail_alone({ErrorReply::kTooBig,
                "the transaction would use more than " + std::to_string(keys_max) + " keys" +
                    (keys_max < TransactionRequest::kKeysMax ? ", which is all that --memory allows"
                                                             : "") +
                    ", or " + std::to_string(TransactionRequest::kKeyBytesMax >> 20) +
                    " MiB of them"});
    return false;
  }
  // A name is in memory several times, so long names count as the keys that would take as much.
  constexpr size_t kNameBytesPerKey = 256;
  keys = std::clamp(name_bytes / kNameBytesPerKey, keys, keys_max);
  if (keys < Rounds::kOpenMax) return true;
  if (context_.transaction_keys - large_keys_ + keys > keys_max) {
    // The other large transactions will end, so this wait costs the commands no try and no time.
    const Instant until = now() + request_timeout(*context_.cluster.view);
    for (Command& command : commands) command.deadline = std::max(command.deadline, until);
    attempts.pause = kResendAfter;
    carry_over(mode);
    return false;
  }
  context_.transaction_keys += keys - std::exchange(large_keys_, keys);
  return true;
}

// The rows that are there keep their records and locks, so that the next run takes the same way.
void TransactionBatch::merge_in(std::span<const NewKey> new_keys) {
  std::vector<Row> rows = std::exchange(rows_, {});
  std::vector<KeyRun> keys = std::exchange(run_.keys, {});
  rows_.reserve(rows.size() + new_keys.size() + 1);  // The commit adds a row for its decision.
  run_.keys.reserve(rows_.capacity());
  // An intent has the old value too, so a transaction with locks needs all values.
  const bool needs_all_values = rounds_.terms.ballot != Ballot::kNone;
  for (size_t kept = 0, added = 0; kept < rows.size() || added < new_keys.size();) {
    if (added == new_keys.size() || (kept < rows.size() && rows[kept].key < new_keys[added].name)) {
      rows_.push_back(std::move(rows[kept]));
      run_.keys.push_back(std::move(keys[kept++]));
    } else {
      add_row(new_keys[added].name);
      Row& row = rows_.back();
      row.is_needed = new_keys[added++].needs_value;
      row.wanted =
          row.is_needed || needs_all_values ? storage::Wanted::kWhole : storage::Wanted::kHead;
    }
  }
}

bool TransactionBatch::have_same_keys() const {
  return commands.size() == 1 || std::ranges::all_of(commands, [this](const Command& command) {
           return command.transaction()->keys.size() == rows_.size();
         });
}

bool TransactionBatch::separate_from(Row& /*row*/) {
  if (have_same_keys()) return false;
  split();
  return true;
}

void TransactionBatch::on_setback(Row& row, News news) {
  if (news == News::kBusy) return carry_over(Mode::kWrite);
  assert(news == News::kFailed);
  if (!separate_from(row)) fail(error_of(row));
}

// ---- Memory

void TransactionBatch::on_base(Row& row) {
  constexpr size_t kBytesMax = TransactionRequest::kBytesMax;
  // From here on the record's bytes count in place of its permit.
  row.permit = {};
  row.granted = nullptr;
  const size_t bytes = key_of(row).base.record.size();
  more_time_ += 4 * carrying_time(bytes);
  if (!count_bytes(row, bytes)) return;
  if (needed_bytes_ > kBytesMax) {
    fail_alone(too_large_error("read", kBytesMax));
  } else if (read_bytes_ > 2 * kBytesMax) {
    fail_alone(too_large_error("read or replace", 2 * kBytesMax));
  } else if (must_wait_for_memory()) {
    try_again(kRetrySoon);
  }
}

bool TransactionBatch::count_bytes(Row& row, size_t bytes) {
  // The head of a record is torc's own, and does not count against the client's limit.
  constexpr size_t kHeadBytes = 128;
  bytes -= std::min(bytes, kHeadBytes);
  const size_t more = bytes - std::exchange(row.counted_bytes, bytes);
  read_bytes_ += more;
  needed_bytes_ += row.is_needed ? more : 0;
  context_.transaction_bytes += more;
  return bytes != 0;
}

bool TransactionBatch::must_wait_for_memory() const {
  constexpr size_t kSmallBatchBytesMax = 64 << 10;
  return read_bytes_ > kSmallBatchBytesMax && context_.transaction_bytes > read_bytes_ &&
         context_.transaction_bytes > 2 * TransactionRequest::kBytesMax;
}

void TransactionBatch::forget(Row& row) {
  Batch::forget(row);
  count_bytes(row, 0);
}

// ---- Deadlines

void TransactionBatch::on_timer_in_queue() {
  expire_waiting("other transactions have kept its keys busy");
}

void TransactionBatch::check_slow_keys() {
  if (stage_ != Stage::kAsking || have_same_keys()) return;
  if (const Instant limit = rounds_.began + kLeaseMax; now() < limit) {
    rounds_.wake_at(limit);
  } else {
    split();
  }
}

Instant TransactionBatch::runs_long_until() const {
  if (large_keys_ != 0) return now() + request_timeout(*context_.cluster.view);
  return Batch::runs_long_until();
}

Instant TransactionBatch::deadline_of(const Command& command) const {
  return std::max(command.deadline + more_time_, extended_until());
}

// Only the first tries extend the deadline, or a transaction that keeps failing would never end.
Instant TransactionBatch::deadline_in_next_batch(const Command& command, Mode next_mode,
                                                 const Attempts& next_attempts) const {
  constexpr uint32_t kExtendedTriesMax = 3;
  if (next_mode == mode && next_attempts.tries > kExtendedTriesMax) return command.deadline;
  return TransactionBatch::deadline_of(command);
}

}  // namespace torc::node
