// Without a fault no command of a pipeline ends with an unknown outcome.
#include <doctest/doctest.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/scenarios/write_story.h"

namespace torc::sim::pipeline_timeout_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr size_t kB = WriteStory::kB, kC = WriteStory::kC;
constexpr size_t kX = WriteStory::kX, kY = WriteStory::kY, kZ = WriteStory::kZ;

TEST_CASE("pipeline timeouts: a later SET does not overtake the store of a hold") {
  WriteStory story;
  // The pipeline holds A and B. Its store reaches only A, where the other SET can now ask.
  story.delay_if(kX, [](size_t owner, const Entry& entry) {
    return entry.key == "k" && (owner == kC || (owner == kB && carries_record(entry.head.verb)));
  });
  const auto sent = story.begin_all(kX, {put_request("k", "first"), put_request("other", "1")});
  story.run_for(milliseconds(50));
  CHECK(story.set(kY, "k", "second") == "OK");
  CHECK(story.finish(kX, sent[0]) == "OK");
  CHECK(story.read(kZ, "k") == "second");
}

// Clients that send pipelines on the same few keys through all daemons, one after the other.
class Pipeliners {
 public:
  using Make = std::function<node::Request(const std::string& key)>;

  Pipeliners(Story& story, size_t daemons, Make make) : story_(story), make_(std::move(make)) {
    for (size_t client = 0; client < 2 * daemons; ++client) send(client % daemons);
  }

  // Returns the errors that they have got.
  std::string stop() {
    is_stopped_ = true;
    REQUIRE(story_.run_until([this] { return running_ == 0; }, 2 * Cluster::kRequestTimeout));
    return errors_;
  }

 private:
  void send(size_t daemon) {
    constexpr size_t kCommands = 4;
    const auto left = std::make_shared<size_t>(kCommands);
    ++running_;
    for (size_t i = 0; i < kCommands; ++i) {
      node::Request request = make_("key" + std::to_string(random_.below(40)));
      node::chain_of(request)->has_next = i + 1 < kCommands;
      story_.submit(daemon, std::move(request), [this, daemon, left](const node::Reply* reply) {
        if (const auto* const error = std::get_if<node::ErrorReply>(reply))
          errors_ += error->message + "; ";
        if (--*left != 0) return;
        story_.queue().after(milliseconds(5), [this, daemon] {
          --running_;
          if (!is_stopped_) send(daemon);
        });
      });
    }
  }

  Story& story_;
  Make make_;
  Random random_{1};
  std::string errors_;
  size_t running_ = 0;
  bool is_stopped_ = false;
};

TEST_CASE("pipeline timeouts: none comes while owners change") {
  Pipeliners::Make make = [](const std::string& key) { return put_request(key, "v"); };
  SUBCASE("of SET") {}
  SUBCASE("of INCR") {
    make = [](const std::string& key) { return node::Request(incr_request(key)); };
  }
  SUBCASE("of writes that change nothing") {
    make = [](const std::string& key) { return node::Request(vain_request(key)); };
  }
  Story story(4);
  story.form();
  story.run_for(seconds(10));
  Pipeliners clients(story, 4, make);
  for (const uint32_t weight : {0, 1}) {
    plan_and_commit(story, 0, {.weights = {{"n4", weight}}});
    story.settle();
  }
  CHECK(clients.stop() == "");
}

TEST_CASE("pipeline timeouts: none comes when keys expire between their hold and their store") {
  WriteStory story;
  story.prepare("k", "1", 2000);
  story.prepare("short", "1", 2000);
  story.run_for(milliseconds(1700));
  story.delay_stores_of(kX, "k");
  const auto sent = story.begin_all(kX, {incr_request("k"), put_request("other", "1")});
  story.run_for(milliseconds(600));
  // This read raises the floors of the owners above the end of both keys.
  REQUIRE(story.read(kY, "short") == "(nothing)");
  const auto rival = story.begin(kZ, incr_request("k"));
  story.run_for(milliseconds(50));
  CHECK(story.finish(kX, sent[0]) == "2");
  CHECK(story.await(rival) == "1");
}

}  // namespace
}  // namespace torc::sim::pipeline_timeout_test
