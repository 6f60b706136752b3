// The path of every command, from top to bottom: ask, run, store.
#include "daemon/node/coordinator/batch.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "daemon/node/base/state/owners.h"
#include "daemon/node/coordinator/coordinator.h"
#include "storage/keys/placed_keys.h"

namespace torc::node {

using storage::Wanted;
using Ballot = Rounds::Terms::Ballot;

Batch::Batch(Coordinator& coordinator, std::vector<Command> first_commands, Mode how, Past before)
    : commands(std::move(first_commands)),
      mode(how),
      past(std::move(before)),
      coordinator_(coordinator),
      context_(coordinator.context()),
      runtime_(context_.runtime),
      is_transaction_(commands.front().transaction() != nullptr),
      rounds_(context_) {
  if (const auto* const heal = commands.front().as<HealRequest>())
    heal_ = std::make_unique<HealRequest>(*heal);
  rounds_.on_wake = [this] { on_wake(); };
}

void Batch::start() {
  stage_ = Stage::kAsking;
  rounds_.began = now();
  task_ = go();
  task_.start();
}

Task<> Batch::go() {
  if (past.pause != Duration()) co_await rounds_.pause(std::exchange(past.pause, {}));
  set_terms();
  if (is_heal() && mode == Mode::kRead) co_await heal();
  while (!commands.empty()) {
    co_await ask();
    if (commands.empty()) break;
    if (!undecided_.empty()) {
      co_await await_decisions();
    } else if (std::ranges::any_of(rows_, &Row::is_in_doubt) && builds_on_records()) {
      co_await write_back();
    } else if (probe() != nullptr || co_await run()) {
      co_await (locks_keys() ? commit() : store());
    }
  }
  end();
}

void Batch::set_terms() {
  const Command& first = commands.front();
  const auto* const steps = first.as<StepsRequest>();
  rounds_.terms = {.ballot = mode == Mode::kRead   ? Ballot::kNone
                             : mode == Mode::kWeak ? Ballot::kWeak
                                                   : Ballot::kPromised,
                   .level = locks_keys() ? Level() : first.level(),
                   .needs_majority = mode == Mode::kWrite || is_transaction_ ||
                                     (steps != nullptr && !steps->is_single_read),
                   .heal = heal_.get(),
                   .has_sent = !past.sent.empty(),
                   .is_ordered = past.hold != 0,
                   .tries = past.tries,
                   .connection = connection_of(first.id)};
  run_.notified.classes = in_effect(context_.cluster.view->event_classes());
  if (is_transaction_) add_keys_of_transactions();
  if (commands.empty()) return;  // they were too many
  if (!is_transaction_) {
    const size_t keys = std::ranges::max_element(commands, {}, &Command::row)->row + 1;
    rows_.reserve(keys);
    run_.keys.reserve(keys);
  }
  for (const Command& command : is_transaction_ ? std::span<Command>() : commands) {
    if (command.row == rows_.size()) add_key(command.key());
    Row& row = rows_[command.row];
    // A blind write needs no record, and any other SET or DEL only its head.
    // Its notifications need that, too.
    const bool is_blind =
        command.is_blind() &&
        ((past.sent.empty() && run_.notified.classes == 0) || mode == Mode::kWeak);
    row.wanted = std::max(row.wanted, is_blind || mode == Mode::kWeak ? Wanted::kIfTyped
                                      : command.as<PutRequest>() != nullptr || probe() != nullptr
                                          ? Wanted::kHead
                                          : Wanted::kWhole);
    row.may_retry |= !command.is_blind();
    if (const auto* const get = command.as<RecordRequest>();
        get != nullptr && mode == Mode::kRead) {
      row.payer = get->bytes_max != 0 ? Row::Payer::kClient : Row::Payer::kNobody;
      row.room = get->bytes_max;
    }
  }
  Rounds::Terms& terms = rounds_.terms;
  terms.is_shared = !is_transaction_ && rows_.size() > 1;
  terms.holds = terms.is_shared && mode == Mode::kWrite;
  if (terms.holds) terms.lease = kLeaseMax;
  if (mode == Mode::kRead && (is_transaction_ || terms.is_shared)) begin_look();
  rounds_.wake_at(deadline_of(*std::ranges::min_element(commands, {}, &Command::deadline)));
}

void Batch::add_key(std::string_view name) {
  rows_.emplace_back(context_.links, name).wanted = Wanted::kIfTyped;
  run_.keys.emplace_back(std::string(name));
}

// Reads on several keys are to tell whether their values stood now.
void Batch::begin_look() {
  now_ms_ = context_.expiry.now_ms();
  rounds_.terms.writes = context_.links.writes();
  if (rounds_.terms.writes.empty()) rounds_.terms.writes.push_back(0);
}

// ---- Ask

// Transactions wait for a key only while they have none that comes later. So no two wait for each
// other, and each gets further with every wait.
Task<> Batch::ask() {
  stage_ = Stage::kAsking;
  run_.memory = {};
  size_t asked = rows_.size();  // the rows before this one may have locks
  const auto begin = [&](Row& row) {
    if (busy_ != SIZE_MAX || row.is_asked) return;
    asked = std::max(asked, rounds_.index_of(row) + 1);
    rounds_.ask(row);
  };
  const auto judge = [this](Row& row, News news) { on_asked(row, news); };
  for (size_t from = 0;; asked = from) {
    rounds_.terms.gives_way = locks_keys();
    co_await rounds_.each(begin, judge, from);
    const size_t busy = std::exchange(busy_, SIZE_MAX);
    if (busy >= rows_.size()) co_return;
    from = busy + 1;
    for (Row& row : std::span(rows_).first(asked).subspan(from)) forget(row);
    rounds_.terms.gives_way = false;
    rounds_.ask(rows_[busy]);
    co_await rounds_.each(begin, judge, rows_.size());
  }
}

void Batch::on_asked(Row& row, News news) {
  if (news == News::kEnough) return mode == Mode::kRead ? judge_read(row) : judge_promise(row);
  if (news == News::kBusy && locks_keys()) {
    busy_ = std::min(busy_, rounds_.index_of(row));
    return forget(row);
  }
  if (!isolate(row)) return;
  if (news == News::kBusy) return carry_over(Mode::kWrite);
  if (news == News::kLarge && row.payer == Row::Payer::kClient) {
    answer(commands.front(), {LargeReply{row.lacked_bytes}});
    return drop_commands();
  }
  if (news == News::kLarge) return carry_over(mode);
  assert(news == News::kFailed);
  ErrorReply error = *row.error;
  if (row.stage == Row::Stage::kParked && row.is_in_doubt) {
    if (error.code == ErrorReply::kTimeout)
      error = as_refusal({error.code, std::string(kWriteBackWords) + error.message});
  } else if (row.stage == Row::Stage::kParked) {
    error = {ErrorReply::kUnavailable,
             "a transaction holds the key, and its decision cannot be had: " +
                 as_refusal(error).message};
  }
  are_alike() ? fail(error) : split();
}

// ---- Run

Task<bool> Batch::run() {
  if (mode == Mode::kRead && !is_one_moment()) co_return false;
  // Blind writes may count as just before another, which could have ended before the later ones
  // came. Before a flush the later ones would turn the store into a timeout. And the later ones
  // might build on a record that is in doubt.
  if (mode == Mode::kWrite && !rounds_.terms.is_shared && !std::exchange(has_gathered_, true) &&
      (is_transaction_ || (!are_all_blind() && now() >= context_.cluster.flush_expected_until)) &&
      std::ranges::none_of(rows_, &Row::is_in_doubt)) {
    const size_t before = commands.size();
    coordinator_.gather(*this);
    for (Command& command : std::span(commands).subspan(before)) command.has_joined = true;
    if (is_transaction_ && commands.size() > before && add_keys_of_transactions()) co_return false;
  }
  stage_ = Stage::kRunning;
  run_.writer = writer();
  run_.is_weak = mode == Mode::kWeak;
  run_.may_stop_early = past.sent.empty();
  run_.may_be_out = rounds_.terms.connection == kInnerConnection && context_.cluster.may_be_out();
  run_.clock = runtime_.hlc.read(0);
  run_.begin_ms = context_.expiry.begin_ms();
  run_.rules = runtime_.config.rules;
  run_.limits = runtime_.config.tree;
  run_.keys_max = runtime_.config.transaction_keys_max;
  run_.count_receivers = &context_.count_receivers;
  if (is_transaction_) run_.take_one_time(context_.expiry.now_ms());
  if (locks_keys()) {
    run_.own = OwnCopies(context_.cluster, runtime_.env);
    run_.trusts_own_roots = past.overtaken == 0;
  }
  if (locks_keys() && !rows_.empty()) {
    run_.decision = storage::decision_key(rows_.front().round.partition(), rows_.front().ballot);
    // The list of its keys may be refused by a floor at each try.
    run_.may_commit_at_once =
        past.tries < 2 && !exceeds_majority(commands.front().level(), *context_.cluster.view);
  }

  // Commands that have happened only need their record to stay.
  const auto due = std::span<const Command>(commands).first(happened_ ? 0 : commands.size());
  PageSet pages(context_.page_cache.get(), run_.own);
  // Else a batch of scripts would run twice if one of them makes a large value.
  if (locks_keys()) pages.prepare(runtime_.env.random());
  run_.run(due, pages, false);
  if (!Execution::is_needed(run_, pages)) co_return judge_run();
  // What is slow to run is to hold up only its own key.
  if (run_.need == Run::Need::kThread && rounds_.terms.holds) {
    if (isolate(rows_[commands[run_.outcomes.size() - 1].row])) carry_over(mode);
    co_return false;
  }
  if (mode == Mode::kWrite && !rounds_.terms.holds) rounds_.keep_locks();
  execution_ =
      std::make_unique<Execution>(context_, due, rounds_.terms.connection, run_, std::move(pages));
  const Execution::End how = co_await execution_->go();
  extended_until_ = std::max(extended_until_, std::exchange(execution_, {})->extended_until());
  if (how == Execution::End::kDone || how == Execution::End::kFailed) co_return judge_run();

  constexpr uint32_t kOvertakenMax = 8;
  if (how == Execution::End::kBusy) {
    try_again(kResendAfter);
  } else if (++past.overtaken == kOvertakenMax) {
    fail_alone({ErrorReply::kUnavailable, "nothing has happened: no owner has a page of it"});
  } else if (mode == Mode::kRead && past.overtaken > 1) {
    carry_over(Mode::kWrite);  // under a lock the pages stand still
  } else {
    try_again();
  }
  co_return false;
}

// Of reads on several keys. False: it looks again, or with locks.
bool Batch::is_one_moment() {
  constexpr uint32_t kLooksMax = 3;  // judge_read() compares each with the one before
  if (!is_transaction_) {
    // The first that is not steady still counts, at a later moment.
    const auto unsteady = std::ranges::find(rows_, false, &Row::is_steady);
    if (unsteady != rows_.end()) cut(rounds_.index_of(*unsteady) + 1);
    return true;
  }
  if (!std::exchange(has_changed_, false) || !runtime_.keeps(Rule::kReadTwice)) return true;
  for (Row& row : rows_) forget(row);
  begin_look();
  if (++looks_ == kLooksMax) carry_over(Mode::kWrite);
  return false;
}

// True: its records can be stored.
bool Batch::judge_run() {
  if (run_.error) {
    fail_alone(*run_.error);
  } else if (run_.need == Run::Need::kKeys) {
    locks_keys() ? void(add_keys_of_transactions()) : carry_over(Mode::kWrite);
  } else if (run_.need == Run::Need::kTime) {
    // The second time it has heard all owners, of which one may know the time.
    const TimeState& time = context_.time;
    const bool has_heard_all = std::exchange(past.lacked_time, true);
    if (has_heard_all && past.sent.empty() && (time.has_no_time || time.refuses_lifetimes())) {
      fail_alone(overdue_error(commands.front()));
    } else {
      try_again(has_heard_all ? std::min(kRetrySoon * past.tries, kResendAfter) : Duration());
    }
  } else if (past.hold != 0 && run_.need == Run::Need::kNothing && happened_ == nullptr &&
             (run_.outcomes.size() < commands.size() ||
              std::ranges::any_of(run_.outcomes, &Outcome::is_obstructed))) {
    fail(passed_pipeline_error());
  } else {
    bool is_ready = true;
    for (Row& row : rows_) {
      KeyRun& key = key_of(row);
      // A blind write's value has its client's permit.
      const bool has_permit = is_transaction_ || row.wanted != Wanted::kWhole;
      row.needed_room = has_permit || !runtime_.is_large(key.record.size()) ? 0 : key.record.size();
      if (mode != Mode::kRead && rounds_.is_outdated(row)) {
        forget(row);
      } else if ((key.lacks_value && !key.base.is_whole()) ||
                 !rounds_.has_room_for(row, row.needed_room)) {
        if (row.granted != nullptr) *row.granted = std::move(key.base);
        std::string().swap(key.record);  // it has no permit, and the next run makes it again
        rounds_.reopen(row);
      } else {
        continue;
      }
      is_ready = false;
    }
    assert(!is_ready || run_.need == Run::Need::kNothing);
    if (is_ready && !run_.warning.empty()) runtime_.warn_of_client(run_.warning);
    return is_ready && is_admitted() && has_room_for_intents();
  }
  return false;
}

// A quick run has no permit for what it has made, so its intents count like the records it has
// read.
bool Batch::has_room_for_intents() {
  if (!locks_keys() || run_.memory.bytes() != 0) return true;
  for (Row& row : rows_) {
    if (const size_t bytes = key_of(row).record.size(); bytes > row.counted_bytes)
      count(row, bytes);
  }
  if (!must_wait_for_memory()) return true;
  try_again(kResendAfter);
  return false;
}

// The run knew the room on the disks, but not how large its records would be.
bool Batch::is_admitted() {
  if (mode != Mode::kWrite || !runtime_.keeps(Rule::kRoomFirst)) return true;
  bool is_room_known = true;
  for (Row& row : rows_) {
    KeyRun& key = key_of(row);
    const bool is_usual = run_.admission == Admission::kAll && !row.has_awaited_stores &&
                          !runtime_.is_large(key.record.size());
    if (is_usual || key.record.empty() || (!key.has_effect && !key.is_intent)) continue;
    const storage::RecordView record = *storage::RecordView::parse(key.record);
    const size_t bytes = bytes_to_admit(record, key.record.size());
    // What an owner has told earlier may be out of date. The next ask waits for its answer.
    if (row.bytes_to_admit < bytes && !rounds_.is_room_known(row, bytes)) {
      row.bytes_to_admit = bytes;
      std::string().swap(key.record);  // its permit ends here
      forget(row);
      is_room_known = false;
      continue;
    }
    const auto admission = rounds_.admission(row, bytes);
    if (admission && *admission <= run_.admission) continue;
    if (rounds_.terms.holds) {
      on_asked(row, News::kBusy);
    } else if (!are_alike()) {
      split();
    } else if (admission) {
      run_.restrict_to(*admission);
    } else {
      fail_alone(disk_full_error());
    }
    return false;
  }
  return is_room_known;
}

// ---- Store

Task<> Batch::store() {
  // One store for each ballot, and none of commands that have happened.
  assert(past.sent.empty() || past.sent.back().ballot < rows_.front().ballot.hlc);
  if (happened_ != nullptr) run_.outcomes = *happened_;
  size_t size = run_.outcomes.size();
  if (rounds_.terms.is_shared) {
    // The others of a pipeline have not happened, whatever becomes of these.
    const auto obstructed = std::ranges::find_if(run_.outcomes, &Outcome::is_obstructed);
    size = static_cast<size_t>(obstructed - run_.outcomes.begin());
    for (size_t i = size; i < run_.outcomes.size(); ++i)
      answer(commands[i], std::move(run_.outcomes[i]));
  } else if (mode == Mode::kWrite && run_.keys.front().record.empty()) {
    // Without a store nothing shows that the record still stood when the later ones came.
    while (size > 0 && commands[size - 1].has_joined) --size;
  }
  cut(size);
  if (mode == Mode::kRead || commands.empty()) co_return answer_all();
  next_on_key_.assign(commands.size() + rows_.size(), kNoCommand);
  for (auto i = static_cast<uint32_t>(commands.size()); i-- > 0;)
    next_on_key_[i] = std::exchange(next_on_key_[commands.size() + commands[i].row], i);

  // All keys are held now. That is the moment of a pipeline's commands.
  stage_ = Stage::kStoring;
  rounds_.call_riders();
  const bool is_held = rounds_.terms.holds && rows_.size() > 1;
  rounds_.terms.is_ordered |= is_held;
  rounds_.terms.has_sent = true;
  const auto begin = [&](Row& row) {
    KeyRun& key = key_of(row);
    assert(row.is_asked && (!key.has_effect || happened_ == nullptr));
    if (key.record.empty() && !is_held) return answer_row(row);
    if (key.record.empty())
      return rounds_.store(row, {.time = row.ballot.hlc, .verb = Verb::kCheck, .passes_flush = 1});
    auto* const causal = std::get_if<CausalPutRequest>(&commands.front().request);
    if (causal != nullptr && mode == Mode::kWeak)
      causal->sent = storage::RecordView::parse(key.record)->causal;
    runtime_.metrics.read_repairs += !key.has_effect && !is_heal();
    // A command that has joined after the ask may have come after the flush.
    rounds_.store(row,
                  {.time = key.alive_until,
                   .verb = mode == Mode::kWeak                   ? Verb::kWeak
                           : key.has_effect && !key.only_expires ? Verb::kStore
                                                                 : Verb::kRewrite,
                   .passes_flush = mode == Mode::kWrite && !commands.back().has_joined},
                  std::move(key.record));
  };
  co_await rounds_.each(begin, [this](Row& row, News news) { on_stored(row, news); });
  drop_commands();
}

void Batch::on_stored(Row& row, News news) {
  Command& first = commands.front();
  const bool is_weak_update = mode == Mode::kWeak && first.as<CausalPutRequest>() != nullptr;
  const auto kept_write = [&] {
    pb::KeptWrite write;
    write.set_partition(row.round.partition());
    write.set_key(row.key);
    write.set_record(std::move(row.record));
    return write;
  };
  // An update keeps its version, so it would be refused again.
  if (news == News::kBusy || (news == News::kRefused && is_weak_update && row.round.refused != 0)) {
    past = {};
    return carry_over(Mode::kWrite);
  }
  if (news == News::kRefused) return store_again(row);
  if (news == News::kFailed) return fail(row, *row.error);
  if (news == News::kLacking) {
    context_.stand_ins.keep({first.id, first.deadline, kept_write(),
                             context_.stand_ins.for_partition(row.round.partition()),
                             row.quorum.lacks(row.round.answered),
                             std::get<PutReply>(*run_.outcomes.front().reply)});
    coordinator_.on_answered(first);
    return rounds_.close(row);
  }
  // A large value can outlast the time for which readers doubt an owner that has restarted. Then
  // all holders must take the store, to show that they have kept the hold.
  if (const ReplicaSet doubted = row.promised & ~row.round.answered;
      doubted != 0 && rounds_.terms.holds && runtime_.keeps(Rule::kDoubtRestarted) &&
      now() - rounds_.began > request_timeout(*context_.cluster.view)) {
    if ((doubted & row.round.awaited()) == 0) fail(row, passed_pipeline_error());
    return;
  }
  if (row.had_value && mode == Mode::kWeak)
    std::get<PutReply>(*run_.outcomes.front().reply).existed = true;
  if (const auto& events = run_.outcomes.front().events;
      mode == Mode::kWeak && events && !row.had_value && !first.is_blind() && !is_weak_update)
    events->clear_events();  // it has deleted nothing
  if (is_weak_update && !row.round.majority().is_met_by(row.round.answered))
    context_.stand_ins.await_majority(row.id, row.round, kept_write());
  // Else each read would bring a large root until the next write.
  if (key_of(row).needs_checkpoint) context_.run(rewrite(row.key), [](Reply&) {});
  answer_row(row);
}

void Batch::answer_row(Row& row) {
  if (is_heal()) return end_heal(row, row.round.failed);
  for_each_on(row, [&](uint32_t i) { answer(commands[i], std::move(run_.outcomes[i])); });
  leave(row);
}

}  // namespace torc::node
