// Stories of collections that lie in pages.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "storage/keys/placed_keys.h"
#include "storage/tree/node.h"
#include "tests/scenarios/write_story.h"
#include "tests/sim/copies.h"

namespace torc::sim::large_collection_test {
namespace {

using std::chrono::seconds;

struct PagesStory : Story {
  PagesStory() { form(); }

  std::string run(size_t i, const Words& words) {
    return heard_of(call(i, calls_on({words[1]}, {words})));
  }
  // Through all daemons. Returns the elements.
  std::string fill(const std::string& prefix, size_t count) {
    std::string all;
    for (size_t i = 0; i < count; ++i) {
      const std::string element = prefix + std::to_string(i);
      REQUIRE(run(i % 3, {"RPUSH", "list", element}) == std::to_string(i + 1));
      all += (i == 0 ? "" : " ") + element;
    }
    return all;
  }
  // On all disks.
  size_t pages() {
    size_t count = 0;
    for (size_t i = 0; i < size(); ++i) {
      for (const storage::Mutation& held : node(i).disk().copy()) {
        const auto name = storage::decode_data_key(held.key);
        count += name && storage::is_page_key(name->key) && node(i).disk().read(held.key) ? 1 : 0;
      }
    }
    return count;
  }
};

TEST_CASE("large collections: the lists of the simulator have three levels") {
  PagesStory story;
  story.fill("", 16);
  const auto read = std::get<node::RecordReply>(*story.get(0, "list"));
  bool is_damaged = false;
  CHECK(storage::tree::Root::parse(read.value(), is_damaged).node.height >= 2);
}

TEST_CASE("large collections: what one batch leaves of a pipeline is returned, not kept waiting") {
  WriteStory story;
  const node::Request push = calls_on({"list"}, {{"RPUSH", "list", "a"}});
  const auto answers = story.begin_all(WriteStory::kX, std::vector(1025, push));
  CHECK(story.await(answers.front()) == "1");
  CHECK(story.await(answers.back()) == "(returned)");
}

TEST_CASE("large collections: one that is gone gives all its pages back") {
  for (const Words& words : {Words{"DEL", "list"}, Words{"SET", "list", "v"},
                             Words{"PEXPIRE", "list", "100"}, Words{"LPOP", "list", "60"}}) {
    CAPTURE(words.front());
    PagesStory story;
    story.fill("old", 60);
    story.run_for(seconds(60));  // the collector has seen it alive
    CHECK(story.pages() > 30);
    CHECK_FALSE(refused(words.front() == "SET" ? story.set(1, "list", "v") : story.run(1, words)));
    story.run_for(seconds(180));
    CHECK(story.pages() == 0);
  }
}

TEST_CASE("large collections: a key that is made anew shows no old element, and keeps its own") {
  PagesStory story;
  const std::string old = story.fill("old", 60);
  for (size_t i = 0; i < 3; ++i) CHECK(story.run(i, {"LRANGE", "list", "0", "-1"}) == old);
  REQUIRE(story.set(0, "list", "v") == "OK");
  REQUIRE(heard(story.del(0, "list")) == "OK");
  const std::string fresh = story.fill("new", 30);
  for (size_t i = 0; i < 3; ++i) CHECK(story.run(i, {"LRANGE", "list", "0", "-1"}) == fresh);
  story.run_for(seconds(120));
  CHECK(find_leftover(story) == "");
  story.crash(0);  // it forgets the pages that it has used
  story.start(0);
  story.settle();
  CHECK(story.run(0, {"LRANGE", "list", "0", "-1"}) == fresh);
}

TEST_CASE("large collections: RENAME and COPY give the new name pages of its own") {
  PagesStory story;
  const std::string all = story.fill("e", 60);
  CHECK(heard_of(story.call(
            0, calls_on({"list", "copy", "moved"},
                        {{"COPY", "list", "copy"}, {"RENAME", "list", "moved"}}))) == "1 OK");
  story.run_for(seconds(120));
  CHECK(find_leftover(story) == "");
  CHECK(story.run(1, {"LRANGE", "copy", "0", "-1"}) == all);
  CHECK(story.run(2, {"LRANGE", "moved", "0", "-1"}) == all);
}

}  // namespace
}  // namespace torc::sim::large_collection_test
