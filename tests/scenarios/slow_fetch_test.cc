// Reads of a huge value through a daemon that has to fetch it from its owners.
#include <functional>
#include <string>

#include "tests/scenarios/story.h"

namespace torc::sim::slow_fetch_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr size_t kValueBytes = 8 << 20;

// n1 is no owner of the key.
struct FetchStory : Story {
  FetchStory() : Story(ClusterOptions{.nodes = 4, .summary_bytes_min = node::kSmallBytesMax}) {
    form();
    const auto is_owned = [this] {
      const auto owners = std::get<node::OwnersReply>(*call(0, node::OwnersRequest{key})).owners;
      return std::ranges::any_of(owners, [](const auto& owner) { return owner.name == "n1"; });
    };
    while (is_owned()) key += "k";
    REQUIRE(set(1, key, std::string(kValueBytes, 'v')) == "OK");
    run_for(seconds(1));  // all owners have it
    REQUIRE(read(0, key).size() == kValueBytes);
  }

  // So many clients read it, again and again until then.
  void start_clients(int count, Instant until = {}) {
    for (int i = 0; i < count; ++i) {
      submit(0, node::RecordRequest{key, level}, [=, this](const node::Reply* reply) {
        served += std::holds_alternative<node::RecordReply>(*reply);
        if (now() < until) queue().after(milliseconds(10), [=, this] { start_clients(1, until); });
      });
    }
  }

  std::string key = "k";
  node::Level level{};
  size_t served = 0;
};

TEST_CASE("slow fetch: many readers get about as many values as the link carries") {
  for (const size_t bytes_per_ms : {3750, 7500, 12'500}) {  // 30, 60 and 100 Mbit/s
    for (const int clients : {3, 15}) {
      CAPTURE(bytes_per_ms);
      CAPTURE(clients);
      FetchStory story;
      if (bytes_per_ms == 7500) story.level = {node::Level::kAll};
      story.network().config().bulk_in_bytes_per_ms = bytes_per_ms;
      story.start_clients(clients, story.now() + seconds(30));
      story.run_for(seconds(30));
      CHECK(story.served >= 30'000 * bytes_per_ms / kValueBytes * 2 / 3);
    }
  }
}

TEST_CASE("slow fetch: a lost pull is repeated although other values keep coming") {
  FetchStory story;
  REQUIRE(story.set(1, story.key, std::string(20'000, 'v')) == "OK");
  bool has_lost = false;
  for (size_t i = 1; i < story.size(); ++i) {
    story.node(i).set_sieve([&](const pb::Envelope& message) {
      return message.parcel_pull().bytes() != 0 && !std::exchange(has_lost, true);
    });
  }
  for (size_t reads = 1; reads <= 20; ++reads) {
    story.start_clients(1);
    story.run_for(milliseconds(100));
    if (reads > 1) CHECK(story.served == reads);
  }
  CHECK(has_lost);
}

TEST_CASE("slow fetch: a piece that is lost with its stream is pulled again at once") {
  FetchStory story;
  REQUIRE(story.set(1, story.key, std::string(20'000, 'v')) == "OK");
  story.run_for(seconds(1));
  bool has_lost = false;
  story.node(0).set_sieve([&](const pb::Envelope& message) {
    if (!message.has_parcel_piece() || std::exchange(has_lost, true)) return false;
    story.queue().after(milliseconds(1), [&story, sender = message.sender()] {
      for (size_t i = 1; i < story.size(); ++i) {
        if (story.node(i).peer().to_bytes() == sender)
          story.node(i).on_stream_lost(story.node(0).peer(), {});
      }
    });
    return true;
  });
  story.start_clients(1);
  story.run_for(milliseconds(100));
  CHECK(has_lost);
  CHECK(story.served == 1);
}

TEST_CASE("slow fetch: reads recover when the link gets slow under them, and when it gets fast") {
  FetchStory story;
  story.start_clients(15);
  story.run_for(seconds(1));
  REQUIRE(story.served == 15);
  story.network().config().bulk_in_bytes_per_ms = 7500;
  const Instant end = story.now() + seconds(70);
  story.start_clients(5, end);
  story.run_for(seconds(40));
  story.served = 0;
  story.run_for(seconds(30));
  CHECK(story.served >= 30'000 * 7500 / kValueBytes * 2 / 3);
  story.run_for(seconds(10));
  story.network().config().bulk_in_bytes_per_ms = 0;
  story.served = 0;
  story.start_clients(15);
  story.run_for(seconds(1));
  CHECK(story.served == 15);
}

TEST_CASE("slow fetch: an owner whose large messages are lost fails few reads") {
  for (size_t owner = 1; owner < 4; ++owner) {
    CAPTURE(owner);
    FetchStory story;
    story.network().config().dead_stream = node::Channel::kBulk;
    story.network().config().dead_link = {owner, 0};
    for (int round = 0; round < 5; ++round) {
      story.start_clients(10);
      story.run_for(seconds(6));
    }
    CHECK(story.served >= 45);
  }
}

TEST_CASE("slow fetch: a value that takes longer than a request may arrives while it moves") {
  FetchStory story;
  story.network().config().bulk_in_bytes_per_ms = 500;  // 17 s
  story.start_clients(1);
  CHECK(story.run_until([&] { return story.served == 1; }, seconds(25)));
}

TEST_CASE(
    "slow fetch: a hundred readers are all served, and no daemon holds more than its permits") {
  FetchStory story;
  story.start_clients(100);
  size_t most = 0;
  CHECK(story.run_until(
      [&] {
        for (size_t i = 0; i < story.size(); ++i)
          most = std::max<size_t>(most, story.node(i).metrics().operation_bytes);
        return story.served == 100;
      },
      seconds(30)));
  CHECK(most >= kValueBytes);
  CHECK(most <= ClusterOptions().permit_bytes + 1000);
}

TEST_CASE("slow fetch: a member that is paused while it sends large writes holds up no others") {
  FetchStory story;
  for (int i = 0; i < 8; ++i) {
    story.submit(3, put_request(std::to_string(i), std::string(node::kValueBytesMax, 'v')),
                 [](const node::Reply*) {});
  }
  story.run_for(milliseconds(3));
  story.node(3).pause();
  const Instant began = story.now();
  CHECK(story.set(0, story.key, std::string(kValueBytes, 'w')) == "OK");
  CHECK(story.now() - began < milliseconds(500));
  // Its own keys wait until their locks lapse.
  CHECK(story.set(0, "0", std::string(kValueBytes, 'w')) == "OK");
  CHECK(story.now() - began < milliseconds(1500));
}

TEST_CASE("slow fetch: a large write that an owner keeps pulling in vain ends") {
  FetchStory story;
  story.network().config().bulk_in_bytes_per_ms = 4000;
  story.node(1).disk().config().sync_slowdown = 1'000'000;
  node::Request put = put_request(story.key, std::string(kValueBytes, 'w'));
  std::get<node::PutRequest>(put).level = {node::Level::kAll};
  std::string answer;
  story.submit(0, std::move(put), [&](const node::Reply* reply) { answer = heard(*reply); });
  story.run_for(seconds(10));
  CHECK(answer == "TIMEOUT");
}

}  // namespace
}  // namespace torc::sim::slow_fetch_test
