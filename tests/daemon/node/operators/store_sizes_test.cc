#include "daemon/node/operators/store_sizes.h"

#include <doctest/doctest.h>

#include <nlohmann/json.hpp>

#include "tests/daemon/node/fake_env.h"

namespace torc::node::store_sizes_test {
namespace {

// Of three members that own all 64 partitions, n1 has answered.
nlohmann::ordered_json shown(uint64_t usual, const storage::LargePartitions& large) {
  StatusReplies replies;
  pb::StatusReply& reply = replies[id_of(1)];
  reply.set_bytes(usual * (64 - large.size()));
  for (const auto& [partition, bytes] : large) reply.set_bytes(reply.bytes() + bytes);
  tell_large_partitions(large, *reply.mutable_large_partitions());
  return large_partitions_json(*joined(*founded(), {2, 3}), replies);
}

TEST_CASE("store sizes: the status shows the partitions that are far larger, the largest first") {
  const auto list = shown(1000, {{3, 20'000'000}, {4, 100'000}, {9, 900'000'000}});
  REQUIRE(list.size() == 2);
  CHECK(list[0]["partition"] == 9);
  CHECK(list[0]["bytes"] == 900'000'000);
  CHECK(list[0]["usual_bytes"] == 1000);
  CHECK(list[0]["owners"].size() == 3);
  CHECK(list[0]["slots"].is_null());
  CHECK(list[1]["partition"] == 3);
  CHECK(shown(10'000'000, {{3, 90'000'000}}).empty());
}

TEST_CASE("store sizes: a partition that does not exist is ignored") {
  CHECK(shown(1000, {{64, 900'000'000}}).empty());
}

}  // namespace
}  // namespace torc::node::store_sizes_test
