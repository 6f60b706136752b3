#include "daemon/resp/held_bytes.h"

#include <doctest/doctest.h>

#include "daemon/node/base/node_config.h"

namespace torc::resp::held_bytes_test {
namespace {

TEST_CASE("held bytes: a reply counts the records that the replicas have sent for it") {
  using node::ErrorReply;
  CHECK(replica_bytes_of(node::CausalReply{.context = "", .values = {}, .record_bytes = 9000}) ==
        9000);
  CHECK(replica_bytes_of(ErrorReply{ErrorReply::kWrongType, ""}) == node::kSmallBytesMax);
  CHECK(replica_bytes_of(node::PutReply{.is_of_leader = true}) == node::kSmallBytesMax);
  CHECK(replica_bytes_of(node::PutReply{}) == 0);
}

TEST_CASE("held bytes: siblings count more than their bytes") {
  CHECK(replica_bytes_of(
            node::CausalReply{.context = "", .values = {"", ""}, .record_bytes = 100}) == 800);
  CHECK(replica_bytes_of(node::PutReply{.record_bytes = 9000}) == node::kSmallBytesMax);
  node::GetReply exists;
  exists.record.resize(100);
  exists.causal = true;
  CHECK(replica_bytes_of(exists) == 800);
}

}  // namespace
}  // namespace torc::resp::held_bytes_test
