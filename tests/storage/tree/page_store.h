// PageStore: the pages of tests, kept as a coordinator would keep them. It hands out only those
// that were fetched, so that the number of runs can be counted.
#pragma once

#include <doctest/doctest.h>

#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>

#include "storage/tree/node.h"
#include "storage/tree/pages.h"

namespace torc::storage {

class PageStore : public PageSource {
 public:
  using Name = std::tuple<std::string, uint64_t, uint64_t>;  // key, generation, number

  std::optional<std::string_view> find(std::string_view key, const PageId& id) override {
    Name name{key, id.generation, id.number};
    const Stored& page = pages.at(name);
    if (page.checksum != id.checksum) FAIL("the page has been overwritten");
    if (has_all || fetched.contains(name)) return page.bytes;
    wished.insert(std::move(name));
    return std::nullopt;
  }

  void fetch() { fetched.merge(std::exchange(wished, {})); }

  // Returns how many runs it took.
  size_t run_checkpoint(const std::string& key, std::string& root) {
    for (size_t runs = 1;; ++runs) {
      Result<Checkpoint> done = checkpoint(key, root, ++generations, *this);
      if (!done) {
        REQUIRE(done.error().code() == StatusCode::kBusy);
        REQUIRE(!wished.empty());
        fetch();
        continue;
      }
      for (const uint64_t number : done->deleted)
        REQUIRE(pages.erase({key, generation_of(root), number}) == 1);
      for (Checkpoint::Page& page : done->written) {
        written_bytes += page.bytes.size();
        pages[{key, page.id.generation, page.id.number}] = {page.id.checksum,
                                                            std::move(page.bytes)};
      }
      written += done->written.size();
      deleted += done->deleted.size();
      root = std::move(done->root);
      return runs;
    }
  }

  void settle(const std::string& key, std::string& root) {
    while (needs_checkpoint(root)) run_checkpoint(key, root);
  }

  size_t bytes() const {
    size_t sum = 0;
    for (const auto& [name, page] : pages) sum += page.bytes.size();
    return sum;
  }

  struct Stored {
    uint64_t checksum = 0;
    std::string bytes;
  };
  std::map<Name, Stored> pages;
  bool has_all = true;
  std::set<Name> fetched;
  std::set<Name> wished;
  uint64_t generations = 0;
  size_t written = 0;
  size_t written_bytes = 0;
  size_t deleted = 0;
};

}  // namespace torc::storage
