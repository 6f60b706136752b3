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
#include "storage/tree/page_walk.h"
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
      // A copy has no pages under its free numbers.
      for (const uint64_t number : done->deleted) {
        const bool was_there = pages.erase({key, generation_of(root), number}) == 1;
        REQUIRE((was_there || copied.contains(generation_of(root))));
      }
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

  void run_checkpoints(const std::string& key, std::string& root) {
    while (needs_checkpoint(root)) run_checkpoint(key, root);
  }

  void copy(const std::string& from, const std::string& to, std::string& root) {
    copied.insert(++generations);
    for (tree::PageWalk walk(root); !walk.is_done();) {
      for (const PageId& id : walk.next(1000).pages) {
        const Stored& page = pages.at({from, id.generation, id.number});
        walk.visit(page.bytes);
        pages[{to, generations, id.number}] = page;
      }
    }
    root = tree::with_generation(root, generations);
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
  std::set<uint64_t> copied;  // of these
  size_t written = 0;
  size_t written_bytes = 0;
  size_t deleted = 0;
};

}  // namespace torc::storage
