// After a restart sizes are unknown and replicas differ. A large value is still read and sent once.
#include <doctest/doctest.h>

#include "tests/daemon/node/data/large_reads.h"

namespace torc::node::stale_large_test {
namespace {

using namespace large_reads;

constexpr size_t kBytes = 4 << 20;  // takes 512 ms on a slow link

size_t take_whole_reads(DataEnv& env, int member) {
  return std::erase_if(env.sent, [&](const DataEnv::Sent& one) {
    return one.to == peer_of(member) && one.message.has_read() && !one.message.read().summary();
  });
}

// n2 and n3 have this record.
uint64_t answer_with_summaries(DataEnv& env, const std::string& record) {
  const uint64_t operation = env.take_read(2).operation();
  env.sent.clear();
  for (const int member : {2, 3}) reply_summary(env, member, operation, record);
  return operation;
}

TEST_CASE("stale large: an older value is replaced without being fetched") {
  DataEnv env;
  env.store("k", large_record(200));
  const RequestId get = env.get("k");
  env.run_storage();
  const uint64_t operation = answer_with_summaries(env, large_record(100));
  REQUIRE(take_whole_reads(env, 2) + take_whole_reads(env, 3) == 0);
  CHECK(env.told(get) == "?");
  for (const int member : {2, 3}) CHECK(env.take_merge(member).record() == large_record(200));
  env.reply_merge(2, operation);
  CHECK(env.told(get) == value_of(large_record(200)));
}

TEST_CASE("stale large: reads of one value share its write-back") {
  DataEnv env;
  const auto read = [&](const std::string& key, uint64_t hlc) {
    env.store(key, large_record(hlc));
    const RequestId get = env.get(key);
    env.run_storage();
    return std::pair(get, answer_with_summaries(env, large_record(100)));
  };
  const auto [first, sender] = read("k", 200);
  REQUIRE(env.sent.size() == 2);
  env.sent.clear();
  const RequestId second = read("k", 200).first;
  CHECK(env.sent.empty());
  CHECK(env.told(second) == "?");

  SUBCASE("and its reply") {
    env.reply_merge(2, sender);
    for (const RequestId get : {first, second}) CHECK(env.told(get) == value_of(large_record(200)));
  }
  SUBCASE("and its failure") {
    for (const int member : {2, 3}) env.reply_merge(member, sender, pb::STORAGE_ERROR);
    CHECK(env.error(second, ErrorReply::kError).message.contains("storage failed"));
  }
  SUBCASE("also when it is sent again") {
    env.wait_ms(300);
    CHECK(env.sent.size() == 2);
    env.reply_merge(2, env.take_merge(2).operation());
    CHECK(env.told(second) == value_of(large_record(200)));
  }
  SUBCASE("but not after its stream broke") {
    env.coordinator->on_peer_lost(peer_of(2));
    read("k", 200);
    CHECK(env.sent_to(2) == 1);
    CHECK(env.sent_to(3) == 0);
  }
  SUBCASE("but not with a read of another version or key") {
    const RequestId newer = read("k", 300).first;
    CHECK(std::exchange(env.sent, {}).size() == 2);
    const RequestId other = read("other", 200).first;
    CHECK(env.sent.size() == 2);
    env.reply_merge(2, sender);
    for (const RequestId get : {newer, other}) CHECK(env.told(get) == "?");
  }
}

TEST_CASE("stale large: a read that learns the size from a summary fetches when it has room") {
  DataEnv env;
  env.config.operation_bytes_max = 3 * kBytes;  // for one at a time
  const std::string record = large_record(200, kBytes);
  SUBCASE("this daemon has nothing") {}
  SUBCASE("it has a small old value") {
    env.store("b", large_record(100, 10));
  }
  env.get("a");
  env.run_storage();
  const uint64_t first = answer_with_summaries(env, record);
  CHECK(take_whole_reads(env, 2) == 1);
  const RequestId get = env.get("b");
  env.run_storage();
  const uint64_t second = answer_with_summaries(env, record);
  env.wait_ms(300);
  CHECK(std::ranges::none_of(std::exchange(env.sent, {}), [&](const DataEnv::Sent& one) {
    return one.message.read().operation() == second;
  }));

  env.reply_read(2, first, record);
  env.coordinator->follow_up();
  CHECK(take_whole_reads(env, 2) + take_whole_reads(env, 3) == 1);
  env.reply_read(2, second, record);
  CHECK(env.told(get).size() == kBytes);
}

TEST_CASE(
    "stale large: a source that keeps sending other records gets more time, but not for ever") {
  for (const bool keeps_sending : {false, true}) {
    DataEnv env;
    const std::string record = large_record(200, kBytes);
    env.get("k");
    env.run_storage();
    const uint64_t operation = answer_with_summaries(env, record);
    const auto asks_another = [&] {
      for (int i = 0; i < 4; ++i) {
        if (keeps_sending) env.reply_read(2, operation + 1, record);
        env.wait_ms(250);
      }
      return take_whole_reads(env, 3) > 0;
    };
    CHECK(asks_another() == !keeps_sending);
    if (keeps_sending) CHECK(asks_another());
  }
}

TEST_CASE("stale large: a slow but steady source leaves the next one time for the largest value") {
  DataEnv env;
  const std::string record = large_record(200, kValueBytesMax);
  env.get("k");
  env.run_storage();
  const uint64_t operation = answer_with_summaries(env, record);
  env.wait_ms(1500);
  env.reply_read(2, operation + 1, record);
  env.wait_ms(1500);
  CHECK(take_whole_reads(env, 3) == 1);
}

TEST_CASE("stale large: a replica does not read a record again that is on its way") {
  DataEnv env;
  env.store("k", large_record(200, kBytes));
  for (const uint32_t waited_ms : {0, 250, 750}) {
    pb::Envelope read = numbered_read(env, 2, "k", 7);
    read.mutable_read()->set_waited_ms(waited_ms);
    env.replica.on_read(read);
    CHECK(env.submitted.empty() == (waited_ms == 250));
    env.run_storage();
  }
}

TEST_CASE(
    "stale large: no more records are fetched at once than the streams of two replicas take") {
  DataEnv env;
  env.context.runtime.large_records.note("k", 8 << 20);
  for (int i = 0; i < 100; ++i) env.get("k");
  CHECK(env.sent_to(2) == 12);
}

TEST_CASE("stale large: reads that have their record and wait for a silent owner do not count") {
  DataEnv env;
  const std::string record = large_record(200, 8 << 20);
  env.store("k", record);
  env.context.runtime.large_records.note("k", record.size());
  for (int i = 0; i < 13; ++i) env.get("k", {Level::kAll});
  env.run_storage();
  env.coordinator->follow_up();
  CHECK(env.sent_to(2) == 13);
}

TEST_CASE("stale large: a quorum read passes those at level all that a silent owner holds up") {
  DataEnv env;
  env.context.runtime.large_records.note("k", 8 << 20);
  for (int i = 0; i < 100; ++i) env.get("k", {Level::kAll});
  env.sent.clear();
  env.get("k");
  CHECK(env.sent_to(2) == 1);
  for (const Level level : {Level{Level::kCount, 2}, Level{Level::kCount, 3}}) {
    env.get("k", level);
    CHECK(env.sent_to(2) == 2);
  }
}

TEST_CASE("stale large: a causal write of any size reads a large record only in its turn") {
  for (const size_t bytes : {size_t{1}, kSmallBytesMax + 1}) {
    DataEnv env;
    env.config.operation_bytes_max = 3 * kBytes;
    env.context.runtime.large_records.note("k", kBytes);
    const RequestId get = env.get("k");
    env.sent.clear();
    CausalPutRequest put{};
    put.key = "k";
    put.values = {std::string(bytes, 'v')};
    env.coordinator->on_causal_put(get + 1, std::move(put));
    CHECK_FALSE(env.answered(get + 1));
    CHECK(env.sent.empty());
  }
}

// n2, n3 and n4 own everything.
struct NoOwnerEnv : DataEnv {
  NoOwnerEnv() : DataEnv(4) { set_view(2, {.replication = 3, .first_member = 2}); }
  const std::string record = large_record(200, kBytes);
};

TEST_CASE("stale large: a daemon that is no owner fetches from the owner that answers first") {
  for (const int first : {2, 3, 4}) {
    NoOwnerEnv env;
    env.context.runtime.large_records.note("k", kBytes);
    const RequestId get = env.get("k");
    const uint64_t operation = env.take_read(first).operation();
    reply_summary(env, first, operation, env.record);
    reply_summary(env, first == 2 ? 3 : 2, operation, env.record);
    for (const int member : {2, 3, 4}) CHECK(take_whole_reads(env, member) == (member == first));
    env.reply_read(first, operation, env.record);
    CHECK(env.told(get).size() == kBytes);
  }
}

TEST_CASE("stale large: a timeout does not blame an owner that has sent its summary") {
  NoOwnerEnv env;
  env.context.runtime.large_records.note("k", kBytes);
  const RequestId get = env.get("k");
  const uint64_t operation = answer_with_summaries(env, env.record);
  reply_summary(env, 4, operation, env.record);
  env.wait_ms(5000);
  CHECK(env.error(get, ErrorReply::kTimeout).message.starts_with("n4 answered, "));
}

}  // namespace
}  // namespace torc::node::stale_large_test
