#include "daemon/node/epochs/next_epoch.h"

#include <doctest/doctest.h>

#include "tests/daemon/node/fake_env.h"

namespace torc::node::next_epoch_test {
namespace {

TEST_CASE("next epoch: a new cluster has its founder as the only member") {
  const auto view = founded();
  const pb::TopologyBody& body = view->topology().body();
  CHECK(view->epoch() == 1);
  CHECK(body.cluster_id() == 77);
  CHECK(body.members_size() == 1);
  CHECK(body.members(0).role() == pb::ACTIVE);
  CHECK(view->transition_id() == 0);
  CHECK(body.parameters().request_timeout_ms_max() == 5000);
  CHECK(view->owners(17).front() == id_of(1));
}

TEST_CASE("next epoch: parameters that make no cluster are refused in words") {
  const auto refused = [](auto spoil) {
    NewCluster cluster;
    cluster.cluster_id = 77;
    cluster.founders = {member(1)};
    cluster.policy = "token-ring";
    spoil(cluster);
    const auto topology = first_epoch(first_body(cluster));
    return !topology && !topology.error().empty();
  };
  CHECK(!refused([](NewCluster&) {}));
  CHECK(refused([](NewCluster& f) { f.policy = "alphabetical"; }));
  CHECK(refused([](NewCluster& f) { f.partitions = 1000; }));
  CHECK(refused([](NewCluster& f) { f.partitions = 0; }));
  CHECK(refused([](NewCluster& f) { f.replication = 0; }));
  CHECK(refused([](NewCluster& f) { f.replication = 17; }));
}

TEST_CASE(
    "next epoch: joins share one epoch, ordered by id, and the chain names the epoch before") {
  const auto one = founded();
  const auto two = joining(*one, {3, 2});
  CHECK(two->epoch() == 2);
  CHECK(two->topology().body().previous_digest() == one->digest());
  REQUIRE(two->topology().body().members_size() == 3);
  for (int i = 0; i < 3; ++i) {
    CHECK(two->topology().body().members(i).id() == id_of(static_cast<uint32_t>(i + 1)).value);
    CHECK(two->topology().body().members(i).role() == (i == 0 ? pb::ACTIVE : pb::JOINING));
  }
  CHECK(joining(*one, {2, 3})->digest() == two->digest());
}

}  // namespace
}  // namespace torc::node::next_epoch_test
