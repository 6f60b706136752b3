#include "daemon/node/values/steps.h"

#include <doctest/doctest.h>

#include "daemon/node/base/request.h"

namespace torc::node::steps_test {
namespace {

pb::StepOutcome run(pb::AtomicStep::Kind kind, const std::string& value, AtomicState& state) {
  pb::AtomicCommand command;
  pb::AtomicStep& step = *command.add_steps();
  step.set_kind(kind);
  step.set_value(value);
  step.set_number(1);
  return apply(command, state, 1000).steps(0);
}

}  // namespace

TEST_CASE("atomic steps: an integer has one spelling, as in Redis") {
  for (const char* number : {"0", "-1", "41", "-9223372036854775808"}) {
    AtomicState state{number};
    CHECK(run(pb::AtomicStep::ADD, "", state).error().empty());
  }
  for (const char* other : {"", "007", "-0", "+5", " 5", "5 ", "1.0", "9223372036854775808"}) {
    AtomicState state{other};
    CHECK(run(pb::AtomicStep::ADD, "", state).error() ==
          "ERR value is not an integer or out of range");
    CHECK(state.value == other);
  }
}

TEST_CASE("atomic steps: decimal numbers are read and written as in Redis") {
  struct Row {
    const char* before;
    const char* number;
    const char* sum;
  };
  for (const Row& row :
       {Row{"10.50", "0.1", "10.6"}, Row{"5.0e3", "2.0e2", "5200"}, Row{"3", "+.5", "3.5"},
        Row{"1", "0x10", "17"}, Row{"1", "-1", "0"}, Row{"0", "-0.00000000000000000001", "0"}}) {
    AtomicState state{row.before};
    CHECK(run(pb::AtomicStep::ADD_FLOAT, row.number, state).value() == row.sum);
    CHECK(state.value == row.sum);
  }
  for (const char* other : {"", "x", " 1", "1 ", "nan", "-1e309", "1e5000", "1,5"}) {
    AtomicState state{"1"};
    CHECK(run(pb::AtomicStep::ADD_FLOAT, other, state).error() == "ERR value is not a valid float");
    CHECK(state.value == "1");
  }
  AtomicState state{"1"};
  const std::string digits(5 * 1024 - 3, '1');
  CHECK(run(pb::AtomicStep::ADD_FLOAT, "." + digits, state).error().empty());
  CHECK(run(pb::AtomicStep::ADD_FLOAT, "0." + digits + "1", state).error() ==
        "ERR value is not a valid float");
  state = {"1"};
  CHECK(run(pb::AtomicStep::ADD_FLOAT, "1e-4990", state).value() == "1");
  state = {"1e308"};
  for (const char* number : {"inf", "1e308"}) {
    CHECK(run(pb::AtomicStep::ADD_FLOAT, number, state).error() ==
          "ERR increment would produce NaN or Infinity");
  }
}

TEST_CASE("atomic steps: large floats have the digits that printf gives them") {
  for (int exponent = 20; exponent <= 307; ++exponent) {
    for (const char* const factor : {"1e", "-9.999999999999999999e", "3.141592653589793238e"}) {
      const std::string number = factor + std::to_string(exponent);
      const std::string printed = std::to_string(std::stold(number));
      AtomicState state;
      CHECK(run(pb::AtomicStep::ADD_FLOAT, number, state).value() + ".000000" == printed);
    }
  }
}

TEST_CASE("atomic steps: no step leaves too large a value") {
  AtomicState state{"1"};
  const std::string large(kValueBytesMax, 'v');
  CHECK(run(pb::AtomicStep::APPEND, large, state).error().starts_with("TOOBIG"));
  CHECK(run(pb::AtomicStep::SET, large + 'v', state).error().starts_with("TOOBIG"));
  CHECK(state.value == "1");
  CHECK(run(pb::AtomicStep::SET, large, state).is_done());
}

TEST_CASE("atomic steps: the values in the outcome fit into one message") {
  AtomicState state{std::string(kValueBytesMax / 2, 'v')};
  pb::AtomicCommand command;
  for (int i = 0; i < 3; ++i) command.add_steps();
  pb::AtomicStep& deletion = *command.add_steps();
  deletion.set_kind(pb::AtomicStep::DELETE);
  deletion.set_wants_value(true);
  const pb::AtomicOutcome outcome = apply(command, state, 1000);
  CHECK(outcome.steps(1).error().empty());
  for (int i : {2, 3}) {
    CHECK(outcome.steps(i).error() == "TOOBIG the answers have more than 16 MiB together");
    CHECK_FALSE(outcome.steps(i).is_done());
  }
  CHECK(state.value.has_value());
}

TEST_CASE("atomic steps: a read that omits the value tells its length, and needs no room") {
  AtomicState state{std::string(kValueBytesMax, 'v')};
  pb::AtomicCommand command;
  for (int i = 0; i < 3; ++i) command.add_steps()->set_omits_value(i > 0);
  const pb::AtomicOutcome outcome = apply(command, state, 1000);
  CHECK(outcome.steps(0).value().size() == kValueBytesMax);
  for (int i : {1, 2}) {
    CHECK(outcome.steps(i).error().empty());
    CHECK(outcome.steps(i).value().empty());
    CHECK(outcome.steps(i).number() == kValueBytesMax);
  }
}

TEST_CASE("atomic steps: the zeros of SET_RANGE count as bytes of the command") {
  constexpr size_t kOffset = 10 << 20;
  pb::AtomicStep far;
  far.set_kind(pb::AtomicStep::SET_RANGE);
  far.set_number(kOffset);
  far.set_value("x");
  pb::AtomicCommand command;
  *command.add_steps() = far;

  AtomicState state;
  command.add_steps()->set_kind(pb::AtomicStep::GET);
  command.set_returned_bytes_max(1000);
  CHECK(apply(command, state, 1000).refused_bytes() == kOffset + 1);

  command.mutable_steps(1)->set_kind(pb::AtomicStep::DELETE);
  *command.add_steps() = far;
  CHECK(apply(command, state, 1000).steps(2).error().starts_with("TOOBIG"));
  command.mutable_steps(0)->set_number(-1);
  CHECK(apply(command, state, 1000).steps(0).error() == "ERR offset is out of range");
}

}  // namespace torc::node::steps_test
