// Of the commands on strings, what tests/integration/compare_test cannot see, or meets too seldom:
// limits, rights, what counts as a write, and odd numbers.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/sim/calls.h"

namespace torc::node::strings_test {
namespace {

using sim::command_from;
using sim::Words;

// Its error, or the first word of its reply.
std::string run(const Words& words, KeyState& state) {
  const pb::StepOutcome outcome = sim::apply_to(state, command_from({words})).steps(0);
  return outcome.error().empty() ? sim::words_in(outcome.value()).at(0) : outcome.error();
}

TEST_CASE("strings: an integer has one spelling, as in Redis") {
  for (const char* number : {"0", "-1", "41", "-9223372036854775808"}) {
    KeyState state{number};
    CHECK(run({"INCRBY", "k", "0"}, state) == number);
  }
  for (const char* other : {"", "007", "-0", "+5", " 5", "5 ", "1.0", "9223372036854775808"}) {
    KeyState state{other};
    CHECK(run({"INCR", "k"}, state) == "ERR value is not an integer or out of range");
    CHECK(state.value == other);
  }
}

TEST_CASE("strings: LCS of long strings leaves the thread of the Node, and has a limit") {
  Key key{.state = {std::string(1000, 'a')}};
  Keyspace hurried{.keys = {&key, 1}, .is_hurried = true};
  apply(command_from({{"LCS", "k", "k"}}), hurried);
  CHECK(hurried.is_cut_short);
  CHECK(run({"LCS", "k", "k", "LEN"}, key.state) == "1000");
  key.state.value->resize(12'000);
  CHECK(run({"LCS", "k", "k"}, key.state).starts_with("TOOBIG the product"));
}

TEST_CASE("strings: decimal numbers are read and written as in Redis") {
  struct Row {
    const char* before;
    const char* number;
    const char* sum;
  };
  for (const Row& row :
       {Row{"10.50", "0.1", "10.6"}, Row{"5.0e3", "2.0e2", "5200"}, Row{"3", "+.5", "3.5"},
        Row{"1", "0x10", "17"}, Row{"1", "-1", "0"}, Row{"0", "-0.00000000000000000001", "0"}}) {
    KeyState state{row.before};
    CHECK(run({"INCRBYFLOAT", "k", row.number}, state) == row.sum);
    CHECK(state.value == row.sum);
  }
  for (const char* other : {"", "x", " 1", "1 ", "nan", "-1e309", "1e5000", "1,5"}) {
    KeyState state{"1"};
    CHECK(run({"INCRBYFLOAT", "k", other}, state) == "ERR value is not a valid float");
    CHECK(state.value == "1");
  }
  KeyState state{"1"};
  const std::string digits(5 * 1024 - 3, '1');
  CHECK(run({"INCRBYFLOAT", "k", "." + digits}, state).starts_with("1.111"));
  CHECK(run({"INCRBYFLOAT", "k", "0." + digits + "1"}, state) == "ERR value is not a valid float");
  state = {"1"};
  CHECK(run({"INCRBYFLOAT", "k", "1e-4990"}, state) == "1");
  state = {"1e308"};
  for (const char* number : {"inf", "1e308"})
    CHECK(run({"INCRBYFLOAT", "k", number}, state) ==
          "ERR increment would produce NaN or Infinity");
}

TEST_CASE("strings: large floats have the digits that printf gives them") {
  for (int exponent = 20; exponent <= 307; ++exponent) {
    for (const char* const factor : {"1e", "-9.999999999999999999e", "3.141592653589793238e"}) {
      const std::string number = factor + std::to_string(exponent);
      KeyState state;
      CHECK(run({"INCRBYFLOAT", "k", number}, state) + ".000000" ==
            std::to_string(std::stold(number)));
    }
  }
}

TEST_CASE("strings: SORT reads a number up to its first NUL, as Redis does") {
  using std::string_literals::operator""s;
  KeyState state;
  run({"RPUSH", "k", "10\0x"s, "9"}, state);
  const pb::StepListOutcome outcome = sim::apply_to(state, command_from({{"SORT", "k"}}));
  CHECK(sim::words_in(outcome.steps(0).value()) == Words{"9", "10\0x"s});
  run({"RPUSH", "k", "\0y"s}, state);
  CHECK(run({"SORT", "k"}, state) == "ERR One or more scores can't be converted into double");
}

TEST_CASE("strings: no command leaves too large a value") {
  KeyState state{"1"};
  const std::string large(kValueBytesMax, 'v');
  CHECK(run({"SETRANGE", "k", "536870912", "v"}, state).starts_with("ERR string exceeds"));
  CHECK(run({"SET", "k", large + 'v'}, state).starts_with("TOOBIG"));
  CHECK(state.value == "1");
  CHECK(run({"SET", "k", large}, state) == "OK");
}

TEST_CASE("strings: a write whose reply has no room changes nothing") {
  const KeyState before{std::string(kValueBytesMax * 2 / 3, 'v')};
  for (const Words& write : std::vector<Words>{{"GETDEL", "k"},
                                               {"GETSET", "k", "v"},
                                               {"SET", "k", "v", "GET"},
                                               {"GETEX", "k", "EX", "1"}}) {
    KeyState state = before;
    const pb::StepListOutcome outcome = sim::apply_to(state, command_from({{"GET", "k"}, write}));
    CHECK(outcome.steps(1).error() == "TOOBIG the answers have more than 16 MiB together");
    CHECK((state == before));
  }
}

TEST_CASE("strings: what counts as a write") {
  const auto writes = [](const Words& words, bool may_read = true) {
    pb::StepList command = command_from({words});
    command.mutable_steps(0)->set_denies_read(!may_read);
    Key key{.state = {"1"}};
    Keyspace keyspace{.keys = {&key, 1}};
    apply(command, keyspace);
    return key.is_written;
  };
  for (const Words& words : std::vector<Words>{
           {"SET", "k", "1", "KEEPTTL"}, {"APPEND", "k", ""}, {"EXPIRE", "k", "1", "LT"}})
    CHECK(writes(words, false));
  for (const Words& words : std::vector<Words>{{"SETNX", "k", "1"},
                                               {"SET", "k", "1", "IFEQ", "2"},
                                               {"DELIFEQ", "k", "2"},
                                               {"SETRANGE", "k", "5", ""},
                                               {"PERSIST", "k"},
                                               {"GETEX", "k", "PERSIST"},
                                               {"EXPIRE", "k", "1", "GT"}})
    CHECK_FALSE(writes(words));
  // These tell the value.
  for (const Words& words : std::vector<Words>{{"INCRBY", "k", "0"},
                                               {"INCRBYFLOAT", "k", "0"},
                                               {"GETSET", "k", "1"},
                                               {"GETDEL", "k"},
                                               {"GETEX", "k", "EX", "1"},
                                               {"SET", "k", "1", "GET"}}) {
    CHECK(writes(words));
    CHECK_FALSE(writes(words, false));
  }
}

}  // namespace
}  // namespace torc::node::strings_test
