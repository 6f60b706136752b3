#include "daemon/node/operators/service_watch.h"

#include <doctest/doctest.h>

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

}  // namespace
}  // namespace torc::node
