#include <doctest/doctest.h>

#include <random>
#include <string>
#include <vector>

#include "storage/records/causal.h"
#include "storage/records/reconcile.h"

namespace torc::storage {
namespace {

std::string joined_records(std::string a, const std::string& b) {
  REQUIRE(join_into(a, b).ok());
  return a;
}

// Updates that have seen some earlier ones, alone; and values and tombstones that have dropped
// some.
std::vector<std::string> records_with_logs(std::mt19937& random) {
  std::vector<std::string> records;
  std::vector<Version> dots;
  for (uint64_t hlc = 2; hlc < 10; ++hlc) {
    Update update{.dot = dot_of({hlc, NodeId{1}}, 0, true), .value = std::to_string(hlc)};
    for (const Version& dot : dots) {
      if (random() % 3 == 0) cover(update.context, dot);
    }
    dots.push_back(update.dot);
    const std::string log = with_log({}, {.updates = {update}});
    records.push_back(encode({.version = kNeverWritten, .tombstone = true, .causal = log}));
    const std::string trimmed = with_log({}, {.dropped = random() % 2 * (hlc - 2)});
    RecordView plain{
        .version = {hlc, NodeId{2}}, .tombstone = random() % 2 == 0, .causal = trimmed};
    if (trimmed.empty() && random() % 2 == 0) plain.old.emplace();
    records.push_back(encode(plain));
  }
  return records;
}

TEST_CASE("update log: the order in which records are joined does not matter") {
  for (unsigned seed = 0; seed < 100; ++seed) {
    std::mt19937 random(seed);
    std::vector<std::string> records = records_with_logs(random);
    const auto any = [&] { return records[random() % records.size()]; };
    for (int i = 0; i < 30; ++i) {
      const std::string a = any();
      const std::string b = any();
      const std::string c = any();
      const std::string both = joined_records(a, b);
      REQUIRE(both == joined_records(b, a));
      REQUIRE(joined_records(both, a) == both);
      REQUIRE(joined_records(both, c) == joined_records(a, joined_records(b, c)));
      records.push_back(both);
    }
  }
}

TEST_CASE("update log: a value that was replaced before it arrives does not count") {
  const Update late{.dot = dot_of({5, NodeId{1}}, 0, true), .value = "late"};
  CausalValue value;
  value.write({late.dot}, dot_of({6, NodeId{2}}, 0, false), "new");
  value.prune();
  value.log.updates.push_back(late);
  REQUIRE(value.current().size() == 1);
  CHECK(value.current().front().value == "new");
}

}  // namespace
}  // namespace torc::storage
