// DUMP and RESTORE on what no server would send. tests/integration/rdb_test has the real ones.
#include <doctest/doctest.h>

#include <random>
#include <string>
#include <utility>

#include "daemon/node/values/steps.h"
#include "daemon/rdb/value_reader.h"
#include "tests/daemon/rdb/samples.h"
#include "tests/sim/calls.h"
#include "tests/storage/tree/page_store.h"

namespace torc::node::dump_commands_test {
namespace {

using rdb::Code;
using sim::Words;
using namespace std::string_literals;

constexpr const char* kOk = "+OK\r\n";

std::string sealed(std::string value) {
  rdb::seal_payload(value, rdb::kSampleVersion);
  return value;
}

struct OneKey {
  std::string run_step(const pb::Step& step) {
    pb::StepList command;
    *command.add_steps() = step;
    for (;; store.fetch()) {
      Keyspace keyspace{.keys = {&key, 1}, .now_ms = 1000, .is_hurried = is_hurried};
      keyspace.pages = &store;
      const pb::StepListOutcome outcome = apply(command, keyspace);
      if (keyspace.is_cut_short) return "cut short";
      if (!keyspace.lacks_pages) return outcome.steps(0).error() + outcome.steps(0).value();
      REQUIRE(!store.wished.empty());
    }
  }
  std::string run(const Words& words) { return run_step(sim::call_step(words)); }
  std::string restore(const std::string& value) {
    return run({"RESTORE", "k", "0", sealed(value), "REPLACE"});
  }
  std::string dump() { return sim::words_in(run({"DUMP", "k"})).at(0); }

