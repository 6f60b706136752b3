// Strings in pages answer as flat ones do, whose replies tests/integration/compare_test compares
// with those of Redis; and a command costs what it touches.
#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <random>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/values/steps.h"
#include "storage/types/paged_string.h"
#include "tests/sim/calls.h"
#include "tests/storage/tree/page_store.h"

namespace torc::node::paged_strings_test {
namespace {

using sim::Words;
using storage::TreeLimits;

// Runs commands as a coordinator does that has no page at hand.
struct Database {
  explicit Database(const TreeLimits& tree_limits = {}) : limits(tree_limits) {
    store.has_all = false;
  }

  std::string run(const Words& words) {
    store.fetched.clear();
    for (const std::vector<Key> before = keys;; keys = before) {
      Keyspace keyspace{.keys = keys, .pages = &store, .limits = limits};
      const pb::StepListOutcome outcome = apply(sim::command_from({words}), keyspace);
      if (!keyspace.lacks_pages) {
        work = keyspace.work;
        pages_read = store.fetched.size();
        for (Key& key : keys) run_checkpoints(key);
        return outcome.steps(0).error() + outcome.steps(0).value();
      }
      REQUIRE(!store.wished.empty());
      store.fetch();
    }
  }
  void run_checkpoints(Key& key) {
    const std::string from(std::exchange(key.copied_from, {}).value_or(key.name));
    if (!key.state.value || key.state.type == ValueType::kString) return;
    std::string& root = *key.state.value;
    if (from != key.name && storage::generation_of(root) != 0)
      store.copy(from, std::string(key.name), root);
    store.run_checkpoints(std::string(key.name), root);
  }
  const KeyState& a() const { return keys[0].state; }

