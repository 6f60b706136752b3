// Replicas differ, and a large value is still read and sent once.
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

TEST_CASE("stale large: a replica does not send a record again that is on its way") {
  DataEnv env;
  env.store("k", large_record(200, kBytes));
  for (const uint32_t waited_ms : {0, 250, 750}) {
    pb::Envelope read = numbered_read(env, 2, "k", 7);
    read.mutable_read()->set_waited_ms(waited_ms);
    env.replica.on_read(read);
    env.run_storage();
    CHECK(std::exchange(env.sent, {}).empty() == (waited_ms == 250));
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
  const RequestId get = env.get("k");
  const uint64_t operation = answer_with_summaries(env, env.record);
  reply_summary(env, 4, operation, env.record);
  env.wait_ms(5000);
  CHECK(env.error(get, ErrorReply::kTimeout).message.starts_with("n4 answered, "));
}

}  // namespace
}  // namespace torc::node::stale_large_test
