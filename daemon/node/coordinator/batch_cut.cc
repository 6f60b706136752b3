// How commands leave a Batch: with an answer, for another batch, or at their deadline.
#include <algorithm>
#include <cassert>
#include <utility>

#include "daemon/node/coordinator/coordinator.h"
#include "daemon/node/time/clock_alarms.h"

namespace torc::node {
namespace {

// A commit that begins at the last moment would leave the outcome unknown.
constexpr Duration kCommitTimeMin = std::chrono::milliseconds(200);
constexpr uint32_t kExtendedTriesMax = 3;

Command as_transaction(Command& command) {
  auto& single = std::get<StepsRequest>(command.request);
  auto request = std::make_shared<TransactionRequest>();
  request->level = single.level;
  request->withdrawal = single.withdrawal;
  request->command.mutable_steps()->Swap(single.command.mutable_steps());
  request->command.set_returned_bytes_max(single.command.returned_bytes_max());
  request->command.set_lists_used_keys(single.command.lists_used_keys());
  request->keys.push_back({std::move(single.key), true, std::move(single.command)});
  return {command.id, command.deadline, SharedTransaction{std::move(request)}};
}

}  // namespace

// ---- With an answer

void Batch::answer(Command& command, Outcome&& outcome) {
  if (outcome.events != nullptr) runtime_.key_events.push_back(std::move(outcome.events));
  if (command.is_answered) return;
  coordinator_.on_answered(command);
  if (outcome.needs_keys) {
    command.deadline = std::max(command.deadline, extended_until());
    return coordinator_.run(as_transaction(command));
  }
  if (!outcome.reply) return runtime_.reply(command.id, returned(command));
  if (is_heal()) return runtime_.reply(command.id, *std::move(outcome.reply));
  const bool is_strict = std::holds_alternative<ErrorReply>(*outcome.reply) &&
                         exceeds_majority(command.level(), *context_.cluster.view);
  runtime_.answer(command.id, *std::move(outcome.reply), command.deadline, is_strict);
}

void Batch::answer_all() {
  for (size_t i = 0; i < commands.size(); ++i) answer(commands[i], std::move(run_.outcomes[i]));
  drop_commands();
}

void Batch::fail(Command& command, const ErrorReply& error) {
  const auto* const causal = command.as<CausalPutRequest>();
  const bool has_sent = !past.sent.empty() || (causal != nullptr && !causal->sent.empty()) ||
                        (stage_ == Stage::kStoring && run_.keys[command.row].has_effect &&
                         !rows_[command.row].round.has_found_no_room());
  const bool may_have_happened = has_sent && command.as<RecordRequest>() == nullptr;
  answer(command,
         {may_have_happened ? ErrorReply{ErrorReply::kTimeout, "outcome unknown: " + error.message}
                            : error});
}

void Batch::fail(Row& row, const ErrorReply& error) {
  for_each_on(row, [&](uint32_t i) { fail(commands[i], error); });
  leave(row);
}

void Batch::fail(const ErrorReply& error) {
  for (Command& command : commands) fail(command, error);
  drop_commands();
}

void Batch::fail_alone(const ErrorReply& error) {
  commands.size() == 1 || past.is_bound() ? fail(error) : split();
}

void Batch::leave(Row& row) {
  rounds_.release(row);
  if (!lines.empty()) coordinator_.leave_line(*this, rounds_.index_of(row));
}

void Batch::drop_commands() {
  assert(std::ranges::all_of(commands, &Command::is_answered));
  commands.clear();
  coordinator_.leave_lines(*this, 0);
  if (stage_ < Stage::kIntending) return rounds_.truncate(0);
  // Its intents are still to be resolved.
  for (Row& row : stage_ == Stage::kIntending ? std::span(rows_) : std::span<Row>())
    rounds_.close(row);
}

void Batch::end() {
  stage_ = Stage::kEnded;
  rounds_.truncate(0);
  coordinator_.on_ended(*this);
}

// ---- For another batch

void Batch::give_up_commands() {
  commands.clear();
  drop_commands();
  end();
}

// The rest of a pipeline comes again from its session, and so has a deadline of its own.
void Batch::move_on(std::span<Command> leaving, Mode next_mode, Past next_past) {
  std::vector<Command> going;
  for (Command& command : leaving) {
    const bool follows = !going.empty() && going.back().place + 1 == command.place &&
                         connection_of(going.back().id) == connection_of(command.id);
    if (command.place != 0 && !follows && !next_past.is_bound()) answer(command, {});
    if (command.is_answered && !next_past.is_bound()) continue;
    // Not for each try of a transaction, which would never end.
    if (!is_transaction_ || next_mode != mode || next_past.tries <= kExtendedTriesMax)
      command.deadline = std::max(command.deadline + more_time_, extended_until());
    command.has_joined = false;
    const bool was_answered = std::exchange(command.is_answered, true);  // here
    going.emplace_back(std::move(command)).is_answered = was_answered;
  }
  if (!going.empty()) coordinator_.enter(std::move(going), next_mode, std::move(next_past), this);
}

void Batch::cut(size_t size) {
  if (size >= commands.size()) return;
  move_on(std::span(commands).subspan(size), mode, {});
  commands.erase(commands.begin() + static_cast<std::ptrdiff_t>(size), commands.end());
  if (is_transaction_ || !has_begun()) return;
  // Rows stand in the order of their first commands.
  const size_t keys =
      size == 0 ? 0 : std::ranges::max_element(commands, {}, &Command::row)->row + 1;
  rounds_.truncate(keys);
  run_.keys.resize(keys);
  coordinator_.leave_lines(*this, keys);
}

bool Batch::isolate(const Row& row) {
  if (is_transaction_) return true;
  const size_t index = rounds_.index_of(row);
  const auto is_kept = [index](const Command& command) {
    return command.row < std::max<size_t>(index, 1);
  };
  cut(static_cast<size_t>(std::ranges::find_if_not(commands, is_kept) - commands.begin()));
  return index == 0;
}

void Batch::carry_over(Mode next_mode) {
  if (!is_transaction_ && rows_.size() > 1) isolate(rows_.front());
  move_on(commands, next_mode, std::move(past));
  drop_commands();
}

void Batch::try_again(Duration pause) {
  ++past.tries;
  ++runtime_.metrics.stale_retries;
  past.pause = pause;
  carry_over(mode);
}

void Batch::store_again(Row& row) {
  const KeyRun& key = key_of(row);
  Past next = std::move(past);
  next.tries += row.tries + 1;
  ++runtime_.metrics.stale_retries;
  if (!next.is_bound()) next.flush = key.flush;
  if (rounds_.terms.holds && rows_.size() > 1) {
    next.hold = row.ballot.hlc;
    next.holders = row.round.members(row.promised);
    next.keepers = row.round.members(row.promised & row.round.answered);
  }
  if (key.has_effect) next.sent.push_back({row.ballot.hlc, {}});
  std::vector<Command> own;
  for_each_on(row, [&](uint32_t i) {
    if (key.has_effect) next.sent.back().outcomes.push_back(std::move(run_.outcomes[i]));
    own.push_back(std::move(commands[i]));
    commands[i].is_answered = true;
  });
  past = {};
  move_on(own, mode, std::move(next));
  leave(row);
}

void Batch::split() {
  // The last first, since each takes the place right behind this batch.
  for (size_t i = commands.size(); i-- > 0;) {
    Command& command = commands[i];
    command.sharing = command.sharing == Command::Sharing::kAny ? Command::Sharing::kSameKeys
                                                                : Command::Sharing::kNone;
    move_on({&command, 1}, mode, {.lacked_time = past.lacked_time});
  }
  drop_commands();
}

// Whether each command has all the keys.
bool Batch::are_alike() const {
  return !is_transaction_ || commands.size() == 1 ||
         std::ranges::all_of(commands, [this](const Command& command) {
           return command.transaction()->keys.size() == rows_.size();
         });
}

// ---- At their deadline

void Batch::wait() {
  rounds_.wake_at(last_begin_of(*std::ranges::min_element(commands, {}, &Command::deadline)));
}

// The task waits, so it can be replaced.
void Batch::on_wake() {
  if (stage_ == Stage::kEnded) return;
  const Stage stage = stage_;
  const bool had_commands = !commands.empty();
  rounds_.terms.runs_long = runs_long_until() > now();
  if (stage == Stage::kWaiting) {
    if (behind == 0 && !is_transaction_) return;
    const Instant until = coordinator_.runs_long_before(*this);
    for (Command& command : commands) {
      command.deadline = std::max(command.deadline, until);
      if (now() < last_begin_of(command)) continue;
      fail(command,
           {ErrorReply::kUnavailable,
            is_transaction_ ? "nothing has happened: other transactions have kept its keys busy"
                            : "nothing has happened: earlier commands on the key took too long"});
    }
    std::erase_if(commands, std::mem_fn(&Command::is_answered));
    commands.empty() ? drop_commands() : wait();
  } else if (stage == Stage::kStaging) {
    const Command& first = *std::ranges::min_element(commands, {}, &Command::deadline);
    if (now() >= deadline_of(first)) stop_staging(overdue_error(first));
    rounds_.wake_at(deadline_of(first));
  } else if (!drop_overdue() && stage <= Stage::kRunning) {
    look_at_late_keys();
  }
  if (stage == Stage::kResolving) {
    const Instant until = std::max(resolving_until_, extended_until());
    if (!commands.empty() || now() < until)
      return rounds_.wake_at(std::max(until, now() + kRetrySoon));
  } else if (!commands.empty() || !had_commands) {
    return;
  }
  task_ = stage == Stage::kIntending ? abort() : Task<>();
  execution_.reset();
  stage == Stage::kIntending ? task_.start() : end();
}

Task<> Batch::abort() {
  co_await finish();
  end();
}

// True: there were some.
bool Batch::drop_overdue() {
  bool has_dropped = false;
  Instant next = kNever;
  for (Command& command : commands) {
    if (command.is_answered) continue;
    if (now() < deadline_of(command)) {
      next = std::min(next, deadline_of(command));
    } else {
      fail(command, overdue_error(command));
      has_dropped = true;
    }
  }
  if (next != kNever) rounds_.wake_at(next);
  if (!has_dropped) return false;
  // What was sent goes on for the others. So does an ask on one key: if it began anew, the next
  // deadline could end it again. But those that have joined may be blind, and need a later ballot.
  const bool goes_on = past.is_bound() || stage_ == Stage::kStoring || stage_ >= Stage::kDeciding;
  if (next == kNever) {
    drop_commands();
  } else if (!goes_on && stage_ == Stage::kAsking && !is_transaction_ && rows_.size() == 1 &&
             !commands.back().has_joined) {
    std::erase_if(commands, std::mem_fn(&Command::is_answered));
  } else if (!goes_on) {
    carry_over(mode);
  }
  return true;
}

// Commands wait only so long for keys that are not their own.
void Batch::look_at_late_keys() {
  const bool is_shared = is_transaction_ ? !are_alike() : rows_.size() > 1;
  if (!is_shared || (is_transaction_ && stage_ != Stage::kAsking)) return;
  // Keys of a pipeline that are all slow go through together.
  if (!is_transaction_ && granted_at_ == kNever) return;
  const Instant limit = is_transaction_ ? rounds_.began + kLeaseMax : granted_at_ + kResendAfter;
  if (now() < limit) return rounds_.wake_at(limit);
  if (is_transaction_) return split();
  const auto late = std::ranges::find_if(rows_, &Row::is_open);
  if (mode == Mode::kWrite && (late == rows_.end() || late == rows_.begin()))
    return carry_over(mode);
  // Reads hold nothing, and their large values are not to be fetched twice.
  if (late != rows_.end() && late != rows_.begin() && now() >= extended_until()) isolate(*late);
}

ErrorReply Batch::overdue_error(const Command& command) const {
  if (stage_ == Stage::kDeciding) return undecided_error();
  if (stage_ == Stage::kResolving) return unresolved_error();
  const bool is_read = command.as<RecordRequest>() != nullptr;
  const auto open = !is_transaction_ && !rows_.empty() && rows_[command.row].is_open()
                        ? rows_.begin() + command.row
                        : std::ranges::find_if(rows_, &Row::is_open);
  if (past.lacked_time && stage_ <= Stage::kRunning && execution_ == nullptr) {
    if (is_read) return no_time_error();
    return {ErrorReply::kUnavailable,
            context_.time.refuses_lifetimes() ? kClocksDifferWords : kNoClocksWords};
  }
  ErrorReply error{ErrorReply::kTimeout, "its keys took too long"};
  if (execution_ != nullptr) {
    error.message = "other scripts or large commands have kept this daemon busy";
  } else if (!run_.unnamed.empty() && stage_ == Stage::kAsking && run_.need == Run::Need::kKeys) {
    error.message = "it finds ever more keys; name them in KEYS";
  } else if (open != rows_.end()) {
    error = rounds_.overdue_error(*open);
  }
  const bool has_sent =
      !past.sent.empty() || (stage_ == Stage::kStoring && run_.keys[command.row].has_effect);
  return is_read || has_sent ? error : as_refusal(std::move(error));
}

Instant Batch::runs_long_until() const {
  if (large_keys_ != 0) return now() + request_timeout(*context_.cluster.view);
  return std::max({extended_until_, rounds_.kept_waiting_until(),
                   execution_ != nullptr ? execution_->extended_until() : Instant()});
}

Instant Batch::extended_until() const {
  return std::max({extended_until_, rounds_.extended_until(), rounds_.kept_waiting_until(),
                   execution_ != nullptr ? execution_->extended_until() : Instant()});
}

Instant Batch::deadline_of(const Command& command) const {
  const Instant deadline =
      std::max({command.deadline + more_time_, extended_until(), resolving_until_});
  return locks_keys() && stage_ < Stage::kDeciding ? deadline - kCommitTimeMin : deadline;
}

// Not its deadline: a write that begins at the last moment ends with an unknown outcome.
Instant Batch::last_begin_of(const Command& command) const {
  if (command.as<RecordRequest>() != nullptr) return command.deadline;
  return command.deadline - request_timeout(*context_.cluster.view) / 5;
}

}  // namespace torc::node
