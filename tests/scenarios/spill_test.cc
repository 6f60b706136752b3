// Stories of writes that are too large for a root, and spill into pages of their own.
#include <doctest/doctest.h>

#include <memory>
#include <string>

#include "storage/keys/placed_keys.h"
#include "storage/tree/pages.h"
#include "tests/scenarios/write_story.h"

namespace torc::sim::spill_test {
namespace {

using std::chrono::seconds;

constexpr size_t kX = WriteStory::kX;
constexpr size_t kY = WriteStory::kY;
constexpr size_t kElementBytes = 2 << 20;
constexpr size_t kElements = storage::kRootBytesMax / kElementBytes + 1;
constexpr size_t kSmallElements = 20;

std::string push_small(WriteStory& story) {
  std::string length;
  for (size_t i = 0; i < kSmallElements; ++i)
    length = story.run(kY, calls_on({"list"}, {{"RPUSH", "list", "small"}}));
  return length;
}

node::Request push_large() {
  Words words{"RPUSH", "list"};
  for (size_t i = 0; i < kElements; ++i)
    words.emplace_back(kElementBytes, static_cast<char>('a' + i));
  return calls_on({"list"}, {words});
}

// The pages are stored, and the coordinator dies while its root is held on the way to the owners.
void spill_without_root(WriteStory& story) {
  const auto has_root = std::make_shared<bool>(false);
  story.delay_if(kX, [has_root](size_t, const Entry& entry) {
    const bool is_root = entry.key == "list" && carries_record(entry.head.verb);
    *has_root |= is_root;
    return is_root;
  });
  story.begin(kX, push_large());
  REQUIRE(story.run_until([&] { return *has_root; }, seconds(5)));
  story.crash(kX);
}

// Counts them on all owners.
size_t spilled_pages(WriteStory& story) {
  size_t count = 0;
  for (const size_t owner : {WriteStory::kA, WriteStory::kB, WriteStory::kC}) {
    Disk& disk = story.node(owner).disk();
    for (const storage::Mutation& held : disk.copy()) {
      const auto name = storage::decode_data_key(held.key);
      if (!name || !storage::is_page_key(name->key) || !disk.read(held.key)) continue;
      if (storage::RecordView::parse(*held.value)->tombstone) continue;
      if (storage::spill_of(storage::number_of_page(name->key)) != 0) ++count;
    }
  }
  return count;
}

// The size of the element, or the error.
std::string size_at(WriteStory& story, size_t place) {
  const std::string element =
      story.run(kY, calls_on({"list"}, {{"LINDEX", "list", std::to_string(place)}}));
  return refused(element) || element == "nil" ? element : std::to_string(element.size());
}

TEST_CASE("spills: one that has failed gives its pages back, and one that has won keeps them") {
  WriteStory story({}, ClusterOptions().promise_slots, seconds(15), node::kSmallBytesMax);
  push_small(story);
  REQUIRE(story.run(kY, push_large()) == std::to_string(kSmallElements + kElements));
  // Later checkpoints take the spill's numbers out of the root, and leave its leaves deep below.
  for (int i = 0; i < 5; ++i) push_small(story);
  story.run_for(seconds(30));
  const size_t kept = spilled_pages(story);
  REQUIRE(kept >= 3 * kElements);

  spill_without_root(story);
  REQUIRE(spilled_pages(story) >= kept + 2 * kElements);
  story.run_for(seconds(60));
  CHECK(spilled_pages(story) == kept);
  for (size_t i = 0; i < kElements; ++i)
    CHECK(size_at(story, kSmallElements + i) == std::to_string(kElementBytes));
  CHECK(push_small(story) == std::to_string(7 * kSmallElements + kElements));
  CHECK_MESSAGE(story.verdict().clean(), story.verdict().message());
}

TEST_CASE("spills: a root that came late would find its pages swept, but for the fence") {
  const auto tell = [](WriteStory& story) {
    push_small(story);
    spill_without_root(story);
    story.run_for(seconds(20));
    REQUIRE(spilled_pages(story) == 0);
    story.let_pass(kX);
    story.run_for(seconds(1));
    return Answers{size_at(story, kSmallElements)};
  };
  check_needed(node::Rule::kFenceGeneration, {"nil", "UNAVAILABLE"}, tell,
               ClusterOptions().promise_slots, seconds(1), node::kSmallBytesMax);
}

}  // namespace
}  // namespace torc::sim::spill_test
