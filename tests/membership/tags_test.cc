#include "membership/tags.h"

#include <doctest/doctest.h>

#include "membership/rumor.h"
#include "tests/membership/gossip_network.h"

namespace torc::membership::tags_test {
namespace {

using std::chrono::seconds;

TEST_CASE("tags: changes set and remove, and the encoding reads back") {
  const Tags tags = change_tags({{"a", "1"}, {"b", "2"}}, "b=\nc=x=y, z\nd=\n").value();
  CHECK(tags == Tags{{"a", "1"}, {"c", "x=y, z"}});
  CHECK(change_tags({}, encode_tags(tags)).value() == tags);
}

TEST_CASE("tags: a value is UTF-8 without control characters") {
  for (const char* good : {"\xc3\xa4", "\xe2\x82\xac", "\xf0\x9f\x98\x80", "<a href=\"\\\">"})
    CHECK(change_tags({}, std::string("k=") + good).has_value());
  for (const char* bad : {"\x1b[2J", "\t", "\x7f", "\xc2\x9b", "\xc3", "\xa4", "\xc0\xaf", "\xc3(",
                          "\xe0\x82\xa0", "\xed\xa0\x80", "\xf4\x90\x80\x80", "\xff"})
    CHECK(!change_tags({}, std::string("k=") + bad).has_value());
  for (const char* bad : {"=v", "k", "a b=v", "\xc3\xa4=v"})
    CHECK(!change_tags({}, bad).has_value());
}

TEST_CASE("tags: a rumor with invalid ones is malformed") {
  pb::MemberState state;
  encode({{.id = {1},
           .name = "n",
           .peer = *Address::parse("10.0.0.1:1"),
           .client = {},
           .incarnation = 1,
           .since = {}},
          {}},
         &state);
  CHECK(decode(state).has_value());
  state.set_tags("k=\x1b");
  CHECK(!decode(state).has_value());
  state.set_tags("k=" + std::string(kTagsBytesMax, 'v'));
  CHECK(!decode(state).has_value());
}

TEST_CASE("tags: an accusation that a full packet has passed on without them keeps them") {
  GossipNetwork network(1);
  network.start_all(3);
  network[1].set_tags({{"role", "db"}}, network.now());
  network.run(seconds(1));
  Rumor accusation{network[1].self(), GossipNetwork::id(2)};
  accusation.member.liveness = Liveness::kSuspect;
  accusation.member.tags.clear();
  pb::GossipPacket packet;
  encode(accusation, packet.add_rumors());
  network[0].on_packet(GossipNetwork::id(2), network[2].self().peer, packet, network.now());
  CHECK(network[0].find(GossipNetwork::id(1))->liveness == Liveness::kSuspect);
  CHECK(network[0].find(GossipNetwork::id(1))->tags == Tags{{"role", "db"}});
}

TEST_CASE("tags: the longest spread among many, and no packet grows too large") {
  constexpr size_t kNodes = 20;
  const Tags longest = {{"k", std::string(kTagsBytesMax - 2, 'v')}};
  GossipNetwork network(1);
  network.start_all(kNodes);
  network.run(seconds(1));
  network.lose(0.1);
  for (size_t i = 0; i < kNodes; ++i) network[i].set_tags(longest, network.now());
  network.partition({0, 1});
  network.run(seconds(60));
  network.partition({});
  network.lose(0);
  network.run(seconds(90));
  CHECK(network.whole());
  for (const MemberInfo& member : network[0].members()) CHECK(member.tags == longest);
  CHECK(network.packet_bytes_largest() <= GossipConfig{}.packet_bytes_max);
}

}  // namespace
}  // namespace torc::membership::tags_test
