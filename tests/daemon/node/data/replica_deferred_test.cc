// Merges that storage sends back to the Replica.
#include <doctest/doctest.h>

#include "tests/daemon/node/data/replica_env.h"

namespace torc::node::replica_deferred_test {
namespace {

constexpr size_t kWrites = 20;

// So many writes of one key have come, and storage has deferred them all.
struct Deferring {
  Deferring() { defer_writes(); }
  void defer_writes() {
    for (size_t i = 0; i < kWrites; ++i) write(i);
    for (const auto& request : std::exchange(env.submitted, {})) {
      const auto& merge = std::get<storage::MergeRecord>(request.op);
      REQUIRE(merge.may_be_deferred);
      storage::StorageResult result{
          request.tag, {StatusCode::kBusy, ""}, storage::MergeDeferred{merge.key, merge.record}};
      env.context.runtime.complete(result);
    }
    resumed = env.submitted.size();
    REQUIRE(resumed < kWrites / 2);
  }
  static std::string record(size_t i) {
    return record_of("v", version_at(5 + static_cast<int>(i), 2));
  }
  void write(size_t i) {
    pb::Envelope message = merge_from(env, 2, "k", record(i));
    message.mutable_merge()->set_kind(pb::MergeRequest::WRITE);
    env.replica.on_merge(message);
  }
  size_t replies(pb::ReplicaStatus status) const {
    return static_cast<size_t>(std::ranges::count_if(env.sent, [&](const auto& sent) {
      return sent.message.has_merge_reply() && sent.message.merge_reply().status() == status;
    }));
  }

  DataEnv env;
  size_t resumed = 0;
};

TEST_CASE_FIXTURE(Deferring, "replica: deferred merges run in order, a few at a time, each once") {
  CHECK_FALSE(std::get<storage::MergeRecord>(env.submitted.at(0).op).may_be_deferred);
  write(kWrites - 1);  // is sent again
  CHECK(env.sent.empty());
  env.run_storage();
  CHECK(replies(pb::OK) == kWrites);
  CHECK(env.stored("k") == record(kWrites - 1));
  CHECK(env.replica.pending() == 0);

  const size_t at_first = resumed;
  defer_writes();  // although the last records were small
  CHECK(resumed == at_first);
}

TEST_CASE_FIXTURE(Deferring, "replica: a deferred merge is refused for what has overtaken it") {
  pb::ReplicaStatus refusal = pb::BUSY;
  SUBCASE("its timeout") {
    env.context.runtime.now.at += 2 * request_timeout(*env.context.cluster.view);
  }
  SUBCASE("an epoch") {
    env.set_view(2, {.replication = 2});
    refusal = pb::BEHIND;
  }
  SUBCASE("a promise") {
    pb::Envelope promise = read_from(env, 3, "k");
    promise.mutable_read()->set_ballot(env.context.runtime.clock());
    env.replica.on_read(promise);
    refusal = pb::PROMISED;
  }
  env.run_storage();
  CHECK(replies(refusal) == kWrites - resumed);
  CHECK(env.stored("k") == record(resumed - 1));
  CHECK(env.replica.pending() == 0);
}

}  // namespace
}  // namespace torc::node::replica_deferred_test
