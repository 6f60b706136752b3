#include "daemon/node/coordinator/write_transaction.h"

#include <algorithm>
#include <cassert>

#include "daemon/node/base/shared/key_log.h"
#include "daemon/node/base/state/owners.h"
#include "daemon/node/coordinator/coordinator.h"
#include "storage/common/hlc.h"
#include "storage/keys/placed_keys.h"
#include "storage/transactions/decision.h"
#include "storage/transactions/intent.h"

namespace torc::node {
namespace {

// Each step of the cleanup has so long. repair/leftover_collector finishes what is left then.
constexpr Duration kCleanupStepMax = 2 * kLeaseMax;

Duration short_pause(Runtime& runtime) {
  return std::chrono::microseconds(1 + runtime.env.random() % 2000);
}

ErrorReply undecided_error() {
  return {ErrorReply::kTimeout,
          "outcome unknown: the transaction's decision has too few replicas that answer; see torc "
          "status"};
}

ErrorReply unresolved_error() {
  return {ErrorReply::kTimeout,
          "the transaction has happened, but too few replicas are known to store it"};
}

}  // namespace

Task<> WriteTransaction::go() {
  // A level above a majority applies only to the resolved records.
  set_terms(Ballot::kPromised, {}, true);
  add_new_keys();
  if (commands.empty()) co_return;
  watch_deadlines();
  while (!commands.empty()) {
    co_await lock_keys();
    if (commands.empty()) break;
    if (proposer_.has_unsettled_keys()) {
      co_await proposer_.settle(coordinator_.recovery());
    } else if (!gather()) {
      if (co_await run_transactions() && is_run_ready()) co_await commit();
    }
  }
}

// ---- Lock

// More keys make longer turns of the event loop, and so need a longer lease. The lease has a limit,
// since those that wait for the locks of a dead coordinator must still have time afterwards.
void WriteTransaction::on_keys_added() {
  rounds_.terms.lease = std::min<Duration>(kLeaseMax + rows_.size() * std::chrono::microseconds(25),
                                           7 * kLeaseMax / 2);
  rounds_.keep_locks();
}

// The batch asks for all keys at once, without waiting for any lock. If a key is busy, it releases
// the keys that sort behind that one, and waits for it. So no two transactions wait for each other,
// and each wait brings a transaction further.
Task<> WriteTransaction::lock_keys() {
  begin_asking();
  size_t asked = rows_.size();  // The rows before this one may have locks.
  const auto begin = [&](Row& row) {
    if (busy_row_ != kNoRow || row.is_asked) return;
    asked = std::max(asked, rounds_.index_of(row) + 1);
    rounds_.ask(row);
  };
  const auto on_news = [this](Row& row, News news) { on_asked(row, news); };
  for (size_t from = 0;; asked = from) {
    rounds_.terms.gives_way = true;
    co_await rounds_.each(begin, on_news, from);
    const size_t busy = std::exchange(busy_row_, kNoRow);
    if (busy >= rows_.size()) co_return;
    from = busy + 1;
    for (Row& row : std::span(rows_).first(asked).subspan(from)) forget(row);
    rounds_.terms.gives_way = false;
    rounds_.ask(rows_[busy]);
    co_await rounds_.await_open(on_news);
  }
}

void WriteTransaction::on_setback(Row& row, News news) {
  if (news != News::kBusy) return TransactionBatch::on_setback(row, news);
  busy_row_ = std::min(busy_row_, rounds_.index_of(row));
  forget(row);
}

// ---- Run

// Transactions that have queued for the keys meanwhile join the batch, and share its decision. They
// must not build on a record that is in doubt.
bool WriteTransaction::gather() {
  if (std::exchange(has_gathered_, true) || proposer_.has_doubts()) return false;
  const size_t before = commands.size();
  coordinator_.gather(*this);
  return commands.size() > before && add_new_keys();
}

Task<bool> WriteTransaction::run_transactions() {
  run_.take_one_time(context_.expiry.now_ms());
  run_.own = OwnCopies(context_.cluster, runtime_.env);
  run_.trusts_own_roots = attempts.overtaken == 0;
  if (!rows_.empty()) {
    run_.decision = storage::decision_key(rows_.front().round.partition(), rows_.front().ballot);
    // The list of keys is stored without an ask, so an owner's promise floor may refuse it each
    // time. After two tries the batch therefore commits in two syncs.
    run_.may_commit_at_once =
        attempts.tries < 2 && !exceeds_majority(commands.front().level(), *context_.cluster.view);
  }
  // Without a generation, a batch of scripts would run twice if one of them makes a large value.
  return run(commands, runtime_.env.random());
}

bool WriteTransaction::prepare_long_run() {
  rounds_.keep_locks();
  return true;
}

bool WriteTransaction::is_run_ready() {
  return are_rows_ready() && proposer_.is_admitted() && has_memory_for_intents();
}

// A quick run has no permit for what it has made, so its intents count like records that were read.
bool WriteTransaction::has_memory_for_intents() {
  if (run_.memory.bytes() != 0) return true;
  for (Row& row : rows_) {
    if (const size_t bytes = key_of(row).record.size(); bytes > row.counted_bytes)
      count_bytes(row, bytes);
  }
  if (!must_wait_for_memory()) return true;
  try_again(kResendAfter);
  return false;
}

// ---- Commit

Task<> WriteTransaction::commit() {
  stage_ = Stage::kCommitting;
  phase_ = Phase::kIntending;
  cut(run_.outcomes.size());
  return run_.commits_at_once ? commit_at_once() : commit_in_turn();
}

void WriteTransaction::intend(Row& row) {
  KeyRun& key = key_of(row);
  // The intents of a busy key are never resolved, so owners that get none of them would fall
  // behind. All owners get one intent in each interval of this length.
  constexpr uint64_t kLagMax = storage::Hlc::from_ms(100);
  const bool is_for_all =
      !key.proofs.empty() && row.ballot.hlc / kLagMax != key.base.view().version.hlc / kLagMax;
  key.base = {};
  if (key.record.empty()) return;
  RequestHead head{.alive_until = key.alive_until, .verb = Verb::kRewrite};
  if (key.is_intent) {
    head.verb = Verb::kIntend;
    head.lease_ms = lease_ms_of(rounds_.terms.lease);
  }
  if (key.is_intent && !is_for_all) {
    rounds_.store_at_majority(row, head, std::move(key.record));
  } else {
    rounds_.store(row, head, std::move(key.record));
  }
}

std::string WriteTransaction::intended_keys() const {
  storage::CollectionWriter writer;
  for (const KeyRun& key : run_.keys) {
    if (key.is_intent) writer.add(key.name);
  }
  return writer.take();
}

// This is a parallel commit, which takes one sync: the transactions have committed once their
// intents and the list of their keys are stored.
Task<> WriteTransaction::commit_at_once() {
  const std::string keys = intended_keys();
  co_await stage_intents(keys);
  if (phase_ == Phase::kStaging) {
    has_committed_ = has_noticed_ = true;
    phase_ = Phase::kResolving;
    const Round& round = rows_.front().round;
    usual_store_ = round.usual(&Link::store_limit, round.answered);
    for (Row& row : rows_) rounds_.notice(row);
    answer_all();
    co_await await_piggyback();
    if (!runtime_.keeps(Rule::kDecideThenResolve)) co_await resolve();
    if (co_await decide(true, keys)) co_await finish();
    co_return;
  }
  // All intents may have been stored nevertheless, and Recovery may have found them and committed.
  if (runtime_.keeps(Rule::kAbortIsDecided) && !co_await decide(false, keys)) co_return;
  phase_ = Phase::kIntending;
  if (!has_committed_ && staging_error_) {
    fail_alone(as_refusal(*staging_error_));
  } else if (!has_committed_) {
    try_again(short_pause(runtime_));
  }
  co_await finish();
}

// The phase is still kStaging afterwards if everything is stored.
Task<> WriteTransaction::stage_intents(const std::string& keys) {
  phase_ = Phase::kStaging;
  rounds_.send_piggybacked();
  rows_.emplace_back(context_.links, run_.decision);
  const auto begin = [&](Row& row) {
    if (phase_ != Phase::kStaging) return;
    if (&row != &rows_.back()) return intend(row);
    // Any other batch that decides takes a higher ballot, so this one is the first, and needs no
    // promise. The list's version is just below that of the commit.
    const storage::Version version{rows_.front().ballot.hlc, {}};
    rounds_.store_at_majority(row, {.alive_until = 0, .verb = Verb::kIntend},
                              storage::encode({.version = version,
                                               .value = std::string(storage::kUndecidedMark) + keys,
                                               .log = KeyLog().encode(version, false)}));
  };
  co_await rounds_.each(begin, [this](Row& row, News news) {
    if (news == News::kFailed) {
      stop_staging(*row.error);
    } else if (news == News::kRefused && runtime_.keeps(Rule::kValidateWritten)) {
      stop_staging({});
    } else {
      rounds_.close(row);
    }
  });
  rows_.pop_back();
}

void WriteTransaction::stop_staging(std::optional<ErrorReply> error) {
  phase_ = Phase::kDeciding;
  if (error) staging_error_ = std::make_unique<ErrorReply>(*std::move(error));
  for (Row& row : rows_) rounds_.close(row);
}

// This takes two syncs: first the intents, and then the decision, which is the commit. A key that
// was only read therefore needs no intent, but only a check that its promise still stands.
Task<> WriteTransaction::commit_in_turn() {
  constexpr size_t kListBytesMax = 32 << 20;
  static_assert(kListBytesMax < kRecordBytesMax);
  const bool has_intents = std::ranges::any_of(run_.keys, &KeyRun::is_intent);
  const std::string keys = intended_keys();
  if (keys.size() > kListBytesMax) {
    co_return fail_alone(
        {ErrorReply::kTooBig, "the keys that the transaction would write have more than " +
                                  std::to_string(kListBytesMax >> 20) + " MiB of names"});
  }
  const auto begin = [&](Row& row) {
    if (commands.empty()) return;
    if (has_intents || !key_of(row).record.empty()) {
      intend(row);
    } else {
      check_promise(row);  // Transactions that write nothing take effect at their last ask.
    }
  };
  const auto validate = [&](Row& row) {
    if (!commands.empty() && !key_of(row).is_intent && runtime_.keeps(Rule::kValidateRead))
      check_promise(row);
  };
  const auto on_news = [this](Row& row, News news) { on_intended(row, news); };
  co_await rounds_.each(begin, on_news);
  if (!has_intents) co_return answer_all();
  co_await rounds_.each(validate, on_news);
  if (!drop_overdue() && !commands.empty()) {
    phase_ = Phase::kDeciding;
    // The decision waits behind all that the earlier rounds have left in the owners' queues.
    extended_until_ = extended_until() + large_keys_ * kTimePerKey;
    if (!co_await decide(true, keys)) co_return;
    phase_ = Phase::kIntending;
    if (!has_committed_) try_again();
  }
  co_await finish();
}

void WriteTransaction::check_promise(Row& row) {
  rounds_.store(row, {.ballot = row.ballot.hlc, .verb = Verb::kCheck});
}

void WriteTransaction::on_intended(Row& row, News news) {
  const bool ignores_refusal =
      row.store.verb == Verb::kIntend && !runtime_.keeps(Rule::kValidateWritten);
  if (news == News::kEnough || (news == News::kRefused && ignores_refusal)) {
    rounds_.close(row);
  } else if (news == News::kRefused) {
    try_again(short_pause(runtime_));
  } else {
    fail_alone(as_refusal(*row.error));
  }
}

Task<bool> WriteTransaction::decide(bool commits, const std::string& keys) {
  Rounds rounds(context_);
  rounds.rows.emplace_back(context_.links, run_.decision);
  int64_t verdict = DecideRequest::kCommitted;
  const auto propose = [&](Row& row) {
    context_.run(
        proposal({row.key, commits, run_.commits_at_once ? std::string() : keys}),
        rounds.park(row, 1, [&](Reply& reply) { verdict = std::get<IntegerReply>(reply).value; }));
  };
  // A commit is first stored under the transaction's own ballot, which needs no ask.
  const auto begin = [&](Row& row) {
    if (!commits) return propose(row);
    std::string record = storage::encode({.version = rows_.front().ballot, .value = keys});
    if (has_noticed_) {
      rounds.store_at_majority(row, {.alive_until = 0, .verb = Verb::kRewrite}, std::move(record));
    } else {
      rounds.store(row, {.alive_until = 0, .verb = Verb::kStore}, std::move(record));
    }
  };
  co_await rounds.each(begin, [&](Row& row, News news) {
    // The refusal may come from Recovery's ballot, or only from an owner's promise floor.
    if (news == News::kRefused) return propose(row);
    rounds.close(row);
    if (news == News::kFailed) verdict = DecideRequest::kForgotten;
  });
  if (verdict == DecideRequest::kForgotten) {
    fail(undecided_error());
    co_return false;
  }
  has_committed_ |= verdict == DecideRequest::kCommitted;
  if (has_committed_) context_.note(run_.decision, "");
  if (has_committed_ && !runtime_.keeps(Rule::kKeepDecision))
    context_.run(deletion(run_.decision), [](Reply&) {});
  co_return true;
}

// ---- Clean up

Task<> WriteTransaction::finish() {
  assert(has_committed_ || commands.empty());
  phase_ = Phase::kResolving;
  if (has_noticed_) co_await await_piggyback();
  bool is_resolved = co_await resolve();
  run_.memory = {};
  if (std::ranges::any_of(run_.keys, &KeyRun::is_intent)) is_resolved &= co_await resolve_passed();
  if (!is_resolved) co_return fail(unresolved_error());
  answer_all();
  if (has_committed_) co_await delete_decision();
}

// Replaces each intent by the value that counts. That store has the intent's ballot, and ends the
// lock. Afterwards KeyRun::is_intent marks the keys whose store was refused.
Task<bool> WriteTransaction::resolve() {
  const CoordinatorContext::Decision decision =
      has_committed_ ? std::optional<std::string>("") : std::nullopt;
  const bool is_strict =
      !commands.empty() && exceeds_majority(commands.front().level(), *context_.cluster.view);
  if (is_strict) rounds_.terms.level = commands.front().level();
  bool is_resolved = true;
  const auto begin = [&](Row& row) {
    resolving_until_ = now() + kCleanupStepMax;
    KeyRun& key = key_of(row);
    key.is_intent &= row.store.verb == Verb::kIntend;
    // A key with proofs is busy, so it is likely to have the next intent by now.
    if (key.is_intent && (!has_noticed_ || key.proofs.empty())) {
      std::string unused;
      storage::RecordView record =
          storage::resolved(row.key, *storage::RecordView::parse(row.record), decision, unused);
      record.version = row.ballot;
      rounds_.store(row, {.alive_until = 0, .verb = Verb::kRewrite},
                    storage::encode_with_proofs(record, key.proofs));
    } else {
      rounds_.release(row);
    }
    // Whatever the clients send next waits for the locks, and then finds the new values.
    if (&row == &rows_.back() && !is_strict) answer_all();
  };
  co_await rounds_.each(begin, [&](Row& row, News news) {
    KeyRun& key = key_of(row);
    is_resolved &= news != News::kFailed;
    // A refusal means that the epoch is over, or that another ballot has passed the lock. That
    // ballot may have given up since, and left the intent in place.
    key.is_intent = news == News::kRefused;
    if (news == News::kEnough && has_committed_ && key.needs_checkpoint)
      context_.run(rewrite(row.key), [](Reply&) {});
    rounds_.release(row);
  });
  co_return is_resolved;
}

// Sees to the intents that resolve() has left. If a later intent of the key has committed, its
// coordinator clears the key. Otherwise the key is rewritten under a new ballot.
Task<bool> WriteTransaction::resolve_passed() {
  if (!has_committed_) context_.note(run_.decision, std::nullopt);
  if (has_noticed_) co_await await_piggyback();
  bool is_resolved = true;
  const auto rewrite_key = [this](Row& row) {
    Command command = rewrite(row.key);
    command.set_level(rounds_.terms.level);
    context_.run(std::move(command), rounds_.park(row));
  };
  const auto begin = [&](Row& row) {
    resolving_until_ = now() + kCleanupStepMax;
    if (!key_of(row).is_intent) return;
    if (!has_noticed_) return rewrite_key(row);
    rounds_.store(row, {.ballot = row.ballot.hlc, .verb = Verb::kIsReplaced});
  };
  co_await rounds_.each(begin, [&](Row& row, News news) {
    is_resolved &= news != News::kFailed;
    if (news == News::kRefused) {
      rewrite_key(row);
    } else {
      rounds_.close(row);
    }
  });
  co_return is_resolved;
}

// The tombstone needs no ask: it has the decision's version, and at equal versions a deletion wins.
Task<> WriteTransaction::delete_decision() {
  if (has_noticed_) co_await await_piggyback();
  Rounds rounds(context_);
  rounds.rows.emplace_back(context_.links, run_.decision);
  const auto begin = [&](Row& row) {
    rounds.store(row, {.alive_until = 0, .verb = Verb::kRewrite},
                 storage::encode({.version = rows_.front().ballot, .tombstone = true}));
  };
  co_await rounds.each(begin, [&](Row& row, News news) {
    if (news == News::kRefused) context_.run(deletion(row.key), [](Reply&) {});
    rounds.close(row);
  });
}

// A sync for the cleanup alone would make the next write wait. So the stores that no client waits
// for gather until the next tick, and then piggyback on a store that a client does wait for.
Task<> WriteTransaction::await_piggyback() {
  constexpr Duration kTick = std::chrono::milliseconds(4);
  resolving_until_ = now() + kCleanupStepMax;
  if (coordinator_.is_crowded()) co_return;
  co_await rounds_.pause(kTick - now().time_since_epoch() % kTick);
  if (!coordinator_.is_crowded())
    co_await rounds_.await_other_store(patience_for(2 * usual_store_));
}

// ---- Deadlines

// Once the commit has begun, the rows must stay, since their intents are still to be resolved.
void WriteTransaction::on_commands_gone() {
  if (phase_ == Phase::kNone) {
    rounds_.truncate(0);
  } else if (phase_ == Phase::kIntending) {
    for (Row& row : rows_) rounds_.close(row);
  }
}

void WriteTransaction::on_timer_after_start() {
  switch (phase_) {
    case Phase::kNone:
    case Phase::kDeciding:
      return Batch::on_timer_after_start();
    case Phase::kIntending:
      if (drop_overdue() && commands.empty()) replace_task(abort());
      return;
    case Phase::kStaging:
      return check_staging_deadline();
    case Phase::kResolving:
      return check_resolving_deadline();
  }
}

// The transactions may have committed at any moment, so they are not failed before the decision.
void WriteTransaction::check_staging_deadline() {
  const Command& first = most_urgent();
  if (now() >= deadline_of(first)) stop_staging(overdue_error(first));
  rounds_.wake_at(deadline_of(first));
}

void WriteTransaction::check_resolving_deadline() {
  drop_overdue();
  const Instant until = std::max(resolving_until_, extended_until());
  if (commands.empty() && now() >= until) {
    cancel();
  } else {
    rounds_.wake_at(std::max(until, now() + kRetrySoon));
  }
}

Task<> WriteTransaction::abort() {
  co_await finish();
  end();
}

void WriteTransaction::go_on_without_overdue() {
  if (phase_ < Phase::kDeciding) carry_over(mode);
}

ErrorReply WriteTransaction::overdue_error(const Command& command) const {
  if (phase_ == Phase::kDeciding) return undecided_error();
  if (phase_ == Phase::kResolving) return unresolved_error();
  return Batch::overdue_error(command);
}

// The batch gives up early, since a decision at the last moment would leave the outcome unknown.
Instant WriteTransaction::deadline_of(const Command& command) const {
  constexpr Duration kDecisionTimeMin = std::chrono::milliseconds(200);
  const Instant deadline = std::max(TransactionBatch::deadline_of(command), resolving_until_);
  return phase_ < Phase::kDeciding ? deadline - kDecisionTimeMin : deadline;
}

}  // namespace torc::node
