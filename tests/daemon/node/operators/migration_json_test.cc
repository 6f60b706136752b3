#include "daemon/node/operators/migration_json.h"

#include <doctest/doctest.h>

#include <nlohmann/json.hpp>

#include "tests/daemon/node/fake_env.h"

namespace torc::node::migration_json_test {
namespace {

using nlohmann::json;

// n4 joins n1, n2 and n3, which hold 1000 bytes in each of their partitions. The test says what n4
// replies.
struct Moving : Bench {
  Moving() {
    context.cluster.view = joining(*joined(*founded(), {2, 3}), {4});
    for (const auto& [id, owned] : context.cluster.view->owned_counts()) {
      replies[id].set_uncompressed_bytes(uint64_t{1000} * owned);
    }
  }
  pb::StatusReply& newcomer() { return replies[id_of(4)]; }
  json told() const { return json::parse(migration_json(context.cluster, replies)); }

  StatusReplies replies;
};

TEST_CASE("migration: nothing moves") {
  Moving bench;
  bench.context.cluster.view = settled(bench.context.cluster.view);
  CHECK(bench.told()["transition"].is_null());
  CHECK(bench.told()["rate_max"] == kMigrationRateDefault);
  CHECK(bench.told()["paused"] == false);
}

TEST_CASE("migration: what is left is counted in partitions, bytes and seconds") {
  Moving bench;
  const uint32_t moving = bench.context.cluster.view->unsettled_count();
  REQUIRE(moving > 10);
  bench.newcomer().set_copies(moving);
  bench.newcomer().set_copied(10);
  bench.newcomer().set_copied_bytes(10'500);
  bench.newcomer().set_copy_rate(100);
  bench.newcomer().set_copy_waits_for("n1, n2");
  const json transition = bench.told()["transition"];
  CHECK(transition["epoch"] == bench.context.cluster.view->transition_id());
  CHECK(transition["from_members"] == json::array({"n1", "n2", "n3"}));
  CHECK(transition["to_members"] == json::array({"n1", "n2", "n3", "n4"}));
  CHECK(transition["copied"] == 10);
  CHECK(transition["total"] == moving);
  CHECK(transition["bytes_done"] == 10'500);
  CHECK(transition["bytes_total"] == 10'500 + 1000 * (moving - 10));
  CHECK(transition["eta_s"] == 10 * (moving - 10));
  CHECK(transition["waits_for"] == json::array({"n4 (copies from n1, n2)"}));
  CHECK(transition["members"].size() == 1);
}

TEST_CASE("migration: what is left of a large partition counts with its own size") {
  Moving bench;
  const ClusterView& view = *bench.context.cluster.view;
  uint32_t large = 0;
  while (view.is_settled(large)) ++large;
  for (auto& [member, reply] : bench.replies) {
    reply.set_uncompressed_bytes(reply.uncompressed_bytes() + 9'000'000);
    reply.set_bytes(reply.uncompressed_bytes() / 2);
    reply.add_large_partitions()->set_partition(large);
    reply.mutable_large_partitions(0)->set_bytes(9'001'000 / 2);
  }
  bench.newcomer().set_copies(view.unsettled_count());
  bench.newcomer().set_copied(10);
  bench.newcomer().set_copied_bytes(4'010'000);
  CHECK(bench.told()["transition"]["bytes_total"].get<double>() ==
        doctest::Approx(9e6 + 1000 * view.unsettled_count()).epsilon(0.001));
}

TEST_CASE("migration: a member that does not answer is waited for by its name") {
  Moving bench;
  const json transition = bench.told()["transition"];
  CHECK(transition["total"] == bench.context.cluster.view->unsettled_count());
  CHECK(transition["copied"] == 0);
  CHECK(transition["eta_s"].is_null());
  CHECK(transition["waits_for"].size() == 1);
  CHECK(transition["waits_for"][0].get<std::string>().starts_with("n4 ("));
}

TEST_CASE("migration: what is settled counts while its new owner is down, or has just started") {
  Moving bench;
  auto& view = bench.context.cluster.view;
  const uint32_t moving = view->unsettled_count();
  EpochChange cutover{.transition = view->transition_id(),
                      .copied = PartitionSet(view->partitions())};
  for (uint32_t partition = 0; cutover.copied.size() < 10; ++partition) {
    if (!view->is_settled(partition)) cutover.copied.insert(partition);
  }
  view = view_of(next_epoch(*view, cutover));
  uint32_t copied = 10;
  SUBCASE("it does not answer") {}
  SUBCASE("it has yet to read its progress") {
    bench.newcomer().set_copies(moving - 10);
  }
  SUBCASE("it has copied more") {
    bench.newcomer().set_copies(moving);
    bench.newcomer().set_copied(copied = 12);
  }
  const json transition = bench.told()["transition"];
  CHECK(transition["total"] == moving);
  CHECK(transition["copied"] == copied);
  CHECK(transition["bytes_done"] > 0);
}

TEST_CASE("migration: what is copied waits for the voters") {
  Moving bench;
  const uint32_t moving = bench.context.cluster.view->unsettled_count();
  bench.newcomer().set_copies(moving);
  bench.newcomer().set_copied(moving);
  const json transition = bench.told()["transition"];
  CHECK(transition["eta_s"] == 0);
  CHECK(transition["waits_for"][0].get<std::string>().starts_with("the voters"));
}

TEST_CASE("migration: a pause is told, and no time") {
  Moving bench;
  bench.newcomer().set_copy_rate(100);
  EpochChange pause;
  pause.migration = {.rate = 1 << 20, .paused = true};
  bench.context.cluster.view = view_of(next_epoch(*bench.context.cluster.view, pause));
  const json told = bench.told();
  CHECK(told["paused"] == true);
  CHECK(told["rate_max"] == 1 << 20);
  CHECK(told["transition"]["paused"] == true);
  CHECK(told["transition"]["eta_s"].is_null());
  CHECK(told["transition"]["waits_for"][0].get<std::string>().find("paused") != std::string::npos);
}

}  // namespace
}  // namespace torc::node::migration_json_test
