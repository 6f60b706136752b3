#include "daemon/node/coordinator/batch.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "daemon/node/base/state/owners.h"
#include "daemon/node/coordinator/coordinator.h"
#include "daemon/node/time/clock_alarms.h"

namespace torc::node {
namespace {

Command as_transaction(Command& command) {
  auto& single = std::get<StepsRequest>(command.request);
  auto request = std::make_shared<TransactionRequest>();
  request->level = single.level;
  request->withdrawal = single.withdrawal;
  request->command.mutable_steps()->Swap(single.command.mutable_steps());
  request->command.set_returned_bytes_max(single.command.returned_bytes_max());
  request->command.set_lists_used_keys(single.command.lists_used_keys());
  request->keys.push_back({std::move(single.key), true, std::move(single.command)});
  return {.id = command.id,
          .deadline = command.deadline,
          .request = SharedTransaction{std::move(request)},
          .spent = command.spent};
}

}  // namespace

Batch::Batch(Coordinator& coordinator, std::vector<Command> first_commands, Mode first_mode,
             Attempts earlier)
    : commands(std::move(first_commands)),
      mode(first_mode),
      attempts(std::move(earlier)),
      coordinator_(coordinator),
      context_(coordinator.context()),
      runtime_(context_.runtime),
      rounds_(context_) {
  for (Command& command : commands) command.row = 0;
  rounds_.on_wake = [this] { on_timer(); };
}

void Batch::start() {
  count_key_wait();
  stage_ = Stage::kAsking;
  rounds_.began = now();
  task_ = pause_and_go();
  task_.start();
}

Task<> Batch::pause_and_go() {
  if (attempts.pause != Duration()) co_await rounds_.pause(std::exchange(attempts.pause, {}));
  co_await go();
  end();
}

// ---- Ask

void Batch::set_terms(Ballot ballot, Level level, bool needs_majority) {
  rounds_.terms = {.ballot = ballot,
                   .level = level,
                   .needs_majority = needs_majority,
                   .heal = heal(),
                   .has_sent = !attempts.sent.empty(),
                   .is_ordered = attempts.hold != 0,
                   .tries = attempts.tries,
                   .connection = connection_of(commands.front().id)};
  // A daemon has two queues of writes for a key, by their level, so it has two names in its log.
  run_.writer = {context_.cluster.self.value ^ uint64_t{level != Level()}};
  run_.notified.classes = in_effect(context_.cluster.view->event_classes());
}

void Batch::add_row(std::string_view key) {
  rows_.emplace_back(context_.links, key);
  run_.keys.emplace_back(std::string(key));
}

void Batch::watch_deadlines() {
  rounds_.wake_at(deadline_of(most_urgent()));
}

Task<> Batch::ask() {
  begin_asking();
  const auto begin = [this](Row& row) {
    if (!row.is_asked) rounds_.ask(row);
  };
  return rounds_.each(begin, [this](Row& row, News news) { on_asked(row, news); });
}

void Batch::begin_asking() {
  stage_ = Stage::kAsking;
  run_.memory = {};
  uncounted_since_ = now();
}

void Batch::on_asked(Row& row, News news) {
  count_key_wait();
  if (news == News::kEnough) news = judge(row);
  if (news == News::kEnough) {
    on_base(row);
  } else if (news != News::kNone) {
    on_setback(row, news);
  }
}

void Batch::forget(Row& row) {
  rounds_.release(row);
  key_of(row).base = {};
}

ErrorReply Batch::error_of(const Row& row) {
  const ErrorReply& error = *row.error;
  if (row.stage != Row::Stage::kParked) return error;
  if (!row.is_in_doubt) {
    return {ErrorReply::kUnavailable,
            "a transaction holds the key, and its decision cannot be had: " +
                as_refusal(error).message};
  }
  if (error.code != ErrorReply::kTimeout) return error;
  return as_refusal({error.code, std::string(kWriteBackWords) + error.message});
}

// ---- Run

Task<bool> Batch::run(std::span<const Command> due, std::optional<uint64_t> generation) {
  stage_ = Stage::kRunning;
  configure_run();
  PageSet pages(context_.page_cache.get(), run_.own);
  if (generation) pages.prepare(*generation);
  if (!due.empty() && due.front().as<RecordRequest>() != nullptr) {
    run_.run(due, pages, false);  // A GET takes less time than it takes to measure it.
  } else {
    count_time(&TimeSpent::running, run_timed(runtime_.env, run_, due, pages));
  }
  if (Execution::is_needed(run_, pages)) {
    if (!prepare_long_run()) co_return false;
    if (!co_await complete_run(due, std::move(pages))) co_return false;
  }
  co_return judge_run();
}

void Batch::configure_run() {
  run_.may_stop_early = attempts.sent.empty();
  run_.may_be_out = rounds_.terms.connection == kInnerConnection && context_.cluster.may_be_out();
  run_.clock = runtime_.hlc.read(0);
  run_.begin_ms = context_.expiry.begin_ms();
  run_.rules = runtime_.config.rules;
  run_.limits = runtime_.config.tree;
  run_.keys_max = runtime_.config.transaction_keys_max;
  run_.count_receivers = &context_.count_receivers;
  run_.full_databases = run_.caches = {};
  if (context_.cluster.view->limited_databases().any()) apply_limits();
}

void Batch::apply_limits() {
  const ClusterState& cluster = context_.cluster;
  // A write that has sent a store was admitted, and its retry must not be refused.
  if (attempts.sent.empty()) run_.full_databases = cluster.databases.full;
  // A change of a limit is acknowledged when a majority of each key's owners holds its epoch. So
  // an ask that began after that has been told of the epoch.
  const storage::DatabaseSet caches = cluster.view->caches();
  if (cluster.told_epoch <= cluster.view->epoch()) run_.caches = caches;
  // Of the Node's own commands, only those with steps run for a client.
  if (rounds_.terms.connection == kInnerConnection && commands.front().steps() == nullptr) return;
  for (const KeyRun& key : run_.keys) {
    if (caches[storage::database_of(key.name)] && storage::is_key(key.base.view()))
      context_.on_cache_read(key.name);
  }
}

Task<bool> Batch::complete_run(std::span<const Command> due, PageSet pages) {
  constexpr uint32_t kOvertakenMax = 8;
  execution_ =
      std::make_unique<Execution>(context_, due, rounds_.terms.connection, run_, std::move(pages));
  const Execution::End how = co_await execution_->go();
  count_time(&TimeSpent::running, execution_->take_running_time());
  extended_until_ = std::max(extended_until_, std::exchange(execution_, {})->extended_until());
  if (how == Execution::End::kDone || how == Execution::End::kFailed) co_return true;

  if (how == Execution::End::kBusy) {
    try_again(kResendAfter);
  } else if (++attempts.overtaken == kOvertakenMax) {
    fail_alone({ErrorReply::kUnavailable, "nothing has happened: no owner has a page of it"});
  } else if (mode == Mode::kRead && attempts.overtaken > 1) {
    carry_over(Mode::kWrite);  // Under a lock, no write can replace the pages.
  } else {
    try_again();
  }
  co_return false;
}

bool Batch::judge_run() {
  if (run_.error) {
    fail_alone(*run_.error);
  } else if (run_.need == Run::Need::kKeys) {
    on_lacking_keys();
  } else if (run_.need == Run::Need::kTime) {
    on_lacking_time();
  } else {
    return true;
  }
  return false;
}

// The next batch hears all owners, since any one of them may know the time.
void Batch::on_lacking_time() {
  const TimeState& time = context_.time;
  const bool has_heard_all = std::exchange(attempts.lacked_time, true);
  if (!has_heard_all) {
    try_again();
  } else if (attempts.sent.empty() && (time.has_no_time || time.refuses_lifetimes())) {
    fail_alone(overdue_error(commands.front()));
  } else {
    try_again(std::min(kRetrySoon * attempts.tries, kResendAfter));
  }
}

bool Batch::are_rows_ready() {
  const bool has_ballot = rounds_.terms.ballot != Ballot::kNone;
  bool are_ready = true;
  for (Row& row : rows_) {
    KeyRun& key = key_of(row);
    row.needed_room = runtime_.is_large(key.record.size()) ? needed_room_of(row) : 0;
    if (has_ballot && rounds_.is_outdated(row)) {
      forget(row);
      are_ready = false;
    } else if ((key.lacks_value && !key.base.is_whole()) ||
               !rounds_.has_room_for(row, row.needed_room)) {
      if (row.granted != nullptr) *row.granted = std::move(key.base);
      std::string().swap(key.record);  // The record has no permit, and the next run makes it again.
      rounds_.reopen(row);
      are_ready = false;
    }
  }
  assert(!are_ready || run_.need == Run::Need::kNothing);
  if (are_ready && !run_.warning.empty()) runtime_.warn_of_client(run_.warning);
  return are_ready;
}

// ---- Commands leave with an answer

void Batch::answer(Command& command, Outcome&& outcome) {
  if (outcome.events != nullptr) runtime_.key_events.push_back(std::move(outcome.events));
  if (command.is_answered) return;
  coordinator_.on_answered(command);
  if (outcome.needs_keys) {
    command.deadline = std::max(command.deadline, extended_until());
    return coordinator_.run(as_transaction(command));
  }
  runtime_.note_time_spent(command.id, std::exchange(command.spent, {}));
  if (!outcome.reply) return runtime_.reply(command.id, returned(command));
  // A heal has no client, so its errors do not count as a failure of the service.
  if (command.as<HealRequest>() != nullptr)
    return runtime_.reply(command.id, *std::move(outcome.reply));
  const bool is_strict = std::holds_alternative<ErrorReply>(*outcome.reply) &&
                         exceeds_majority(command.level(), *context_.cluster.view);
  runtime_.answer(command.id, *std::move(outcome.reply), command.deadline, is_strict);
}

void Batch::answer_all() {
  for (size_t i = 0; i < commands.size(); ++i) answer(commands[i], std::move(run_.outcomes[i]));
  drop_commands();
}

bool Batch::is_storing_change_of(const Command& command) const {
  return stage_ == Stage::kStoring && run_.keys[command.row].has_effect;
}

void Batch::fail(Command& command, const ErrorReply& error) {
  const auto* const causal = command.as<CausalPutRequest>();
  const bool has_sent =
      !attempts.sent.empty() || (causal != nullptr && !causal->sent.empty()) ||
      (is_storing_change_of(command) && !rows_[command.row].round.has_found_no_room());
  if (has_sent && command.as<RecordRequest>() == nullptr) {
    answer(command, {ErrorReply{ErrorReply::kTimeout, "outcome unknown: " + error.message}});
  } else {
    answer(command, {error});
  }
}

void Batch::fail(const ErrorReply& error) {
  for (Command& command : commands) fail(command, error);
  drop_commands();
}

void Batch::fail_alone(const ErrorReply& error) {
  if (commands.size() == 1 || attempts.is_bound()) {
    fail(error);
  } else {
    split();
  }
}

void Batch::drop_commands() {
  assert(std::ranges::all_of(commands, &Command::is_answered));
  commands.clear();
  coordinator_.leave_queues(*this, 0);
  on_commands_gone();
}

void Batch::end() {
  stage_ = Stage::kEnded;
  rounds_.truncate(0);
  coordinator_.on_ended(*this);
}

// ---- Commands leave for another batch

void Batch::give_up_commands() {
  commands.clear();
  drop_commands();
  end();
}

void Batch::move_on(std::span<Command> leaving, Mode next_mode, Attempts next_attempts) {
  std::vector<Command> going;
  for (Command& command : leaving) {
    // A command of a pipeline can go on only behind its predecessor. Otherwise it returns to its
    // session, which sends it again with a new deadline.
    const bool follows = !going.empty() && going.back().place + 1 == command.place &&
                         connection_of(going.back().id) == connection_of(command.id);
    if (command.place != 0 && !follows && !next_attempts.is_bound()) answer(command, {});
    if (command.is_answered && !next_attempts.is_bound()) continue;
    command.deadline = deadline_in_next_batch(command, next_mode, next_attempts);
    command.has_joined = false;
    // What stays behind counts as answered, so that this batch can drop it.
    const bool was_answered = std::exchange(command.is_answered, true);
    going.emplace_back(std::move(command)).is_answered = was_answered;
  }
  if (!going.empty())
    coordinator_.enter(std::move(going), next_mode, std::move(next_attempts), this);
}

void Batch::cut(size_t size) {
  if (size >= commands.size()) return;
  move_on(std::span(commands).subspan(size), mode, {});
  commands.erase(commands.begin() + static_cast<std::ptrdiff_t>(size), commands.end());
}

void Batch::carry_over(Mode next_mode) {
  move_on(commands, next_mode, std::move(attempts));
  drop_commands();
}

void Batch::try_again(Duration pause) {
  ++attempts.tries;
  ++runtime_.metrics.stale_retries;
  attempts.pause = pause;
  carry_over(mode);
}

void Batch::split() {
  // The last command moves first, since each one takes the place right behind this batch.
  for (size_t i = commands.size(); i-- > 0;) {
    Command& command = commands[i];
    command.sharing = command.sharing == Command::Sharing::kAny ? Command::Sharing::kSameKeys
                                                                : Command::Sharing::kNone;
    move_on({&command, 1}, mode, {.lacked_time = attempts.lacked_time});
  }
  drop_commands();
}

// ---- Commands leave at their deadline

void Batch::wait() {
  uncounted_since_ = std::min(uncounted_since_, now());
  rounds_.wake_at(last_begin_of(most_urgent()));
}

// The coroutine is suspended whenever the timer fires, so it can be destroyed from here.
void Batch::on_timer() {
  if (stage_ == Stage::kEnded) return;
  count_key_wait();
  if (execution_ != nullptr) count_time(&TimeSpent::running, execution_->take_running_time());
  rounds_.terms.runs_long = runs_long_until() > now();
  if (has_begun()) {
    on_timer_after_start();
  } else {
    on_timer_in_queue();
  }
}

void Batch::expire_waiting(std::string_view why) {
  const Instant until = coordinator_.runs_long_before(*this);
  for (Command& command : commands) {
    command.deadline = std::max(command.deadline, until);
    if (now() >= last_begin_of(command))
      fail(command, {ErrorReply::kUnavailable, "nothing has happened: " + std::string(why)});
  }
  std::erase_if(commands, std::mem_fn(&Command::is_answered));
  if (!commands.empty()) return wait();
  drop_commands();
  end();
}

void Batch::on_timer_after_start() {
  const bool had_commands = !commands.empty();
  if (!drop_overdue() && stage_ <= Stage::kRunning) check_slow_keys();
  if (had_commands && commands.empty()) cancel();
}

void Batch::replace_task(Task<> rest) {
  task_ = std::move(rest);
  execution_.reset();
  task_.start();
}

void Batch::cancel() {
  task_ = {};
  execution_.reset();
  end();
}

bool Batch::drop_overdue() {
  bool has_dropped = false;
  Instant next = kNever;
  for (Command& command : commands) {
    if (command.is_answered) continue;
    if (const Instant deadline = deadline_of(command); now() < deadline) {
      next = std::min(next, deadline);
    } else {
      fail(command, overdue_error(command));
      has_dropped = true;
    }
  }
  if (next != kNever) rounds_.wake_at(next);
  if (!has_dropped) return false;
  if (next == kNever) {
    drop_commands();
  } else {
    go_on_without_overdue();
  }
  return true;
}

ErrorReply Batch::overdue_error(const Command& command) const {
  const bool is_get = command.as<RecordRequest>() != nullptr;
  if (attempts.lacked_time && stage_ <= Stage::kRunning && execution_ == nullptr) {
    if (is_get) return no_time_error();
    return {ErrorReply::kUnavailable,
            context_.time.refuses_lifetimes() ? kClocksDifferWords : kNoClocksWords};
  }
  const auto open = !rows_.empty() && rows_[command.row].is_open()
                        ? rows_.begin() + command.row
                        : std::ranges::find_if(rows_, &Row::is_open);
  ErrorReply error{ErrorReply::kTimeout, "its keys took too long"};
  if (execution_ != nullptr) {
    error.message = "other scripts or large commands have kept this daemon busy";
  } else if (!run_.unnamed.empty() && stage_ == Stage::kAsking && run_.need == Run::Need::kKeys) {
    error.message = "it finds ever more keys; name them in KEYS";
  } else if (open != rows_.end()) {
    error = rounds_.overdue_error(*open);
  }
  const bool has_sent = !attempts.sent.empty() || is_storing_change_of(command);
  return is_get || has_sent ? error : as_refusal(std::move(error));
}

Instant Batch::runs_long_until() const {
  return std::max({extended_until_, rounds_.kept_waiting_until(),
                   execution_ != nullptr ? execution_->extended_until() : Instant()});
}

Instant Batch::extended_until() const {
  return std::max(Batch::runs_long_until(), rounds_.extended_until());
}

Instant Batch::deadline_of(const Command& command) const {
  return std::max(command.deadline, extended_until());
}

Instant Batch::deadline_in_next_batch(const Command& command, Mode /*next_mode*/,
                                      const Attempts& /*next_attempts*/) const {
  return std::max(command.deadline, extended_until());
}

// A write must begin well before its deadline, or it would end with an unknown outcome.
Instant Batch::last_begin_of(const Command& command) const {
  if (command.as<RecordRequest>() != nullptr) return command.deadline;
  return command.deadline - request_timeout(*context_.cluster.view) / 5;
}

const Command& Batch::most_urgent() const {
  return *std::ranges::min_element(commands, {}, &Command::deadline);
}

// ---- Where the time of commands goes

// An ask counts as a wait for its key up to the last answer that has told of a lock.
void Batch::count_key_wait() {
  const Instant until = has_begun() ? rounds_.met_lock_at() : now();
  if (until <= uncounted_since_) return;
  count_time(&TimeSpent::waiting_for_key, until - std::exchange(uncounted_since_, until));
}

void Batch::count_time(Duration TimeSpent::* part, Duration time) {
  for (Command& command : commands) command.spent.*part += time;
}

}  // namespace torc::node
