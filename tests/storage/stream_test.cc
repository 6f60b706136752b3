#include "storage/types/stream.h"

#include <doctest/doctest.h>

#include <format>
#include <map>
#include <string>
#include <vector>

#include "storage/tree/ordered_map.h"
#include "storage/types/collection.h"
#include "tests/storage/tree/page_store.h"

namespace torc::storage::stream_test {

struct Lines final : StreamVisitor {
  std::string text;

  void on_group(std::string_view name, const StreamGroup& group) override {
    text += std::format("group {} {} {}\n", name, group.last_id.text(), group.entries_read);
  }
  void on_consumer(std::string_view group, std::string_view name, uint64_t seen_ms) override {
    text += std::format("consumer {} {} {}\n", group, name, seen_ms);
  }
  void on_pending(std::string_view group, StreamId id, const PendingEntry& pending) override {
    text += std::format("pending {} {} {} {} {}\n", group, id.text(), pending.consumer,
                        pending.delivered_ms, pending.deliveries);
  }
  void on_entry(StreamId id, const Elements& fields) override {
    text += std::format("entry {} {} {}\n", id.text(), fields.at(0), fields.at(1));
  }
  void on_head(const StreamHead& head) override {
    text += std::format("head {} {} {}\n", head.last_id.text(), head.entries_added,
                        head.max_deleted_id.text());
  }
  Status end_batch() override { return {}; }
};

// What a walk finds in a stream with this map.
std::string lines_for(const std::map<std::string, std::string>& map) {
  std::vector<tree::Entry> elements;
  elements.reserve(map.size());
  for (const auto& [key, value] : map) elements.push_back({key, value});
  std::string root = tree::fresh_root(elements, TreeLimits::tiny());
  PageStore pages;
  pages.run_checkpoints("s", root);
  Lines lines;
  const Status status = walk_stream("s", root, pages, lines);
  return status.ok() ? lines.text : status.message();
}

TEST_CASE("the walk of a stream gives its groups and what is pending, then its entries and head") {
  CollectionWriter fields;
  fields.add(Elements{"f", "v"});
  const std::string entry = fields.take();
  CHECK(lines_for({
            {stream_keys::entry({256, 0}), entry},
            {stream_keys::entry({1, 2}), entry},
            {stream_keys::head(), stream_value(StreamHead{2, 3, {300, 0}, {7, 0}})},
            {stream_keys::groups() + "g", stream_value(StreamGroup{{1, 2}, 1})},
            {stream_keys::consumers("g") + "ann", stream_value(uint64_t{5})},
            {stream_keys::with_id(stream_keys::pending("g"), {1, 2}),
             PendingEntry{9, 4, "ann"}.encode()},
            {stream_keys::with_id(stream_keys::owned("g", "ann"), {1, 2}), ""},
        }) ==
        "group g 1-2 1\n"
        "consumer g ann 5\n"
        "pending g 1-2 ann 9 4\n"
        "entry 1-2 f v\n"
        "entry 256-0 f v\n"
        "head 300-0 3 7-0\n");
}

TEST_CASE("the walk of a stream gives the head of an empty one, and stops at damage") {
  CHECK(lines_for({{stream_keys::head(), stream_value(StreamHead())}}) == "head 0-0 0 0-0\n");
  CHECK(lines_for({{stream_keys::head(), "short"}}) == tree::kDamagedWords);
}

}  // namespace torc::storage::stream_test
