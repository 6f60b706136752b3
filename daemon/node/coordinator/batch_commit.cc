// The store of transactions: intents, the decision, and what follows the answer.
#include <algorithm>
#include <cassert>
#include <utility>

#include "daemon/node/base/shared/key_log.h"
#include "daemon/node/coordinator/coordinator.h"
#include "storage/common/hlc.h"
#include "storage/transactions/decision.h"
#include "storage/transactions/intent.h"

namespace torc::node {
namespace {

// For each step after the answer. What is left then, `repair/leftover_collector` finishes.
constexpr Duration kPatience = 2 * kLeaseMax;

Duration short_pause(Runtime& runtime) {
  return std::chrono::microseconds(1 + runtime.env.random() % 2000);
}

}  // namespace

Task<> Batch::commit() {
  stage_ = Stage::kIntending;
  cut(run_.outcomes.size());
  co_await (run_.commits_at_once ? commit_at_once() : commit_in_turn());
}

void Batch::intend(Row& row) {
  KeyRun& key = key_of(row);
  // A busy key is not resolved, so the owners that get no intents would fall behind.
  constexpr uint64_t kLagMax = storage::Hlc::from_ms(100);
  const bool is_for_all =
      !key.proofs.empty() && row.ballot.hlc / kLagMax != key.base.view().version.hlc / kLagMax;
  key.base = {};
  if (key.record.empty()) return;
  RequestHead head{.time = key.alive_until, .verb = Verb::kRewrite};
  if (key.is_intent) {
    head.verb = Verb::kIntend;
    head.lease_ms = lease_ms_of(rounds_.terms.lease);
  }
  if (!key.is_intent || is_for_all) return rounds_.store(row, head, std::move(key.record));
  rounds_.store_at_majority(row, head, std::move(key.record));
}

std::string Batch::intended_keys() const {
  storage::CollectionWriter writer;
  for (const KeyRun& key : run_.keys) {
    if (key.is_intent) writer.add(key.name);
  }
  return writer.take();
}

// ---- In one sync

// It has committed once its intents and the list of their keys are stored.
Task<> Batch::commit_at_once() {
  stage_ = Stage::kStaging;
  rounds_.call_riders();
  const std::string keys = intended_keys();
  rows_.emplace_back(context_.links, run_.decision);
  const auto begin = [&](Row& row) {
    if (stage_ != Stage::kStaging) return;
    if (&row != &rows_.back()) return intend(row);
    // Whoever decides takes a higher ballot, so this one is the first, and needs no promise. Its
    // version is just below that of the commit.
    const storage::Version version{rows_.front().ballot.hlc, {}};
    rounds_.store_at_majority(row, {.verb = Verb::kIntend},
                              storage::encode({.version = version,
                                               .value = std::string(storage::kUndecidedMark) + keys,
                                               .log = KeyLog().encode(version, false)}));
  };
  co_await rounds_.each(begin, [this](Row& row, News news) {
    if (news == News::kFailed) return stop_staging(*row.error);
    if (news == News::kRefused && runtime_.keeps(Rule::kValidateWritten)) return stop_staging({});
    rounds_.close(row);
  });
  rows_.pop_back();

  if (stage_ == Stage::kStaging) {
    has_committed_ = has_noticed_ = true;
    stage_ = Stage::kResolving;
    const Round& round = rows_.front().round;
    usual_store_ = round.usual(&Link::store_limit, round.answered);
    for (Row& row : rows_) rounds_.notice(row);
    answer_all();
    co_await await_company();
    const bool resolves_early = !runtime_.keeps(Rule::kDecideThenResolve);
    if (resolves_early) co_await resolve();
    if (co_await decide(true, keys)) co_await finish();
    co_return;
  }
  // All may have been stored nevertheless, and somebody else may have found them.
  if (runtime_.keeps(Rule::kAbortIsDecided) && !co_await decide(false, keys)) co_return;
  stage_ = Stage::kIntending;
  if (!has_committed_)
    staging_error_ ? fail_alone(as_refusal(*staging_error_)) : try_again(short_pause(runtime_));
  co_await finish();
}

void Batch::stop_staging(std::optional<ErrorReply> error) {
  stage_ = Stage::kDeciding;
  if (error) staging_error_ = std::make_unique<ErrorReply>(*std::move(error));
  for (Row& row : rows_) rounds_.close(row);
}

// ---- In two

// It commits with its decision, so the keys that it has only read need no more than a check.
Task<> Batch::commit_in_turn() {
  constexpr size_t kListBytesMax = 32 << 20;
  static_assert(kListBytesMax < kRecordBytesMax);
  const bool has_intents = std::ranges::any_of(run_.keys, &KeyRun::is_intent);
  const std::string keys = intended_keys();
  if (keys.size() > kListBytesMax) {
    co_return fail_alone(
        {ErrorReply::kTooBig, "the keys that the transaction would write have more than " +
                                  std::to_string(kListBytesMax >> 20) + " MiB of names"});
  }
  const auto check = [this](Row& row) {
    rounds_.store(row, {.time = row.ballot.hlc, .verb = Verb::kCheck});
  };
  const auto begin = [&](Row& row) {
    if (commands.empty()) return;
    if (has_intents || !key_of(row).record.empty()) return intend(row);
    check(row);  // then the moment is that of the last ask
  };
  const auto validate = [&](Row& row) {
    if (!commands.empty() && !key_of(row).is_intent && runtime_.keeps(Rule::kValidateRead))
      check(row);
  };
  const auto judge = [this](Row& row, News news) {
    const bool may_fail =
        row.store.verb == Verb::kIntend && !runtime_.keeps(Rule::kValidateWritten);
    if (news == News::kEnough || (news == News::kRefused && may_fail)) return rounds_.close(row);
    news == News::kRefused ? try_again(short_pause(runtime_)) : fail_alone(as_refusal(*row.error));
  };
  co_await rounds_.each(begin, judge);
  if (!has_intents) co_return answer_all();
  co_await rounds_.each(validate, judge);
  if (!drop_overdue() && !commands.empty()) {
    stage_ = Stage::kDeciding;
    // It waits behind all that its rounds have left in the owners' queues.
    extended_until_ = extended_until() + large_keys_ * kTimePerKey;
    if (!co_await decide(true, keys)) co_return;
    stage_ = Stage::kIntending;
    if (!has_committed_) try_again();
  }
  co_await finish();
}

// ---- The decision

Task<bool> Batch::decide(bool commits, const std::string& keys) {
  Rounds rounds(context_);
  rounds.rows.emplace_back(context_.links, run_.decision);
  int64_t verdict = DecideRequest::kCommitted;
  const auto propose = [&](Row& row) {
    context_.run(
        proposal({row.key, commits, run_.commits_at_once ? std::string() : keys}),
        rounds.park(row, 1, [&](Reply& reply) { verdict = std::get<IntegerReply>(reply).value; }));
  };
  const auto begin = [&](Row& row) {
    if (!commits) return propose(row);
    std::string record = storage::encode({.version = rows_.front().ballot, .value = keys});
    if (!has_noticed_) return rounds.store(row, {.verb = Verb::kStore}, std::move(record));
    rounds.store_at_majority(row, {.verb = Verb::kRewrite}, std::move(record));
  };
  co_await rounds.each(begin, [&](Row& row, News news) {
    if (news == News::kRefused) return propose(row);  // by recovery, or only by a floor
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

// ---- After it

Task<> Batch::finish() {
  assert(has_committed_ || commands.empty());
  stage_ = Stage::kResolving;
  if (has_noticed_) co_await await_company();
  bool is_resolved = co_await resolve();
  run_.memory = {};
  if (std::ranges::any_of(run_.keys, &KeyRun::is_intent)) is_resolved &= co_await resolve_passed();
  is_resolved ? answer_all() : fail(unresolved_error());
  if (is_resolved && has_committed_) co_await delete_decision();
}

// Under the same ballot, which ends the locks. False: an intent may be left.
Task<bool> Batch::resolve() {
  const CoordinatorContext::Decision decision =
      has_committed_ ? std::optional<std::string>("") : std::nullopt;
  const bool is_strict =
      !commands.empty() && exceeds_majority(commands.front().level(), *context_.cluster.view);
  if (is_strict) rounds_.terms.level = commands.front().level();
  bool is_resolved = true;
  const auto begin = [&](Row& row) {
    resolving_until_ = now() + kPatience;
    KeyRun& key = key_of(row);
    key.is_intent &= row.store.verb == Verb::kIntend;
    // A key with proofs is busy, so it is likely to have the next intent by now.
    if (key.is_intent && (!has_noticed_ || key.proofs.empty())) {
      std::string unused;
      storage::RecordView record =
          storage::resolved(row.key, *storage::RecordView::parse(row.record), decision, unused);
      record.version = row.ballot;
      rounds_.store(row, {.verb = Verb::kRewrite}, storage::encode_with_proofs(record, key.proofs));
    } else {
      rounds_.release(row);
    }
    // Whatever the clients send next waits for the locks, and finds the new values.
    if (&row == &rows_.back() && !is_strict) answer_all();
  };
  co_await rounds_.each(begin, [&](Row& row, News news) {
    KeyRun& key = key_of(row);
    is_resolved &= news != News::kFailed;
    // Its epoch is over. Or another ballot has passed the lock, and may have given up since.
    key.is_intent = news == News::kRefused;
    if (news == News::kEnough && has_committed_ && key.needs_checkpoint)
      context_.run(rewrite(row.key), [](Reply&) {});
    rounds_.release(row);
  });
  co_return is_resolved;
}

// If a later intent has committed, the key is its coordinator's to clear. Else it is rewritten.
Task<bool> Batch::resolve_passed() {
  if (!has_committed_) context_.note(run_.decision, std::nullopt);
  if (has_noticed_) co_await await_company();
  bool is_resolved = true;
  const auto rewrite_key = [this](Row& row) {
    Command command = rewrite(row.key);
    command.set_level(rounds_.terms.level);
    context_.run(std::move(command), rounds_.park(row));
  };
  const auto begin = [&](Row& row) {
    resolving_until_ = now() + kPatience;
    if (!key_of(row).is_intent) return;
    if (!has_noticed_) return rewrite_key(row);
    rounds_.store(row, {.time = row.ballot.hlc, .verb = Verb::kIsReplaced});
  };
  co_await rounds_.each(begin, [&](Row& row, News news) {
    is_resolved &= news != News::kFailed;
    news == News::kRefused ? rewrite_key(row) : rounds_.close(row);
  });
  co_return is_resolved;
}

// Under its own ballot, at which a deletion wins.
Task<> Batch::delete_decision() {
  if (has_noticed_) co_await await_company();
  Rounds rounds(context_);
  rounds.rows.emplace_back(context_.links, run_.decision);
  const auto begin = [&](Row& row) {
    rounds.store(row, {.verb = Verb::kRewrite},
                 storage::encode({.version = rows_.front().ballot, .tombstone = true}));
  };
  co_await rounds.each(begin, [&](Row& row, News news) {
    if (news == News::kRefused) context_.run(deletion(row.key), [](Reply&) {});
    rounds.close(row);
  });
}

// A sync of its own would make the next write wait. So the steps that no client waits for gather,
// and go with a store that one does wait for.
Task<> Batch::await_company() {
  constexpr Duration kTick = std::chrono::milliseconds(4);
  resolving_until_ = now() + kPatience;
  if (coordinator_.is_crowded()) co_return;
  co_await rounds_.pause(kTick - now().time_since_epoch() % kTick);
  if (!coordinator_.is_crowded()) co_await rounds_.ride_along(patience_for(2 * usual_store_));
}

}  // namespace torc::node
