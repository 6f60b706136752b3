// When a read may say that a key has expired, and when that it is alive: by the word of the owners,
// whose floors never fall.
#include <doctest/doctest.h>

#include "daemon/node/data/get_operation.h"
#include "tests/daemon/node/data/data_env.h"

namespace torc::node::expiry_test {
namespace {

constexpr uint64_t kExpiry = DataEnv::kStartWallMs + 1000;

std::string expiring_record(uint64_t expires_at = kExpiry) {
  const auto version = version_at(200, 3);
  return storage::encode({.version = version,
                          .tombstone = false,
                          .value = "v",
                          .expiry = {version, version, expires_at}});
}

pb::Envelope read_of(const DataEnv& env, int peer) {
  pb::Envelope message = DataEnv::from(peer);
  message.mutable_read()->set_operation(1);
  message.mutable_read()->set_epoch(1);
  message.mutable_read()->set_partition(env.context.cluster.view->partition_of("k"));
  message.mutable_read()->set_key("k");
  return message;
}

pb::ReadReply read_from(DataEnv& env, int peer, uint64_t expires_at = 0) {
  pb::Envelope message = read_of(env, peer);
  message.mutable_read()->set_expires_at(expires_at);
  env.replica.on_read(message);
  env.run_storage();
  REQUIRE(env.sent.size() == 1);
  return std::exchange(env.sent, {})[0].message.read_reply();
}

TEST_CASE("expiry: an owner that finds a record expired raises its floor before it answers") {
  DataEnv env;
  env.store("k", expiring_record());
  CHECK(read_from(env, 2).expiry_floor() == 0);  // not yet
  env.wait_ms(1500);
  CHECK(read_from(env, 2).expiry_floor() == kExpiry + 500);  // up to now, for those to come
  env.context.runtime.now.wall_ms -= 5000;
  CHECK(read_from(env, 2).expiry_floor() == kExpiry + 500);
}

TEST_CASE("expiry: an owner without the record judges the expiry that the reader tells") {
  DataEnv env;
  CHECK(read_from(env, 2, kExpiry).expiry_floor() < kExpiry);
  env.wait_ms(1000);
  CHECK(read_from(env, 2, kExpiry).expiry_floor() >= kExpiry);
}

TEST_CASE("expiry: an owner tells that a key is atomic, also if it was claimed during the read") {
  DataEnv env;
  const std::string plain = expiring_record();
  storage::RecordView claimed = *storage::RecordView::parse(plain);
  claimed.claimed_at = 1;
  env.store("k", plain);
  pb::Envelope prepare = read_of(env, 3);
  const uint64_t ballot = *env.clock.mint();
  prepare.mutable_read()->set_ballot(ballot);
  env.replica.on_read(prepare);
  env.run_storage();
  env.sent.clear();
  CHECK_FALSE(read_from(env, 2).is_atomic());
  SUBCASE("on its disk") {
    env.store("k", storage::encode(claimed));
    CHECK(read_from(env, 2).is_atomic());
  }
  SUBCASE("on its way there") {
    pb::Envelope read = read_of(env, 2);
    env.replica.on_read(read);
    REQUIRE(env.replica.merge_local(1, 1, read.read().partition(),
                                    {.kind = pb::MergeRequest::ATOMIC,
                                     .ballot = {ballot, id_of(3)},
                                     .is_claim = true,
                                     .key = "k",
                                     .record = storage::encode(claimed)}) == pb::OK);
    env.run_storage();
    REQUIRE(env.sent.size() == 1);
    CHECK(env.sent[0].message.read_reply().record() == plain);
    CHECK(env.sent[0].message.read_reply().is_atomic());
  }
}

TEST_CASE("expiry: while the floor cannot be stored nothing is told") {
  DataEnv env;
  env.store("k", expiring_record());
  env.wait_ms(1000);
  pb::Envelope message = read_of(env, 2);
  env.replica.on_read(message);
  auto read = std::exchange(env.submitted, {});
  REQUIRE(read.size() == 1);
  storage::StorageResult result{read[0].tag, {}, storage::ReadRecordResult{expiring_record()}};
  env.context.runtime.complete(result);
  CHECK(env.sent.empty());
  env.fail_storage();
  REQUIRE(env.sent.size() == 1);
  CHECK(env.sent[0].message.read_reply().status() == pb::BUSY);
  CHECK(env.expiry.floor() == 0);
}

// n1 coordinates and holds the record, which expires in a second; n2 and n3 answer as told.
struct Story : DataEnv {
  explicit Story(int64_t passed_ms) {
    store("k", expiring_record());
    wait_ms(passed_ms);
    get = DataEnv::get("k");
    run_storage();
    operation = take_read(2).operation();
    sent.clear();
  }
  void hear(int member, bool is_past) {
    peer_floor = is_past ? kExpiry : kExpiry - 1;
    reply_read(member, operation, expiring_record());
  }
  RequestId get;
  uint64_t operation;
};

TEST_CASE("expiry: a majority for whom it is past make it expired") {
  Story story(1000);
  story.hear(2, true);
  CHECK(story.told(story.get) == "-");
}

TEST_CASE("expiry: a majority for whom it is not past make it alive") {
  Story story(500);
  story.hear(2, false);
  CHECK(story.told(story.get) == "v");
  const auto* reply = story.reply<GetReply>(story.get);
  CHECK(reply->expires_at_ms == static_cast<int64_t>(kExpiry));
  CHECK(reply->now_ms == DataEnv::kStartWallMs + 500);
}

TEST_CASE("expiry: a daemon without the time sets no lifetime at any level, and tells none") {
  Story story(500);
  story.context.time.cluster_ahead.reset();
  story.hear(2, false);
  CHECK(story.told(story.get) == "v");
  CHECK(story.reply<GetReply>(story.get)->now_ms == 0);
  PutRequest put;
  put.key = "other";
  put.expires_in_ms = 1000;
  put.level = {Level::kOne};
  const RequestId request = story.put(put);
  story.wait_ms(6000);
  CHECK(story.error(request, ErrorReply::kUnavailable).message == kNoClocksWords);
}

TEST_CASE("expiry: a deletion waits for the time to tell its count, but not until its deadline") {
  for (const bool comes : {true, false}) {
    DataEnv env;
    env.store("k", expiring_record(DataEnv::kStartWallMs - 1000));
    env.context.time.cluster_ahead.reset();
    const RequestId put = env.remove("k");
    env.run_storage();
    env.reply_merge(2, env.take_merge(2).operation());
    env.reply_merge(3, env.take_merge(3).operation(), pb::STALE, version_at(300, 3));
    CHECK_FALSE(env.answered(put));
    if (comes) env.context.know_time();
    env.wait_ms(6000);
    CHECK(env.sent.empty());  // it is not written again
    REQUIRE(env.reply<PutReply>(put) != nullptr);
    CHECK(env.reply<PutReply>(put)->existed == !comes);
  }
}

TEST_CASE("expiry: a deletion waits for the time at every level that has a majority") {
  for (const Level level : {Level{Level::kAll}, Level{Level::kCount, 2}, Level{Level::kOne}}) {
    DataEnv env;
    env.store("k", expiring_record(DataEnv::kStartWallMs - 1000));
    env.context.time.cluster_ahead.reset();
    PutRequest request;
    request.key = "k";
    request.tombstone = true;
    request.level = level;
    const RequestId put = env.put(request);
    env.run_storage();
    for (const int member : {2, 3}) env.reply_merge(member, env.take_merge(member).operation());
    CHECK(env.answered(put) == (level.kind == Level::kOne));
  }
}

TEST_CASE("expiry: at level one, a replica's time alone ends no key") {
  DataEnv env(4);
  const RequestId get = env.get(env.key_owned_by({2, 3, 4}), {Level::kOne});
  pb::Envelope message;
  message.set_from(id_of(2).value);
  pb::ReadReply& reply = *message.mutable_read_reply();
  reply.set_operation(env.take_read(2).operation());
  const storage::Version version = version_at(200, 3);
  reply.set_record(
      storage::encode({.version = version, .value = "v", .expiry = {version, version, kExpiry}}));
  reply.set_expiry_time(kExpiry + 1);
  env.coordinator->on_read_reply(message);
  CHECK(env.told(get) == "v");
}

TEST_CASE("expiry: an owner that does not know the time has not judged") {
  Story story(500);
  story.peer_time = 0;
  story.hear(2, false);
  CHECK(story.told(story.get) == "?");
  story.peer_time = kExpiry - 1;
  story.hear(3, false);
  CHECK(story.told(story.get) == "v");
}

TEST_CASE("expiry: where two owners differ the third decides, however late it is") {
  Story story(1000);
  story.hear(2, false);
  CHECK(story.told(story.get) == "?");
  SUBCASE("expired") {
    story.hear(3, true);
    CHECK(story.told(story.get) == "-");
  }
  SUBCASE("alive: the own clock is the wrong one") {
    story.hear(3, false);
    CHECK(story.told(story.get) == "v");
  }
}

TEST_CASE("expiry: owners without the record have not judged its expiry, and are asked to") {
  Story story(1000);
  story.peer_time = kExpiry;
  story.reply_read(2, story.operation, {});
  story.reply_read(3, story.operation, {});
  story.reply_merge(2, story.operation);  // written back
  CHECK(story.told(story.get) == "?");
  CHECK(story.take_read(3).expires_at() == kExpiry);
  story.hear(3, true);
  CHECK(story.told(story.get) == "-");
}

TEST_CASE("expiry: without a third, the owner whose clock is behind is asked until it agrees") {
  Story story(1000);
  story.hear(2, false);
  CHECK(story.take_read(2).expires_at() == kExpiry);
  story.hear(2, false);
  story.sent.clear();
  story.wait_ms(20);
  CHECK(story.sent_to(2) == 1);
  SUBCASE("it does") {
    story.hear(2, true);
    CHECK(story.told(story.get) == "-");
  }
  SUBCASE("it never does") {
    story.wait_ms(4980);
    CHECK(story.error(story.get, ErrorReply::kTimeout).message.find("n3 did not") !=
          std::string::npos);
    CHECK(story.coordinator->running() == 0);
  }
}

TEST_CASE("expiry: below a majority one owner's word is enough, and nobody is asked again") {
  DataEnv env;
  const RequestId get = env.get("k", {.kind = Level::kOne, .count = 0});
  const uint64_t operation = env.take_read(2).operation();
  env.sent.clear();
  SUBCASE("expired") {
    env.peer_floor = kExpiry;
    env.reply_read(2, operation, expiring_record());
    CHECK(env.told(get) == "-");
  }
  SUBCASE("alive") {
    env.reply_read(2, operation, expiring_record());
    CHECK(env.told(get) == "v");
  }
  CHECK(env.sent.empty());
}

TEST_CASE("expiry: other owners under a newer epoch are asked for their own floors") {
  Story story(1000);
  story.hear(2, false);
  story.set_view(2, {.replication = 1, .first_member = 2});
  story.hear(2, true);  // to the question under the old epoch
  CHECK(story.told(story.get) == "?");
}

// Else that replica would join the new expiry to an older value, which then never ends.
TEST_CASE("expiry: a replica that has missed the value gets it with the new expiry") {
  DataEnv env;
  PutRequest expire;
  expire.key = "k";
  expire.value = "v";
  expire.expiry_of = version_at(200, 2);
  expire.expires_in_ms = 1000;
  env.put(expire);
  const auto record = storage::RecordView::parse(env.take_merge(2).record());
  REQUIRE(record);
  CHECK(record->value == "v");
  CHECK(record->version == *expire.expiry_of);
  CHECK(record->expiry.of == *expire.expiry_of);
}

TEST_CASE("expiry: a change of the expiry leaves the value alone, and is void for any other") {
  DataEnv env(1);
  const RequestId put = env.put("k", "v");
  env.run_storage();
  const storage::Version version = env.reply<PutReply>(put)->version;
  PutRequest expire;
  expire.key = "k";
  expire.value = "v";
  expire.expiry_of = version;
  expire.expires_in_ms = 1000;
  SUBCASE("the same value") {
    env.put(expire);
    env.run_storage();
    RequestId get = env.get("k");
    env.run_storage();
    CHECK(env.told(get) == "v");
    CHECK(env.reply<GetReply>(get)->expires_at_ms == static_cast<int64_t>(kExpiry));
    expire.expires_in_ms.reset();  // PERSIST
    env.put(expire);
    env.run_storage();
    env.wait_ms(2000);
    get = env.get("k");
    env.run_storage();
    CHECK(env.told(get) == "v");
    CHECK(env.reply<GetReply>(get)->expires_at_ms == 0);
  }
  SUBCASE("written meanwhile") {
    env.put("k", "w");
    const RequestId late = env.put(expire);
    env.run_storage();
    CHECK(env.reply<PutReply>(late) != nullptr);
    env.wait_ms(2000);
    const RequestId get = env.get("k");
    env.run_storage();
    CHECK(env.told(get) == "w");
  }
}

}  // namespace
}  // namespace torc::node::expiry_test
