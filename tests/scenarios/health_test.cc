// What daemons say of their cluster's health is true.
#include <doctest/doctest.h>

#include "tests/scenarios/story.h"

namespace torc::sim::health_test {
namespace {

using std::chrono::seconds;

TEST_CASE("health: the status tells at once of a majority that is lost for the second time") {
  for (const size_t members : {3, 4}) {
    CAPTURE(members);
    Story story(members);
    story.form();
    for (const size_t i : {1, 2}) story.node(i).pause();
    story.run_for(seconds(20));
    for (const size_t i : {1, 2}) story.node(i).resume();
    story.run_for(seconds(4));
    for (const size_t i : {1, 2}) story.node(i).pause();
    const auto status = std::get<node::TextReply>(story.call(0, node::StatusRequest{}).value());
    // Where half of the members answer, it depends on whom gossip has probed meanwhile.
    const bool is_warned = members == 4 && status.text.contains("n2, n3 did not answer");
    CHECK((status.text.contains("can be neither read nor written") || is_warned));
  }
}

TEST_CASE("health: members that only datagrams reach count as down, until streams work again") {
  Story story(3);
  story.form();
  const auto status = [&] {
    return std::get<node::TextReply>(*story.call(0, node::StatusRequest{})).text;
  };
  story.network().config().stream_loss = 1'000'000;
  story.run_for(seconds(15));
  CHECK(story.node(0).metrics().members_alive == 3);
  CHECK(story.node(0).metrics().partitions_unavailable > 0);
  CHECK(status().contains("can be neither read nor written"));
  CHECK(status().contains("no TCP passes to and from n2, n3"));
  CHECK(status().contains("n2, n3 cannot be reached by TCP"));
  CHECK_FALSE(status().contains("are down"));
  story.network().config().stream_loss = 0;
  story.run_for(seconds(4));
  CHECK(story.node(0).metrics().partitions_unavailable == 0);
  CHECK_FALSE(status().contains("no TCP"));
}

TEST_CASE("health: atomic commands do not wait for a member that no stream reaches") {
  Story story(3);
  story.form();
  story.network().cut(1, 0);
  story.run_for(seconds(30));
  for (int k = 0; k < 12; ++k) {
    for (size_t i = 0; i < story.size(); ++i) {
      CAPTURE(k);
      CAPTURE(i);
      node::AtomicRequest request{.key = std::to_string(k), .command = {}};
      request.command.add_steps()->set_kind(pb::AtomicStep::ADD);
      request.command.mutable_steps(0)->set_number(1);
      const Instant began = story.now();
      CHECK(std::holds_alternative<node::AtomicReply>(*story.call(i, request)));
      CHECK(story.now() - began < seconds(1));
    }
  }
}

TEST_CASE("health: a member that is heard only through others counts as down after a restart") {
  Story story(3);
  story.form();
  story.crash(0);
  story.network().cut(1, 0);
  story.start(0);
  story.run_for(seconds(30));
  CHECK(story.node(0).metrics().members_alive == 3);
  const auto status = std::get<node::TextReply>(*story.call(0, node::StatusRequest{}));
  CHECK(status.text.contains("no TCP passes to and from n2,"));
}

}  // namespace
}  // namespace torc::sim::health_test
