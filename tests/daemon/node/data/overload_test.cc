// Large records, and more requests than there is room for: one copy of a value crosses the network,
// a read that holds a record finishes, and what was dropped is known.
#include <doctest/doctest.h>

#include "tests/daemon/node/data/large_reads.h"

namespace torc::node::overload_test {
namespace {

using namespace large_reads;

TEST_CASE("long keys: those of running requests are limited, and short ones are still served") {
  DataEnv env;
  env.config.operation_bytes_max = 2 * kKeyBytesMax;
  const std::string key(kKeyBytesMax, 'k');
  env.get(key);
  env.put(key, "v");
  env.error(env.get(key), ErrorReply::kUnavailable);
  CHECK_FALSE(env.answered(env.get("short")));
  env.wait_ms(5000);
  CHECK_FALSE(env.answered(env.get(key)));
}

TEST_CASE("long keys: those of writes that wait for their turn count too") {
  DataEnv env;
  env.config.operation_bytes_max = 128 * kKeyBytesMax;
  const std::string key(kKeyBytesMax, 'k');
  const std::string value(kSmallBytesMax + 1, 'v');
  for (int i = 0; i < 32; ++i) env.put("short", std::string(128 << 10, 'v'));
  env.sent.clear();
  for (int i = 0; i < 128; ++i) REQUIRE_FALSE(env.answered(env.put(key, value)));
  CHECK(env.sent.empty());
  env.error(env.get(key), ErrorReply::kUnavailable);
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

TEST_CASE("large write: those beyond 16 MiB wait for others, and small ones do not") {
  DataEnv env;
  std::vector<RequestId> large;
  for (const char* key : {"a", "b", "c", "d", "e"}) {
    large.push_back(env.put(key, std::string(6 << 20, 'v')));
  }
  const RequestId small = env.put("f", "v");
  CHECK(env.coordinator->running() == 6);
  const auto finish = [&] {
    env.run_storage();
    for (const DataEnv::Sent& sent : std::exchange(env.sent, {})) {
      if (sent.to == peer_of(2)) env.reply_merge(2, sent.message.merge().operation());
    }
  };
  finish();
  CHECK(env.answered(small));
  for (size_t i = 0; i < large.size(); ++i) CHECK(env.answered(large[i]) == (i < 2));
  for (const size_t done : {4, 5}) {
    env.coordinator->follow_up();
    finish();
    for (size_t i = 0; i < large.size(); ++i) CHECK(env.answered(large[i]) == (i < done));
  }
  CHECK(env.coordinator->running() == 0);
  CHECK(env.coordinator->held_bytes() == 0);
}

TEST_CASE("large write: waits only for those of about its size") {
  DataEnv env;
  for (const char* key : {"a", "b", "c"}) env.put(key, std::string(kValueBytesMax, 'v'));
  for (const size_t bytes : {20 << 10, 300 << 10}) {
    env.sent.clear();
    env.put("d", std::string(bytes, 'v'));
    CHECK(env.sent_to(2) == 1);
  }
}

TEST_CASE("large write: does not wait for the whole burst of other clients") {
  DataEnv env;
  const std::string value(9 << 20, 'v');  // one runs at a time
  bool reconnects = false;
  SUBCASE("on one connection") {}
  SUBCASE("on connections that they have closed") {
    reconnects = true;
  }
  for (uint32_t i = 1; i <= 6; ++i) {
    PutRequest put;
    put.key = std::to_string(i);
    put.value = value;
    env.coordinator->on_put(first_request_of(reconnects ? i : 1) + i, std::move(put));
    if (reconnects) env.coordinator->on_hang_up(i);
  }
  const RequestId own = env.put("k", value);
  for (int turn = 0; turn < 3; ++turn) {
    CHECK_FALSE(env.answered(own));
    env.run_storage();
    for (const DataEnv::Sent& sent : std::exchange(env.sent, {})) {
      if (sent.to == peer_of(2)) env.reply_merge(2, sent.message.merge().operation());
    }
    env.coordinator->follow_up();
  }
  CHECK(env.answered(own));
}

TEST_CASE("large write: when one times out, those that wait for it are answered, too") {
  DataEnv env;
  const std::string value(9 << 20, 'v');
  const RequestId running = env.put("a", value);
  const RequestId waiting[] = {env.put("b", value), env.put("c", value)};
  env.wait_ms(5000);
  env.error(running, ErrorReply::kTimeout);
  for (const RequestId write : waiting) env.error(write, ErrorReply::kUnavailable);
  CHECK(env.coordinator->held_bytes() == 0);
}

TEST_CASE("large write: one at level all that waits for its last owner holds up no other") {
  DataEnv env;
  const std::string value(9 << 20, 'v');
  env.put("a", value, {Level::kAll});
  env.run_storage();
  env.reply_merge(2, env.sent.front().message.merge().operation());
  env.sent.clear();
  env.put("b", value);
  CHECK_FALSE(env.sent.empty());
}

TEST_CASE("large write: the largest one does not wait for small ones") {
  DataEnv env;
  env.put("small", "v");
  env.sent.clear();
  env.put("large", std::string(kValueBytesMax, 'v'));
  CHECK_FALSE(env.sent.empty());
}

TEST_CASE("large write: does not wait for reads that hold large records") {
  DataEnv env;
  env.store("k", record_of(std::string(15 << 20, 'v'), version_at(200, 3)));
  env.get("k");
  env.run_storage();
  CHECK(env.coordinator->held_bytes() > 15 << 20);
  env.sent.clear();
  env.put("a", std::string(6 << 20, 'v'));
  CHECK_FALSE(env.sent.empty());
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
  int source = 0;
  uint64_t operation = 0;
  for (const int member : {2, 3, 4}) {
    const pb::ReadRequest read = env.take_read(member);
    operation = read.operation();
    if (!read.summary()) source = member;
  }
  REQUIRE(source != 0);
  const int other = source == 2 ? 3 : 2;
  SUBCASE("it is refused") {
    reply_summary(env, other, operation, large_record());
    CHECK(env.sent.empty());
    env.reply_read(source, operation, "", pb::BUSY);
  }
  SUBCASE("it is refused first") {
    env.reply_read(source, operation, "", pb::BUSY);
    reply_summary(env, other, operation, large_record());
  }
  SUBCASE("it is late") {
    reply_summary(env, other, operation, large_record());
    env.wait_ms(250);
  }
  SUBCASE("its stream breaks") {
    reply_summary(env, other, operation, large_record());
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

TEST_CASE("large read: those that hold a record finish when all the memory is taken") {
  DataEnv env(4);
  const std::string key = env.key_owned_by({2, 3, 4});
  env.config.operation_bytes_max = 2 * large_record().size();
  std::vector<RequestId> gets;
  std::vector<uint64_t> operations;
  for (int i = 0; i < 4; ++i) {
    gets.push_back(env.get(key));
    operations.push_back(env.take_read(2).operation());
  }
  for (const uint64_t operation : operations) env.reply_read(2, operation, large_record());
  CHECK(env.coordinator->held_bytes() == 3 * large_record().size());  // one runs beyond it
  for (const uint64_t operation : operations) env.reply_read(3, operation, large_record());
  for (const size_t i : {0, 1, 2}) CHECK(env.told(gets[i]) == value_of(large_record()));
  CHECK(env.told(gets[3]) == "?");  // it was refused the first, and waits for its turn
  env.coordinator->follow_up();
  for (const int member : {2, 4}) env.reply_read(member, operations[3], large_record());
  CHECK(env.told(gets[3]) == value_of(large_record()));
  CHECK(env.coordinator->held_bytes() == 0);
}

TEST_CASE("large read: one that finds no room in time says so, and names no member") {
  DataEnv env(4);
  const std::string key = env.key_owned_by({2, 3, 4});
  env.config.operation_bytes_max = large_record().size();
  const RequestId get = env.get(key);
  const uint64_t operation = env.take_read(2).operation();
  env.wait_ms(10);
  for (int i = 0; i < 2; ++i) {
    env.get(key);
    env.reply_read(2, env.take_read(2).operation(), large_record());
  }
  for (int i = 0; i < 20'000 && env.reply<ErrorReply>(get) == nullptr; ++i) {
    env.reply_read(2, operation, large_record());
    env.wait_ms(1);
  }
  REQUIRE(env.reply<ErrorReply>(get) != nullptr);
  CHECK(env.error(get, ErrorReply::kUnavailable).message.contains("no room"));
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

}  // namespace torc::node::overload_test
