#include "daemon/node/repair/comparer.h"

#include <doctest/doctest.h>

#include "tests/daemon/node/data_env.h"

namespace torc::node::comparer_test {
namespace {

// n1 hands its partitions over. The test answers for all owners, n1 included.
struct HandoverEnv : DataEnv {
  explicit HandoverEnv(uint32_t partitions) : DataEnv(3, 1, partitions) {
    desk.on_view_changed();
    comparer.on_view_changed();
    comparer.start();
    comparer.compare_own();
  }

  pb::DigestRequest next_question() {
    for (int waited_ms = 0; sent.empty() && waited_ms < 1000; waited_ms += 10) wait_ms(10);
    REQUIRE_FALSE(sent.empty());
    return std::exchange(sent, {}).back().message.digest_request();
  }
  void tell_digests(const pb::DigestRequest& question, bool are_equal) {
    for (int member = 1; member <= 3; ++member) {
      pb::Envelope message = from(member);
      pb::DigestReply& reply = *message.mutable_digest_reply();
      reply.set_round(question.round());
      for (uint64_t leaf = 0; leaf < question.leaves(); ++leaf) {
        reply.add_live(are_equal ? 0 : member);
        reply.add_garbage(0);
      }
      comparer.on_reply(message);
    }
    runtime.scheduler.run();
  }

  DigestDesk desk{context.runtime, context.cluster, context.disk, expiry,
                  fence,           replica,         leftovers,    *this};
  Throttle throttle{context.runtime, context.cluster, context.disk};
  Comparer comparer{context.runtime, context.cluster, context.health, context.disk,
                    expiry,          replica,         desk,           healer,
                    throttle};
};

TEST_CASE("handover: a partition that is suspected again and again does not hold it up") {
  HandoverEnv env(16);
  for (int round = 0; round < 16; ++round) {
    CHECK_FALSE(env.comparer.take_compared_own());
    env.tell_digests(env.next_question(), true);
    env.comparer.suspect(0);
  }
  CHECK(env.comparer.take_compared_own());
}

TEST_CASE("handover: a partition whose healing has failed is compared again") {
  HandoverEnv env(1);
  env.tell_digests(env.next_question(), false);
  env.tell_digests(env.next_question(), false);  // its leaves
  // No owner tells its keys.
  for (int waited_ms = 0; env.sent.empty() || !env.sent.back().message.has_digest_request();
       waited_ms += 10) {
    REQUIRE(waited_ms < 6000);
    env.wait_ms(10);
  }
  CHECK_FALSE(env.comparer.take_compared_own());

  env.tell_digests(env.next_question(), true);
  CHECK(env.comparer.take_compared_own());
}

}  // namespace
}  // namespace torc::node::comparer_test
