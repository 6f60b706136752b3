// Causal keys below a majority: writes on both sides of a partition, and what becomes of their log.
#include <algorithm>
#include <chrono>
#include <ranges>
#include <tuple>

#include "storage/keys/key_codec.h"
#include "storage/records/causal.h"
#include "tests/scenarios/causal_story.h"
#include "tests/scenarios/step_requests.h"

namespace torc::sim {
namespace {

using std::chrono::seconds;

struct CartStory : CausalStory {
  explicit CartStory(size_t nodes = 3, uint64_t seed = 1)
      : CausalStory(
            ClusterOptions{.seed = seed,
                           .nodes = nodes,
                           .repair = {.pass_interval = seconds(5), .purge_age = seconds(6)}}) {}

  std::string write(size_t i, node::Level::Kind level, const std::string& value,
                    const std::string& context = "") {
    node::CausalPutRequest request = putv("cart", value, context);
    request.level.kind = level;
    return heard(call(i, std::move(request)));
  }
  node::CausalReply look(size_t i) {
    return std::get<node::CausalReply>(*call(
        i, node::RecordRequest{"cart", {.kind = node::Level::kOne}, node::ValueKind::kCausal}));
  }
  node::OwnersReply owners() {
    return std::get<node::OwnersReply>(*call(0, node::OwnersRequest{"cart"}));
  }
  size_t logged(size_t i) {
    const std::string held =
        node(i).disk().read(storage::data_key(owners().partition, "cart")).value_or("");
    return storage::log_of(storage::RecordView::parse(held)->causal).updates.size();
  }
  // Long enough for purges, too.
  Values after_healing() {
    heal_network();
    settle();
    run_for(seconds(40));
    Values values = getv(0, "cart").values;
    std::ranges::sort(values);
    return values;
  }
};

TEST_CASE("always writable: each side reads its own writes, and both stay") {
  CartStory story;
  CHECK(story.write(0, node::Level::kAll, "old") == "OK");
  story.isolate(0);
  CHECK(story.write(0, node::Level::kOne, "a", story.look(0).context) == "OK");
  CHECK(story.write(0, node::Level::kOne, "b", story.look(0).context) == "OK");
  CHECK(story.write(0, node::Level::kOne, "c") == "OK");
  CHECK(story.look(0).values == Values{"b", "c"});
  CHECK(story.setv(1, "cart", "d", story.getv(1, "cart").context) == "OK");
  CHECK(story.after_healing() == Values{"b", "c", "d"});
}

TEST_CASE("always writable: DEL and a lifetime end only the values that they have seen") {
  for (const bool expires : {false, true}) {
    CartStory story;
    CHECK(story.write(0, node::Level::kOne, "old") == "OK");
    story.run_for(seconds(1));
    story.isolate(0);
    CHECK(story.write(0, node::Level::kOne, "new") == "OK");
    story.call(1, expires ? node::Request(pexpire_request("cart", 1000)) : delete_request("cart"));
    story.run_for(seconds(40));
    CHECK(story.getv(1, "cart").values.empty());
    CHECK(story.after_healing() == Values{"new"});
  }
}

TEST_CASE("always writable: a write at level one lifts a lifetime that it comes after") {
  CartStory story;
  CHECK(story.write(0, node::Level::kQuorum, "old") == "OK");
  story.call(1, pexpire_request("cart", 20'000));
  story.run_for(seconds(1));
  CHECK(story.write(0, node::Level::kOne, "new") == "OK");
  story.run_for(seconds(21));
  CHECK(story.getv(1, "cart").values.size() == 2);
  CHECK(story.write(0, node::Level::kQuorum, "third") == "OK");
  CHECK(story.getv(1, "cart").values.size() == 3);
}

TEST_CASE("always writable: stand-ins hand over every write of a key, once") {
  CartStory story(6);
  std::vector<size_t> others{0, 1, 2, 3, 4, 5};
  for (const auto& owner : story.owners().owners)
    std::erase(others, std::stoul(owner.name.substr(1)) - 1);
  story.partition(others);
  story.run_for(seconds(20));
  CHECK(story.write(others[0], node::Level::kSloppy, "a") == "OK");
  CHECK(story.write(others[0], node::Level::kSloppy, "b") == "OK");
  story.run_for(seconds(40));
  CHECK(story.after_healing() == Values{"a", "b"});
}

// The seed of a cluster of seven, and two members that share no partition, so that both can go out.
// The first owns the cart.
std::tuple<uint64_t, size_t, size_t> two_apart() {
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    CartStory story(7, seed);
    const auto view = story.newest_view();
    const auto id_of = [&](size_t i) { return NodeId{story.node(i).place().node_id()}; };
    const size_t owner = std::stoul(story.owners().owners[0].name.substr(1)) - 1;
    for (size_t other = 0; other < story.size(); ++other) {
      const auto is_shared = [&](uint32_t partition) {
        return std::ranges::contains(view->owners(partition), id_of(owner)) &&
               std::ranges::contains(view->owners(partition), id_of(other));
      };
      if (std::ranges::none_of(std::views::iota(0U, view->partitions()), is_shared))
        return {seed, owner, other};
    }
  }
  FAIL("no ring has two such members");
  return {};
}

TEST_CASE("always writable: a write outlasts a partition in which its only owner goes out") {
  const auto [seed, alone, companion] = two_apart();
  for (const auto& [level, is_known] : {std::pair{node::Level::kOne, false},
                                        {node::Level::kOne, true},
                                        {node::Level::kSloppy, true}}) {
    CartStory story(7, seed);
    const auto owners = story.owners().owners;
    std::vector<size_t> others{0, 1, 2, 3, 4, 5, 6};
    const auto index_of = [](const auto& owner) { return std::stoul(owner.name.substr(1)) - 1; };
    for (const auto& owner : owners) std::erase(others, index_of(owner));
    std::erase(others, companion);
    const size_t far = others[0];
    REQUIRE(story.call(far, node::AutopilotRequest{.out_after = seconds(20)}));
    story.partition({alone, companion});
    if (is_known) story.run_for(seconds(15));
    CHECK(story.write(alone, level, "near") == "OK");
    story.run_for(seconds(120));
    REQUIRE(story.node(far).metrics().members_out == 2);
    // So that the log is trimmed beyond that write.
    for (int i = 0; i < 100; ++i) {
      CHECK(story.write(far, node::Level::kOne, "far", story.getv(far, "cart").context) == "OK");
      story.run_for(std::chrono::milliseconds(300));
    }
    CHECK(story.after_healing() == Values{"far", "near"});
  }
}

TEST_CASE("always writable: no member keeps a write that a majority has stored") {
  CartStory story;
  CHECK(story.write(0, node::Level::kOne, "a") == "OK");
  for (int tenth = 0; tenth < 30; ++tenth) {
    story.run_for(std::chrono::milliseconds(100));
    CHECK(story.node(0).metrics().hints == 0);
  }
}

TEST_CASE("always writable: an owner that purges late brings no deleted value back") {
  for (const bool expires : {false, true}) {
    CartStory story;
    const uint32_t partition = story.owners().partition;
    const std::string engine_key = storage::data_key(partition, "cart");
    const auto holds = [&](size_t i) { return story.node(i).disk().read(engine_key).has_value(); };
    CHECK(story.write(0, node::Level::kOne, "old") == "OK");
    story.run_for(seconds(1));
    story.call(1, expires ? node::Request(pexpire_request("cart", 1000)) : delete_request("cart"));
    // The first owner orders the purge.
    const size_t late = std::stoul(story.owners().owners.back().name.substr(1)) - 1;
    const size_t other = (late + 1) % 3;
    story.node(late).set_sieve([&](const pb::Envelope& message) {
      return message.has_purge_request() && message.purge_request().partition() == partition;
    });
    REQUIRE(story.run_until([&] { return !holds(other) && !holds((late + 2) % 3); }, seconds(90)));
    REQUIRE(holds(late));
    story.isolate(late);
    CHECK(story.setv(other, "cart", "new") == "OK");
    CHECK(story.after_healing() == Values{"new"});
  }
}

TEST_CASE("always writable: the log is trimmed, but not while an owner is away") {
  CartStory story;
  story.isolate(0);
  CHECK(story.write(0, node::Level::kOne, "alone") == "OK");
  const auto go_on = [&story] {
    for (int i = 0; i < 150; ++i) {
      CHECK(story.write(1, node::Level::kOne, "busy", story.getv(1, "cart").context) == "OK");
      story.run_for(std::chrono::milliseconds(300));
    }
  };
  go_on();
  CHECK(story.logged(1) == 150);
  CHECK(story.after_healing() == Values{"alone", "busy"});
  go_on();
  CHECK(story.logged(1) < 120);
  CHECK(story.after_healing() == Values{"busy"});
}

}  // namespace
}  // namespace torc::sim
