// The lifetime of a write whose key turns out to be atomic.
#include <doctest/doctest.h>

#include "tests/daemon/node/data/data_env.h"

namespace torc::node::put_lifetime_test {
namespace {

struct LifetimeEnv : DataEnv {
  LifetimeEnv() {
    PutRequest request;
    request.key = "k";
    request.expires_in_ms = 1000;
    put_id = put(request);
    run_storage();
  }
  void refuse_as_atomic() {
    for (const int member : {2, 3})
      reply_merge(member, take_merge(member).operation(), pb::PROMISED);
    run_storage();
  }

  RequestId put_id = 0;
};

TEST_CASE("put: the leader of an atomic key counts the lifetime itself") {
  LifetimeEnv env;
  env.refuse_as_atomic();
  const auto turns = env.coordinator->take_atomic();
  REQUIRE(turns.size() == 1);
  CHECK(turns[0].command.command.steps(0).expires_in_ms() == 1000);
}

TEST_CASE("put: a lifetime begins at the latest that the time can be") {
  DataEnv env;
  env.context.time.cluster_ahead->latest_ms += 700;
  PutRequest request;
  request.key = "k";
  request.expires_in_ms = 1000;
  env.put(request);
  const pb::MergeRequest merge = env.take_merge(2);
  CHECK(storage::RecordView::parse(merge.record())->expires_at() == DataEnv::kStartWallMs + 1700);
}

}  // namespace
}  // namespace torc::node::put_lifetime_test
