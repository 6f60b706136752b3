// Collections in pages answer as flat ones do, whose replies tests/integration/compare_test
// compares with those of Redis.
#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <random>
#include <ranges>
#include <set>
#include <span>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/base/interface/node_config.h"
#include "daemon/node/values/steps.h"
#include "storage/types/tree_layout.h"
#include "tests/sim/calls.h"
#include "tests/storage/tree/page_store.h"

namespace torc::node::large_collections_test {
namespace {

using sim::Words;
using storage::TreeLimits;

constexpr std::array kKeyNames = {"h1", "h2", "l1", "l2", "s1", "s2", "x1", "z1", "z2"};

// Runs steps as a coordinator does.
struct Database {
  explicit Database(const TreeLimits& tree_limits) : limits(tree_limits) {
    for (const char* const name : kKeyNames) keys.push_back({.name = name});
  }

  // The replies, one behind the other.
  std::string run_all(const pb::StepList& command) {
    for (runs = 1;; ++runs) {
      const std::vector<Key> before = keys;
      Keyspace keyspace{.keys = keys, .is_hurried = is_hurried, .pages = &store, .limits = limits};
      const pb::StepListOutcome outcome = apply(command, keyspace);
      work = keyspace.work;
      if (!keyspace.lacks_pages && !keyspace.is_cut_short) {
        copy_pages();
        std::string replies;
        for (const pb::StepOutcome& step : outcome.steps()) replies += step.error() + step.value();
        return replies;
      }
      REQUIRE(std::ranges::equal(keys, before, {}, &Key::state, &Key::state));
      if (keyspace.is_cut_short) return "cut short";
      REQUIRE(!store.wished.empty());
      store.fetch();
    }
  }
  std::string run_step(const pb::Step& step) {
    pb::StepList command;
    *command.add_steps() = step;
    return run_all(command);
  }
  void copy_pages() {
    for (Key& key : keys) {
      const std::string_view from = std::exchange(key.copied_from, {}).value_or(key.name);
      if (from != key.name && key.state.value && storage::generation_of(*key.state.value) != 0)
        store.copy(std::string(from), std::string(key.name), *key.state.value);
    }
  }
  std::string run(const Words& words) { return run_step(sim::call_step(words)); }
  Words ask(const Words& words) { return sim::words_in(run(words)); }

  void run_checkpoints() {
    for (Key& key : keys) {
      if (key.state.value) store.run_checkpoints(std::string(key.name), *key.state.value);
    }
  }
  void forget_pages() {
    store.has_all = false;
    store.fetched.clear();
    store.wished.clear();
  }
  const std::string& value(std::string_view name) {
    return *std::ranges::find(keys, name, &Key::name)->state.value;
  }
  // The command with the numbers from 0 on, each so many times.
  void fill(Words words, size_t count, size_t times = 1) {
    for (size_t i = 0; i < count; ++i) words.insert(words.end(), times, std::to_string(i));
    REQUIRE(run(words) == ":" + std::to_string(count) + "\r\n");
    run_checkpoints();
  }