  Key key{.name = "k"};
  storage::PageStore store{};
  bool is_hurried = false;
};

// A string of about so many zeros, at the highest ratio of LZF.
std::string compressed_zeros(size_t bytes) {
  std::string packed = "\0\0"s;
  for (size_t i = 0; i < bytes / 264; ++i) packed += "\xe0\xff\0"s;
  std::string text = "\xc3";
  rdb::append_length(text, packed.size());
  rdb::append_length(text, 1 + bytes / 264 * 264);
  return text + packed;
}

TEST_CASE("restore: its options") {
  OneKey one;
  const std::string payload = sealed(rdb::value_of(Code::kSet, {"a"}, "\1"));
  CHECK(one.run({"DUMP", "k"}) == "$-1\r\n");
  CHECK(one.run({"RESTORE", "k", "-1", payload}).starts_with("ERR Invalid TTL"));
  CHECK(one.run({"RESTORE", "k", "9223372036854775807", payload}).contains("invalid expire"));
  CHECK(one.run({"RESTORE", "k", "0", payload, "FREQ", "256"}).starts_with("ERR Invalid FREQ"));
  CHECK(one.run({"RESTORE", "k", "0", payload, "IDLETIME", "-1"}).starts_with("ERR Invalid IDLE"));
  CHECK(one.run({"RESTORE", "k", "0", payload, "FREQ", "1", "IDLETIME", "1"}) == kSyntaxError);
  CHECK(one.run({"RESTORE", "k", "0", "x" + payload}).contains("checksum"));
  CHECK(one.run({"restore-asking", "k", "500", payload, "IDLETIME", "9"}) == kOk);
  CHECK(one.key.state.expires_at_ms == 1500);
  CHECK(one.run({"RESTORE", "k", "0", payload}).starts_with("BUSYKEY"));
  CHECK(one.run({"RESTORE", "k", "0", payload, "REPLACE"}) == kOk);
  CHECK(one.key.state.expires_at_ms == 0);
  CHECK(one.run({"RESTORE", "k", "999", payload, "REPLACE", "ABSTTL"}) == kOk);
  CHECK_FALSE(one.key.state.value);
}

TEST_CASE("restore: a hash with a template and a bitmap become plain values") {
  OneKey one;
  CHECK(one.restore(rdb::value_of(Code::kHashWithTemplate, {"f", "g", "v", "w"}, "\1\2")) == kOk);
  CHECK(sim::words_in(one.run({"HMGET", "k", "f", "g"})) == Words{"v", "w"});
  const std::string bits_1_and_9 =
      rdb::words_of({1, 0, 0, 0, 0, 0, 12346, 0, 1, 0, 0, 1, 16, 0, 1, 9});
  CHECK(one.restore(rdb::bitmap_of(3, bits_1_and_9)) == kOk);
  CHECK(one.key.state.value == "\x40\x40\0"s);
}

TEST_CASE("dump: it needs the right to read, and RESTORE does not") {
  OneKey one;
  const auto as_writer = [&](const Words& words) {
    pb::Step step = sim::call_step(words);
    step.set_denies_read(true);
    return one.run_step(step);
  };
  CHECK(as_writer({"RESTORE", "k", "0", sealed(rdb::value_of(Code::kString, {"v"}))}) == kOk);
  CHECK(as_writer({"DUMP", "k"}).starts_with("NOPERM"));
}

TEST_CASE("dump: it fetches the pages that it lacks") {
  constexpr uint64_t kCount = 2000;
  rdb::StreamWriter writer;
  writer.on_head({.last_id = {kCount, 0}});
  std::string list(1, rdb::code_of(ValueType::kList));
  rdb::append_length(list, kCount);
  for (uint64_t i = 1; i <= kCount; ++i) {
    writer.on_entry({i, 0}, {"field", "value"});
    writer.on_pending("g" + std::to_string(i % 3), {i, 0}, {i, 1, "ann"});
    rdb::append_string(list, "element " + std::to_string(i));
  }
  std::string stream(1, rdb::code_of(ValueType::kStream));
  writer.append_to(stream);
  for (const std::string& value : {list, stream}) {
    OneKey one;
    REQUIRE(one.restore(value) == kOk);
    one.store.run_checkpoints("k", *one.key.state.value);
    one.store.has_all = false;
    const std::string payload = one.dump();
    CHECK((rdb::open_payload(payload)->value == value));
    CHECK(!one.store.fetched.empty());
  }
}

TEST_CASE("restore: what no command could have made is refused") {
  OneKey one;
  const auto stream_with = [](storage::StreamId first, storage::StreamId last) {
    rdb::StreamWriter writer;
    writer.on_entry(first, {"f", "v"});
    writer.on_entry({5, 0}, {"f", "v"});
    writer.on_head({.last_id = last});
    std::string value(1, rdb::code_of(ValueType::kStream));
    writer.append_to(value);
    return value;
  };
  const std::pair<std::string, const char*> cases[] = {
      {rdb::value_of(Code::kSet, {"a", "a"}, "\2"), "twice"},
      {rdb::value_of(Code::kHash, {"f", "1", "f", "2"}, "\2"), "twice"},
      {rdb::value_of(Code::kSortedSetListpack, {rdb::listpack_of({"a", "1", "a", "2"})}), "twice"},
      {rdb::value_of(Code::kSortedSetListpack, {rdb::listpack_of({"a", "nan"})}), "no number"},
      {rdb::value_of(Code::kHashListpack, {rdb::listpack_of({"f"})}), "malformed"},
      {"\1\0"s, "empty"},
      {"\1\x81\xff\xff\xff\xff\xff\xff\xff\xff\1a"s, "too early"},
      {"\0\xc3\1\x80\1\0\0\0x"s, "compressed"},
      {rdb::value_of(Code::kString, {"a", "b"}), "more follows"},
      {"c", "the type 99"},
      {stream_with({5, 0}, {5, 0}), "do not rise"},
      {stream_with({1, 0}, {4, 0}), "do not fit"}};
  for (const auto& [value, words] : cases) {
    const std::string reply = one.restore(value);
    CAPTURE(reply);
    CHECK(reply.starts_with("ERR Bad data format"));
    CHECK(reply.contains(words));
  }
  CHECK_FALSE(one.key.state.value);
}

TEST_CASE("restore: a small payload cannot take much memory or time") {
  OneKey one;
  CHECK(one.restore('\0' + compressed_zeros(65 << 20)).contains("TOOBIG the payload unpacks"));
  CHECK(OneKey().restore('\0' + compressed_zeros(17 << 20)) == kOk);

  CHECK(one.restore(rdb::bitmap_of(65 << 20, std::string(8, '\0')))
            .contains("TOOBIG the payload unpacks"));
  std::string empty_names = "\x1f\1";
  rdb::append_length(empty_names, 3 << 20);
  CHECK(
      one.restore(empty_names + std::string(3 << 20, '\0')).contains("TOOBIG the payload unpacks"));

  // Each entry repeats the long name of its node.
  rdb::ListpackWriter node;
  for (const std::string& item : {"0"s, "0"s, "1"s, std::string(1 << 20, 'f'), "0"s})
    node.add(item);
  for (uint64_t i = 1; i < 1000; ++i) {
    for (const uint64_t item : {rdb::kEntryHasSameFields, i, i, i, i}) node.add(item);
  }
  CHECK(one.restore(rdb::value_of(Code::kStream, {std::string(16, '\0'), node.whole()}, "\1") +
                    "\0\0\0\0"s)
            .contains("TOOBIG the payload unpacks"));

  const Words large = {"RESTORE", "k", "0", sealed('\0' + compressed_zeros(15 << 20)), "REPLACE"};
  CHECK(sim::apply_to(one.key.state, sim::command_from(std::vector(20, large))).steps(0).error() ==
        kTooMuchWork);
  one.is_hurried = true;
  CHECK(one.run(large) == "cut short");
  CHECK_FALSE(one.key.state.value);
}

TEST_CASE("restore: a damaged payload is refused, or gives a sound value") {
  std::mt19937_64 random(1);
  for (const std::string& sample : rdb::sample_values()) {
    OneKey one;
    REQUIRE(one.restore(sample) == kOk);
    for (size_t size = 0; size < sample.size(); ++size)
      CHECK(one.restore(sample.substr(0, size)).starts_with("ERR Bad data format"));
    for (size_t i = 0; i < 8 * sample.size(); ++i) {
      std::string damaged = sample;
      damaged[i / 8] = static_cast<char>(random() >> (i % 2 == 0 ? 56 : 62));
      const KeyState before = one.key.state;
      if (one.restore(damaged) != kOk) {
        REQUIRE(one.key.state == before);
        continue;
      }
      const KeyState made = one.key.state;
      if (!made.value) continue;  // its only field has got a lifetime that is over
      REQUIRE((storage::is_root(*made.value) || storage::is_well_formed(made.type, *made.value)));
      REQUIRE(one.run({"RESTORE", "k", "0", one.dump(), "REPLACE"}) == kOk);
      REQUIRE(one.key.state == made);
    }
  }
}

}  // namespace
}  // namespace torc::node::dump_commands_test