  TreeLimits limits;
  std::vector<Key> keys{{.name = "a"}, {.name = "b"}, {.name = "c"}, {.name = "list"}};
  storage::PageStore store;
  uint64_t work = 0;
  size_t pages_read = 0;
};

// k: a key, o: an offset in bytes, O: one in bits, n: an index, b: a bit, t: the type of a field,
// v: some bytes.
// clang-format off
constexpr std::array kPatterns = std::to_array<const char*>({
    "SETBIT k O b", "SETBIT k O b", "SETRANGE k o v", "SETRANGE k o v", "APPEND k v", "APPEND k v",
    "BITFIELD k SET t O n INCRBY t O n GET t O", "BITFIELD k OVERFLOW FAIL INCRBY t O n",
    "BITFIELD k SET t 250 n SET t 255 n GET i64 230", "BITFIELD_RO k GET t O", "GETBIT k O",
    "GETRANGE k n n", "STRLEN k", "BITCOUNT k", "BITCOUNT k n n", "BITCOUNT k O O BIT", "BITPOS k b",
    "BITPOS k b n", "BITPOS k b n n", "BITPOS k b O O BIT", "GET k", "MGET k list k",
    "BITOP AND k k k", "BITOP OR k k k k", "BITOP XOR k k k", "BITOP NOT k k", "GETSET k v",
    "GETDEL k", "GETEX k PXAT 5000", "PEXPIRETIME k", "SET k v GET", "SET k v IFEQ v", "DELIFEQ k v",
    "INCR k", "INCRBYFLOAT k 1", "TYPE k", "DUMP k", "COPY k k REPLACE", "RENAME k k", "LLEN k",
    "SET k v IFNE v", "DELEX k IFNE v", "PFCOUNT k", "SORT list BY nosort GET *"});
// clang-format on

Words random_command(std::mt19937_64& random, size_t bytes) {
  std::istringstream pattern(kPatterns.at(random() % kPatterns.size()));
  Words words;
  for (std::string word; pattern >> word; words.push_back(word)) {
    if (word == "k") {
      word = std::string(1, static_cast<char>('a' + random() % 3));
    } else if (word == "o" || word == "O") {
      word = std::to_string(random() % (word == "o" ? bytes : 8 * bytes));
    } else if (word == "n") {
      word = std::to_string(static_cast<int64_t>(random() % (2 * bytes) - bytes));
    } else if (word == "b") {
      word = std::to_string(random() % 2);
    } else if (word == "t") {
      word = std::array{"u1", "i5", "u8", "u63", "i64"}.at(random() % 5);
    } else if (word == "v") {
      word.assign(random() % 3 == 0 ? random() % bytes : random() % 3,
                  std::array{'\0', '\xff', '0', '1'}.at(random() % 4));
    }
  }
  return words;
}

TEST_CASE("paged strings: every command answers as on a flat string") {
  for (uint64_t seed = 0; seed < 12; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    const bool is_tiny = seed % 4 != 0;
    Database flat({.flat_bytes = kValueBytesMax});
    Database paged(is_tiny ? TreeLimits::tiny() : TreeLimits());
    for (Database* const one : {&flat, &paged}) one->run({"RPUSH", "list", "a", "b", "a"});
    size_t on_pages = 0;
    for (int i = 0; i < 400; ++i) {
      const Words words = random_command(random, is_tiny ? 300 : 20'000);
      CAPTURE(words[0]);
      on_pages += paged.a().type == ValueType::kPagedString;
      REQUIRE(paged.run(words) == flat.run(words));
    }
    CHECK(on_pages > 50);
    for (const char* const key : {"a", "b", "c"})
      CHECK(paged.run({"GET", key}) == flat.run({"GET", key}));
  }
}

TEST_CASE("paged strings: numbers, counters and comparisons read the pages") {
  Database one(TreeLimits::tiny());
  one.run({"SET", "a", "1234567890"});
  one.run({"APPEND", "a", "12345678"});
  REQUIRE(one.a().type == ValueType::kPagedString);
  CHECK(one.run({"OBJECT", "ENCODING", "a"}) == "$3\r\nraw\r\n");
  CHECK(one.run({"LCS", "a", "a", "LEN"}) == ":18\r\n");
  one.run({"COPY", "a", "b"});
  CHECK(one.run({"DELIFEQ", "b", "123456789012345678"}) == ":1\r\n");
  CHECK(one.run({"INCR", "a"}) == ":123456789012345679\r\n");
  CHECK(one.a().type == ValueType::kString);

  one.run({"DEL", "a"});
  one.run({"PFADD", "a", "x", "y"});
  one.run({"SETRANGE", "a", "0", "H"});
  REQUIRE(one.a().type == ValueType::kPagedString);
  CHECK(one.run({"PFCOUNT", "a"}) == ":2\r\n");
  CHECK(one.run({"PFADD", "a", "z"}) == ":1\r\n");
  CHECK(one.run({"PFCOUNT", "a"}) == ":3\r\n");
}

TEST_CASE("paged strings: in 6 MB a command reads a few pages, and writes a few hundred bytes") {
  constexpr size_t kBytes = 6'000'000;
  Database one;
  one.run({"SET", "a", std::string(kBytes, 'U')});
  CHECK(one.a().type == ValueType::kString);
  one.run({"SETBIT", "a", "0", "1"});
  one.store.written_bytes = 0;
  uint64_t random = 1;
  constexpr size_t kRounds = 100;
  for (size_t i = 0; i < kRounds; ++i) {
    const auto below = [&random](size_t end) { return std::to_string(next_random(random) % end); };
    const std::string at = below(kBytes - 1000);
    const std::string behind = std::to_string(std::stoul(at) + 999);
    for (const Words& words : std::vector<Words>{{"SETBIT", "a", below(8 * kBytes), "1"},
                                                 {"BITFIELD", "a", "INCRBY", "u16", at, "1"},
                                                 {"SETRANGE", "a", at, "0123456789"},
                                                 {"APPEND", "a", "0123456789"},
                                                 {"GETBIT", "a", below(8 * kBytes)},
                                                 {"GETRANGE", "a", at, behind},
                                                 {"STRLEN", "a"},
                                                 {"BITCOUNT", "a", at, behind},
                                                 {"BITPOS", "a", "0", at}}) {
      CAPTURE(words[0]);
      REQUIRE(!one.run(words).starts_with("TOOBIG"));
      REQUIRE(one.pages_read <= 9);
      REQUIRE(one.work < kQuickWorkMax / 50);
      REQUIRE(one.a().value->size() < 8 << 10);
    }
  }
  CHECK(one.store.written_bytes < 4 * kRounds * 1000);
}

TEST_CASE("paged strings: a sparse bitmap of 2^32 bits is small, and is read in parts") {
  const std::string last = std::to_string(UINT32_MAX);
  Database one;
  const auto cheaply = [&one](const Words& words) {
    std::string answer = one.run(words);
    CHECK(one.work < kQuickWorkMax / 10);
    return answer;
  };
  CHECK(cheaply({"SETBIT", "a", last, "1"}) == ":0\r\n");
  CHECK(cheaply({"SETBIT", "a", "7", "1"}) == ":0\r\n");
  CHECK(cheaply({"SETBIT", "b", "3000000000", "1"}) == ":0\r\n");
  CHECK(cheaply({"STRLEN", "a"}) == ":536870912\r\n");
  CHECK(cheaply({"BITPOS", "a", "1", "1"}) == ":" + last + "\r\n");
  CHECK(cheaply({"BITOP", "OR", "a", "a", "b"}) == ":536870912\r\n");
  CHECK(cheaply({"BITCOUNT", "a"}) == ":3\r\n");
  CHECK(cheaply({"GETRANGE", "a", "-1", "-1"}) == "$1\r\n\1\r\n");
  CHECK(cheaply({"INCR", "a"}) == kNotAnInteger);
  CHECK(cheaply({"SET", "a", "v", "IFEQ", "w"}) == "$-1\r\n");
  CHECK(one.a().value->size() + one.store.bytes() < 200);

  const KeyState before = one.a();
  for (const Words& words : std::vector<Words>{{"GET", "a"},
                                               {"MGET", "a"},
                                               {"GETDEL", "a"},
                                               {"GETSET", "a", "v"},
                                               {"GETEX", "a", "PXAT", "5000"},
                                               {"DUMP", "a"},
                                               {"GETRANGE", "a", "0", "16777216"}}) {
    const std::string answer = one.run(words);
    CHECK((answer.starts_with("TOOBIG") && answer.ends_with("with GETRANGE")));
  }
  CHECK(one.run({"BITOP", "NOT", "a", "a"}).starts_with("TOOBIG"));
  CHECK(one.run({"APPEND", "a", "v"}).starts_with("ERR string exceeds"));
  CHECK(one.run({"BITFIELD", "a", "SET", "u8", "0", "9", "SET", "u2", last, "1"})
            .starts_with("ERR string exceeds"));
  CHECK((one.a() == before));
}

TEST_CASE("paged strings: chunks that become zeros are given back") {
  Database one;
  one.run({"SETRANGE", "a", "1", std::string(100'000, 'v')});
  one.run({"SETRANGE", "a", "1", std::string(100'000, '\0')});
  CHECK(one.run({"STRLEN", "a"}) == ":100001\r\n");
  CHECK(storage::tree::OrderedMap("a", *one.a().value, nullptr).size() == 1);
}

TEST_CASE("paged strings: a malformed chunk or size is an error") {
  using storage::paged_string::kSizeKey;
  const std::string first = storage::paged_string::chunk_key(0);
  const std::string overlong(33, 'v');
  for (const auto& entries : std::vector<std::vector<storage::tree::Entry>>{
           {{first, "v"}}, {{first, overlong}, {kSizeKey, "\x40"}}, {{kSizeKey, ""}}}) {
    Database one;
    const std::string root = storage::tree::fresh_root(entries, {});
    one.keys[0].state = {root, 0, ValueType::kPagedString};
    CHECK(one.run({"GET", "a"}) == kDamagedCollection);
    CHECK(!storage::paged_string::flat_of("a", root, one.store, 1000));
  }
  Database one;
  one.keys[0].state = {"no root", 0, ValueType::kPagedString};
  CHECK(one.run({"APPEND", "a", "v"}) == kDamagedCollection);
}

}  // namespace
}  // namespace torc::node::paged_strings_test