  TreeLimits limits;
  std::vector<Key> keys;
  storage::PageStore store;
  bool is_hurried = false;
  size_t runs = 0;
  uint64_t work = 0;
};

// h, l, s, z: a key of that type. k: any key. x1 has one score only. m: a name, n: an index,
// c: a count, f: a score, b: a bound of scores, x: one of names. * repeats the rest.
// clang-format off
constexpr std::array kPatterns = std::to_array<const char*>({
    "HSET h * m n", "HSET h * m n", "HSETNX h m n", "HDEL h * m", "HMGET h * m", "HGETALL h",
    "HKEYS h", "HVALS h", "HLEN h", "HEXISTS h m", "HSTRLEN h m", "HINCRBY h m n",
    "HSETEX h PXAT 5000 FIELDS 2 m n m n", "HPEXPIREAT h c FIELDS 3 m m m", "HGETDEL h FIELDS 2 m m",
    "HPEXPIRETIME h FIELDS 3 m m m", "HGETEX h PERSIST FIELDS 2 m m",
    "HINCRBYFLOAT h m f", "HRANDFIELD h 100", "RPUSH l * m", "RPUSH l * m", "LPUSH l * m",
    "LPUSHX l m", "LPOP l", "RPOP l", "LPOP l c", "RPOP l c", "LMPOP 2 l l RIGHT COUNT c",
    "LMOVE l l LEFT RIGHT", "RPOPLPUSH l l", "LLEN l", "LINDEX l n", "LSET l n m", "LRANGE l n n",
    "LTRIM l c -2", "LTRIM l n n", "LINSERT l BEFORE m m", "LINSERT l AFTER m m", "LREM l n m",
    "LPOS l m", "LPOS l m RANK n COUNT c MAXLEN 30", "SADD s * m", "SADD s * m", "SREM s * m",
    "SMISMEMBER s * m", "SMEMBERS s", "SCARD s", "SISMEMBER k m", "SMOVE s s m", "SUNION s s",
    "SINTER s s", "SDIFF s s", "SUNIONSTORE s s s", "SINTERSTORE s s s", "SDIFFSTORE s s s",
    "SINTERCARD 2 s s", "SRANDMEMBER s 100", "ZADD z * f m", "ZADD z * f m", "ZADD z GT CH * f m",
    "ZADD z XX * f m", "ZINCRBY z f m", "ZREM z * m", "ZMSCORE z * m", "ZRANK z m", "ZREVRANK z m",
    "ZCARD z", "ZCOUNT z b b", "ZRANGE z n n WITHSCORES", "ZREVRANGE z n n",
    "ZRANGEBYSCORE z b b LIMIT c n", "ZREVRANGEBYSCORE z b b WITHSCORES", "ZPOPMIN z",
    "ZPOPMAX z c", "ZMPOP 2 z z MIN COUNT c", "ZREMRANGEBYRANK z n n", "ZREMRANGEBYSCORE z b b",
    "ZRANGESTORE z z n n", "ZUNIONSTORE z 2 z s", "ZINTER 2 z z WITHSCORES", "ZDIFF 2 z s",
    "ZINTERCARD 2 s z", "ZADD x1 * 1 m", "ZRANGEBYLEX x1 x x", "ZLEXCOUNT x1 x x",
    "ZREVRANGEBYLEX x1 x x", "ZREMRANGEBYLEX x1 x x", "SORT k ALPHA", "COPY h h REPLACE",
    "COPY z z REPLACE", "RENAME l l", "RENAME s s", "HGET k m", "TYPE k", "ZRANK z m WITHSCORE",
    "GEOADD z * c n m", "GEOPOS z * m", "GEODIST z m m", "GEOSEARCH z FROMMEMBER m BYBOX 900 2000 km",
    "GEORADIUS z c n 1500 km COUNT c ANY", "GEOSEARCHSTORE z z FROMLONLAT c n BYRADIUS 2000 km"});
// clang-format on

// i: an id, g: a group, u: a consumer.
// clang-format off
constexpr std::array kStreamPatterns = std::to_array<const char*>({
    "XADD x1 1-* m m", "XADD x1 1-* m m", "XADD x1 1-* m m", "XADD x1 MAXLEN 50 1-* m m",
    "XDEL x1 i i", "XGROUP CREATE x1 g 0", "XGROUP SETID x1 g i", "XGROUP DELCONSUMER x1 g u",
    "XREADGROUP GROUP g u STREAMS x1 >", "XREADGROUP GROUP g u COUNT c STREAMS x1 >",
    "XREADGROUP GROUP g u STREAMS x1 i", "XACK x1 g * i", "XCLAIM x1 g u 0 i i", "XPENDING x1 g",
    "XDELEX x1 ACKED IDS 2 i i", "XDELEX x1 DELREF IDS 1 i", "XACKDEL x1 g ACKED IDS 3 i i i",
    "XPENDING x1 g - + 100 u", "XINFO STREAM x1 FULL COUNT 0", "XINFO GROUPS x1", "XRANGE x1 i +"});
// clang-format on

std::string random_word(const std::string& kind, std::mt19937_64& random) {
  const auto number = [&](int low, int high) {
    return std::to_string(low + static_cast<int>(random() % static_cast<uint64_t>(high - low + 1)));
  };
  const auto one_of = [&](const Words& words) { return words[random() % words.size()]; };
  if (kind == "h" || kind == "l" || kind == "s" || kind == "z") return kind + number(1, 2);
  if (kind == "k") return one_of({"h1", "l1", "s1", "z1"});
  if (kind == "m") return random() % 30 == 0 ? std::string(random() % 2 * 70, 'm') : number(0, 60);
  if (kind == "i") return "1-" + number(0, 200);
  if (kind == "g" || kind == "u") return one_of({"b", "ab", "c"});
  if (kind == "n") return number(-25, 25);
  if (kind == "c") return number(0, 5);
  if (kind == "f") return random() % 9 == 0 ? one_of({"inf", "-inf", "0.5"}) : number(-9, 9);
  if (kind == "b") return one_of({"", "("}) + one_of({random_word("f", random), "-0"});
  if (kind == "x")
    return random() % 5 == 0 ? one_of({"-", "+"}) : one_of({"[", "("}) + number(0, 60);
  return kind;
}

Words random_command(std::mt19937_64& random, std::span<const char* const> patterns = kPatterns) {
  std::istringstream pattern(patterns[random() % patterns.size()]);
  const Words kinds(std::istream_iterator<std::string>(pattern), {});
  const auto star = std::ranges::find(kinds, "*");
  Words words;
  for (auto kind = kinds.begin(); kind != star; ++kind) words.push_back(random_word(*kind, random));
  for (uint64_t left = star != kinds.end() ? 1 + random() % 25 : 0; left > 0; --left) {
    for (auto kind = star + 1; kind != kinds.end(); ++kind)
      words.push_back(random_word(*kind, random));
  }
  return words;
}

// Where Redis promises no order, the names are sorted.
std::string comparable(const std::string& command, const std::string& reply) {
  static const std::set<std::string> unordered = {"HGETALL",    "HKEYS",    "HVALS",
                                                  "HRANDFIELD", "SMEMBERS", "SRANDMEMBER"};
  if (!unordered.contains(command) || !reply.starts_with('*')) return reply;
  const Words words = sim::words_in(reply);
  std::multiset<std::string> sorted;
  for (size_t i = 0; i < words.size(); ++i)
    sorted.insert(command == "HGETALL" ? words[i / 2 * 2] + "=" + words[i] : words[i]);
  std::string text;
  for (const std::string& word : sorted) text += word + " ";
  return text;
}

TEST_CASE("large collections: random commands answer as on flat ones") {
  for (uint64_t seed = 0; seed < 4; ++seed) {
    std::mt19937_64 random(seed);
    Database flat({.flat_bytes = 4 << 20});
    Database paged(TreeLimits::tiny());
    for (int i = 0; i < 2500; ++i) {
      const Words words = random_command(random);
      std::string text;
      for (const std::string& word : words) text += word + " ";
      INFO("seed ", seed, ", command ", i, ": ", text);
      if (random() % 4 == 0) paged.forget_pages();
      REQUIRE(comparable(words[0], paged.run(words)) == comparable(words[0], flat.run(words)));
      if (random() % 3 == 0) paged.run_checkpoints();
    }
    CHECK(flat.store.written == 0);
    CHECK(paged.store.written > 1000);
  }
}

TEST_CASE("large collections: random commands answer in a transaction as one by one") {
  for (uint64_t seed = 0; seed < 4; ++seed) {
    std::mt19937_64 random(seed);
    Database single(TreeLimits::tiny());
    Database together(TreeLimits::tiny());
    for (int round = 0; round < 8; ++round) {
      INFO("seed ", seed, ", round ", round);
      std::vector<Words> calls;
      std::string replies;
      while (calls.size() < 150) {
        Words words = seed == 0 ? random_command(random, kStreamPatterns) : random_command(random);
        if (words[0].contains("RAND")) continue;
        replies += single.run(calls.emplace_back(std::move(words)));
      }
      REQUIRE(together.run_all(sim::command_from(calls)) == replies);
      single.run_checkpoints();
      together.run_checkpoints();
    }
  }
}

// Each of these is a round of commands on the key x1; # is the number of the round.
// clang-format off
constexpr std::array kRounds = std::to_array<const char*>({
    "RPUSH x1 #;LINDEX x1 -1", "LPUSH x1 # #;RPOPLPUSH x1 x1;LPOP x1;LRANGE x1 0 1",
    "HSET x1 # #;HGET x1 #", "HSETEX x1 PXAT 5000 FIELDS 1 # #;HLEN x1",
    "SADD x1 # a#;SMOVE x1 s1 #;SISMEMBER x1 #", "ZADD x1 # # 1 a#;ZRANK x1 #;ZPOPMIN x1",
    "SADD x1 #;RENAME x1 s1;RENAME s1 x1",
    "XGROUP CREATE x1 g 0 MKSTREAM;XADD x1 1-* f #;XREADGROUP GROUP g c STREAMS x1 >"});
// clang-format on

TEST_CASE("large collections: ten times the commands of a transaction cost ten times the work") {
  for (const std::string round : kRounds) {
    const auto work_of = [&](int rounds) {
      std::vector<Words> calls;
      for (int i = 0; i < rounds; ++i) {
        for (const auto call : std::views::split(round, ';')) {
          Words& words = calls.emplace_back();
          for (const auto word : std::views::split(call, ' ')) {
            std::string& text = words.emplace_back(word.begin(), word.end());
            if (text.ends_with('#'))
              text.replace(text.size() - 1, 1, std::to_string(i) + "." + std::string(100, '0'));
          }
        }
      }
      Database database({});
      REQUIRE(!database.run_all(sim::command_from(calls)).contains("TOOBIG"));
      return database.work;
    };
    INFO(round);
    CHECK(work_of(3000) < 20 * work_of(300));
  }
}

TEST_CASE("large collections: a script pushes 4,000 elements, and a transaction 8,000") {
  const std::string element(100, 'v');
  Database database({});
  CHECK(database.run_step(sim::script_step("for i = 1, 4000 do redis.call('RPUSH', 'l1', ARGV[1]) "
                                           "end return redis.call('LLEN', 'l1')",
                                           {"l1"}, {element})) == ":4000\r\n");
  CHECK(database.work < 4000 * 1000);
  database.run_checkpoints();
  CHECK(database.run_all(sim::command_from(std::vector(8000, Words{"RPUSH", "l1", element})))
            .ends_with(":12000\r\n"));
  CHECK(database.work < 8000 * 1000);
}

TEST_CASE("large collections: a transaction that aborts leaves none of its changes") {
  Database database(TreeLimits::tiny());
  database.fill({"RPUSH", "l1"}, 100);
  const std::string root = database.value("l1");
  std::vector calls(500, Words{"RPUSH", "l1", "v"});
  calls.push_back({"MEMORY", "DOCTOR"});
  CHECK(database.run_all(sim::command_from(calls)).starts_with("ERR torc has"));
  CHECK(database.value("l1") == root);
  CHECK(database.run({"LLEN", "l1"}) == ":100\r\n");
}

TEST_CASE("large collections: a backlog of a stream costs no look-up for each entry") {
  constexpr int kCount = 5000;
  Database database({});
  std::vector<Words> calls{{"XGROUP", "CREATE", "x1", "g", "0", "MKSTREAM"},
                           {"XGROUP", "CREATE", "x1", "many", "0"}};
  for (int i = 0; i < kCount; ++i) {
    calls.push_back({"XADD", "x1", "1-*", "f", "v"});
    calls.push_back({"XREADGROUP", "GROUP", "many", std::to_string(i), "STREAMS", "x1", ">"});
    calls.push_back({"XGROUP", "CREATE", "x1", std::to_string(i), "0"});
  }
  database.run_all(sim::command_from(calls));
  const auto check = [&](const Words& words, const std::string& end) {
    INFO(words[0], " ", words[1]);
    database.run_checkpoints();
    CHECK(database.run(words).ends_with(end));
    CHECK(database.work < 100 * kCount);
  };
  const std::string last = "1-4999\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n";
  check({"XREADGROUP", "GROUP", "g", "c", "STREAMS", "x1", ">"}, last);
  check({"XREADGROUP", "GROUP", "g", "c", "STREAMS", "x1", "0"}, last);
  check({"XPENDING", "x1", "g", "1-4999", "+", "1", "c"}, ":2\r\n");
  check({"XPENDING", "x1", "many"}, "999\r\n$1\r\n1\r\n");
  check({"XINFO", "CONSUMERS", "x1", "many"}, "inactive\r\n:0\r\n");
  check({"XINFO", "GROUPS", "x1"}, "lag\r\n:0\r\n");
  check({"XGROUP", "DELCONSUMER", "x1", "g", "c"}, ":5000\r\n");
  check({"XGROUP", "DESTROY", "x1", "many"}, ":1\r\n");
  CHECK(database.ask({"XPENDING", "x1", "g"}).front() == "0");
}

TEST_CASE("large collections: a scan meets each lasting name once, while others come and go") {
  for (const auto& [add, remove, scan, stride] :
       {std::tuple("HSET", "HDEL", "HSCAN", 2), std::tuple("SADD", "SREM", "SSCAN", 1),
        std::tuple("ZADD", "ZREM", "ZSCAN", 2)}) {
    Database database(TreeLimits::tiny());
    database.fill({add, "x1"}, 200, stride);
    database.forget_pages();
    std::multiset<int> met;
    std::string cursor = "0";
    int steps = 0;
    do {
      const Words step = database.ask({scan, "x1", cursor, "COUNT", "7"});
      cursor = step[0];
      REQUIRE(std::stoull(cursor) < uint64_t{1} << 53);
      for (size_t i = 1; i < step.size(); i += stride) met.insert(std::stoi(step[i]));
      Words added{add, "x1"};
      added.insert(added.end(), stride, std::to_string(1000 + ++steps));
      database.run(added);
      database.run({remove, "x1", std::to_string(100 + steps)});
      database.run_checkpoints();
    } while (cursor != "0");
    CHECK(steps > 20);
    for (int i = 0; i < 100; ++i) REQUIRE(met.count(i) == 1);
  }
}

TEST_CASE("large collections: random picks are members, and SPOP takes each once") {
  Database database(TreeLimits::tiny());
  database.fill({"SADD", "s1"}, 100);
  database.fill({"ZADD", "z1"}, 100, 2);
  database.fill({"HSET", "h1"}, 100, 2);
  database.forget_pages();
  for (const char* const count : {"3", "-3", "50"}) {
    for (const Words& picked : {database.ask({"ZRANDMEMBER", "z1", count, "WITHSCORES"}),
                                database.ask({"HRANDFIELD", "h1", count, "WITHVALUES"})}) {
      REQUIRE(picked.size() == 2 * static_cast<size_t>(std::abs(std::stoi(count))));
      for (size_t i = 0; i < picked.size(); i += 2) CHECK(picked[i] == picked[i + 1]);
    }
  }
  std::set<std::string> taken;
  for (const char* const count : {"1", "3", "60", "60"}) {
    for (const std::string& member : database.ask({"SPOP", "s1", count}))
      CHECK(taken.insert(member).second);
  }
  CHECK(taken.size() == 100);
  CHECK(database.run({"EXISTS", "s1"}) == ":0\r\n");
}

TEST_CASE("large collections: a command asks for the pages of a level together") {
  Database database({.flat_bytes = 16, .page_bytes = 1024, .buffer_bytes = 512});
  database.fill({"HSET", "h1"}, 3000, 2);
  database.fill({"SADD", "s1"}, 3000);
  database.fill({"SADD", "s2"}, 3000);
  database.fill({"ZADD", "z1"}, 3000, 2);
  database.run({"SADD", "x1", "7", "none"});
  Words fields{"HMGET", "h1"};
  for (int i = 0; i < 200; ++i) fields.push_back(std::to_string(i));
  for (const Words& words : {fields, Words{"HGETALL", "h1"}, Words{"SUNION", "s1", "s2"},
                             Words{"ZRANGE", "z1", "0", "-1"}}) {
    database.forget_pages();
    database.run(words);
    CHECK(database.store.fetched.size() > 40);
    CHECK(database.runs <= 6);
  }
  // Its pages are copied after the run, which needs none.
  database.forget_pages();
  CHECK(database.run({"COPY", "z1", "z2"}) == ":1\r\n");
  CHECK(database.store.fetched.empty());
  CHECK(database.run({"ZRANGE", "z2", "0", "-1"}) == database.run({"ZRANGE", "z1", "0", "-1"}));
  for (const Words& words :
       {Words{"ZRANGEBYSCORE", "z1", "2000", "2001"}, Words{"SINTER", "s1", "x1"},
        Words{"ZINTER", "2", "z1", "x1"}, Words{"ZREMRANGEBYRANK", "z1", "2", "-1"}}) {
    database.forget_pages();
    CHECK(!database.ask(words).empty());
    CHECK(database.store.fetched.size() <= 10);
  }
  CHECK_FALSE(storage::generation_of(database.value("z1")));
}

TEST_CASE("large collections: a geo search reads only the pages near its area") {
  Database database({.flat_bytes = 16, .page_bytes = 1024, .buffer_bytes = 512});
  Words grid{"GEOADD", "z1"};
  for (int i = 0; i < 6400; ++i)
    grid.append_range(Words{std::to_string(i % 80), std::to_string(i / 80), std::to_string(i)});
  database.run(grid);
  database.run_checkpoints();
  const auto pages_of = [&](const Words& words, const Words& found) {
    database.forget_pages();
    CHECK(database.ask(words) == found);
    CHECK(database.runs <= 10);  // one for each level, for the ranks and then for the ranges
    return database.store.fetched.size();
  };
  CHECK(pages_of({"GEORADIUS", "z1", "40.1", "40", "90", "km", "ASC"}, {"3240", "3241"}) < 15);
  CHECK(pages_of({"GEORADIUS", "z1", "0", "0", "inf", "km", "COUNT", "1", "ANY"}, {"0"}) < 15);
  CHECK(pages_of({"GEORADIUS", "z1", "0", "0", "inf", "km", "COUNT", "1"}, {"0"}) > 100);
  CHECK(database.ask({"OBJECT", "ENCODING", "z1"}) == Words{"skiplist"});
}

TEST_CASE("large collections: a hash keeps the order of 128 short fields") {
  Database database({});
  Words fields;
  for (int i = 0; i < 128; ++i) {
    fields.push_back(std::to_string(100 + i) + std::string(61, 'f'));
    database.run({"HSET", "h1", fields.back(), std::string(64, 'v')});
  }
  CHECK(database.ask({"HKEYS", "h1"}) == fields);
  database.run({"HSET", "h1", "one more", "v"});
  CHECK(storage::is_root(database.value("h1")));
}

TEST_CASE("large collections: a hash with a long value is not stored whole for each change") {
  Database database({});
  database.run({"HSET", "h1", "data", std::string(10'000, 'v')});
  database.run_checkpoints();
  database.run({"HSET", "h1", "state", "active"});
  CHECK(database.value("h1").size() < 500);
}

TEST_CASE("large collections: insertions in the middle keep a list small") {
  Database database({.flat_bytes = 16});
  database.run({"RPUSH", "l1", "first element", "0", "last element"});
  for (int i = 1; i < 1500; ++i) {
    database.run({"LINSERT", "l1", i % 2 == 0 ? "BEFORE" : "AFTER", std::to_string(i - 1),
                  std::to_string(i)});
    database.run_checkpoints();
  }
  CHECK(database.ask({"LRANGE", "l1", "750", "751"}) == Words{"1498", "1499"});
  CHECK(std::stoul(database.ask({"MEMORY", "USAGE", "l1"})[0]) < 1500 * 80);
}

TEST_CASE("large collections: what takes long is cut short before a page is read") {
  Database database({});
  database.fill({"RPUSH", "l1"}, 30'000);
  database.forget_pages();
  database.is_hurried = true;
  CHECK(database.run({"LRANGE", "l1", "0", "-1"}) == "cut short");
  CHECK(database.run({"COPY", "l1", "l2"}) == ":1\r\n");
  CHECK(database.run_step(
            sim::script_step("redis.call('SET', 'x1', 1) return redis.pcall('LRANGE', 'l1', 0, -1)",
                             {"l1", "x1"})) == "cut short");
  CHECK(database.store.wished.empty());
  CHECK(database.ask({"RPOP", "l1"}) == Words{"29999"});
  CHECK(database.work < 1000);
}

TEST_CASE("large collections: what is beyond a limit is refused at once, and changes nothing") {
  Database database({});
  const std::string large(6 << 20, 'v');
  for (int i = 0; i < 3; ++i) {
    database.run({"RPUSH", "l1", large});
    database.run_checkpoints();
  }
  const std::string root = database.value("l1");
  CHECK(root.size() < 200);
  const Words push{"RPUSH", "l1", large, large, large};
  CHECK(database.run_all(sim::command_from({push, {"RENAME", "l1", "l2"}}))
            .starts_with("TOOBIG a collection that is copied"));
  CHECK(
      database
          .run_all(sim::command_from({{"COPY", "l1", "l2"}, {"RPUSH", "l2", large, large, large}}))
          .starts_with("TOOBIG a collection that is copied"));
  CHECK(database.run_all(sim::command_from(std::vector(15, push)))
            .starts_with("TOOBIG the changes to collections would have more than 256 MiB"));
  CHECK(
      database.run({"RPUSH", "l1", std::string(kValueBytesMax, 'v')}).starts_with("TOOBIG an el"));
  CHECK(database.run({"SADD", "s1", large}).starts_with("TOOBIG a field or member"));
  database.forget_pages();
  CHECK(database.run_step(sim::script_step("return redis.call('LRANGE', 'l1', 0, -1)", {"l1"}))
            .starts_with(kTooMuch));
  CHECK(database.runs == 1);
  CHECK(database.value("l1") == root);

  database.run({"SADD", "s1", large.substr(0, 3 << 20)});
  database.run_checkpoints();
  database.forget_pages();
  Words all{"SUNIONSTORE", "s2"};
  all.resize(100, "s1");
  CHECK(database.run(all) == "TOOBIG the command would go through more than 256 MiB of elements");
  CHECK(database.runs == 1);
}

TEST_CASE("large collections: any number of elements are listed, but 2 million are combined") {
  constexpr size_t kCount = 2'000'001;
  storage::CollectionWriter flat;
  for (size_t i = 0; i < kCount; ++i) flat.add(i + 1 < kCount ? "" : "last");
  Database database({});
  *std::ranges::find(database.keys, "l1", &Key::name) = {
      .name = "l1",
      .state = {storage::tree::root_of(ValueType::kList, flat.take(), {}), 0, ValueType::kList}};
  database.run_checkpoints();
  CHECK(database.run({"LRANGE", "l1", "0", "-1"}).ends_with("$0\r\n\r\n$4\r\nlast\r\n"));
  CHECK(database.run({"LPOS", "l1", "last"}) == ":2000000\r\n");
  database.forget_pages();
  CHECK(database.run({"SORT", "l1", "ALPHA"}).ends_with("more than 2 million elements"));
  CHECK(database.store.wished.empty());
}

TEST_CASE("large collections: a command stores no new sorted set of more than 64 MiB") {
  Database database({});
  for (char fill = 'a'; fill < 'a' + 22; ++fill) {
    database.run({"SADD", "s1", std::string(3 << 20, fill)});
    database.run_checkpoints();
  }
  CHECK(database.run({"ZUNIONSTORE", "z1", "1", "s1"}) ==
        "TOOBIG the command would store a new zset of more than 64 MiB");
  CHECK(database.run({"SUNIONSTORE", "s2", "s1"}) == ":22\r\n");
  CHECK(database.work > kAllWorkMax / 3);
}

TEST_CASE("large collections: to end one reads no page") {
  for (const Words& end : {Words{"DEL", "l1"}, {"SET", "l1", "v"}, {"PEXPIRE", "l1", "1"}}) {
    Database database({});
    database.fill({"RPUSH", "l1"}, 30'000);
    database.forget_pages();
    CHECK(database.run(end) == (end[0] == "SET" ? "+OK\r\n" : ":1\r\n"));
    CHECK(database.runs == 1);
    CHECK(database.work < 1000);
  }
}

TEST_CASE("large collections: a long reply asks its client for room before a page is read") {
  Database database({});
  database.fill({"RPUSH", "l1"}, 30'000);
  const size_t bytes = database.run({"LRANGE", "l1", "0", "-1"}).size();
  database.forget_pages();
  pb::StepList command;
  *command.add_steps() = sim::call_step({"LRANGE", "l1", "0", "-1"});
  command.set_returned_bytes_max(kSmallBytesMax);
  Keyspace keyspace{.keys = database.keys, .pages = &database.store};
  const uint64_t asked = apply(command, keyspace).refused_bytes();
  CHECK(asked >= bytes);
  CHECK(asked < 2 * bytes);
  CHECK(database.store.wished.empty());
}

TEST_CASE("large collections: a walk gives what makes the collection anew, in batches") {
  for (const auto& [add, type, read] :
       {std::tuple("HSET", ValueType::kHash, Words{"HGETALL", "x1"}),
        std::tuple("RPUSH", ValueType::kList, Words{"LRANGE", "x1", "0", "-1"}),
        std::tuple("SADD", ValueType::kSet, Words{"SMEMBERS", "x1"}),
        std::tuple("ZADD", ValueType::kSortedSet,
                   Words{"ZRANGE", "x1", "0", "-1", "WITHSCORES"})}) {
    Database source({});
    source.fill({add, "x1"}, 2500,
                type == ValueType::kHash || type == ValueType::kSortedSet ? 2 : 1);
    Database target({});
    size_t batches = 0;
    const char* const command = add;
    const auto take = [&](Words words) {
      words.insert(words.begin(), {command, "x1"});
      target.run(words);
      ++batches;
      return Status();
    };
    CHECK(storage::walk_collection(type, "x1", source.value("x1"), source.store, take).ok());
    CHECK(batches == 3);
    CHECK_FALSE(storage::flat_of(type, "x1", source.value("x1"), source.store, 10'000));
    const auto flat = storage::flat_of(type, "x1", source.value("x1"), source.store, 100'000);
    REQUIRE(flat);
    CHECK(storage::is_well_formed(type, *flat));
    CHECK(storage::count_elements(*flat) == (type == ValueType::kHash ? 5000 : 2500));
    CHECK((target.run(read) == source.run(read)));
  }
}

}  // namespace
}  // namespace torc::node::large_collections_test
