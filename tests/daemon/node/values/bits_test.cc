// Of bit fields and HyperLogLogs, what tests/integration/compare_test cannot see: limits, rights,
// what counts as a write, and ranks that take billions of elements.
#include <doctest/doctest.h>

#include <string>

#include "daemon/node/values/steps.h"
#include "daemon/node/values/types/hyperloglog.h"
#include "tests/sim/calls.h"

namespace torc::node::bits_test {
namespace {

using sim::Words;

std::string run(const Words& words, Key& key, bool may_read = true) {
  pb::StepList command;
  *command.add_steps() = sim::call_step(words);
  command.mutable_steps(0)->set_denies_read(!may_read);
  key.is_written = false;
  Keyspace keyspace{.keys = {&key, 1}};
  const pb::StepListOutcome outcome = apply(command, keyspace);
  return outcome.steps(0).error() + outcome.steps(0).value();
}

TEST_CASE("bits: BITFIELD needs the right to read") {
  Key key{.state = {"a"}};
  CHECK(run({"BITFIELD", "k", "GET", "u8", "0"}, key, false).starts_with("NOPERM"));
  CHECK(run({"BITFIELD", "k", "INCRBY", "u8", "0", "1"}, key, false).starts_with("NOPERM"));
  CHECK(key.state.value == "a");
}

TEST_CASE("bits: a command that changes nothing writes nothing") {
  Key bits{.state = {"a"}};
  CHECK(run({"BITFIELD", "k", "SET", "u8", "0", "97"}, bits) == "*1\r\n:97\r\n");
  CHECK(!bits.is_written);
  Key counter;
  CHECK(run({"PFADD", "k", "a"}, counter) == ":1\r\n");
  CHECK(run({"PFADD", "k", "a"}, counter) == ":0\r\n");
  CHECK(!counter.is_written);
  CHECK(run({"PFCOUNT", "k"}, counter) == ":1\r\n");
  CHECK(!counter.is_written);
}

TEST_CASE("bits: BITOP cannot go through one large value without end") {
  Key key{.state = {std::string(1 << 20, 'a')}};
  Words words{"BITOP", "XOR"};
  words.resize(1000, "k");
  CHECK(run(words, key) == kTooMuchWork);
  CHECK(!key.is_written);
}

TEST_CASE("hyperloglog: a remembered count is that of the same bytes") {
  Key key;
  for (int count = 1; count <= 50; ++count) {
    run({"PFADD", "k", std::to_string(count)}, key);
    const std::string merged = run({"PFCOUNT", "k", "k"}, key);
    for (int read = 0; read < 2; ++read) CHECK(run({"PFCOUNT", "k"}, key) == merged);
  }
}

TEST_CASE("hyperloglog: a rank beyond the sparse encoding makes it dense, and the others stay") {
  namespace hll = hyperloglog;
  std::string counter = hll::empty_counter();
  uint64_t work = 0;
  CHECK(hll::observe(counter, {0, 32}, work) == hll::Change::kRaised);
  CHECK(!hll::is_dense(counter));
  CHECK(hll::observe(counter, {hll::kRegisters - 1, 33}, work) == hll::Change::kRaised);
  CHECK(hll::is_dense(counter));
  hll::Registers wanted{32};
  wanted.back() = 33;
  hll::Registers found{};
  CHECK(hll::merge_into(found, counter, work));
  CHECK(found == wanted);
}

TEST_CASE("hyperloglog: a merge takes one pass, and gives the bytes of single additions") {
  namespace hll = hyperloglog;
  uint64_t random = 1;
  for (int round = 0; round < 20; ++round) {
    std::string merged = hll::empty_counter();
    std::string added = merged;
    for (int merge = 0; merge < 3; ++merge) {
      hll::Registers registers{};
      uint64_t work = 0;
      for (size_t index = 0; index < 1000; ++index) {
        registers[index] = static_cast<uint8_t>(next_random(random) % 3);
        hll::observe(added, {index, registers[index]}, work);
      }
      work = 0;
      CHECK(hll::observe_all(merged, registers, work));
      CHECK(merged == added);
      CHECK(work < kQuickWorkMax / 5);
    }
  }
}

TEST_CASE("hyperloglog: runs beyond the last register are corrupt, however many") {
  Key key;
  run({"PFADD", "k"}, key);
  for (int i = 0; i < 300'000; ++i) key.state.value.value() += "\x7f\xff";
  for (const char* const name : {"PFCOUNT", "PFMERGE"})
    CHECK(run({name, "k"}, key).starts_with("INVALIDOBJ"));
}

}  // namespace
}  // namespace torc::node::bits_test
