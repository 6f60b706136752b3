#include "daemon/node/coordinator/key_batch.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "daemon/node/coordinator/coordinator.h"

namespace torc::node {
namespace {

// A pipeline is cut before a key that is this much later than the first key to be answered.
constexpr Duration kCutAfter = std::chrono::milliseconds(250);

}  // namespace

size_t KeyBatch::keys_of_commands() const {
  if (commands.empty()) return 0;
  return std::ranges::max_element(commands, {}, &Command::row)->row + 1;
}

void KeyBatch::add_rows(storage::Wanted wanted) {
  const size_t keys = keys_of_commands();
  rows_.reserve(keys);
  run_.keys.reserve(keys);
  for (const Command& command : commands) {
    if (command.row == rows_.size()) add_row(command.key());
    rows_[command.row].wanted = wanted;
    rows_[command.row].may_retry |= !command.is_blind();
  }
  rounds_.terms.is_shared = keys > 1;
  watch_deadlines();
}

void KeyBatch::on_base(Row& /*row*/) {
  if (first_base_at_ != kNever) return;
  first_base_at_ = now();
  // check_slow_keys() runs only when the timer fires, and the rows may have set that for later.
  if (rows_.size() > 1) rounds_.wake_at(first_base_at_ + kCutAfter);
}

// If the old value was not read, the new one has come from the client, whose permit covers it.
size_t KeyBatch::needed_room_of(const Row& row) {
  return row.wanted == storage::Wanted::kWhole ? key_of(row).record.size() : 0;
}

void KeyBatch::on_setback(Row& row, News news) {
  if (!isolate(row)) return;
  if (news == News::kBusy) {
    carry_over(Mode::kWrite);
  } else if (news == News::kLarge && row.payer == Row::Payer::kClient) {
    answer(commands.front(), {LargeReply{row.lacked_bytes}});
    drop_commands();
  } else if (news == News::kLarge) {
    carry_over(mode);  // Alone in its batch, the row may wait for a permit.
  } else {
    assert(news == News::kFailed);
    fail(error_of(row));
  }
}

// ---- Cutting a pipeline

void KeyBatch::cut(size_t size) {
  if (size >= commands.size()) return;
  Batch::cut(size);
  if (!has_begun()) return;
  const size_t keys = keys_of_commands();
  rounds_.truncate(keys);
  run_.keys.resize(keys);
  coordinator_.leave_queues(*this, keys);
}

bool KeyBatch::isolate(const Row& row) {
  const size_t place = rounds_.index_of(row);
  const auto is_kept = [place](const Command& command) {
    return command.row < std::max<size_t>(place, 1);
  };
  cut(static_cast<size_t>(std::ranges::find_if_not(commands, is_kept) - commands.begin()));
  return place == 0;
}

void KeyBatch::carry_over(Mode next_mode) {
  if (rows_.size() > 1) isolate(rows_.front());
  Batch::carry_over(next_mode);
}

size_t KeyBatch::return_obstructed() {
  std::vector<Outcome>& outcomes = run_.outcomes;
  if (!rounds_.terms.is_shared) return outcomes.size();
  const auto size = static_cast<size_t>(std::ranges::find_if(outcomes, &Outcome::is_obstructed) -
                                        outcomes.begin());
  for (size_t i = size; i < outcomes.size(); ++i) answer(commands[i], std::move(outcomes[i]));
  return size;
}

// ---- Store

void KeyBatch::begin_storing() {
  next_on_key_.assign(commands.size() + rows_.size(), kNoCommand);
  for (auto i = static_cast<uint32_t>(commands.size()); i-- > 0;)
    next_on_key_[i] = std::exchange(next_on_key_[commands.size() + commands[i].row], i);
  stage_ = Stage::kStoring;
  rounds_.send_piggybacked();
  rounds_.terms.has_sent = true;
}

void KeyBatch::answer_row(Row& row) {
  for_each_on(row, [&](uint32_t i) { answer(commands[i], std::move(run_.outcomes[i])); });
  leave(row);
}

void KeyBatch::fail_row(Row& row, const ErrorReply& error) {
  for_each_on(row, [&](uint32_t i) { fail(commands[i], error); });
  leave(row);
}

void KeyBatch::retry_store(Row& row) {
  const KeyRun& key = key_of(row);
  Attempts next = std::exchange(attempts, {});
  next.tries += row.tries + 1;
  ++runtime_.metrics.stale_retries;
  if (!next.is_bound()) next.flush = key.flush;
  if (rounds_.terms.holds && rows_.size() > 1) {
    next.hold = row.ballot.hlc;
    next.holders = row.round.members(row.promised);
    next.keepers = row.round.members(row.promised & row.round.answered);
  }
  if (key.has_effect) next.sent.push_back({row.ballot.hlc, {}});
  std::vector<Command> on_key;
  for_each_on(row, [&](uint32_t i) {
    if (key.has_effect) next.sent.back().outcomes.push_back(std::move(run_.outcomes[i]));
    on_key.push_back(std::move(commands[i]));
    commands[i].is_answered = true;
  });
  move_on(on_key, mode, std::move(next));
  leave(row);
}

void KeyBatch::leave(Row& row) {
  rounds_.release(row);
  if (!queues.empty()) coordinator_.leave_queue(*this, rounds_.index_of(row));
}

// ---- Deadlines

void KeyBatch::on_timer_in_queue() {
  // A batch that has nothing ahead of it starts at the end of this turn.
  if (behind != 0) expire_waiting("earlier commands on the key took too long");
}

void KeyBatch::go_on_without_overdue() {
  // A store that was sent goes on for the other commands.
  if (attempts.is_bound() || stage_ == Stage::kStoring) return;
  // An ask on one key goes on too: if it began anew, the next deadline could end it again. But
  // commands that have joined since the ask may be blind writes, which need a later ballot.
  if (stage_ == Stage::kAsking && rows_.size() == 1 && !commands.back().has_joined) {
    std::erase_if(commands, std::mem_fn(&Command::is_answered));
  } else {
    carry_over(mode);
  }
}

void KeyBatch::check_slow_keys() {
  // If all keys of a pipeline are slow, they go through together.
  if (rows_.size() <= 1 || first_base_at_ == kNever) return;
  if (const Instant limit = first_base_at_ + kCutAfter; now() < limit)
    return rounds_.wake_at(limit);
  const auto late = std::ranges::find_if(rows_, &Row::is_open);
  if (late == rows_.end() || late == rows_.begin()) {
    // A pipeline of writes gives up its holds. Reads hold nothing, and so they go on.
    if (rounds_.terms.holds) carry_over(mode);
  } else if (now() >= extended_until()) {
    // A large value that is still on its way has extended the time, and is not fetched twice.
    isolate(*late);
  }
}

}  // namespace torc::node
