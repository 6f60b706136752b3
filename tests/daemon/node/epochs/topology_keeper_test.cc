#include "daemon/node/epochs/topology_keeper.h"

#include <doctest/doctest.h>

#include "daemon/node/epochs/durable_state.h"
#include "daemon/node/identity/identity.pb.h"
#include "tests/daemon/node/fake_env.h"

namespace torc::node::topology_keeper_test {
namespace {

// n2, a member of epoch 3, hears of other epochs.
struct KeeperBench : Bench {
  KeeperBench() : Bench(2) { context.cluster.view = epoch3; }

  void hear(const ClusterView& view, uint32_t from = 1) {
    keeper.on_record(record_message(from, view));
    if (has_finished) keeper.finish();
  }
  // The disk answers one request; true when there is a new view by it.
  bool stores(bool is_written = true) {
    is_written ? write() : refuse();
    return keeper.take_view_change().has_value();
  }
  void wait(Duration by) { advance(by); }
  size_t pulls() {
    size_t count = 0;
    for (const auto& sent : env.take_sent()) count += sent.message.has_topology_pull();
    return count;
  }

  std::shared_ptr<const ClusterView> epoch3 = joined(*founded(), {2, 3});
  std::shared_ptr<const ClusterView> epoch4 = later(*epoch3);
  std::shared_ptr<const ClusterView> epoch5 = later(*epoch4);
  TopologyKeeper keeper{context.runtime, context.cluster};
  bool has_finished = true;  // this daemon has nothing else to do
};

TEST_CASE("topology keeper: a new epoch is acted on only after it is durable") {
  KeeperBench bench;
  bench.hear(*bench.epoch4);
  CHECK(bench.context.cluster.view == bench.epoch3);
  REQUIRE(bench.env.submitted.size() == 1);
  const auto write = std::get<storage::WriteMeta>(bench.env.submitted[0].op);
  REQUIRE(write.values.size() == 1);
  CHECK(write.values[0].first == "topology");
  pb::TopologyRecord stored;
  REQUIRE(stored.ParseFromString(write.values[0].second));
  CHECK(stored.body() == bench.epoch4->topology().record().body());

  CHECK(bench.stores());
  CHECK(bench.context.cluster.view->epoch() == 4);
}

TEST_CASE("topology keeper: an epoch known already, or older, is not stored again") {
  KeeperBench bench;
  bench.hear(*bench.epoch3);
  bench.hear(*founded());
  CHECK(bench.env.submitted.empty());
  bench.hear(*bench.epoch4);
  bench.hear(*bench.epoch4, 3);
  CHECK(bench.env.submitted.size() == 1);
  CHECK(!bench.keeper.forked());
}

TEST_CASE(
    "topology keeper: of the epochs that come while one is being stored only the newest is next") {
  KeeperBench bench;
  const auto epoch6 = later(*bench.epoch5);
  bench.hear(*bench.epoch4);
  bench.hear(*bench.epoch5);
  bench.hear(*epoch6);
  CHECK(bench.env.submitted.size() == 1);
  CHECK(bench.stores());
  CHECK(bench.context.cluster.view->epoch() == 4);
  CHECK(bench.stores());
  CHECK(bench.context.cluster.view->epoch() == 6);
  CHECK(bench.env.submitted.empty());
}

TEST_CASE("topology keeper: another topology under our epoch is a fork, and an alarm tells") {
  KeeperBench bench;
  bench.hear(*joined(*founded(), {2, 4}));
  CHECK(bench.keeper.forked());
  REQUIRE(bench.context.runtime.conditions.alarms().size() == 1);
  CHECK(bench.context.runtime.conditions.alarms()[0].find("two topologies of epoch 3") !=
        std::string::npos);
  CHECK(bench.env.submitted.empty());
  bench.hear(*bench.epoch4);  // its own side has decided it
  CHECK(bench.stores());
  CHECK(bench.keeper.forked());
}

TEST_CASE("topology keeper: a gossiped digest that differs under our epoch is a fork as well") {
  KeeperBench bench;
  bench.keeper.on_epoch_heard(peer_of(1), 3, bench.epoch3->digest());
  CHECK(!bench.keeper.forked());
  bench.keeper.on_epoch_heard(peer_of(1), 3, bench.epoch3->digest() + 1);
  CHECK(bench.keeper.forked());
}

TEST_CASE("topology keeper: the next epoch must follow ours by its digest") {
  KeeperBench bench;
  const auto other3 = joined(*founded(), {2, 3, 4});
  bench.hear(*later(*other3));
  CHECK(bench.keeper.forked());
  CHECK(bench.env.submitted.empty());
}

TEST_CASE("topology keeper: a fork is noticed many epochs later, and dismisses nobody") {
  KeeperBench bench;
  const auto alone = later(*later(*later(*later(*founded()))));
  SUBCASE("by a record") {
    bench.hear(*alone);
  }
  SUBCASE("by an earlier epoch in gossip") {
    bench.keeper.on_epoch_heard(peer_of(1), 1, founded()->digest() + 1);
  }
  SUBCASE("by a removed member that holds a later epoch") {
    pb::RemovedMember removed;
    removed.set_epoch(3);
    bench.keeper.on_epoch_of_removed(peer_of(4), removed, 1, founded()->digest());
    removed.set_by_force(true);
    bench.keeper.on_epoch_of_removed(peer_of(4), removed, 5, alone->digest());
    CHECK_FALSE(bench.keeper.forked());
    removed.set_by_force(false);
    bench.keeper.on_epoch_of_removed(peer_of(4), removed, 5, alone->digest());
  }
  CHECK(bench.keeper.forked());
  CHECK(bench.context.cluster.dismissal == nullptr);
}

TEST_CASE("topology keeper: a fork ends when the other topology is no longer heard of") {
  KeeperBench bench;
  for (int i = 0; i < 3; ++i) {
    bench.keeper.on_epoch_heard(peer_of(1), 3, bench.epoch3->digest() + 1);
    bench.wait(TopologyKeeper::kForkLasts * 2 / 3);
    CHECK(bench.keeper.forked());
  }
  bench.wait(TopologyKeeper::kForkLasts / 2);
  CHECK(bench.context.runtime.conditions.alarms().empty());
  CHECK_FALSE(bench.keeper.forked());
}

TEST_CASE("topology keeper: a removal by force counts whatever this daemon has decided since") {
  KeeperBench bench;
  EpochChange change;
  change.steps = {.removes = {"n2", "n3"}, .force = true};
  const auto forced = view_of(next_epoch(*bench.epoch3, change));
  bench.context.cluster.view = bench.epoch5;
  bench.hear(*forced);
  CHECK(bench.context.cluster.dismissal != nullptr);
  CHECK_FALSE(bench.keeper.forked());
}

TEST_CASE("topology keeper: a ring that the policy would not give is adopted with an alarm") {
  KeeperBench bench;
  pb::TopologyBody body = bench.epoch3->topology().next_body();
  body.set_ring(founded()->topology().body().ring());  // n1 alone owns all
  bench.hear(*view_of(membership::Topology::seal(body)));
  CHECK(bench.stores());
  CHECK(bench.context.cluster.view->epoch() == 4);
  REQUIRE(bench.context.runtime.conditions.alarms().size() == 1);
  CHECK(bench.context.runtime.conditions.alarms()[0].find("ring of epoch 4") != std::string::npos);
  CHECK(!bench.keeper.forked());

  // However many there are, they leave room for other alarms.
  body = bench.context.cluster.view->topology().next_body();
  body.mutable_members(0)->set_rack("r1");
  bench.hear(*view_of(membership::Topology::seal(body)));
  CHECK(bench.stores());
  REQUIRE(bench.context.runtime.conditions.alarms().size() == 1);
  CHECK(bench.context.runtime.conditions.alarms()[0].find("ring of epoch 5") != std::string::npos);
}

TEST_CASE("topology keeper: the table that an abort leaves is not taken for a wrong one") {
  KeeperBench bench;
  const auto moving = joining(*bench.epoch3, {4});
  EpochChange change;
  change.transition = moving->transition_id();
  change.copied = PartitionSet("\xff", 64);
  const auto half = view_of(next_epoch(*moving, change));
  change.abort = true;
  const auto aborted = view_of(next_epoch(*half, change));
  // As a version without the list of ancestors makes it.
  pb::TopologyBody body = later(*later(*aborted))->topology().body();
  body.clear_ancestors();
  const auto by_older = view_of(membership::Topology::seal(body));
  for (const auto& view : {moving, half, aborted, later(*aborted), by_older}) {
    bench.hear(*view);
    CHECK(bench.stores());
    CHECK(bench.context.cluster.view->digest() == view->digest());
  }
  CHECK(bench.context.runtime.conditions.alarms().empty());
}

TEST_CASE("topology keeper: records that are damaged or of another cluster are ignored") {
  KeeperBench bench;
  pb::Envelope damaged = Bench::record_message(1, *bench.epoch4);
  damaged.mutable_topology()->mutable_body()->push_back('x');
  bench.keeper.on_record(damaged);
  bench.hear(*later(*joined(*founded(78), {2, 3})));
  CHECK(bench.env.submitted.empty());
  CHECK(bench.env.logged_at(LogLevel::kWarning) == 2);
  CHECK(!bench.keeper.forked());
}

TEST_CASE("topology keeper: a newcomer takes the topology that names it, with its cluster id") {
  KeeperBench bench;
  bench.context.cluster.view = nullptr;
  bench.hear(*joined(*founded(), {3}));
  CHECK(bench.env.submitted.empty());

  bench.hear(*bench.epoch3);
  REQUIRE(bench.env.submitted.size() == 1);
  const auto write = std::get<storage::WriteMeta>(bench.env.submitted[0].op);
  REQUIRE(write.values.size() == 2);
  CHECK(write.values[1].first == "identity");
  pb::Identity identity;
  REQUIRE(identity.ParseFromString(write.values[1].second));
  CHECK(identity.node_id() == id_of(2).value);
  CHECK(identity.cluster_id() == 77);
  CHECK(bench.stores());
  CHECK(bench.context.cluster.view->epoch() == 3);
}

TEST_CASE("topology keeper: whoever is behind pulls, from one daemon at a time") {
  KeeperBench bench;
  bench.keeper.on_epoch_heard(peer_of(1), 5, 1);
  REQUIRE(bench.env.sent.size() == 1);
  CHECK(bench.env.sent[0].to == peer_of(1));
  CHECK(bench.env.sent[0].channel == Channel::kStream);
  CHECK(bench.env.sent[0].message.topology_pull().known_epoch() == 3);
  CHECK(bench.pulls() == 1);

  bench.keeper.behind(peer_of(3), 5);
  CHECK(bench.pulls() == 0);
  SUBCASE("silence sends it to the other one") {
    bench.wait(TopologyKeeper::kPullTimeout);
    REQUIRE(bench.env.sent.size() == 1);
    CHECK(bench.env.sent[0].to == peer_of(3));
    CHECK(bench.pulls() == 1);
    bench.wait(10 * TopologyKeeper::kPullTimeout);
    CHECK(bench.pulls() == 0);
  }
  SUBCASE("an answer ends it") {
    bench.hear(*bench.epoch5);
    CHECK(bench.stores());
    CHECK(bench.context.cluster.view->epoch() == 5);
    bench.wait(10 * TopologyKeeper::kPullTimeout);
    CHECK(bench.pulls() == 0);
  }
}

TEST_CASE("topology keeper: nobody pulls what is known, or on its way to the disk") {
  KeeperBench bench;
  bench.keeper.behind(peer_of(1), 3);
  bench.hear(*bench.epoch4);
  bench.keeper.behind(peer_of(1), 4);
  CHECK(bench.pulls() == 0);
}

TEST_CASE("topology keeper: a pull is answered with the record when it is news") {
  KeeperBench bench;
  pb::Envelope question = Bench::message(3);
  question.mutable_topology_pull()->set_known_epoch(3);
  bench.keeper.on_pull(question);
  CHECK(bench.env.sent.empty());
  question.mutable_topology_pull()->set_known_epoch(2);
  bench.keeper.on_pull(question);
  REQUIRE(bench.env.sent.size() == 1);
  CHECK(bench.env.sent[0].to == peer_of(3));
  CHECK(bench.env.sent[0].message.topology().digest() == bench.epoch3->digest());
}

TEST_CASE("topology keeper: a disk that refuses is asked again") {
  KeeperBench bench;
  bench.hear(*bench.epoch4);
  CHECK(!bench.stores(false));
  CHECK(bench.context.cluster.view == bench.epoch3);
  CHECK(bench.env.submitted.empty());
  bench.wait(TopologyKeeper::kStoreRetry);
  CHECK(bench.stores());
  CHECK(bench.context.cluster.view->epoch() == 4);
}

TEST_CASE(
    "topology keeper: an old copy of a daemon that was replaced is told to replace it again") {
  KeeperBench bench;
  const auto removed = left(*bench.epoch3, 2);
  bench.config.name = "n3";  // which another daemon has
  bench.context.cluster.view = nullptr;
  bench.keeper.resume(removed->topology().record());
  REQUIRE(bench.env.stopped);
  CHECK(bench.env.stopped->second.contains("--join, and --replace"));
}

TEST_CASE("topology keeper: an old copy of a daemon that was replaced gets a new store") {
  KeeperBench bench;
  const auto removed = left(*bench.epoch3, 2);
  bench.config.name = "n3";  // which another daemon has
  ExitCode code = ExitCode::kRefused;
  SUBCASE("elsewhere, when it is told to") {}
  SUBCASE("by itself, at the address of the one that replaced it") {
    bench.config.peer = Address::from_bytes(removed->topology().find("n3")->peer());
    code = ExitCode::kReplaced;
  }
  SUBCASE("not there either, if it is not to repair itself") {
    bench.config.peer = Address::from_bytes(removed->topology().find("n3")->peer());
    bench.config.self_repair = false;
  }
  bench.hear(*removed, 1);
  bench.hear(*removed, 3);
  // If it is killed now, its next start must find the same.
  CHECK(bench.env.submitted.empty() == (code == ExitCode::kReplaced));
  if (code == ExitCode::kRefused) CHECK(!bench.stores());
  REQUIRE(bench.env.stopped);
  CHECK(bench.env.stopped->first == code);
  CHECK(bench.env.stopped->second.contains("--join, and --replace") ==
        (code == ExitCode::kRefused));
}

TEST_CASE("topology keeper: so does a copy from the time of its join") {
  KeeperBench bench;
  bench.context.cluster.view = joining(*joined(*founded(), {3, 4}), {2});
  const auto whole = settled(bench.context.cluster.view);
  EpochChange change;
  change.replaces = {member(2)};
  change.replaces[0].set_id(id_of(9).value);
  const auto replaced = settled(view_of(next_epoch(*whole, change)));
  bench.config.name = "n2";
  bench.config.peer = peer_of(2);
  for (const uint32_t from : {1u, 3u, 4u}) bench.hear(*replaced, from);
  REQUIRE(bench.env.stopped);
  CHECK(bench.env.stopped->first == ExitCode::kReplaced);
}

TEST_CASE("topology keeper: a daemon whose copy was aborted asks for another one") {
  KeeperBench bench;
  const auto aborted = left(*bench.epoch3, 2);
  const pb::TopologyMember& before = *aborted->topology().find("n3");  // it lost its data
  bench.config.name = before.name();
  bench.config.peer = Address::from_bytes(before.peer());
  bench.context.cluster.view = nullptr;
  ExitCode code = ExitCode::kRefused;
  SUBCASE("if it repairs itself") {
    bench.config.repairs = "a table is damaged";
    code = ExitCode::kReplaced;
  }
  SUBCASE("not if an operator has set it up") {}
  bench.keeper.resume(aborted->topology().record());
  REQUIRE(bench.env.stopped);
  CHECK(bench.env.stopped->first == code);
}

TEST_CASE("topology keeper: a daemon that is no longer a member stops") {
  KeeperBench bench;
  const auto removed = left(*bench.epoch3, 2);
  SUBCASE("when it hears of it, and a majority of the others has") {
    bench.hear(*removed, 9);
    CHECK(bench.env.submitted.empty());
    CHECK(bench.context.cluster.dismissal->epoch() == 5);
    CHECK(bench.env.take_sent().size() == 2);  // n1 and n3 are told
    bench.wait(Farewell::kTellAgain);
    CHECK(bench.env.take_sent().size() == 2);
    bench.hear(*removed, 1);
    bench.hear(*removed, 1);
    bench.hear(*bench.epoch3, 3);
    CHECK(bench.env.submitted.empty());
    CHECK(!bench.env.stopped);
    bench.hear(*removed, 3);
    CHECK(!bench.stores());
  }
  SUBCASE("when it finds so at its start") {
    bench.context.cluster.view = nullptr;
    bench.keeper.resume(removed->topology().record());
    CHECK(!bench.keeper.take_view_change());
  }
  REQUIRE(bench.env.stopped);
  CHECK(bench.env.stopped->first == ExitCode::kRefused);
}

TEST_CASE("topology keeper: a stored record resumes, a damaged one stops the daemon") {
  KeeperBench bench;
  bench.context.cluster.view = nullptr;
  pb::TopologyRecord record = bench.epoch3->topology().record();
  bench.keeper.resume(record);
  REQUIRE(bench.keeper.take_view_change());
  CHECK(bench.context.cluster.view->epoch() == 3);
  record.mutable_body()->back() ^= 1;
  bench.keeper.resume(record);
  CHECK(!bench.keeper.take_view_change());
  REQUIRE(bench.env.stopped);
  CHECK(bench.env.stopped->first == ExitCode::kDataLost);
}

TEST_CASE("topology keeper: a weight in the settings that does not count is warned of") {
  const auto warnings = [](uint32_t weight, bool is_given) {
    KeeperBench bench;
    bench.context.cluster.view = nullptr;
    bench.config.weight = weight;
    bench.config.is_weight_given = is_given;
    bench.keeper.resume(bench.epoch3->topology().record());
    std::vector<std::string> commands;
    for (const auto& [level, text] : bench.env.logged) {
      if (level == LogLevel::kWarning) commands.push_back(text.substr(text.find("torc ")));
    }
    return commands;
  };
  CHECK(warnings(5, true) == std::vector<std::string>{"torc reweight n2 5"});
  CHECK(warnings(1, true).empty());
  CHECK(warnings(5, false).empty());
}

}  // namespace
}  // namespace torc::node::topology_keeper_test
