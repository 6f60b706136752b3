#include "daemon/node/coordinator/run.h"

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/base/shared/key_log.h"
#include "storage/common/hlc.h"
#include "storage/transactions/decision.h"
#include "tests/sim/calls.h"

namespace torc::node::run_test {
namespace {

using Need = Run::Need;
using storage::Hlc;
using storage::RecordView;

constexpr uint64_t kNowMs = 1'000'000;
const storage::Version kBefore{Hlc::from_ms(kNowMs - 1000), {2}};
const storage::Version kBallot{Hlc::from_ms(kNowMs), {1}};

Command get() {
  return {.request = RecordRequest{"k", {}}};
}

Command set(std::string value, std::optional<int64_t> written_at_ms = {}) {
  PutRequest request;
  request.value = std::move(value);
  request.written_at_ms = written_at_ms;
  return {.request = std::move(request)};
}

Command call(const sim::Words& words) {
  StepsRequest request{.key = "k", .command = {}};
  *request.command.add_steps() = sim::call_step(words);
  return {.request = std::move(request)};
}

pb::StepList& steps_of(Command& command) {
  return std::get<StepsRequest>(command.request).command;
}

struct Attempted {
  explicit Attempted(const RecordView& record = {}) {
    facts.base.record = storage::encode(record);
    facts.base.bytes = facts.base.record.size();
  }

  Need run(const std::vector<Command>& commands, bool may_take_long = false) {
    PageSet pages;
    done.run(commands, pages, may_take_long);
    return done.need;
  }
  void forget_time() {
    facts.past_ms = 0;
    facts.knows_time = false;
    done.begin_ms.reset();
  }
  RecordView stored() const { return *RecordView::parse(facts.record); }
  template <typename Kind>
  const Kind& reply(size_t i) const {
    return std::get<Kind>(done.outcomes.at(i).reply.value());
  }
  std::string text(size_t i) const { return reply<StepsReply>(i).outcome.steps(0).value(); }

