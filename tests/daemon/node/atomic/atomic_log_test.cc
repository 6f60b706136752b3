#include "daemon/node/atomic/atomic_log.h"

#include <doctest/doctest.h>

#include <string>

#include "storage/hlc.h"

namespace torc::node::atomic_log_test {
namespace {

using Found = AtomicLog::Found;
using Outcomes = google::protobuf::RepeatedPtrField<pb::AtomicOutcome>;

constexpr NodeId kN1{1};
constexpr NodeId kN2{2};

uint64_t at_ms(int64_t ms) {
  return storage::Hlc::from_ms(ms);
}

Outcomes counted(int64_t number) {
  Outcomes outcomes;
  outcomes.Add()->add_steps()->set_number(number);
  return outcomes;
}

pb::AtomicCommand sent_as(uint64_t hlc, uint64_t expiry_of = 0) {
  pb::AtomicCommand command;
  command.add_sent_as(hlc);
  command.set_expiry_of(expiry_of);
  return command;
}

TEST_CASE("atomic log: knows the newest bundle of each daemon, and what came of it") {
  AtomicLog log({}, 0);
  Outcomes outcomes;
  CHECK(log.find(kN1, at_ms(1), outcomes) == Found::kNothing);
  log.add(kN1, at_ms(1), counted(7));
  log.add(kN2, at_ms(2), counted(8));
  const AtomicLog again({.log = log.encode()}, 0);
  CHECK(again.find(kN1, at_ms(1), outcomes) == Found::kOutcomes);
  CHECK(outcomes[0].steps(0).number() == 7);
  CHECK(again.find(kN2, at_ms(1), outcomes) == Found::kUnknown);  // it has sent a newer one
  CHECK(again.find(kN1, at_ms(3), outcomes) == Found::kNothing);
}

TEST_CASE("atomic log: what was forgotten may have been carried out") {
  AtomicLog log({}, 0);
  Outcomes outcomes;
  log.add(kN1, at_ms(1000), counted(1));
  log.add(kN2, at_ms(1001 + AtomicLog::kKeptMs), counted(2));
  CHECK(log.find(kN1, at_ms(1000), outcomes) == Found::kUnknown);
  CHECK(log.find(kN1, at_ms(999), outcomes) == Found::kUnknown);
  CHECK(log.find(kN1, at_ms(1001), outcomes) == Found::kNothing);
}

TEST_CASE("atomic log: a key that was purged has forgotten what was older") {
  AtomicLog log({}, at_ms(1000));
  Outcomes outcomes;
  CHECK(log.find(kN1, at_ms(1000), outcomes) == Found::kUnknown);
  CHECK(log.find(kN1, at_ms(1001), outcomes) == Found::kNothing);
  log.add(kN1, at_ms(2000), counted(1));
  CHECK(AtomicLog({.log = log.encode()}, 0).find(kN2, at_ms(999), outcomes) == Found::kUnknown);
}

TEST_CASE("atomic log: has a limit") {
  AtomicLog log({}, 0);
  for (uint64_t node = 1; node <= 1000; ++node) {
    log.add(NodeId{node}, at_ms(static_cast<int64_t>(node)), counted(1));
  }
  CHECK(log.encode().size() < 4096);
  Outcomes large;
  large.Add()->add_steps()->set_value(std::string(AtomicLog::kOutcomeBytesMax, 'x'));
  log.add(kN1, at_ms(2000), large);
  CHECK(log.encode().size() < 4096);
  Outcomes outcomes;
  CHECK(log.find(kN1, at_ms(2000), outcomes) == Found::kUnknown);
}

TEST_CASE("atomic log: the outcomes of many daemons have a limit together") {
  AtomicLog log({}, 0);
  Outcomes outcomes;
  outcomes.Add()->add_steps()->set_value(std::string(AtomicLog::kOutcomeBytesMax - 100, 'x'));
  for (uint64_t node = 1; node <= AtomicLog::kEntriesMax; ++node) {
    log.add(NodeId{node}, at_ms(static_cast<int64_t>(node)), outcomes);
  }
  CHECK(log.encode().size() <= kLogBytesMax);
  CHECK(log.find(kN1, at_ms(1), outcomes) == Found::kOutcomes);
  CHECK(log.find(NodeId{AtomicLog::kEntriesMax}, at_ms(AtomicLog::kEntriesMax), outcomes) ==
        Found::kUnknown);
}

TEST_CASE("atomic log: remembers the plain write that the key was made atomic on") {
  AtomicLog log({.version = {77, kN1}}, 0);
  CHECK(log.has_plain(kN1, sent_as(77)));
  log.add(kN2, at_ms(1), counted(1));
  const AtomicLog again({.version = {99, kN2}, .log = log.encode()}, 0);
  CHECK(again.has_plain(kN1, sent_as(77)));
  CHECK_FALSE(again.has_plain(kN2, sent_as(77)));
  CHECK_FALSE(again.has_plain(kN2, sent_as(99)));
}

TEST_CASE("atomic log: remembers the changes of the expiry that the key was made atomic on") {
  const storage::Version value{77, kN1};
  const AtomicLog log({.version = value, .expiry = {{80, kN2}, value, 5000}}, 0);
  CHECK(log.has_plain(kN2, sent_as(80, 77)));
  CHECK(log.has_plain(kN1, sent_as(79, 77)));  // the other one has replaced it
  CHECK(log.has_plain(kN1, sent_as(81, 76)));  // its value was overwritten
  CHECK_FALSE(log.has_plain(kN1, sent_as(81, 77)));
  CHECK_FALSE(log.has_plain(kN1, sent_as(79, 78)));  // of an atomic value
}

TEST_CASE("atomic log: one that cannot be read has forgotten everything") {
  Outcomes outcomes;
  CHECK(AtomicLog({.log = "\xff\xff"}, 0).find(kN1, at_ms(1), outcomes) == Found::kUnknown);
}

TEST_CASE("atomic log: the last write is noted for one record, and void in a later one") {
  const storage::Version written{5, NodeId{1}};
  const storage::Version rewritten{7, NodeId{2}};
  const storage::Version later{9, NodeId{3}};
  AtomicLog log({}, 0);
  log.set_last_write(rewritten, {written, written});
  const AtomicLog read({.log = log.encode()}, 0);
  CHECK(read.last_write(rewritten).stored == written);
  CHECK(read.last_write(later).stored == later);
}

}  // namespace
}  // namespace torc::node::atomic_log_test
