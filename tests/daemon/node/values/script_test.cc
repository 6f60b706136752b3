// The limits of scripts and collections. Their replies are compared with those of Redis by
// tests/integration/compare_test.
#include <doctest/doctest.h>

#include <string>
#include <thread>
#include <utility>

#include "daemon/node/values/lua/compiler.h"
#include "daemon/node/values/lua/script.h"
#include "daemon/node/values/steps.h"
#include "storage/types/stored_scripts.h"
#include "tests/sim/calls.h"

namespace torc::node::script_test {
namespace {

using sim::call_step;
using sim::script_step;

std::string run(const pb::Step& step, KeyState& state) {
  pb::StepList command;
  *command.add_steps() = step;
  const pb::StepListOutcome outcome = sim::apply_to(state, command, 1000);
  return outcome.steps(0).error() + outcome.steps(0).value();
}

TEST_CASE("script: a limit ends it, whatever it catches, and nothing is written") {
  for (const char* const endless : {
           "while true do end",
           "while true do pcall(function() while true do end end) end",
           "xpcall(function() while true do end end, function() while true do end end)",
           "pcall(function() while true do end end) return 1",
           "while true do redis.pcall('GET', KEYS[1]) end",
           "local s = 'x' while true do s = s .. s end",
           "return pcall(string.rep, 'x', 2^30)",
           "return string.find(string.rep('a', 300), '.-.-.-.-.-b')",
           "local t = {} for i = 1, 40 do t = {t, t} end return cjson.encode(t)",
           "local t = {} for i = 1, 40 do t = {t, t} end return t",
           "return pcall(cjson.decode, '[' .. (('{},'):rep(1e3)):rep(2e3) .. '0]')",
           "return cjson.encode((('\\1'):rep(1e3)):rep(1e4))",
           "local t = {} for i = 1, 16 do t = {t, t, t, t} end return pcall(cmsgpack.pack, t)",
           "cmsgpack.unpack('\\221\\1\\0\\0\\0' .. (('\\192'):rep(1e3)):rep(3e3))",
           "struct.size(((' '):rep(1e3)):rep(3e3))",
           "local s = ('x'):rep(1e6) while true do collectgarbage() end",
           "local t = {} for i=1,1e5 do t[i]=i end while true do table.foreach(t, redis.log) end",
           "table.insert({}, -2^31 + 1, 1)",
           "while true do redis.call('SETRANGE', KEYS[1], 8e6, 'x') end",
       }) {
    CAPTURE(endless);
    KeyState state{"before"};
    const std::string script = std::string("redis.call('SET', KEYS[1], 'after') ") + endless;
    CHECK(run(script_step(script, {"k"}), state).ends_with("nothing is written"));
    CHECK(state == KeyState{"before"});
  }
}

TEST_CASE("script: an error that Redis cannot give aborts it, and the transaction around it") {
  for (const std::string fault : {
           "redis.call('SETRANGE', KEYS[1], 2^25, 'x') redis.pcall('GET', KEYS[1])",
           "redis.pcall('GET', ('k'):rep(1e5))",
           "redis.pcall('GET', '\\255\\0torc\\0reserved\\0')",
           "local s = ('x'):rep(2^10):rep(2^14) redis.pcall('ECHO', s, s, s)",
           "redis.pcall('PUBLISH', '__torc__:members', 'x')",
           "redis.pcall('TTL', KEYS[1])",  // the time is not known
           "redis.pcall('flushdb')",
           "redis.pcall('MEMORY', 'STATS')",
           "redis.acl_check_cmd('GET', 'k')",
           "cjson.encode_sparse_array(true)",
           "string.dump(function() end)",
           "coroutine.wrap(function() end)()",
           "loadstring('return 1')",
           "rawget(_G, 'load')(function() end)",
           "__server__err__handler('x')",
           "string.find(('a'):rep(300), ('a?'):rep(300))",
       }) {
    for (const std::string& guarded :
         {fault, "pcall(function() " + fault + " end)",
          "xpcall(function() " + fault + " end, function() return 1 end)"}) {
      CAPTURE(guarded);
      const KeyState before{"before", 5000};
      const pb::Step script = script_step(
          "redis.call('APPEND', KEYS[1], '!') redis.call('PUBLISH', 'c', 'm') " + guarded, {"k"});
      for (const bool is_alone : {true, false}) {
        pb::StepList command;
        if (!is_alone) command = sim::command_from({{"APPEND", "k", "?"}, {"PUBLISH", "c", "m"}});
        *command.add_steps() = script;
        KeyState state = before;
        const pb::StepListOutcome outcome = sim::apply_to(state, command);
        CHECK(outcome.steps(0).aborts());
        CHECK(outcome.steps(0).error() != "");
        CHECK(outcome.publications().empty());
        CHECK(state == before);
      }
    }
  }
}

TEST_CASE("script: an error that Redis gives too leaves its writes") {
  for (const std::string fault : {
           "redis.call('LPUSH', KEYS[1], 'x')",
           "redis.call('NOSUCH')",
           "redis.call('CONFIG', 'GET', 'save')",
           "redis.call('SETRANGE', KEYS[1], 2^30, 'x')",
           "return nosuch",
           "error({err = 'TOOBIG of its own'})",
       }) {
    CAPTURE(fault);
    pb::StepList command;
    *command.add_steps() = script_step("redis.call('SET', KEYS[1], 'after') " + fault, {"k"});
    KeyState state{"before"};
    const pb::StepListOutcome outcome = sim::apply_to(state, command);
    CHECK(outcome.steps(0).error() != "");
    CHECK_FALSE(outcome.steps(0).aborts());
    CHECK(state == KeyState{"after"});
  }
}

TEST_CASE("script: one key too many aborts it") {
  Key key{.name = "k1", .state = {"a"}};
  Keyspace keyspace{.keys = {&key, 1}, .keys_max = 1000};
  pb::StepList command;
  *command.add_steps() = script_step("for i = 1, 1001 do redis.pcall('DEL', 'k' .. i) end");
  CHECK(apply(command, keyspace).steps(0).error().starts_with("TOOBIG"));
  CHECK(key.state == KeyState{"a"});
  CHECK_FALSE(key.is_written);
}

TEST_CASE("script: it sees its globals in _G, and has no way to change them") {
  KeyState state;
  CHECK(run(script_step("return rawget(_G, 'redis') == redis"), state) == ":1\r\n");
  for (const std::string change : {
           "rawset(_G, 'x', 1)",
           "table.insert(_G, 1)",
           "rawget(_G, '_G').x = 1",
           "select(2, pairs(_G)).x = 1",
           "for name, value in pairs(_G) do if name == '_G' then value.redis = nil end end",
       }) {
    CAPTURE(change);
    CHECK(run(script_step(change), state).contains("Attempt to modify a readonly table"));
  }
}

TEST_CASE("script: what would crash a plain Lua is an error") {
  for (const char* const script : {
           "return unpack({}, -2^31, 2^31 - 1)",
           "return string.find(string.rep('a', 9999), string.rep('a?', 9999))",
           "local function f() return f() + 1 end return f()",
           "local function f() return string.gsub('a', '.', f) end return f()",
           "return cmsgpack.unpack(('\\145'):rep(1e6))",
           "return cmsgpack.unpack(('\\129'):rep(1e6))",
           "return struct.unpack('!8d', 'abcdefgh', -1)",
           "\x1bLuaQ",
       }) {
    CAPTURE(script);
    KeyState state;
    CHECK(run(script_step(script), state).starts_with("ERR"));
  }
  KeyState state;
  CHECK(run(script_step("return bit.tohex(255, -2^31)"), state) == "$8\r\n000000FF\r\n");
}

TEST_CASE("script: it sees no files and no code, and leaves nothing behind") {
  KeyState state;
  for (const std::string name : {"package", "require", "io", "debug", "dofile", "getfenv"})
    CHECK(run(script_step("return " + name), state)
              .contains("nonexistent global variable '" + name + "'"));
  CHECK(run(script_step("string.len = nil return 1"), state) == ":1\r\n");
  CHECK(run(script_step("return ('abc'):len()"), state) == ":3\r\n");
  CHECK(run(script_step("return x"), state).starts_with("ERR"));
}

TEST_CASE("script: os.clock() advances, and tells the same in each run") {
  const pb::Step script = script_step(
      "redis.call('SET', KEYS[1], 'half') local began = os.clock() "
      "while os.clock() - began < 0.01 do end "
      "redis.call('SET', KEYS[1], 'done') return tostring(os.clock())",
      {"k"});
  KeyState state;
  const std::string first = run(script, state);
  CHECK(first.contains("0.01"));
  CHECK(state == KeyState{"done"});
  static uint64_t now_ns = 0;
  thread_time_ns = [] { return now_ns += 100'000; };
  CHECK(run(script, state) == first);
  thread_time_ns = nullptr;
}

TEST_CASE("script: neither its outcome nor its work depends on what ran before") {
  const auto probe = [] {
    Key key;
    Keyspace keyspace{.keys = {&key, 1}};
    const pb::StepOutcome outcome = run_script(script_step(R"(
      local t = {}
      for i = 1, 5000 do t[i % 100] = 'text' .. i end
      return {('a'):upper(), cjson.encode({1}), math.random(1e9), collectgarbage('count') * 1024,
              type(rawget(_G, 'x')), redis.call('GET', KEYS[1]) == false})",
                                                           {"k"}),
                                               keyspace);
    CHECK(outcome.error() == "");
    return std::pair(outcome.value(), keyspace.work);
  };
  std::pair<std::string, uint64_t> first;
  std::thread([&] { first = probe(); }).join();
  for (const char* const before : {
           "getmetatable('').__index = {}",
           "string.upper = string.lower cjson.encode = nil redis.call = nil collectgarbage()",
           "rawset(_G, 'x', 1)",
           "math.randomseed(7) redis.setresp(3)",
           "collectgarbage('stop') local t = {} for i = 1, 5000 do t[i] = 'text' .. i end",
           "local function f() return f() + 1 end return f()",
           "local s = 'x' while true do s = s .. s end",
           "return (",
       }) {
    CAPTURE(before);
    KeyState state;
    run(script_step(before), state);
    CHECK(probe() == first);
  }
}

TEST_CASE("script: it is compiled once, and compiled ones take bounded memory") {
  lua::Snapshot snapshot([](lua_State*) {});
  lua::Compiler compiler(snapshot);
  compiler.compile("return 1");
  const size_t bytes = compiler.bytes();
  CHECK(compiler.compile("return 1").error == "");
  CHECK(compiler.bytes() == bytes);
  for (int i = 0; i < 100; ++i) {
    compiler.compile("return '" + std::string(50'000, 'x') + std::to_string(i) + "'");
    CHECK(compiler.bytes() <= lua::kCompiledBytesMax);
  }
}

TEST_CASE("script: a long one is kept as a state that has loaded it, and each run begins anew") {
  std::string script = "local runs = 0 string.seen = (string.seen or 0) + 1\n";
  for (int i = 0; i < 1000; ++i) script += "runs = runs + " + std::to_string(i) + "\n";
  script += "return {runs, string.seen}";
  lua::Snapshot snapshot([](lua_State*) {});
  CHECK_FALSE(lua::Compiler(snapshot).compile(script).image.empty());
  for (int run = 0; run < 3; ++run) {
    Keyspace keyspace;
    CHECK(run_script(sim::script_step(script), keyspace).value() == "*2\r\n:499500\r\n:1\r\n");
  }
}

TEST_CASE("script: a mistyped flag is refused, and the first line may end in CRLF") {
  const std::string write = "\nreturn redis.call('INCR', KEYS[1])";
  KeyState state;
  CHECK(run(script_step("#!lua flags=no-write" + write, {"k"}), state) ==
        "ERR Unexpected flag in script shebang: no-write");
  CHECK(run(script_step("#!lua flags=no-writes\r" + write, {"k"}), state).contains("read-only"));
  CHECK(run(script_step("#!lua\r" + write, {"k"}), state) == ":1\r\n");
}

TEST_CASE("script: cjson decodes whatever fits into its memory") {
  const std::string json = "[\"" + std::string(15 << 20, 'x') + "\"]";
  KeyState state;
  CHECK(run(script_step("return #cjson.decode(ARGV[1])[1]", {}, {json}), state) == ":15728640\r\n");
}

TEST_CASE("script: it cannot set the pace of the collector") {
  KeyState state;
  const char* const script = "collectgarbage('setpause', 0) return collectgarbage('setpause', 0)";
  CHECK(run(script_step(script), state) == ":200\r\n");
}

TEST_CASE("script: the cluster keeps all loaded ones, and the newest of the others") {
  KeyState state;
  pb::Step keep;
  keep.set_kind(pb::Step::KEEP_SCRIPT);
  for (size_t i = 0; i < kEvaluatedScriptsMax + 2; ++i) {
    keep.set_script(std::to_string(i));
    keep.set_is_for_good(i == 0);
    CHECK(run(keep, state).empty());
  }
  const auto kept = storage::scripts_in(*state.value);
  CHECK(kept.size() == kEvaluatedScriptsMax + 1);
  CHECK(kept[0] == "0");
  CHECK(kept[1] == "2");
}

TEST_CASE("collections: a transaction that goes through too many elements writes nothing") {
  sim::Words words{"RPUSH", "k"};
  words.resize(1'000'000);
  KeyState state;
  run(call_step(words), state);
  const KeyState before = state;
  pb::StepList command;
  *command.add_steps() = call_step({"RPOP", "k"});
  for (int i = 0; i < 100; ++i) *command.add_steps() = call_step({"LPOS", "k", "none"});
  CHECK(sim::apply_to(state, command).steps(0).error() == kTooMuchWork);
  CHECK(state == before);
}

TEST_CASE("script: the largest value is read beside short answers, as in a transaction") {
  KeyState state{std::string(kValueBytesMax, 'v')};
  const std::string bulk = "$16777216\r\n" + *state.value + "\r\n";
  for (const pb::Step& read :
       {call_step({"GET", "k"}), script_step("return redis.call('GET', KEYS[1])", {"k"})}) {
    pb::StepList command;
    for (int i = 0; i < 4000; ++i) *command.add_steps() = call_step({"STRLEN", "k"});
    *command.add_steps() = read;
    CHECK((sim::apply_to(state, command).steps(4000).value() == bulk));
    *command.add_steps() = read;
    CHECK(sim::apply_to(state, command).steps(4001).error().starts_with("TOOBIG"));
  }
  CHECK((run(call_step({"MGET", "k"}), state) == "*1\r\n" + bulk));
}

TEST_CASE("collections: a pop whose reply has no permit is undone") {
  KeyState state;
  run(call_step({"RPUSH", "k", std::string(200, 'x')}), state);
  const KeyState before = state;
  pb::StepList command;
  *command.add_steps() = call_step({"LPOP", "k"});
  command.set_returned_bytes_max(100);
  CHECK(sim::apply_to(state, command).refused_bytes() > 200);
  CHECK(state == before);
}

}  // namespace
}  // namespace torc::node::script_test
