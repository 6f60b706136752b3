#include "storage/stream.h"

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <vector>

#include "storage/collection.h"
#include "storage/tree/ordered_map.h"
#include "tests/storage/tree/page_store.h"

namespace torc::storage::stream_test {

// The commands for a stream with this map, one a line.
std::string commands_for(const std::map<std::string, std::string>& map) {
  std::vector<tree::Entry> elements;
  elements.reserve(map.size());
  for (const auto& [key, value] : map) elements.push_back({key, value});
  std::string root = tree::fresh_root(elements, TreeLimits::tiny());
  PageStore pages;
  pages.settle("s", root);
  std::string lines;
  const Status status = walk_stream("s", root, pages, [&](const StreamCommands& commands) {
    for (const auto& command : commands) {
      for (const std::string& word : command) lines += word + " ";
      lines.back() = '\n';
    }
    return Status();
  });
  return status.ok() ? lines : status.message();
}

TEST_CASE("the walk of a stream gives its entries, its head, its groups and what is pending") {
  CollectionWriter fields;
  fields.add(Elements{"f", "v"});
  const std::string entry = fields.take();
  CHECK(commands_for({
            {stream_keys::entry({256, 0}), entry},
            {stream_keys::entry({1, 2}), entry},
            {stream_keys::head(), stream_value(StreamHead{2, 3, {300, 0}, {7, 0}})},
            {stream_keys::groups() + "g", stream_value(StreamGroup{{1, 2}, 1})},
            {stream_keys::consumers("g") + "ann", stream_value(uint64_t{5})},
            {stream_keys::with_id(stream_keys::pending("g"), {1, 2}),
             PendingEntry{9, 4, "ann"}.encode()},
            {stream_keys::with_id(stream_keys::owned("g", "ann"), {1, 2}), ""},
        }) ==
        "XADD s 1-2 f v\n"
        "XADD s 256-0 f v\n"
        "XSETID s 300-0 ENTRIESADDED 3 MAXDELETEDID 7-0\n"
        "XGROUP CREATE s g 1-2 ENTRIESREAD 1\n"
        "XGROUP CREATECONSUMER s g ann\n"
        "XCLAIM s g ann 0 1-2 TIME 9 RETRYCOUNT 4 FORCE JUSTID\n");
}

TEST_CASE("the walk of a stream makes an empty one too, and stops at damage") {
  CHECK(commands_for({{stream_keys::head(), stream_value(StreamHead())}}) ==
        "XADD s MAXLEN 0 0-1 x y\nXSETID s 0-0 ENTRIESADDED 0 MAXDELETEDID 0-0\n");
  CHECK(commands_for({{stream_keys::head(), "short"}}) == tree::kDamagedWords);
}

}  // namespace torc::storage::stream_test
