// The pages of large collections at a coordinator: those that it has used lately, and those of one
// run. A page is known by its checksum, so no copy is ever out of date. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "storage/tree/pages.h"

namespace torc::node {

using PageBytes = std::shared_ptr<const std::string>;

class PageCache {
 public:
  explicit PageCache(size_t bytes_max) : bytes_max_(bytes_max) {}

  // Null if it is not here. Valid until the next add().
  const PageBytes* find(const storage::PageId& id);
  void add(const storage::PageId& id, PageBytes bytes);

 private:
  struct Entry {
    storage::PageId id;
    PageBytes bytes;
  };
  // By generation and number, so a page replaces what it was before.
  using Table = std::unordered_map<uint64_t, Entry>;

  const size_t bytes_max_;
  // When the first holds half the bytes, it becomes the second.
  Table recent_;
  Table earlier_;
  size_t recent_bytes_ = 0;
};

class PageSet final : public storage::PageSource {
 public:
  struct Page {
    std::string key;  // of its collection
    storage::PageId id;
    PageBytes bytes{};  // of one that is to be stored; null: it is to be deleted
  };

  explicit PageSet(PageCache* cache = nullptr) : cache_(cache) {}

  std::optional<std::string_view> find(std::string_view key, const storage::PageId& id) override;

  // The root after a checkpoint, whose pages are then to be stored; nullopt while it lacks
  // something. A root with pages must be the same in all runs.
  Result<std::optional<std::string>> checkpoint(std::string_view key, std::string_view root);

  // The run is void, and is to be repeated when the wanted pages are here.
  bool lacks() const { return !wanted_.empty() || lacks_generation_; }
  bool has_changes() const { return !changed_.empty() || !made_.empty(); }

  // ---- Between two runs

  // `cache` is null for another thread. `generation` is a random number.
  void prepare(PageCache* cache, uint64_t generation);
  std::vector<Page> take_wanted();
  void add(const storage::PageId& id, PageBytes bytes);
  std::vector<Page> take_changes();
  size_t bytes() const { return bytes_; }

 private:
  PageCache* cache_;
  std::map<storage::PageId, PageBytes> pages_;
  size_t bytes_ = 0;
  std::vector<Page> wanted_;
  std::map<std::string, std::string, std::less<>> roots_;  // after their checkpoints, by key
  std::vector<Page> changed_;                              // by these
  std::vector<Page> made_;                                 // new generations of this run
  uint64_t generation_ = 0;                                // the next; 0: it has none
  bool lacks_generation_ = false;
};

}  // namespace torc::node