  Run done{.keys = {{.name = "k", .ballot = kBallot, .knows_time = true, .past_ms = kNowMs}},
           .writer = kBallot.node,
           .may_stop_early = false,
           .begin_ms = kNowMs};
  KeyRun& facts = done.keys.front();
};

TEST_CASE("run: a decision is made once, and a fence is an abort") {
  const std::string name = storage::decision_key(3, kBefore);
  const auto verdict_on = [&](const RecordView& record, bool commits, const std::string& keys) {
    Attempted decision(record);
    decision.facts.name = name;
    decision.run({proposal({name, commits, keys})});
    return decision.reply<IntegerReply>(0).value;
  };
  const std::string log = KeyLog().encode(kBefore, false);
  const std::string list = std::string(storage::kUndecidedMark) + "keys";
  const RecordView undecided{.version = kBefore, .value = list, .log = log};
  CHECK(verdict_on(undecided, true, "") == DecideRequest::kCommitted);
  CHECK(verdict_on(undecided, false, "") == DecideRequest::kAborted);
  CHECK(verdict_on({}, true, "keys") == DecideRequest::kCommitted);
  CHECK(verdict_on({.version = kBefore, .tombstone = true, .log = log}, true, "keys") ==
        DecideRequest::kAborted);
  CHECK(verdict_on({.version = kBefore, .value = "keys"}, false, "") == DecideRequest::kCommitted);
  // A commit that its coordinator has deleted.
  CHECK(verdict_on({.version = kBefore, .tombstone = true}, false, "") ==
        DecideRequest::kCommitted);
}

TEST_CASE("run: commands run in order and make one record; reads count as the first") {
  Attempted key({.version = kBefore, .value = "1"});
  key.run({call({"INCR", "k"}), set("7"), get(), call({"INCR", "k"})});
  CHECK(key.text(0) == ":2\r\n");
  CHECK(key.reply<PutReply>(1).existed);
  CHECK(key.reply<RecordReply>(2).value() == "1");
  CHECK(key.text(3) == ":8\r\n");
  CHECK(key.facts.has_effect);
  CHECK(key.stored().value == "8");
  CHECK(key.stored().version == kBallot);
  CHECK(KeyLog::of(key.stored()).last_of(kBallot.node) == kBallot.hlc);
}

TEST_CASE("run: a blind write stores no log") {
  Attempted key;
  key.facts.is_blind = true;
  key.run({set("a"), set("b")});
  CHECK(key.facts.record == storage::encode({.version = kBallot, .value = "b"}));
}

TEST_CASE("run: what changes nothing is stored only if it must be, and ends no WATCH") {
  Attempted key({.version = kBefore, .value = "v"});
  key.run({call({"SETNX", "k", "w"})});
  CHECK(key.facts.record.empty());
  key.facts.must_store = true;
  key.run({call({"SETNX", "k", "w"})});
  CHECK_FALSE(key.facts.has_effect);
  CHECK(key.stored().version == kBallot);
  CHECK(key.stored().value == "v");
  CHECK(KeyLog::of(key.stored()).last_of(kBallot.node) == 0);

  Attempted next(key.stored());
  next.facts.ballot.hlc += 1;
  Command watched = call({"APPEND", "k", "w"});
  steps_of(watched).set_is_watched(true);
  steps_of(watched).set_had_value(true);
  steps_of(watched).set_watched_hlc(kBefore.hlc);
  next.run({watched, watched});
  CHECK(next.text(0) == ":2\r\n");
  CHECK(next.reply<StepsReply>(1).outcome.is_changed());
}

TEST_CASE("run: the end of a value is stored, and a renewal tells what it builds on") {
  Attempted over({.version = kBefore, .value = "v", .expiry_ms = kNowMs});
  over.run({get()});
  CHECK_FALSE(over.reply<RecordReply>(0).found);
  CHECK(over.stored().tombstone);
  CHECK(over.facts.alive_until == 0);

  Attempted alive({.version = kBefore, .value = "v", .expiry_ms = kNowMs + 1});
  alive.run({call({"PEXPIRE", "k", "500"})});
  CHECK(alive.stored().expiry_ms == kNowMs + 500);
  CHECK(alive.facts.alive_until == kNowMs + 1);
}

TEST_CASE("run: it asks for the time only to judge or to begin a lifetime") {
  Attempted lasting({.version = kBefore, .value = "1"});
  lasting.forget_time();
  CHECK(lasting.run({call({"INCR", "k"})}) == Need::kNothing);
  CHECK(lasting.run({call({"EXPIRE", "k", "5"})}) == Need::kTime);
  CHECK(lasting.run({call({"SET", "k", "v", "XX", "PX", "5"})}) == Need::kTime);
  CHECK(lasting.facts.record.empty());

  Attempted expiring({.version = kBefore, .value = "1", .expiry_ms = kNowMs});
  expiring.forget_time();
  CHECK(expiring.run({get()}) == Need::kTime);
  CHECK(expiring.run({call({"INCR", "k"})}) == Need::kTime);
  CHECK(expiring.run({set("v")}) == Need::kNothing);
}

TEST_CASE("run: the head of a record is enough only to replace its value") {
  Attempted key({.version = kBefore});
  key.facts.base.bytes += 100'000;
  CHECK(key.run({get()}) == Need::kValue);
  CHECK(key.run({call({"APPEND", "k", "w"})}) == Need::kValue);
  CHECK(key.run({set("v"), call({"APPEND", "k", "w"})}) == Need::kNothing);
  CHECK(key.stored().value == "vw");
  key.facts.must_store = true;
  CHECK(key.run({}) == Need::kValue);
}

TEST_CASE("run: long work needs another thread, and large answers end the run early") {
  const std::string large(1 << 20, 'v');
  Attempted key({.version = kBefore, .value = large});
  CHECK(key.run({call({"SET", "k", "w", "XX"})}) == Need::kNothing);
  CHECK(key.run({call({"SET", "k", large, "XX"})}) == Need::kThread);
  CHECK(key.run({call({"APPEND", "k", "w"})}) == Need::kThread);  // it moves into pages
  CHECK(key.run({get(), call({"SET", "k", "w", "XX"})}, true) == Need::kNothing);
  CHECK(key.done.outcomes.size() == 2);
  key.done.may_stop_early = true;
  key.run({get(), call({"SET", "k", "w", "XX"})}, true);
  CHECK(key.done.outcomes.size() == 1);
  CHECK(key.facts.record.empty());
}

TEST_CASE("run: a backdated write leaves what was made later") {
  Attempted key({.version = kBefore, .value = "v"});
  key.run({set("older", kNowMs - 1001)});
  CHECK(key.facts.record.empty());
  key.run({set("newer", kNowMs - 500), set("between", kNowMs - 700)});
  CHECK(key.stored().value == "newer");
  CHECK(key.stored().version == kBallot);
  CHECK(Hlc::to_ms(KeyLog::of(key.stored()).made) == kNowMs - 500);
}

TEST_CASE("run: a script that uses another key changes nothing here") {
  Attempted key({.version = kBefore, .value = "v"});
  Command script = call({"GET", "k"});
  *steps_of(script).mutable_steps(0) =
      sim::script_step("redis.call('DEL', KEYS[1]) return redis.call('GET', 'other')", {"k"});
  key.run({script});
  CHECK(key.done.outcomes.at(0).needs_keys);
  CHECK(key.facts.record.empty());
}

TEST_CASE("run: a key is either plain or causal") {
  const Command causal{.request = CausalPutRequest{"k", {"sibling"}, {}}};
  Attempted key;
  key.run({causal, set("v")});
  CHECK(key.reply<ErrorReply>(1).code == ErrorReply::kWrongType);
  CHECK(key.stored().has_siblings());
  key.run({set("v"), causal});
  CHECK(key.reply<ErrorReply>(1).code == ErrorReply::kWrongType);
  CHECK(key.stored().value == "v");
}

}  // namespace
}  // namespace torc::node::run_test
