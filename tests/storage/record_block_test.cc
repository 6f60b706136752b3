#include "storage/requests/record_block.h"

#include <doctest/doctest.h>
#include <rapidcheck.h>

#include <utility>
#include <vector>

namespace torc::storage::record_block_test {
namespace {

using Entries = std::vector<std::pair<std::string, std::string>>;

struct Block {
  std::string bytes;
  BlockSummary summary;
};

Block write(const Entries& entries) {
  RecordBlockWriter writer;
  for (const auto& [key, record] : entries) writer.add(key, record);
  const BlockSummary summary = writer.summary();
  return {writer.take(), summary};
}

struct Content {
  Entries entries;
  BlockSummary summary;
  bool ok = false;
};

Content read(std::string_view block) {
  Content content;
  RecordBlockReader reader(block);
  std::string_view key;
  std::string_view record;
  while (reader.next(key, record)) content.entries.emplace_back(key, record);
  content.summary = reader.summary();
  content.ok = reader.ok();
  return content;
}

TEST_CASE("record block: what was written is read again, in order and with the same digest") {
  CHECK(rc::check([](const Entries& entries) {
    const Block block = write(entries);
    const Content content = read(block.bytes);
    RC_ASSERT(content.ok);
    RC_ASSERT(content.entries == entries);
    RC_ASSERT(content.summary == block.summary);
    RC_ASSERT(content.summary.records == entries.size());
  }));
  // Lengths of one, two, three and four bytes.
  const Entries large{{"k", std::string(127, 'a')},
                      {"l", std::string(128, 'b')},
                      {"m", std::string(1 << 14, 'c')},
                      {std::string(70'000, 'n'), std::string(1 << 21, 'd')}};
  CHECK(read(write(large).bytes).entries == large);
}

TEST_CASE("record block: blocks cut at different places add up to the same digest") {
  const Entries entries{{"a", "1"}, {"b", ""}, {"c", "3"}, {"", "4"}};
  const BlockSummary whole = write(entries).summary;
  for (size_t cut = 0; cut <= entries.size(); ++cut) {
    const auto middle = entries.begin() + static_cast<ptrdiff_t>(cut);
    BlockSummary sum = write({entries.begin(), middle}).summary;
    sum.add(write({middle, entries.end()}).summary);
    CHECK(sum == whole);
  }
  // A byte that moves from the key to the record makes another one.
  CHECK(write({{"ab", "c"}}).summary != write({{"a", "bc"}}).summary);
}

TEST_CASE("record block: damage shows in the digest or as a block that is none") {
  const Block block = write({{"key one", "first"}, {"key two", std::string(200, 'x')}});
  for (size_t i = 0; i < block.bytes.size(); ++i) {
    CAPTURE(i);
    const Content cut = read(std::string_view(block.bytes).substr(0, i));
    CHECK((!cut.ok || cut.summary != block.summary));
    for (int bit = 0; bit < 8; ++bit) {
      std::string damaged = block.bytes;
      damaged[i] = static_cast<char>(damaged[i] ^ 1 << bit);
      const Content content = read(damaged);
      CHECK((!content.ok || content.summary != block.summary));
    }
  }
  // Lengths beyond the end, and without one.
  CHECK(!read("\xff\xff\xff\xff\x0f").ok);
  CHECK(!read("\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01").ok);
  CHECK(!read(std::string_view("\x01", 1)).ok);
}

}  // namespace
}  // namespace torc::storage::record_block_test
