#include "daemon/node/operators/cluster_keys.h"

#include <doctest/doctest.h>

#include "tests/daemon/node/fake_env.h"

namespace torc::node::cluster_keys_test {
namespace {

using storage::KeyTally;

// Three members, of which each owns all 64 partitions.
struct Replies {
  // The member has found so many keys in each of its first partitions.
  void tell(uint32_t member, uint64_t keys, uint32_t partitions = 64) {
    storage::CountKeysResult counts{.all = KeyTally{.keys = 64 * keys, .expiring = 64}};
    for (uint32_t partition = 0; partition < partitions; ++partition)
      counts.counted.emplace_back(partition, KeyTally{.keys = keys, .expiring = 1});
    tell_counts(*view, id_of(member), counts, replies[id_of(member)]);
  }

  std::shared_ptr<const ClusterView> view = joined(*founded(), {2, 3});
  StatusReplies replies;
};

TEST_CASE_FIXTURE(Replies, "cluster keys: an owner that is behind is outvoted") {
  replies[id_of(1)].set_keys(7);
  CHECK_FALSE(cluster_keys(*view, replies));
  tell(1, 99);
  CHECK_FALSE(has_enough_counts(*view, replies));
  tell(2, 10);
  CHECK(has_enough_counts(*view, replies));
  tell(3, 10);
  CHECK(cluster_keys(*view, replies) == KeyTally{.keys = 640, .expiring = 64});
}

TEST_CASE_FIXTURE(Replies, "cluster keys: partitions that no owner has counted are estimated") {
  tell(1, 10, 4);
  tell(2, 20, 0);
  CHECK(cluster_keys(*view, replies) == KeyTally{.keys = (4 * 10) + (60 * 15), .expiring = 64});
}

TEST_CASE_FIXTURE(Replies, "cluster keys: a reply with fewer counts than partitions does no harm") {
  tell(1, 10);
  replies[id_of(1)].mutable_counts()->mutable_keys()->Truncate(3);
  CHECK(cluster_keys(*view, replies) == KeyTally{.keys = 640, .expiring = 64});
}

}  // namespace
}  // namespace torc::node::cluster_keys_test
