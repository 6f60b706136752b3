// What a read of a large record waits for, and for how long.
#include <doctest/doctest.h>

#include "tests/daemon/node/data/large_reads.h"

namespace torc::node::line_wait_test {
namespace {

constexpr size_t kBytes = 1'000'000;

TEST_CASE("line wait: rewrites that read from all owners do not hold up those at quorum") {
  DataEnv env;
  env.context.runtime.large_records.note("k", kBytes);
  for (int i = 0; i < 20; ++i) env.get("k", {Level::kAll}, true);
  CHECK(env.sent_to(2) == 8);
  env.get("k", {}, true);
  CHECK(env.sent_to(2) == 9);
}

TEST_CASE("line wait: they wait for their own writes, and not for rewrites at quorum") {
  DataEnv env;
  env.context.runtime.large_records.note("k", kBytes);
  for (int i = 0; i < 8; ++i) env.get("k", {}, true);
  PutRequest put{};
  put.key = "k";
  put.value.resize(kBytes);
  put.expiry_of = version_at(200, 3);
  put.read_level = {Level::kAll};
  env.put(std::move(put));
  env.sent.clear();
  for (int i = 0; i < 20; ++i) env.get("k", {Level::kAll}, true);
  CHECK(env.sent_to(2) == 7);
}

TEST_CASE("line wait: a read that is too far ahead of its client takes no turn") {
  DataEnv env;
  env.store("k", large_reads::large_record(200, kBytes));
  const GetRequest ahead{.key = "k", .level = {}, .record_bytes_max = kBytes / 2};
  env.coordinator->on_get(1, ahead);
  env.run_storage();
  env.sent.clear();
  env.coordinator->on_get(2, ahead);
  CHECK(env.sent.empty());  // the size is known by now
  for (const RequestId id : {1, 2}) {
    REQUIRE(env.reply<ErrorReply>(id) != nullptr);
    CHECK(env.reply<ErrorReply>(id)->had_no_room);
  }
  CHECK(env.coordinator->held_bytes() == 0);
  CHECK(env.context.runtime.metrics.unavailable == 0);
}

TEST_CASE("line wait: while clients take their answers, reads keep to the limit for 3 s") {
  DataEnv env;
  const std::string record = large_reads::large_record(200, kBytes);
  env.store("k", record);
  env.context.runtime.large_records.note("k", record.size());
  const size_t full = env.context.runtime.client_bytes.all = env.config.operation_bytes_max =
      3 * kBytes;
  for (int i = 0; i < 20; ++i) env.get("k");
  const auto begins_beside = [&](size_t client_bytes) {
    env.context.runtime.client_bytes.all = client_bytes;
    env.coordinator->follow_up();
    env.context.runtime.client_bytes.all = full;
    if (env.sent.empty()) return false;
    const uint64_t operation = env.take_read(2).operation();
    env.sent.clear();
    for (const int member : {2, 3}) large_reads::reply_summary(env, member, operation, record);
    env.run_storage();
    return true;
  };
  int moves = 7;
  SUBCASE("they go on") {}
  SUBCASE("they stop") {
    moves = 3;
  }
  for (int i = 0; i < moves; ++i) {
    REQUIRE(begins_beside(0));
    env.wait_ms(400);
    REQUIRE_FALSE(begins_beside(full));
  }
  REQUIRE(begins_beside(0));
  env.wait_ms(moves == 7 ? 200 : 500);
  CHECK(begins_beside(full));
}

TEST_CASE("line wait: only the first portion of an MGET waits for clients that do not read") {
  DataEnv env;
  const std::string record = large_reads::large_record(200, 300'000);
  env.store("k", record);
  env.context.runtime.large_records.note("k", record.size());
  env.context.runtime.client_bytes.all = env.config.operation_bytes_max;
  for (const int wait_ms : {1000, 0, 0}) {
    const RequestId get = env.get("k");
    env.wait_ms(wait_ms);
    env.coordinator->follow_up();
    const uint64_t operation = env.take_read(2).operation();
    for (const int member : {2, 3}) large_reads::reply_summary(env, member, operation, record);
    env.run_storage();
    CHECK(env.answered(get));
    env.sent.clear();
  }
  SUBCASE("a later read waits again") {
    env.wait_ms(1000);
    env.get("k");
  }
  SUBCASE("so does another client") {
    env.coordinator->on_get(first_request_of(16), {.key = "k", .level = {}});
  }
  CHECK(env.sent.empty());
}

TEST_CASE("line wait: slow readers of huge values leave room for smaller ones, within a limit") {
  DataEnv env;
  const size_t full = env.config.operation_bytes_max = 8 * (4 << 20);
  env.context.runtime.client_bytes = {.all = 2 * full, .huge = 2 * full};
  env.context.runtime.large_records.note("huge", 2 << 20);
  env.context.runtime.large_records.note("k", large_reads::large_record(200, 1 << 20).size());
  env.get("huge");
  CHECK(env.sent.empty());
  int running = 3;
  SUBCASE("so many fit into an eighth") {}
  SUBCASE("smaller answers that are not taken count") {
    env.context.runtime.client_bytes.all += 2 << 20;
    running = 1;
  }
  for (int i = 0; i < 10; ++i) env.get("k");
  CHECK(env.sent_to(2) == running);
}

TEST_CASE("line wait: prompt readers pass those that wait for slow clients, within a limit") {
  DataEnv env;
  const size_t full = env.config.operation_bytes_max = 8 * (5 << 20);
  env.context.runtime.client_bytes = {.all = full, .huge = full};
  env.context.runtime.large_records.note("k", 2 << 20);
  env.get("k");
  REQUIRE(env.sent.empty());
  int running = 2;
  SUBCASE("so many fit into an eighth") {}
  SUBCASE("their answers that are not taken count") {
    env.context.runtime.client_bytes.prompt = 2 << 20;
    running = 1;
  }
  SUBCASE("one always runs") {
    env.context.runtime.large_records.note("k", 8 << 20);
    running = 1;
  }
  for (uint32_t connection = 1; connection < 10; ++connection) {
    env.coordinator->on_get(first_request_of(connection),
                            {.key = "k", .level = {}, .is_prompt = true});
  }
  env.coordinator->follow_up();
  CHECK(env.sent_to(2) == running);
  env.sent.clear();
  env.wait_ms(1000);
  env.coordinator->follow_up();
  CHECK(env.sent_to(2) > 0);  // the first, which they have not stopped
}

TEST_CASE("line wait: a prompt reader passes those that fetch larger records, but not its like") {
  DataEnv env;
  env.context.runtime.large_records.note("k", 16 << 20);
  for (int i = 0; i < 20; ++i) env.get("k");
  const auto fetched = env.sent_to(2);
  REQUIRE(fetched < 20);
  bool passes = false;
  SUBCASE("of the same size") {}
  SUBCASE("smaller") {
    env.context.runtime.large_records.note("k", 2 << 20);
    passes = true;
  }
  env.coordinator->on_get(first_request_of(1), {.key = "k", .level = {}, .is_prompt = true});
  env.coordinator->follow_up();
  CHECK(env.sent_to(2) == fetched + (passes ? 1 : 0));
}

TEST_CASE("line wait: a causal record is not huge because each owner sends it") {
  DataEnv env;
  const size_t full = env.config.operation_bytes_max;
  env.context.runtime.client_bytes = {.all = full, .huge = full};
  env.context.runtime.large_records.note("k", kBytes);
  env.coordinator->on_get(1, {.key = "k", .level = {}, .wanted = ValueKind::kCausal});
  CHECK(env.sent_to(2) == 1);
}

}  // namespace
}  // namespace torc::node::line_wait_test
