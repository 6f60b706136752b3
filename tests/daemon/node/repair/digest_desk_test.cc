#include "daemon/node/repair/digest_desk.h"

#include <doctest/doctest.h>

#include "storage/keys/key_codec.h"
#include "tests/daemon/node/data_env.h"

namespace torc::node::digest_desk_test {
namespace {

// What n1 asks of its disk when it is told to purge a partition whose digest it has just sent.
storage::StorageRequest purge_after(storage::PartitionDigest digest) {
  DataEnv env(3, 1, 16);
  auto& context = env.context;
  DigestDesk desk{context.runtime, context.cluster, context.disk,  env.expiry,
                  env.fence,       env.replica,     env.leftovers, env};
  desk.on_view_changed();
  pb::Envelope message = env.from(2);
  message.mutable_digest_request()->set_epoch(1);
  desk.on_request(message);
  digest.leaves.resize(1);
  storage::StorageResult read{
      .tag = std::exchange(env.submitted, {}).at(0).tag,
      .status = {},
      .value = storage::ReadDigestResult{.digest = digest, .next = storage::kPositionsEnd}};
  context.runtime.complete(read);
  context.runtime.scheduler.run();
  message.mutable_purge_request()->set_epoch(1);
  desk.on_request(message);
  return env.submitted.at(0);
}

bool is_overdue(uint64_t garbage, uint64_t others) {
  const auto request = purge_after({.records = garbage + others, .garbage = garbage});
  return std::get<storage::PurgeRecords>(request.op).is_overdue;
}

TEST_CASE("digest desk: a purge does not read the partition again") {
  const auto request = purge_after({.records = 9, .garbage = 5, .garbage_bytes = 70});
  const auto& purge = std::get<storage::PurgeRecords>(request.op);
  CHECK(purge.records == 5);
  CHECK(purge.bytes == 70);
}

TEST_CASE("digest desk: a purge is overdue when there is much garbage, and little else") {
  CHECK(is_overdue(100'000, 40'000));
  CHECK_FALSE(is_overdue(100'000, 60'000));
  CHECK_FALSE(is_overdue(50'000, 0));
}

}  // namespace
}  // namespace torc::node::digest_desk_test
