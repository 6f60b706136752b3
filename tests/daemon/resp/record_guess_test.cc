#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "tests/daemon/resp/fixture.h"

namespace torc::resp::record_guess_test {
namespace {

// How many of 500 commands run at once, after so many were answered with `reply`.
size_t running_after(const node::Reply& reply, bool is_causal = false, int answered = 50) {
  Talk talk;
  const auto send = [&](const std::string& key) {
    talk.session.on_bytes(is_causal ? command({"TORC.SETV", key, ""}) : command({"INCR", key}));
  };
  for (int i = 0; i < answered; ++i) {
    send("k");
    talk.session.on_reply(std::exchange(talk.node.running, {}).at(0).id, reply);
  }
  for (int i = 0; i < 500 && talk.session.wants_bytes(); ++i) {
    send(std::to_string(i));
    talk.session.resume();
  }
  return talk.node.running.size();
}

TEST_CASE("pipeline: short atomic commands count with the records that they send") {
  pb::AtomicOutcome outcome;
  outcome.add_steps()->set_is_done(true);
  CHECK(running_after(node::AtomicReply{.outcome = outcome, .record_bytes = 100}) == 500);
  CHECK(running_after(node::AtomicReply{.outcome = outcome, .record_bytes = 32 << 10}) == 32);
  CHECK(running_after(node::AtomicReply{.outcome = outcome, .record_bytes = 1 << 20}) == 16);
  CHECK(running_after(node::AtomicReply{.outcome = outcome, .record_bytes = 15 << 20}) == 2);
  CHECK(running_after(node::ErrorReply{node::ErrorReply::kTimeout, "late"}) == 16);
}

TEST_CASE("pipeline: few atomic commands run until the size of one record is known") {
  pb::AtomicOutcome outcome;
  outcome.add_steps()->set_is_done(true);
  const node::AtomicReply small{.outcome = outcome, .record_bytes = 100};
  CHECK(running_after(small, false, 0) == 4);
  CHECK(running_after(small, false, 1) > 64);
}

TEST_CASE("pipeline: short causal writes count with their records, too") {
  CHECK(running_after(node::PutReply{.record_bytes = 100}, true) == 500);
  CHECK(running_after(node::PutReply{.record_bytes = 1 << 20}, true) == 16);
}

}  // namespace
}  // namespace torc::resp::record_guess_test
