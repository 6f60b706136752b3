#include "daemon/node/health/version_watch.h"

#include <doctest/doctest.h>

#include "daemon/node/epochs/gossip_link.h"
#include "tests/daemon/node/fake_env.h"

namespace torc::node::version_watch_test {
namespace {

// n1 runs 1.0.0, and watches.
struct WatchBench : Bench {
  explicit WatchBench(std::initializer_list<uint32_t> others) : Bench(1) {
    config.version = "1.0.0";
    context.cluster.view = joined(*founded(), others);
    link.on_view_changed(nullptr, 1);
    watch.start();
  }
  // n`from` says what it runs, or that it goes.
  void hear(uint32_t from, const std::string& version, pb::Liveness liveness = pb::ALIVE) {
    pb::Envelope message = Bench::message(from);
    pb::MemberState& self = *message.mutable_push_pull()->add_members();
    self.set_id(id_of(from).value);
    self.set_name("n" + std::to_string(from));
    self.set_peer(peer_of(from).to_bytes());
    self.set_client(client_of(from).to_bytes());
    self.set_incarnation(++incarnation);
    self.set_liveness(liveness);
    self.set_version(version);
    link.on_push_pull(message);
  }
  std::vector<std::string> alarms() {
    advance(VersionWatch::kInterval);
    return context.runtime.conditions.alarms();
  }

  uint64_t incarnation = 1;
  TopologyKeeper keeper{context.runtime, context.cluster};
  Twin twin{context.runtime, context.cluster, context.disk};
  GossipLink link{context.runtime, context.cluster, context.time, context.disk, keeper, twin};
  VersionWatch watch{context.runtime, context.cluster};
};

using Alarms = std::vector<std::string>;

TEST_CASE("version watch: members of other versions are named until they run this one, or go") {
  WatchBench bench({2, 3, 4});
  CHECK(bench.alarms().empty());  // no member has reported a version
  bench.hear(2, "1.0.0");
  CHECK(bench.alarms().empty());

  bench.hear(3, "1.1.0");
  bench.hear(4, "");
  CHECK(bench.alarms() == Alarms{"other versions of torc than this daemon's 1.0.0: n3 runs 1.1.0, "
                                 "n4 runs an unknown version"});
  CHECK(bench.env.logged_at(LogLevel::kWarning) == 1);
  CHECK(bench.alarms().size() == 1);
  CHECK(bench.env.logged_at(LogLevel::kWarning) == 1);  // nothing new

  bench.hear(3, "1.0.0");
  CHECK(bench.alarms() ==
        Alarms{"other versions of torc than this daemon's 1.0.0: n4 runs an unknown version"});
  bench.hear(4, "", pb::LEFT);
  CHECK(bench.alarms().empty());
}

TEST_CASE("version watch: of many the first are named, and their words are made printable") {
  WatchBench bench({2, 3, 4, 5, 6, 7, 8, 9, 10, 11});
  bench.hear(2, "\x1b[2J");
  CHECK(bench.alarms() == Alarms{"other versions of torc than this daemon's 1.0.0: n2 runs ?[2J"});
  for (uint32_t i = 3; i <= 11; ++i) bench.hear(i, "2.0.0");
  REQUIRE(bench.alarms().size() == 1);
  CHECK(bench.context.runtime.conditions.alarms()[0].ends_with(
      "n6 runs 2.0.0, n7 runs 2.0.0 and 2 more"));
}

}  // namespace
}  // namespace torc::node::version_watch_test
