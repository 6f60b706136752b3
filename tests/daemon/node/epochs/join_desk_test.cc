#include "daemon/node/epochs/join_desk.h"

#include "tests/daemon/node/epochs/proposer_bench.h"

namespace torc::node::join_desk_test {
namespace {

TEST_CASE("joins: those within the window share one epoch, which is pushed to all members") {
  ProposerBench bench;
  bench.ask_to_join(member(2));
  bench.wait(JoinDesk::kWindow / 2);
  bench.ask_to_join(member(3));
  bench.ask_to_join(member(3));
  CHECK(bench.env.submitted.empty());
  bench.wait(JoinDesk::kWindow / 2);
  bench.agree();
  CHECK(bench.context.cluster.view->epoch() == 2);
  CHECK(bench.context.cluster.view->topology().body().members_size() == 3);
  const auto sent = bench.env.take_sent();
  REQUIRE(sent.size() == 2);
  CHECK(sent[0].to == peer_of(2));
  CHECK(sent[1].to == peer_of(3));
  CHECK(sent[1].message.topology().digest() == bench.context.cluster.view->digest());
}

TEST_CASE("joins: the epoch tells the newcomer where members are now") {
  ProposerBench bench;
  bench.config.client = peer_of(8);
  bench.config.peer = peer_of(9);
  bench.ask_to_join(member(2));
  bench.wait(JoinDesk::kWindow);
  bench.agree();
  CHECK(bench.context.cluster.view->topology().find(bench.context.cluster.self)->peer() ==
        peer_of(9).to_bytes());
  CHECK(bench.context.cluster.view->topology().find(bench.context.cluster.self)->client() ==
        peer_of(8).to_bytes());
}

TEST_CASE("joins: a newcomer that no ring can be made with keeps nobody else out") {
  ProposerBench bench;
  bench.ask_to_join(member(2));
  pb::TopologyMember giant = member(3);
  giant.set_weight(1'000'000);
  bench.ask_to_join(giant);
  CHECK(bench.refusal().find("weights") != std::string::npos);
  bench.wait(JoinDesk::kWindow);
  bench.agree();
  CHECK(bench.has("n2"));
  CHECK(!bench.has("n3"));
}

TEST_CASE("joins: one that comes while others join has the move planned anew") {
  ProposerBench bench;
  bench.ask_to_join(member(2));
  bench.wait(JoinDesk::kWindow);
  bench.ask_to_join(member(3));  // while an epoch is voted on
  bench.agree();
  bench.wait(JoinDesk::kWindow);
  bench.agree();
  CHECK(bench.context.cluster.view->transition_id() == 3);
  CHECK(bench.has("n2"));
  CHECK(bench.has("n3"));
}

TEST_CASE("joins: a dead member is replaced while data moves, even one that joins itself") {
  ProposerBench bench(joining(*joined(*founded(), {2, 3}), {4}));
  bench.wait(JoinDesk::kUnheardMax);
  for (const uint32_t dead : {3u, 4u}) {
    pb::TopologyMember heir = member(dead);
    heir.set_id(id_of(10 + dead).value);
    bench.ask_to_join(heir, true);
  }
  bench.wait(JoinDesk::kWindow);
  bench.agree({2});
  const membership::Topology& topology = bench.context.cluster.view->topology();
  REQUIRE(topology.find(id_of(13)) != nullptr);
  CHECK(topology.find(id_of(13))->role() == pb::JOINING);
  CHECK(topology.find(id_of(3))->role() == pb::LEAVING);
  CHECK(topology.find(id_of(14)) != nullptr);
  CHECK(topology.find(id_of(4)) == nullptr);  // it owned nothing
}

TEST_CASE("joins: who wants to replace the only owner of some data is told how to give that up") {
  ProposerBench bench(joined(*founded(77, 1), {2, 3}));
  bench.wait(JoinDesk::kUnheardMax);
  pb::TopologyMember heir = member(3);
  heir.set_id(id_of(13).value);
  bench.ask_to_join(heir, true);
  CHECK(bench.refusal().ends_with("give up that data with torc remove n3 --force"));
}

TEST_CASE("joins: a member that has just joined is not replaced before it can have been heard") {
  const auto three = joined(*founded(), {2, 3});
  ProposerBench bench(three);
  bench.wait(JoinDesk::kUnheardMax);
  bench.publish(joining(*three, {4}));
  pb::TopologyMember heir = member(4);
  heir.set_id(id_of(14).value);
  bench.ask_to_join(heir, true);
  CHECK(bench.refusal() == "wait: it is not yet known whether 'n4' runs");
  bench.wait(JoinDesk::kUnheardMax);
  bench.ask_to_join(heir, true);
  bench.wait(JoinDesk::kWindow);
  bench.agree({2});
  CHECK(bench.context.cluster.view->topology().find(id_of(14)) != nullptr);
}

TEST_CASE("joins: who wants to replace a member by the name it has lost is told the present one") {
  pb::TopologyMember renamed = member(2);
  renamed.set_name("n3-00000000");
  ProposerBench bench(settled(view_of(next_epoch(*founded(), {.joins = {renamed}}))));
  bench.ask_to_join(member(3), true);
  CHECK(bench.refusal().ends_with("--name n3-00000000 to replace that member"));
  bench.ask_to_join(member(4), true);
  CHECK(bench.refusal().ends_with("without --replace to join"));
}

TEST_CASE("joins: a member that has left, and has lost its store, is refused for good") {
  ProposerBench bench(left(*joined(*founded(), {2}), 2));
  bench.ask_to_join(member(5), true, {}, id_of(2));
  CHECK(bench.refusal() ==
        "no member is called 'n5': start with an empty data directory and --join to be a member "
        "again");
}

TEST_CASE("joins: of two that ask for one place, the second does not replace the first") {
  const auto three = joined(*founded(), {2, 3});
  ProposerBench bench(three);
  bench.wait(JoinDesk::kUnheardMax);
  pb::TopologyMember second = member(23);
  second.set_name("n3");
  bench.ask_to_join(second, true);
  EpochChange first{.replaces = {member(13)}};
  first.replaces[0].set_name("n3");
  bench.publish(view_of(next_epoch(*three, first)));
  bench.wait(JoinDesk::kWindow);
  bench.agree({2});
  CHECK(bench.context.cluster.view->topology().find(id_of(23)) == nullptr);
}

TEST_CASE("joins: the damaged disk of a member that was replaced does not take the place again") {
  const auto three = joined(*founded(), {2, 3});
  EpochChange change;
  change.replaces.push_back(member(13));
  change.replaces[0].set_name("n3");
  ProposerBench bench(settled(view_of(next_epoch(*three, change))));
  pb::TopologyMember heir = member(3);
  heir.set_id(id_of(23).value);
  NodeId former = id_of(3);
  bool is_refused = false;
  SUBCASE("on its old machine") {
    is_refused = true;
  }
  SUBCASE("nor at an address that its successor has left") {
    heir.set_peer(peer_of(13).to_bytes());
    bench.context.cluster.last_met[id_of(13)] = peer_of(14);
    is_refused = true;
  }
  SUBCASE("but on the machine of its successor") {
    heir.set_peer(peer_of(13).to_bytes());
  }
  SUBCASE("but the successor's own does, anywhere") {
    former = id_of(13);
  }
  bench.ask_to_join(heir, true, {}, former);
  CHECK(bench.refusal().starts_with("another daemon has taken the place of 'n3'") == is_refused);
}

TEST_CASE("joins: a member that asks again is sent the record") {
  ProposerBench bench(joined(*founded(), {2}));
  bench.ask_to_join(member(2));
  REQUIRE(bench.env.sent.size() == 1);
  CHECK(bench.env.sent[0].to == peer_of(2));
  CHECK(bench.env.sent[0].message.has_topology());
}

TEST_CASE("joins: who cannot be let in is told why at once, and whether that may pass") {
  ProposerBench bench;
  SUBCASE("nonsense goes back to its sender") {
    pb::TopologyMember nameless = member(2);
    nameless.set_name("");
    bench.ask_to_join(nameless);
    CHECK(bench.env.sent.at(0).to == peer_of(9));
    CHECK(bench.refusal().find("a name has") == 0);
  }
  SUBCASE("a member's name") {
    pb::TopologyMember twin = member(2);
    twin.set_name("n1");
    bench.ask_to_join(twin);
    CHECK(bench.refusal().find("unless it passes: another member is already called 'n1'") == 0);
  }
  SUBCASE("the name of somebody who came a moment earlier") {
    bench.ask_to_join(member(2));
    pb::TopologyMember twin = member(3);
    twin.set_name("n2");
    bench.ask_to_join(twin);
    CHECK(bench.refusal().find("unless it passes: another member is already called 'n2'") == 0);
  }
  SUBCASE("whoever is to replace a living member") {
    pb::TopologyMember heir = member(2);
    heir.set_name("n1");
    bench.ask_to_join(heir, true);
    CHECK(bench.refusal().find("unless it passes: the member called 'n1' is alive") == 0);
  }
  SUBCASE("a removed daemon") {
    bench.publish(left(*joined(*founded(), {2}), 2));
    bench.ask_to_join(member(2));
    CHECK(bench.refusal().find("this daemon is no longer a member") == 0);
  }
  SUBCASE("one whose name another member has by now") {
    bench.publish(left(*joined(*founded(), {2}), 2));
    pb::TopologyMember former = member(2);
    former.set_name("n1");
    bench.ask_to_join(former);
    CHECK(bench.refusal().ends_with("and --replace: another member has its name"));
  }
  SUBCASE("after a fork") {
    bench.keeper.on_epoch_heard(peer_of(2), 1, bench.context.cluster.view->digest() + 1);
    bench.ask_to_join(member(2));
    CHECK(bench.refusal().starts_with("wait: two topologies of one epoch"));
  }
  bench.wait(JoinDesk::kWindow / 2);
  CHECK(bench.env.submitted.empty());
}

TEST_CASE("joins: who gives another member's address is refused with that member's name") {
  ProposerBench bench;
  pb::TopologyMember newcomer = member(2);
  newcomer.set_peer(peer_of(1).to_bytes());
  bench.ask_to_join(newcomer, false, peer_of(2));
  REQUIRE(bench.env.sent.size() == 1);
  CHECK(bench.env.sent[0].to == peer_of(2));
  CHECK(bench.refusal() == "127.0.0.1:7101 is the address of n1");
}

TEST_CASE("joins: so is who gives its client address, unless that is for the own machine") {
  for (const bool is_remote : {false, true}) {
    ProposerBench bench;
    pb::TopologyMember newcomer = member(2);
    newcomer.set_client(client_of(1).to_bytes());
    if (is_remote) newcomer.set_peer(Address::parse("10.0.0.2:7101")->to_bytes());
    bench.ask_to_join(newcomer);
    CHECK(bench.refusal().contains("127.0.0.1:7001 is the client address of n1") != is_remote);
  }
}

TEST_CASE("joins: so is who sends clients to the peer address of a member") {
  ProposerBench bench;
  pb::TopologyMember newcomer = member(2);
  newcomer.set_client(peer_of(1).to_bytes());
  bench.ask_to_join(newcomer);
  CHECK(bench.refusal().contains("is the peer address of n1"));
}

TEST_CASE("joins: nobody is let in who does not hear what is sent to the address it gives") {
  ProposerBench bench;
  bench.is_reached = false;
  bench.ask_to_join(member(2));
  bench.wait(JoinDesk::kWindow);
  CHECK(bench.env.submitted.empty());
  REQUIRE(bench.env.sent.size() == 1);
  CHECK(bench.env.sent[0].to == peer_of(2));
  CHECK(bench.env.sent[0].message.join_refused().kind() == pb::JoinRefused::WAIT);
  CHECK(bench.env.sent[0].message.join_refused().cluster_id() ==
        bench.context.cluster.view->topology().cluster_id());
}

TEST_CASE("joins: a member without a vote lets nobody in") {
  ProposerBench bench(joining(*founded(), {2, 3}), 2);
  bench.ask_to_join(member(4));
  CHECK(bench.refusal() == "wait: n2 has no vote yet");
}

TEST_CASE("joins: a name that is taken may become free") {
  ProposerBench bench(joined(*founded(), {2, 3}));
  pb::TopologyMember twin = member(4);
  twin.set_name("n2");
  bench.ask_to_join(twin);
  CHECK(bench.refusal().find("unless it passes: another member is already called 'n2'") == 0);
  bench.publish(left(*bench.context.cluster.view, 2));
  bench.ask_to_join(twin);
  bench.wait(JoinDesk::kWindow);
  bench.agree({3});
  CHECK(bench.context.cluster.view->topology().find(id_of(4)) != nullptr);
}

TEST_CASE("joins: more newcomers than there is room for wait for the next window") {
  ProposerBench bench;
  for (uint32_t i = 2; i < JoinDesk::kJoinsMax + 10; ++i) bench.ask_to_join(member(i));
  bench.wait(JoinDesk::kWindow);
  bench.agree();
  CHECK(bench.context.cluster.view->topology().body().members_size() == JoinDesk::kJoinsMax + 1);
}

TEST_CASE("joins: without a majority the newcomer hears for whom it waits") {
  ProposerBench bench(joined(*founded(), {2, 3}));
  bench.ask_to_join(member(4));
  bench.wait(JoinDesk::kWindow);
  bench.agree();
  bench.wait(EpochProposer::kStuckAfter * 3 / 2);
  bench.env.take_sent();
  bench.ask_to_join(member(4));
  CHECK(bench.refusal() == "wait: the agreement on epoch 4 is stuck: waits for n2, n3");
}

TEST_CASE("joins: a daemon that is alone, and called by another cluster, admits nobody") {
  ProposerBench bench;
  bench.context.health.is_called_by_others = true;
  bench.ask_to_join(member(2));
  CHECK(bench.refusal() == "wait: n1 is alone, and has met another cluster");
}

}  // namespace
}  // namespace torc::node::join_desk_test
