#include "daemon/node/repair/purge_hold.h"

#include <doctest/doctest.h>

#include "tests/daemon/node/data_env.h"

namespace torc::node::purge_hold_test {
namespace {

using storage::Hlc;

// Of n1, in a cluster of three.
struct HoldBench : DataEnv {
  HoldBench() { hold.on_view_changed(); }

  uint64_t ago(int64_t ms) const { return context.runtime.clock() - Hlc::from_ms(ms); }
  void hear(int member, uint64_t kept_hlc = 0) {
    pb::Envelope message = from(member);
    message.set_hlc(context.runtime.clock());
    message.set_kept_hlc(kept_hlc);
    hold.on_gossip(message);
  }

  PurgeHold hold{context.runtime, context.cluster, context.health, context.disk};
};

TEST_CASE("purge hold: it stays at the oldest write that any member keeps") {
  HoldBench bench;
  bench.hear(2);
  bench.hear(3);
  CHECK(bench.hold.limit() == bench.ago(0));
  bench.hear(2, bench.ago(5000));
  CHECK(bench.hold.limit() == bench.ago(5000));
  bench.context.disk.kept_hlc = bench.ago(9000);
  CHECK(bench.hold.limit() == bench.ago(9000));
}

TEST_CASE("purge hold: a member may keep any write from after it was last heard") {
  HoldBench bench;
  bench.hear(2);
  CHECK(bench.hold.limit() == 0);
  bench.hear(3);
  bench.wait_ms(2000);
  bench.hear(2);
  CHECK(bench.hold.limit() == bench.ago(2000));
}

TEST_CASE("purge hold: it ends after its time, which a jump of the clocks does not shorten") {
  HoldBench bench;
  const uint64_t kept = bench.ago(5000);
  const auto hear_all = [&] {
    bench.hear(2, kept);
    bench.hear(3);
  };
  hear_all();
  bench.context.runtime.hlc.observe(bench.ago(0) + Hlc::from_ms(24 * 3'600'000));
  hear_all();
  CHECK(bench.hold.limit() == kept);
  bench.context.runtime.now.at += bench.context.runtime.config.repair.purge_hold;
  hear_all();
  CHECK(bench.hold.limit() == bench.ago(0));
}

TEST_CASE("purge hold: it ends while a living member lacks room") {
  HoldBench bench;
  bench.context.health.refusals[id_of(2)].values = true;
  CHECK(bench.hold.limit() == bench.ago(0));
  bench.context.health.refusals.clear();
  CHECK(bench.hold.limit() == 0);
  bench.context.disk.is_disk_low = true;
  CHECK(bench.hold.limit() == bench.ago(0));
}

}  // namespace
}  // namespace torc::node::purge_hold_test
