#include "daemon/node/base/runtime/conditions.h"

#include <doctest/doctest.h>

#include <fstream>
#include <set>
#include <sstream>

#include "tests/daemon/node/fake_env.h"
#include "tests/source_dir.h"

namespace torc::node::conditions_test {
namespace {

using Texts = std::vector<std::string>;

std::string manual_table() {
  std::ostringstream table;
  table << "| id | severity | rises when | impairs |\n|---|---|---|---|\n";
  for (const ConditionRow& row : condition_rows()) {
    table << "| `" << row.id << "` | " << to_string(row.severity) << " | " << row.rises << " | "
          << row.impairs << " |\n";
  }
  return table.str();
}

TEST_CASE("conditions: the manual has the table of the code") {
  std::ostringstream manual;
  manual << std::ifstream(source_dir() / "docs/OPERATIONS.md").rdbuf();
  const std::string table = manual_table();
  CHECK_MESSAGE(manual.str().contains("\n\n" + table + "\n"), "the table must be:\n", table);
}

TEST_CASE("conditions: ids differ, and no placeholder is left in a text") {
  std::set<std::string_view> ids;
  for (const ConditionRow& row : condition_rows()) {
    CHECK(ids.insert(row.id).second);
    CHECK(row_of(row.id).condition == row.condition);
    CHECK_FALSE(advice_of(row, {.member = "n1", .names = {}, .peer = "a:1"}).contains('{'));
  }
  for (size_t i = 0; i < kSymptomCount; ++i)
    CHECK_FALSE(sentence_of(static_cast<Symptom>(i), {}).contains('{'));
  CHECK(row_of("of_a_later_version").condition == Condition::kOther);
}

TEST_CASE("conditions: a name that looks like a placeholder stays as it is") {
  CHECK(sentence_of(Symptom::kNoDatagrams, {.names = {"{detail}"}, .detail = "why?"}) ==
        "no datagrams arrive from {detail}: why?");
}

TEST_CASE("conditions: the symptoms of a condition are one alarm, until the last has ended") {
  FakeEnv env;
  Conditions conditions(env);
  conditions.raise(Symptom::kLowSpaceForMove);
  conditions.raise(Symptom::kLowSpace);
  CHECK(conditions.alarms() == Texts{"the disk is nearly full: new values are refused; too little "
                                     "disk space for the data that moves here"});
  CHECK(conditions.bits() == ConditionBits().set(std::to_underlying(Condition::kDiskFull)));
  conditions.clear(Symptom::kLowSpace);
  CHECK(conditions.alarms() == Texts{"too little disk space for the data that moves here"});
  conditions.clear(Symptom::kLowSpaceForMove);
  CHECK(conditions.alarms().empty());
  CHECK(conditions.bits().none());
}

TEST_CASE("conditions: the log tells of each change once") {
  FakeEnv env;
  Conditions conditions(env);
  conditions.set_names(Symptom::kRestarts, {"n3", "n2"});
  conditions.set_names(Symptom::kRestarts, {"n2", "n3"});
  REQUIRE(env.logged.size() == 1);
  CHECK(env.logged.back().second.starts_with("ALARM: the daemon keeps restarting"));
  CHECK(env.logged.back().second.ends_with("n2, n3 [member_flapping]"));
  conditions.set_names(Symptom::kRestarts, {});
  conditions.set_names(Symptom::kRestarts, {});
  REQUIRE(env.logged.size() == 2);
  CHECK(env.logged.back().second.starts_with("no longer: "));
}

TEST_CASE("conditions: a notice is no error in the log") {
  FakeEnv env;
  Conditions conditions(env);
  conditions.set(Symptom::kOtherVersions, true);
  CHECK(env.logged.back().first == LogLevel::kWarning);
  conditions.set(Symptom::kDiskHangs, true);
  CHECK(env.logged.back().first == LogLevel::kError);
}

TEST_CASE("conditions: damage that is also a loss is told once, with the advice of the part") {
  FakeEnv env;
  Conditions conditions(env);
  conditions.raise(Symptom::kDamage, {.detail = "x.sst"});
  conditions.raise(Symptom::kLoss, {.detail = conditions.alarms().at(0), .advice = "run"});
  CHECK(conditions.alarms() == Texts{"a part of the data is damaged: x.sst; run"});
}

TEST_CASE("conditions: the table says which symptoms make a daemon unready, causes first") {
  FakeEnv env;
  Conditions conditions(env);
  conditions.raise(Symptom::kSlowWrites);
  CHECK(conditions.unready().empty());
  conditions.raise(Symptom::kOnlyTimeouts);
  CHECK(conditions.unready().contains("timed out"));
  conditions.set_one_of({Symptom::kSlowWrites, Symptom::kDiskHangs}, Symptom::kDiskHangs);
  CHECK(conditions.unready().starts_with("the disk takes no writes"));
  CHECK_FALSE(conditions.holds(Symptom::kSlowWrites));
}

}  // namespace
}  // namespace torc::node::conditions_test
