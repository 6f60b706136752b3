#include "storage/records/causal.h"

#include <doctest/doctest.h>
#include <rapidcheck.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "storage/records/reconcile.h"
#include "storage/upgrade/old_record.h"
#include "tests/storage/any_record.h"

namespace torc::storage::causal_test {
namespace {

Version at(uint64_t hlc, uint64_t node) {
  return {hlc, NodeId{node}};
}

std::vector<std::string> values_of(const CausalValue& value) {
  std::vector<std::string> values;
  for (const auto& sibling : value.siblings) values.push_back(sibling.value);
  return values;
}

// What some nodes hold after random writes of one key. A node starts each write from what it holds,
// and now and then takes in what another one holds.
std::vector<CausalValue> any_replicas() {
  std::vector<CausalValue> replicas(3);
  const auto any = [&] { return *rc::gen::inRange<size_t>(0, replicas.size()); };
  for (uint64_t hlc = 1; hlc <= 12; ++hlc) {
    const size_t i = any();
    replicas[i] = join(replicas[i], replicas[any()]);
    const bool is_deletion = *rc::gen::inRange(0, 5) == 0;
    replicas[i].write(replicas[any()].seen, at(hlc, i + 1),
                      is_deletion ? std::nullopt : std::optional(std::to_string(hlc)));
  }
  return replicas;
}

TEST_CASE("causal: a write replaces exactly what its context has seen") {
  CausalValue value;
  value.write({}, at(1, 1), "a");
  const VersionVector seen_a = value.seen;
  value.write({}, at(2, 2), "b");
  CHECK(values_of(value) == std::vector<std::string>{"a", "b"});
  value.write(seen_a, at(3, 1), "c");
  CHECK(values_of(value) == std::vector<std::string>{"b", "c"});
  value.write(value.seen, at(4, 3), std::nullopt);
  CHECK(value.siblings.empty());
  CHECK(value.newest() == at(4, 3));
}

TEST_CASE("causal: concurrent writes both stay, and what one of them has replaced is gone") {
  CausalValue here;
  here.write({}, at(1, 1), "old");
  CausalValue there = here;
  here.write(here.seen, at(2, 1), "here");
  there.write(there.seen, at(3, 2), "there");
  CHECK(values_of(join(here, there)) == std::vector<std::string>{"here", "there"});
}

TEST_CASE("causal: a late copy does not bring back what was deleted") {
  CausalValue late;
  late.write({}, at(1, 1), "a");
  CausalValue deleted = late;
  deleted.write(late.seen, at(2, 2), std::nullopt);
  CHECK(join(late, deleted) == deleted);
}

TEST_CASE("causal: the join is commutative, associative and idempotent") {
  CHECK(rc::check("laws of a semilattice", [] {
    const std::vector<CausalValue> r = any_replicas();
    RC_ASSERT(join(r[0], r[1]) == join(r[1], r[0]));
    RC_ASSERT(join(join(r[0], r[1]), r[2]) == join(r[0], join(r[1], r[2])));
    RC_ASSERT(join(r[0], r[0]) == r[0]);
    const CausalValue all = join(join(r[0], r[1]), r[2]);
    RC_ASSERT(join(all, r[1]) == all);
  }));
}

TEST_CASE("causal: a value stays until a write that has seen it") {
  CHECK(rc::check("nothing lost, nothing back", [] {
    std::vector<CausalValue> replicas(3);
    std::set<std::string> alive;
    for (uint64_t hlc = 1; hlc <= 12; ++hlc) {
      const size_t i = *rc::gen::inRange<size_t>(0, replicas.size());
      const CausalValue read = replicas[*rc::gen::inRange<size_t>(0, replicas.size())];
      replicas[i] = join(replicas[i], read);
      replicas[i].write(read.seen, at(hlc, i + 1), std::to_string(hlc));
      for (const std::string& value : values_of(read)) alive.erase(value);
      alive.insert(std::to_string(hlc));
    }
    const auto left = values_of(join(join(replicas[0], replicas[1]), replicas[2]));
    RC_ASSERT(std::set<std::string>(left.begin(), left.end()) == alive);
  }));
}

TEST_CASE("causal: a round trip keeps every value, and any bytes are parsed or refused") {
  CHECK(rc::check("round trip", [] {
    for (const CausalValue& value : any_replicas()) {
      RC_ASSERT(CausalValue::parse(value.encode()).value() == value);
    }
  }));
  CHECK(rc::check("garbage", [](const std::string& bytes) {
    const auto value = CausalValue::parse(bytes);
    if (value) RC_ASSERT(CausalValue::parse(value->encode()).value() == *value);
  }));
}

TEST_CASE("causal: siblings that nothing in the vector covers are refused") {
  const CausalValue value{.seen = {at(1, 1)}, .siblings = {{at(2, 1), "a"}}};
  CHECK_FALSE(CausalValue::parse(value.encode()));
}

// Some hold plain values as well, or only these.
TEST_CASE("causal: replicas that joined the same old records in any order hold equal bytes") {
  CHECK(rc::check("any order", [] {
    std::vector<std::string> records;
    for (const CausalValue& value : any_replicas()) {
      const std::string causal = value.encode();
      if (!causal.empty()) {
        records.push_back(
            encode(in_old_form({.version = value.newest(), .tombstone = true, .causal = causal})));
      }
      records.push_back(encode(any_old_plain_record()));
    }
    const auto join_all = [&] {
      std::string all;
      for (const std::string& record : records) {
        std::string siblings;
        all = encode(join(*RecordView::parse(all), *RecordView::parse(record), siblings));
      }
      return all;
    };
    const std::string once = join_all();
    std::ranges::rotate(records, records.begin() + *rc::gen::inRange<int>(0, 3));
    std::ranges::reverse(records);
    records.push_back(records.front());
    RC_ASSERT(join_all() == once);
  }));
}

TEST_CASE("causal: an old atomic value replaces old siblings, also newer ones") {
  CausalValue value;
  value.write({}, at(5, 1), "sibling");
  const std::string causal = value.encode();
  const RecordView concurrent =
      in_old_form({.version = at(5, 1), .tombstone = true, .causal = causal});
  const RecordView atomic = in_old_form({.version = at(3, 1), .value = "a"}, {.ballot = at(2, 1)});
  CHECK(join(atomic, concurrent) == atomic);
  CHECK(encode(join(concurrent, atomic)) == encode(atomic));
}

TEST_CASE("causal: the siblings of old records are joined, those of format 4 are not") {
  CausalValue here;
  here.write({}, at(1, 1), "here");
  CausalValue there;
  there.write({}, at(2, 2), "there");
  const std::string bytes[] = {here.encode(), there.encode()};
  const RecordView a{.version = at(1, 1), .tombstone = true, .causal = bytes[0]};
  const RecordView b{.version = at(2, 2), .tombstone = true, .causal = bytes[1]};
  std::string siblings;
  CHECK(join(in_old_form(a), in_old_form(b), siblings).causal == join(here, there).encode());
  CHECK(join(a, b, siblings) == b);
}

TEST_CASE("causal: a record with siblings is a key, though its plain value is deleted") {
  CausalValue value;
  value.write({}, at(1, 1), "a");
  std::string causal = value.encode();
  const std::string alive = encode({.version = at(1, 1), .tombstone = true, .causal = causal});
  CHECK(is_key(*RecordView::parse(alive)));
  value.write(value.seen, at(2, 1), std::nullopt);
  causal = value.encode();
  const std::string deleted = encode({.version = at(2, 1), .tombstone = true, .causal = causal});
  CHECK_FALSE(is_key(*RecordView::parse(deleted)));
}

}  // namespace
}  // namespace torc::storage::causal_test
