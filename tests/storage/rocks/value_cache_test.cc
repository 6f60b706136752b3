#include "storage/rocks/value_cache.h"

#include <doctest/doctest.h>
#include <rapidcheck.h>

#include <atomic>
#include <map>
#include <thread>
#include <vector>

#include "storage/keys/key_codec.h"
#include "storage/rocks/rocks_engine.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::value_cache_test {
namespace {

constexpr size_t kPlenty = 1 << 20;

std::optional<std::string> find(ValueCache& cache, const std::string& key) {
  ValueCache::Ticket ticket = 0;
  const auto cached = cache.find(key, ticket);
  return cached ? std::optional(cached->bytes) : std::nullopt;
}

void put(ValueCache& cache, const std::string& key, const std::string& value) {
  cache.note_write(std::vector<Mutation>{{key, value}}, true);
}

void forget(ValueCache& cache, const std::string& key) {
  cache.note_write(std::vector<Mutation>{{key, std::nullopt}}, true);
}

// As after a question to the map that nothing came between.
void fill(ValueCache& cache, const std::string& key, const std::string& value) {
  ValueCache::Ticket ticket = 0;
  if (!cache.find(key, ticket)) cache.fill(key, value, ticket);
}

TEST_CASE("value cache: it knows what was read and what was written, until it is erased") {
  ValueCache cache(kPlenty);
  CHECK(!find(cache, "k"));
  fill(cache, "k", "read");
  CHECK(find(cache, "k") == "read");
  put(cache, "k", "written");
  CHECK(find(cache, "k") == "written");
  forget(cache, "k");
  CHECK(!find(cache, "k"));
  forget(cache, "k");
  put(cache, "", "");
  CHECK(find(cache, "") == "");
}

TEST_CASE("value cache: what was read beside a write is not taken in") {
  ValueCache cache(kPlenty);
  ValueCache::Ticket before = 0;
  REQUIRE(!cache.find("k", before));
  put(cache, "k", "new");
  cache.fill("k", "old", before);
  CHECK(find(cache, "k") == "new");

  forget(cache, "k");
  cache.fill("k", "old", before);
  CHECK(!find(cache, "k"));

  REQUIRE(!cache.find("k", before));
  cache.erase_range("a", "z");
  cache.fill("k", "old", before);
  CHECK(!find(cache, "k"));
}

TEST_CASE("value cache: a partition is erased, and its neighbours stay") {
  ValueCache cache(kPlenty);
  for (const uint32_t partition : {299, 300, 301}) put(cache, data_key(partition, "k"), "old");
  const KeyRange range = partition_range(300);
  cache.erase_range(range.begin, range.end);
  CHECK(find(cache, data_key(299, "k")));
  CHECK(!find(cache, data_key(300, "k")));
  CHECK(find(cache, data_key(301, "k")));
  put(cache, data_key(300, "k"), "new");
  CHECK(find(cache, data_key(300, "k")) == "new");
}

TEST_CASE("value cache: nothing stays of a range of any length") {
  ValueCache cache(kPlenty);
  const auto erase = [&](const std::string& begin, const std::string& end) {
    for (const char* key : {"b", "b-long key", "bb"}) put(cache, key, "v");
    cache.erase_range(begin, end);
    return !find(cache, "b-long key");
  };
  CHECK(erase("b", "c"));
  CHECK(erase("b-long", "b-longer"));
  CHECK(erase("b-long key", "b-long key "));
  CHECK(erase("", "\xff"));
  put(cache, "b", "v");
  cache.erase_range("a", std::string("b\0\0\0\0", 5));
  CHECK(!find(cache, "b"));
}

TEST_CASE("value cache: it uses the bytes that it has, and keeps what is asked for") {
  ValueCache cache(kPlenty);
  const std::string value(200, 'v');
  put(cache, "wanted", value);
  constexpr int kKeys = 20'000;
  const auto key = [](int i) { return "k" + std::to_string(i); };
  for (int i = 0; i < kKeys; ++i) {
    put(cache, key(i), value);
    REQUIRE(find(cache, "wanted"));
  }
  size_t bytes = 0;
  // From the newest on: who asks for an old one moves it, over an older one.
  for (int i = kKeys - 1; i >= 0; --i) bytes += find(cache, key(i)) ? value.size() : 0;
  CHECK(bytes <= kPlenty);
  CHECK(bytes > kPlenty / 2);
}

TEST_CASE("value cache: a value that is written again and again displaces no others") {
  ValueCache cache(kPlenty);
  const auto key = [](int i) { return "k" + std::to_string(i); };
  constexpr int kKeys = 100;
  for (int i = 0; i < kKeys; ++i) put(cache, key(i), "v");
  for (int i = 100'000; i < 200'000; ++i) put(cache, "hot", std::to_string(i));
  CHECK(find(cache, "hot") == "199999");
  for (int i = 0; i < kKeys; ++i) CHECK(find(cache, key(i)));
}

TEST_CASE("value cache: of a large value it keeps the length and the first bytes") {
  ValueCache cache(kPlenty);
  const std::string large = "first" + std::string(ValueCache::kValueBytesMax - 4, 'x');
  put(cache, "written", "small");
  put(cache, "written", large);
  fill(cache, "read", large);
  for (int i = 0; i < 2000; ++i) {  // they are moved when they become old
    put(cache, std::to_string(i), std::string(1000, 'v'));
    for (const char* key : {"written", "read"}) {
      ValueCache::Ticket ticket = 0;
      const CachedValue cached = cache.find(key, ticket).value();
      REQUIRE(cached.bytes == large.substr(0, ValueCache::kPrefixBytes));
      REQUIRE(cached.bytes.size() + cached.left_out == large.size());
      REQUIRE_FALSE(cache.fill(key, large, ticket));
    }
  }
  put(cache, "k", large.substr(1));
  CHECK(find(cache, "k") == large.substr(1));
}

TEST_CASE("value cache: it shows nothing older than what a reader has taken from the map") {
  ValueCache cache(kPlenty);
  const std::string rest(ValueCache::kValueBytesMax, 'x');
  ValueCache::Ticket fast = 0;
  ValueCache::Ticket slow = 0;
  std::optional<std::string> found = "new" + rest;
  put(cache, "k", "old" + rest);
  cache.find("k", fast);
  SUBCASE("it has the beginning of the old value") {}
  SUBCASE("the value is gone or damaged") {
    found.reset();
  }
  SUBCASE("only the slow reader may fill it") {
    forget(cache, "k");
  }
  cache.find("k", slow);
  // The writer has changed the map, and not yet the cache.
  CHECK_FALSE(cache.fill("k", found, fast));
  CHECK_FALSE(find(cache, "k"));
  cache.fill("k", "old" + rest, slow);
  CHECK_FALSE(find(cache, "k"));
}

TEST_CASE("value cache: of many keys at once, it visits those that were written with success") {
  ValueCache cache(kPlenty);
  std::vector<Mutation> mutations;
  for (int i = 0; i < 200; ++i)
    mutations.push_back({"k" + std::to_string(i), std::to_string(i), i % 3 == 0});
  cache.note_write(mutations, true);
  cache.note_write(std::span(mutations).first(10), false);
  std::vector<std::string_view> keys;
  std::vector<size_t> expected;
  for (const Mutation& mutation : mutations) {
    if (keys.size() >= 10 && !mutation.is_cold) expected.push_back(keys.size());
    keys.push_back(mutation.key);
  }
  std::vector<size_t> visited;
  cache.visit(keys, [&](size_t i, std::string_view found, size_t bytes) {
    CHECK(std::string(found) == std::to_string(i));
    CHECK(bytes == found.size());
    visited.push_back(i);
  });
  CHECK(visited == expected);
}

TEST_CASE("value cache: an entry that is renewed over itself keeps its bytes") {
  for (size_t bytes = 100; bytes < 500; ++bytes) {
    ValueCache cache(0);  // a ring of 512 bytes in each shard
    std::string value(bytes, 0);
    for (size_t i = 0; i < bytes; ++i) value[i] = static_cast<char>(i % 251);
    put(cache, "k", value);
    for (int i = 0; i < 100; ++i) {
      REQUIRE(find(cache, "k").value_or(value) == value);
      put(cache, std::to_string(i), "v");
    }
  }
}

TEST_CASE("value cache: whatever it knows is what the map holds") {
  rc::check("any reads and writes, with little room", [] {
    ValueCache cache(16 * 600);
    std::map<std::string, std::string> map;
    const auto steps = *rc::gen::container<std::vector<std::tuple<int, int, int>>>(
        rc::gen::tuple(rc::gen::inRange(0, 4), rc::gen::inRange(0, 40), rc::gen::inRange(0, 200)));
    for (const auto& [what, number, size] : steps) {
      const std::string key = "k" + std::to_string(number);
      if (what == 0) {
        const std::string value(static_cast<size_t>(size), static_cast<char>('a' + size % 26));
        map[key] = value;
        put(cache, key, value);
      } else if (what == 1 && size < 20) {
        map.erase(map.lower_bound(key), map.end());
        cache.erase_range(key, "l");
      } else if (what == 2) {
        map.erase(key);
        forget(cache, key);
      } else {
        const auto known = find(cache, key);
        if (known) RC_ASSERT(map.contains(key) && map[key] == *known);
        if (!known && map.contains(key)) fill(cache, key, map[key]);
      }
    }
  });
}

TEST_CASE("rocks engine: who reads beside a writer never sees a key go back") {
  TempDir dir;
  const auto engine = RocksEngine::open(dir.data()).value();
  constexpr int kWrites = 5'000;
  const std::vector<std::string> key = {"k"};
  std::atomic<int> written = 0;
  std::atomic<bool> is_done = false;
  std::thread writer([&] {
    for (int i = 1; i <= kWrites; ++i) {
      // Every third is too large to be kept whole.
      const std::string rest(i % 3 == 0 ? ValueCache::kValueBytesMax : 1, ' ');
      const std::vector<Mutation> mutation = {{"k", std::to_string(i) + rest}};
      if (!engine->write(mutation, false).ok()) break;
      written = i;
    }
    is_done = true;
  });
  int backwards = 0;
  int last = 0;
  while (!is_done) {
    const int at_least = std::max(last, written.load());
    const auto found = engine->multi_get(key);
    if (!found[0] || !*found[0]) {
      backwards += at_least > 0 ? 1 : 0;
      continue;
    }
    last = std::stoi(**found[0]);
    backwards += last < at_least ? 1 : 0;
    if (const auto cached = engine->find_cached("k")) backwards += std::stoi(cached->bytes) < last;
  }
  writer.join();
  CHECK(backwards == 0);
  CHECK(written == kWrites);
}

}  // namespace
}  // namespace torc::storage::value_cache_test
