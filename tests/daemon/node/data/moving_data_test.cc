// Reads and writes of a key whose partition moves to other owners.
#include <doctest/doctest.h>

#include "tests/daemon/node/data/data_env.h"

namespace torc::node::moving_data_test {
namespace {

// n1, n2 and n3 own every key, until an epoch in which all of it begins to move.
struct MovingEnv : DataEnv {
  using DataEnv::DataEnv;

  void move_to_n3() { move_to({3}); }
  // Each of these gets a copy of everything.
  void move_to(const std::vector<int>& owners) {
    pb::TopologyBody body = context.cluster.view->topology().next_body();
    std::vector<placement::RingMember> members;
    for (const int m : owners) members.push_back({name_of_member(m)});
    const auto target = placement::next_table(&context.cluster.view->ring(), members,
                                              {.policy = "token-ring",
                                               .partitions = 16,
                                               .replication = static_cast<uint32_t>(owners.size()),
                                               .epoch = body.epoch()});
    REQUIRE(target.has_value());
    pb::Transition transition;
    transition.set_id(body.epoch());
    transition.set_target(target->encode());
    transition.set_settled(PartitionSet(16).bytes());
    body.set_transition(transition.SerializeAsString());
    const auto topology = membership::Topology::seal(body);
    REQUIRE(topology.has_value());
    const auto view = ClusterView::build(*topology);
    REQUIRE_MESSAGE(view.has_value(), view.error());
    context.cluster.view = *view;
    coordinator->on_view_changed();
  }
};

TEST_CASE("moving data: a write is acknowledged by a majority of the old owners and of the new") {
  MovingEnv env;
  env.move_to_n3();
  const RequestId put = env.put("k", "v");
  env.run_storage();
  const pb::MergeRequest to2 = env.take_merge(2);
  CHECK(to2.epoch() == 2);
  env.reply_merge(2, to2.operation());
  CHECK(!env.answered(put));  // two of the three old owners have it
  env.reply_merge(3, env.take_merge(3).operation());
  CHECK(env.reply<PutReply>(put) != nullptr);
}

TEST_CASE("moving data: without the new owner neither reads nor writes succeed") {
  MovingEnv env;
  env.move_to_n3();
  env.set_liveness(3, pb::DEAD);
  const RequestId put = env.put("k", "v");
  const RequestId get = env.get("k");
  env.lose_stream(3);
  CHECK(env.error(put, ErrorReply::kUnavailable).message.ends_with("missing: n3"));
  CHECK(env.error(get, ErrorReply::kUnavailable).message.ends_with("missing: n3"));
}

TEST_CASE("moving data: what is read stands on both sides before it is told") {
  MovingEnv env;
  env.move_to_n3();
  const std::string record = record_of("v", version_at(200, 2));
  env.store("k", record);
  const RequestId get = env.get("k");
  env.run_storage();
  const uint64_t read = env.take_read(2).operation();
  env.reply_read(2, read, record);
  CHECK(env.told(get) == "?");  // a majority of the old owners agrees
  env.reply_read(3, read, "");
  CHECK(env.told(get) == "?");  // n3 has no copy yet, and gets this one first
  const pb::MergeRequest written_back = env.take_merge(3);
  CHECK(written_back.record() == record);
  env.reply_merge(3, written_back.operation());
  CHECK(env.told(get) == "v");
}

TEST_CASE("moving data: a key is absent though the new owner just got a value for it") {
  MovingEnv env;
  env.move_to_n3();
  const RequestId get = env.get("k");
  env.run_storage();
  const uint64_t read = env.take_read(2).operation();
  env.reply_read(2, read, "");
  CHECK(env.told(get) == "?");
  env.reply_read(3, read,
                 storage::encode({.version = version_at(200, 2),
                                  .tombstone = false,
                                  .value = "1",
                                  .ballot = version_at(199, 2)}));
  CHECK(env.told(get) == "-");
}

TEST_CASE("moving data: a new owner is not read while the others are enough") {
  MovingEnv env(4);
  const std::string key = env.key_owned_by({1, 2, 4});
  env.move_to({1, 2, 3});
  env.store(key, record_of("v", version_at(200, 2)));
  const auto answer = [&](int member) {
    env.reply_read(member, env.take_read(member).operation(), env.stored(key));
  };
  SUBCASE("they answer") {
    const RequestId get = env.get(key);
    env.run_storage();
    answer(2);
    CHECK(env.told(get) == "v");
    answer(4);
    CHECK(env.sent_to(3) == 0);  // nothing is written there either
  }
  SUBCASE("one is silent") {
    const RequestId get = env.get(key);
    env.run_storage();
    answer(4);
    CHECK(env.told(get) == "?");
    env.wait_ms(1000);
    answer(3);
    CHECK(env.told(get) == "v");
  }
  SUBCASE("two are silent, and only they are blamed") {
    const RequestId get = env.get(key);
    env.run_storage();
    env.wait_ms(6000);
    CHECK(env.error(get, ErrorReply::kTimeout).message == "n1 answered, n2 n4 did not");
  }
  SUBCASE("one is dead") {
    env.set_liveness(2, pb::DEAD);
    const RequestId get = env.get(key);
    env.run_storage();
    answer(4);
    answer(3);
    CHECK(env.told(get) == "v");
  }
}

TEST_CASE("moving data: acknowledgements from before the move began do not count") {
  MovingEnv env;
  const RequestId put = env.put("k", "v");
  const pb::MergeRequest before = env.take_merge(2);
  env.reply_merge(2, before.operation());
  env.take_merge(3);
  env.move_to_n3();
  const pb::MergeRequest after = env.take_merge(3);
  CHECK(after.epoch() == 2);
  CHECK(after.record() == before.record());
  env.reply_merge(3, after.operation());
  CHECK(!env.answered(put));  // of the old owners it is the first
  env.reply_merge(2, before.operation());
  CHECK(!env.answered(put));
  env.reply_merge(2, env.take_merge(2).operation());
  CHECK(env.reply<PutReply>(put) != nullptr);
}

}  // namespace
}  // namespace torc::node::moving_data_test
