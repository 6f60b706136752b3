#include "daemon/node/operators/service_watch.h"

#include <doctest/doctest.h>

#include "daemon/node/epochs/spare_copies.h"
#include "tests/daemon/node/data/data_env.h"

namespace torc::node {
namespace {

TEST_CASE("service watch: an alarm stands while daemons of another cluster call") {
  DataEnv env;
  ServiceWatch watch(env.context);
  watch.start();
  CHECK(env.context.alarms.empty());
  for (int calls = 0; calls < 3; ++calls) {
    watch.on_foreign_call();
    env.wait_ms(ServiceWatch::kForeignMax / std::chrono::milliseconds(1));
    REQUIRE(env.context.alarms.size() == 1);
    CHECK(env.context.alarms.front().contains("another cluster"));
  }
  env.wait_ms(ServiceWatch::kInterval * 2 / std::chrono::milliseconds(1));
  CHECK(env.context.alarms.empty());
}

TEST_CASE("service watch: what other members cannot read counts, until they say otherwise") {
  DataEnv env;
  ServiceWatch watch(env.context);
  watch.on_damage(id_of(2), "\x03");
  watch.on_damage(id_of(3), "\x06");
  watch.on_disk(id_of(2), false, false);
  watch.look();
  CHECK(env.context.metrics.partitions_unavailable == 1);
  watch.on_damage(id_of(3), "");
  watch.look();
  CHECK(env.context.metrics.partitions_unavailable == 0);
  CHECK(env.context.metrics.failures_survived == 0);
}

TEST_CASE("service watch: suspects count as down when they and the dead are most members") {
  DataEnv env;
  ServiceWatch watch(env.context);
  env.set_liveness(2, pb::SUSPECT);
  watch.look();
  CHECK(env.context.metrics.copies_missing == 0);
  env.set_liveness(3, pb::SUSPECT);
  watch.look();
  CHECK(env.context.metrics.partitions_unavailable == env.context.metrics.partitions);
}

TEST_CASE("service watch: an alarm names the member whose address this daemon advertises") {
  DataEnv env;
  SUBCASE("for clients") {
    env.config.client = peer_of(2);
  }
  SUBCASE("for peers") {
    env.config.peer = peer_of(2);
    env.context.is_doubtful = true;
  }
  ServiceWatch watch(env.context);
  watch.start();
  env.wait_ms(7000);
  CHECK(std::ranges::any_of(env.context.alarms, [](const std::string& alarm) {
    return alarm.ends_with("address of n2");
  }));
}

TEST_CASE("place: where members were heard is kept, also without copies and while they are down") {
  DataEnv env;
  env.set_view(2, {.replication = 1});
  env.config.join = {peer_of(9)};
  CHECK(place_of_self(env.context).seeds_size() == 2);
  CHECK(place_of_self(env.context).node_id() == env.context.self.value);
  env.context.gossip = nullptr;  // as at a start
  CHECK(place_of_self(env.context).seeds().at(0) == peer_of(9).to_bytes());
}

}  // namespace
}  // namespace torc::node
