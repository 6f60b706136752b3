// Large records: one copy of a value crosses the network, and what was dropped is known.
#include <doctest/doctest.h>

#include "tests/daemon/node/data/large_reads.h"

namespace torc::node::large_record_test {
namespace {

using namespace large_reads;

TEST_CASE("large read: without a permit for it, the answer is its size") {
  DataEnv env;
  env.store("k", large_record());
  const RequestId get = env.get("k", {}, kSmallBytesMax);
  env.run_storage();
  CHECK(env.reply<LargeReply>(get)->bytes == large_record().size());
  CHECK(env.coordinator->running() == 0);
}

TEST_CASE("large read: a replica reads a record for others only while it has a permit for it") {
  DataEnv env;
  env.store("k", large_record());
  Semaphore& serving = env.context.runtime.permits.serving;
  Permit all;
  REQUIRE(serving.acquire(all, serving.limit(), 0, {}));
  pb::Envelope read = numbered_read(env, 2, "k", 7);
  env.replica.on_read(read);
  env.run_storage();
  CHECK(env.sent.empty());
  all = {};
  env.wait_ms(0);
  env.run_storage();
  CHECK(only_reply(env, 2).read_reply().record() == large_record());
  CHECK(serving.held() == 0);
}

}  // namespace

TEST_CASE("large read: this daemon's record and the summary of another are the answer") {
  DataEnv env;
  env.store("k", large_record());
  for (const bool summary_first : {false, true}) {
    const RequestId get = env.get("k");
    const pb::ReadRequest asked = env.take_read(2);
    CHECK(asked.summary());
    if (!summary_first) env.run_storage();
    CHECK(env.told(get) == "?");
    reply_summary(env, 2, asked.operation(), large_record());
    if (summary_first) env.run_storage();
    CHECK(env.told(get) == value_of(large_record()));
    reply_summary(env, 3, asked.operation(), large_record());
    env.sent.clear();
  }
  CHECK(env.context.runtime.metrics.read_repairs == 0);
}

TEST_CASE("large read: an owner that has the same value with another expiry does not send it") {
  DataEnv env;
  const std::string plain = large_record();
  env.store("k", plain);
  storage::RecordView changed = *storage::RecordView::parse(plain);
  changed.expiry = {.version = version_at(300, 3), .of = changed.version};
  const RequestId get = env.get("k");
  const uint64_t operation = env.take_read(2).operation();
  env.run_storage();
  env.sent.clear();
  reply_summary(env, 2, operation, storage::encode(changed));
  env.run_storage();  // the new expiry is written back
  CHECK(env.sent_to(2) == 0);
  CHECK(env.told(get) == value_of(plain));
  CHECK(env.context.runtime.metrics.read_repairs == 1);
}

TEST_CASE("large read: a record that differs is asked for whole, and repaired where it is old") {
  DataEnv env;
  env.store("k", large_record(100));
  const RequestId get = env.get("k");
  const uint64_t operation = env.take_read(2).operation();
  env.sent.clear();
  env.run_storage();
  reply_summary(env, 2, operation, large_record(200));
  CHECK_FALSE(env.take_read(2).summary());
  reply_summary(env, 3, operation, large_record(200));
  CHECK(env.sent.empty());  // one at a time
  CHECK(env.told(get) == "?");
  env.reply_read(2, operation, large_record(200));
  CHECK(env.told(get) == value_of(large_record(200)));
  env.run_storage();
  CHECK(env.stored("k") == large_record(200));
}

TEST_CASE("large read: when the whole record does not come, another owner is asked for it") {
  DataEnv env(4);
  const std::string key = env.key_owned_by({2, 3, 4});
  const RequestId get = env.get(key);
  const int source = 3;
  const int other = 2;
  const uint64_t operation = env.take_read(source).operation();
  env.sent.clear();
  reply_summary(env, source, operation, large_record());
  CHECK_FALSE(env.take_read(source).summary());
  reply_summary(env, other, operation, large_record());
  CHECK(env.sent.empty());
  SUBCASE("it is refused") {
    env.reply_read(source, operation, "", pb::BUSY);
  }
  SUBCASE("it is late") {
    env.wait_ms(250);
  }
  SUBCASE("its stream breaks") {
    env.coordinator->on_peer_lost(peer_of(source));
  }
  CHECK_FALSE(env.take_read(other).summary());
  env.reply_read(other, operation, large_record());
  reply_summary(env, 9 - source - other, operation, large_record());
  CHECK(env.told(get) == value_of(large_record()));
}

TEST_CASE("large read: while this daemon's disk is busy, the others are not made busy as well") {
  DataEnv env;
  env.store("k", large_record());
  const RequestId get = env.get("k");
  const uint64_t operation = env.take_read(2).operation();
  env.sent.clear();
  reply_summary(env, 2, operation, large_record());
  reply_summary(env, 3, operation, large_record());
  env.wait_ms(900);
  CHECK(env.sent.empty());
  env.wait_ms(1100);
  CHECK_FALSE(env.take_read(2).summary());
  env.reply_read(2, operation, large_record());
  CHECK(env.told(get) == value_of(large_record()));
}

TEST_CASE("large read: a record larger than any that can be stored is no answer") {
  DataEnv env;
  const RequestId get = env.get("k");
  env.run_storage();
  const uint64_t operation = env.take_read(2).operation();
  env.reply_read(2, operation, record_of(std::string(kRecordBytesMax, 'x'), version_at(200, 2)));
  CHECK(env.told(get) == "?");
  env.reply_read(3, operation, "");
  CHECK(env.told(get) == "-");
}

TEST_CASE("put: a large record that was dropped on its way out is sent again at the next resend") {
  DataEnv env;
  env.drops_large = true;
  const RequestId put = env.put("k", std::string(kValueBytesMax, 'v'));
  CHECK(env.sent.empty());
  env.drops_large = false;
  env.wait_ms(250);
  env.reply_merge(2, env.take_merge(2).operation());
  env.run_storage();
  CHECK(env.reply<PutReply>(put) != nullptr);
}

TEST_CASE("put: an owner to which the write was never sent gets a hint") {
  DataEnv env;
  env.drops_large = true;
  env.put("k", std::string(kValueBytesMax, 'v'), {Level::kOne});
  env.run_storage();
  CHECK(env.missed_by["k"].size() == 2);
}

TEST_CASE("refusals: an error tells owners that refuse from those that are silent, and own doubt") {
  DataEnv env;
  const RequestId get = env.get("k");
  env.run_storage();
  env.reply_read(2, env.take_read(2).operation(), "", pb::BUSY);
  env.context.disk.is_doubtful = true;
  const RequestId put = env.put("k", "v");
  env.wait_ms(5000);
  CHECK(env.error(get, ErrorReply::kTimeout).message ==
        "n1 answered, n2 refused (busy, behind a slow link, without the time, or a disk that is "
        "full or in doubt), n3 "
        "did not answer");
  CHECK(env.error(put, ErrorReply::kUnavailable).message == kDoubtWords);
}

TEST_CASE("replica: a request that comes again while the first waits for storage runs once") {
  DataEnv env;
  for (int i = 0; i < 3; ++i) {
    pb::Envelope read = numbered_read(env, 2, "k", 7);
    env.replica.on_read(read);
  }
  pb::Envelope other = numbered_read(env, 3, "k", 7);
  env.replica.on_read(other);
  CHECK(env.submitted.size() == 2);
  env.run_storage();
  CHECK(env.sent.size() == 2);
  pb::Envelope again = numbered_read(env, 2, "k", 7);
  env.replica.on_read(again);
  CHECK(env.submitted.size() == 1);
}

TEST_CASE("replica: while reads wait for storage for more than a second, further ones are BUSY") {
  DataEnv env;
  pb::Envelope first = numbered_read(env, 2, "k", 7);
  env.replica.on_read(first);
  env.wait_ms(1001);
  pb::Envelope second = numbered_read(env, 2, "k", 8);
  env.replica.on_read(second);
  REQUIRE(env.sent.size() == 1);
  CHECK(env.sent[0].message.read_reply().status() == pb::BUSY);
  env.run_storage();
  pb::Envelope third = numbered_read(env, 2, "k", 9);
  env.replica.on_read(third);
  env.run_storage();
  CHECK(env.sent.back().message.read_reply().status() == pb::OK);
}

TEST_CASE("replica: a large record that is dropped on its way out is followed by BUSY") {
  DataEnv env;
  env.store("k", large_record());
  env.drops_large = true;
  pb::Envelope whole = numbered_read(env, 2, "k", 7);
  env.replica.on_read(whole);
  env.run_storage();
  REQUIRE(env.sent.size() == 1);
  CHECK(env.sent[0].message.read_reply().operation() == 7);
  CHECK(env.sent[0].message.read_reply().status() == pb::BUSY);

  pb::Envelope summary = numbered_read(env, 2, "k", 8);
  summary.mutable_read()->set_summary(true);
  env.replica.on_read(summary);
  env.run_storage();
  const pb::ReadReply reply = env.sent.back().message.read_reply();
  CHECK(reply.status() == pb::OK);
  CHECK(reply.left_out() == value_of(large_record()).size());
  CHECK(large_record().starts_with(reply.record()));
}

}  // namespace torc::node::large_record_test
