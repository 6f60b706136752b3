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

TEST_CASE("put: a record whose lifetime began too early is not left to the leader") {
  LifetimeEnv env;
  const uint64_t operation = env.take_merge(2).operation();
  env.sent.clear();
  env.expiry.on_majority_floor(id_of(2), DataEnv::kStartWallMs + 3'600'000);
  env.reply_merge(2, operation);
  env.run_storage();
  env.refuse_as_atomic();
  CHECK(env.coordinator->take_atomic().empty());
  CHECK(env.error(env.put_id, ErrorReply::kTimeout).message.contains("too early"));
}

}  // namespace
}  // namespace torc::node::put_lifetime_test
