#include "storage/partitions/joined_copies.h"

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <vector>

#include "storage/engine/memory_engine.h"
#include "storage/engine/stored_number.h"
#include "storage/keys/key_codec.h"
#include "storage/partitions/purge.h"

namespace torc::storage::joined_copies_test {
namespace {

constexpr uint32_t kPartition = 3;

Version at(uint64_t hlc) {
  return {hlc, NodeId{1}};
}

// Three copies of one partition.
struct Copies {
  MemoryEngine engines[3];
  LooseRecords loose;

  void put(size_t copy, const std::string& key, const std::string& value, uint64_t hlc) {
    store(copy, key, {.version = at(hlc), .value = value});
  }
  void del(size_t copy, const std::string& key, uint64_t hlc) {
    store(copy, key, {.version = at(hlc), .tombstone = true});
  }
  void store(size_t copy, const std::string& key, const RecordView& record) {
    const std::vector<Mutation> batch{{data_key(kPartition, key), encode(record)}};
    REQUIRE(engines[copy].write(batch, true).ok());
  }
  void purge(size_t copy, uint64_t hlc) {
    const std::vector<Mutation> batch{number_mutation(purged_name(kPartition), hlc)};
    REQUIRE(engines[copy].write(batch, true).ok());
  }
  // What the first `count` copies hold together.
  std::map<std::string, std::string> read(size_t count = 3) {
    std::vector<Engine*> copies;
    for (size_t i = 0; i < count; ++i) copies.push_back(&engines[i]);
    std::map<std::string, std::string> found;
    const Status read = visit_joined(copies, kPartition, loose,
                                     [&](std::string_view key, const RecordView& record) {
                                       if (is_key(record)) found.emplace(key, record.value);
                                       return true;
                                     });
    REQUIRE(read.ok());
    return found;
  }
};

using Keys = std::map<std::string, std::string>;

TEST_CASE("joined copies: the newest version of each key counts, whichever copy has it") {
  Copies copies;
  copies.put(0, "a", "old", 1);
  copies.put(1, "a", "new", 2);
  copies.put(2, "b", "only here", 1);
  copies.put(0, "c", "deleted", 1);
  copies.del(2, "c", 2);
  CHECK(copies.read() == Keys{{"a", "new"}, {"b", "only here"}});
}

TEST_CASE("joined copies: what one copy has purged stays deleted, though another still has it") {
  Copies copies;
  copies.put(0, "deleted", "v", 5);
  copies.put(0, "newer", "v", 11);
  copies.purge(1, 10);
  CHECK(copies.read() == Keys{{"newer", "v"}});
  // Nor does the claim of an older format bring it back.
  copies.store(1, "deleted",
               {.version = kNeverWritten, .tombstone = true, .old = OldForm{.claimed_at = 12}});
  CHECK(copies.read() == Keys{{"newer", "v"}});
  // A copy that has the key did not purge it.
  copies.put(1, "deleted", "v", 5);
  CHECK(copies.read(2) == Keys{{"deleted", "v"}, {"newer", "v"}});
}

TEST_CASE("joined copies: loose records count, and no purge concerns them") {
  Copies copies;
  copies.put(0, "a", "old", 1);
  copies.purge(1, 10);
  copies.loose.emplace(data_key(kPartition, "a"), encode({.version = at(2), .value = "new"}));
  copies.loose.emplace(data_key(kPartition, "b"), encode({.version = at(3), .value = "b"}));
  copies.loose.emplace(data_key(kPartition + 1, "c"), encode({.version = at(3), .value = "c"}));
  CHECK(copies.read() == Keys{{"a", "new"}, {"b", "b"}});
}

TEST_CASE("joined copies: copies larger than a piece are read to their ends") {
  Copies copies;
  const std::string value(300'000, 'v');
  for (int i = 0; i < 12; ++i) {
    for (size_t copy = 0; copy < 2; ++copy) {
      if (i % 3 != static_cast<int>(copy)) copies.put(copy, "key" + std::to_string(i), value, 1);
    }
  }
  CHECK(copies.read().size() == 12);
}

}  // namespace
}  // namespace torc::storage::joined_copies_test
