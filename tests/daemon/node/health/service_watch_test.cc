#include "daemon/node/health/service_watch.h"

#include <doctest/doctest.h>

#include "daemon/node/identity/spare_copies.h"
#include "daemon/node/operators/status_json.h"
#include "tests/daemon/node/data_env.h"
#include "tests/daemon/node/fake_env.h"

namespace torc::node::service_watch_test {
namespace {

pb::Envelope gossip_of(uint32_t member) {
  pb::Envelope message;
  message.set_from(id_of(member).value);
  return message;
}

// Empty if there is none.
std::string heir_alarm(const DataEnv& env) {
  for (const std::string& alarm : env.context.runtime.conditions.alarms()) {
    if (alarm.contains("waits for a copy")) return alarm;
  }
  return {};
}

// The heir of this member asks for a copy, long enough for an alarm.
void ask_in_vain(DataEnv& env, ServiceWatch& watch, int member) {
  env.set_liveness(member, pb::LEFT);
  for (int second = 0; second < 12; ++second) {
    watch.on_heir(id_of(member));
    env.wait_ms(1000);
  }
}

TEST_CASE("service watch: members that do not know the time count, as their gossip tells") {
  DataEnv env;
  ServiceWatch watch(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                     env.context.disk);
  for (const uint32_t member : {2, 3}) {
    pb::Envelope message = gossip_of(member);
    message.set_has_no_time(true);
    watch.on_gossip(message);
  }
  watch.look();
  CHECK(env.context.runtime.metrics.partitions_without_time ==
        env.context.runtime.metrics.partitions);
  CHECK(env.context.runtime.metrics.service.ends_with(" do not know the time"));
  for (const int member : {2, 3})
    CHECK(env.context.health.refusals.at(id_of(member)).time == Refusals::Time::kUnknown);
  watch.on_gossip(gossip_of(2));
  watch.look();
  CHECK(env.context.runtime.metrics.partitions_without_time == 0);
  CHECK(env.context.runtime.metrics.failures_survived == 0);
}

TEST_CASE("service watch: a slow disk raises an alarm, and gossip tells the others") {
  DataEnv env;
  ServiceWatch watch(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                     env.context.disk);
  env.context.disk.pace = DiskPace::kSlow;
  pb::Envelope message = gossip_of(2);
  tell_refusals(env.context.time, env.context.disk, message);
  watch.on_gossip(message);
  watch.look();
  for (const int member : {1, 2})
    CHECK(env.context.health.refusals.at(id_of(member)).pace == DiskPace::kSlow);
  CHECK(env.context.runtime.conditions.alarms().at(0).contains("half a second"));
}

TEST_CASE("service watch: a damaged store is no spare copy, though it still serves all reads") {
  DataEnv env;
  ServiceWatch watch(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                     env.context.disk);
  env.context.disk.is_damaged = true;
  pb::Envelope message = gossip_of(2);
  tell_refusals(env.context.time, env.context.disk, message);
  watch.look();
  CHECK(env.context.runtime.metrics.failures_survived == 0);
  env.context.disk.is_damaged = false;
  watch.look();
  CHECK(env.context.runtime.metrics.failures_survived == 1);
  watch.on_gossip(message);
  watch.look();
  CHECK(env.context.runtime.metrics.service ==
        "n2 has a damaged store, but all keys can be read and written; one more failure can make "
        "keys unavailable");
}

TEST_CASE("service watch: an alarm names a member whose gossip comes only by a stream") {
  DataEnv env;
  ServiceWatch watch(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                     env.context.disk);
  watch.start();
  pb::Envelope datagram = gossip_of(3);
  datagram.set_wall_ms(1);
  for (int i = 0; i < 20; ++i) watch.on_gossip(gossip_of(2));  // as after a pause
  for (uint32_t i = 1; i < ServiceWatch::kDetoursMax; ++i) {
    env.wait_ms(1000);
    CHECK(env.context.runtime.conditions.alarms().empty());
    for (const auto& message : {gossip_of(2), gossip_of(3), datagram}) watch.on_gossip(message);
  }
  env.wait_ms(1000);
  CHECK(env.context.runtime.conditions.alarms().at(0).starts_with("no datagrams arrive from n2:"));
  env.config.peer = *Address::parse("[::1]:7101");
  env.wait_ms(1000);
  CHECK(env.context.runtime.conditions.alarms().at(0).contains("mix IPv4 and IPv6"));
  datagram.set_from(id_of(2).value);
  watch.on_gossip(datagram);
  env.wait_ms(1000);
  CHECK(env.context.runtime.conditions.alarms().empty());
}

TEST_CASE("service watch: an alarm stands while daemons of another cluster call") {
  DataEnv env;
  ServiceWatch watch(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                     env.context.disk);
  watch.start();
  CHECK(env.context.runtime.conditions.alarms().empty());
  for (int calls = 0; calls < 3; ++calls) {
    watch.on_foreign_call({});
    env.wait_ms(ServiceWatch::kForeignMax / std::chrono::milliseconds(1));
    REQUIRE(env.context.runtime.conditions.alarms().size() == 1);
    CHECK(env.context.runtime.conditions.alarms().front().contains("another cluster"));
  }
  env.wait_ms(ServiceWatch::kInterval * 2 / std::chrono::milliseconds(1));
  CHECK(env.context.runtime.conditions.alarms().empty());
}

TEST_CASE(
    "service watch: a cluster of one that another cluster calls is stray, a larger one is not") {
  for (const int members : {1, 3}) {
    DataEnv env(members);
    ServiceWatch watch(env.context.runtime, env.context.cluster, env.context.time,
                       env.context.health, env.context.disk);
    watch.on_foreign_call({});
    watch.start();
    CHECK(env.context.health.is_stray() == (members == 1));
    CHECK(status_json(env.context.runtime, env.context.cluster, env.context.time,
                      env.context.health, env.context.disk, {})
              .contains("may have taken writes") == (members == 1));
    env.wait_ms(2 * ServiceWatch::kForeignMax / std::chrono::milliseconds(1));
    CHECK_FALSE(env.context.health.is_stray());
  }
}

TEST_CASE("service watch: a cluster of one is stray for good if a seed is of another cluster") {
  for (const int members : {1, 3}) {
    DataEnv env(members);
    env.config.join = {peer_of(8)};
    ServiceWatch watch(env.context.runtime, env.context.cluster, env.context.time,
                       env.context.health, env.context.disk);
    watch.start();
    watch.on_foreign_peer(peer_of(9));
    CHECK_FALSE(env.context.health.is_stray());
    watch.on_foreign_peer(peer_of(8));
    env.wait_ms(2 * ServiceWatch::kForeignMax / std::chrono::milliseconds(1));
    CHECK(env.context.health.is_stray() == (members == 1));
    CHECK(env.context.runtime.conditions.alarms().size() == (members == 1 ? 1 : 0));
  }
}

TEST_CASE("service watch: a cluster of one is misplaced only if the calls began with its start") {
  for (const int64_t served_ms : {1000, 100'000}) {
    DataEnv env(1);
    ServiceWatch watch(env.context.runtime, env.context.cluster, env.context.time,
                       env.context.health, env.context.disk);
    watch.start();
    env.wait_ms(served_ms);
    for (int calls = 0; calls < 3; ++calls) {
      watch.on_foreign_call({});
      CHECK(watch.is_misplaced() == (served_ms == 1000));
      env.wait_ms(100'000);
    }
  }
}

TEST_CASE("service watch: an alarm names members that ask in vain for a copy") {
  DataEnv env(4);  // n1 and n4 run: copies of their directories ask
  for (const int member : {2, 3}) env.set_liveness(member, pb::LEFT);
  ServiceWatch watch(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                     env.context.disk);
  watch.start();
  for (int second = 0; second < 12; ++second) {
    CHECK(heir_alarm(env).empty());
    for (const int member : {1, 2, 3, 4, 77}) watch.on_heir(id_of(member));
    env.wait_ms(1000);
  }
  CHECK(heir_alarm(env).contains("waits for a copy: n2, n3."));
  env.wait_ms(6000);
  CHECK(heir_alarm(env).empty());
}

TEST_CASE("service watch: in a cluster of two it advises force only if this one has all data") {
  for (const uint32_t replication : {1u, 2u}) {
    DataEnv env(2);
    env.set_view(2, {.replication = replication});
    ServiceWatch watch(env.context.runtime, env.context.cluster, env.context.time,
                       env.context.health, env.context.disk);
    watch.start();
    ask_in_vain(env, watch, 2);
    REQUIRE(!heir_alarm(env).empty());
    CHECK(heir_alarm(env).contains("remove --force") == (replication == 2));
  }
}

TEST_CASE("service watch: a member that joins has no vote, and changes nothing in that advice") {
  DataEnv env(3);
  env.context.cluster.view = joining(*joined(*founded(), {2}), {3});
  ServiceWatch watch(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                     env.context.disk);
  watch.start();
  ask_in_vain(env, watch, 2);
  CHECK(heir_alarm(env).contains("remove --force"));
}

TEST_CASE("service watch: it advises to repair a store that was set aside if this one lacks data") {
  for (const auto fault : {&DiskState::has_lost_writes, &DiskState::is_damaged}) {
    DataEnv env(2);
    env.context.disk.*fault = true;
    ServiceWatch watch(env.context.runtime, env.context.cluster, env.context.time,
                       env.context.health, env.context.disk);
    watch.start();
    ask_in_vain(env, watch, 2);
    REQUIRE(!env.context.runtime.conditions.alarms().empty());
    CHECK(env.context.runtime.conditions.alarms().back().contains("repair that store"));
    CHECK(!env.context.runtime.conditions.alarms().back().contains("--force"));
  }
}

TEST_CASE("service watch: what other members cannot read counts, until they say otherwise") {
  DataEnv env;
  ServiceWatch watch(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                     env.context.disk);
  watch.on_damage(id_of(2), "\x03");
  watch.on_damage(id_of(3), "\x06");
  watch.on_gossip(gossip_of(2));
  watch.look();
  CHECK(env.context.runtime.metrics.partitions_unavailable == 1);
  watch.on_damage(id_of(3), "");
  watch.look();
  CHECK(env.context.runtime.metrics.partitions_unavailable == 0);
  CHECK(env.context.runtime.metrics.failures_survived == 0);
}

TEST_CASE("service watch: the copies on a disk that is in doubt are missing") {
  DataEnv env;
  ServiceWatch watch(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                     env.context.disk);
  watch.on_doubt(id_of(3), true);
  CHECK(env.context.runtime.metrics.copies_missing == env.context.runtime.metrics.partitions);
  watch.on_doubt(id_of(3), false);
  CHECK(env.context.runtime.metrics.copies_missing == 0);
}

TEST_CASE("service watch: the alarm tells of a returned member's doubt only if that lasts") {
  DataEnv env;
  ServiceWatch watch(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                     env.context.disk);
  env.set_liveness(3, pb::DEAD);
  watch.start();
  env.wait_ms(6000);
  REQUIRE(env.context.runtime.conditions.alarms().size() == 1);
  env.set_liveness(3, pb::ALIVE);
  watch.on_doubt(id_of(3), true);
  CHECK(env.context.runtime.conditions.alarms().at(0).starts_with("n3 is down"));
  env.wait_ms(2000);
  CHECK(env.context.runtime.conditions.alarms().at(0).starts_with("n3 serves no reads"));
  watch.on_doubt(id_of(3), false);
  CHECK(env.context.runtime.conditions.alarms().empty());
}

TEST_CASE("service watch: suspects count as down when they and the dead are most members") {
  DataEnv env;
  ServiceWatch watch(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                     env.context.disk);
  env.set_liveness(2, pb::SUSPECT);
  watch.look();
  CHECK(env.context.runtime.metrics.copies_missing == 0);
  env.set_liveness(3, pb::SUSPECT);
  watch.look();
  CHECK(env.context.runtime.metrics.partitions_unavailable == 0);  // they may yet refute it
  env.wait_ms(ServiceWatch::kRefutation / std::chrono::milliseconds(1));
  CHECK(env.context.runtime.metrics.partitions_unavailable ==
        env.context.runtime.metrics.partitions);
}

TEST_CASE("service watch: suspects count as down when they are half of the members") {
  DataEnv env(4);
  ServiceWatch watch(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                     env.context.disk);
  for (const int member : {2, 3}) env.set_liveness(member, pb::SUSPECT);
  watch.look();
  env.wait_ms(ServiceWatch::kRefutation / std::chrono::milliseconds(1));
  CHECK(env.context.runtime.metrics.partitions_unavailable > 0);
}

TEST_CASE("service watch: an alarm names the member whose address this daemon advertises") {
  DataEnv env;
  SUBCASE("for clients") {
    env.config.client = peer_of(2);
  }
  SUBCASE("for peers") {
    env.config.peer = peer_of(2);
    env.context.disk.is_doubtful = true;
  }
  ServiceWatch watch(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                     env.context.disk);
  watch.start();
  env.wait_ms(7000);
  CHECK(std::ranges::any_of(env.context.runtime.conditions.alarms(), [](const std::string& alarm) {
    return alarm.starts_with("this daemon and n2 both advertise");
  }));
}

TEST_CASE("place: the members of an epoch that dismisses this daemon are seeds") {
  DataEnv env;
  const DataEnv larger(5);
  const pb::Place place = place_of_self(env.context.runtime, env.context.cluster,
                                        &larger.context.cluster.view->topology());
  CHECK(std::ranges::count(place.seeds(), peer_of(5).to_bytes()) == 1);
}

TEST_CASE("place: where members were heard is kept, also without copies and while they are down") {
  DataEnv env;
  env.set_view(2, {.replication = 1});
  env.config.join = {peer_of(9)};
  CHECK(place_of_self(env.context.runtime, env.context.cluster).seeds_size() == 2);
  CHECK(place_of_self(env.context.runtime, env.context.cluster).node_id() ==
        env.context.cluster.self.value);
  env.context.cluster.gossip = nullptr;  // as at a start
  CHECK(place_of_self(env.context.runtime, env.context.cluster).seeds().at(0) ==
        peer_of(9).to_bytes());
}

TEST_CASE("service watch: no alarm tells of the wait of a member that is one no more") {
  DataEnv env(4);
  ServiceWatch watch(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                     env.context.disk);
  watch.start();
  ask_in_vain(env, watch, 4);
  REQUIRE(!heir_alarm(env).empty());
  env.context.cluster.view = DataEnv(3).context.cluster.view;
  env.wait_ms(1000);
  CHECK(env.context.runtime.conditions.alarms().empty());
}

TEST_CASE("service watch: the same in a large cluster, where each member is seldom asked") {
  DataEnv env(16);
  env.set_liveness(2, pb::LEFT);
  ServiceWatch watch(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                     env.context.disk);
  watch.start();
  for (int asked = 0; asked < 3; ++asked) {
    watch.on_heir(id_of(2));
    env.wait_ms(8000);
  }
  CHECK(heir_alarm(env).contains("waits for a copy: n2."));
}

}  // namespace
}  // namespace torc::node::service_watch_test
