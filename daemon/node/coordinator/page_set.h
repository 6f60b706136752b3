// The pages of large collections at a coordinator: those that it has used lately, and those of one
// run. A page is known by its checksum, so no copy is ever out of date.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "daemon/node/coordinator/own_copies.h"
#include "daemon/node/values/waiter.h"
#include "storage/tree/page_walk.h"
#include "storage/tree/pages.h"

namespace torc::node {

using PageBytes = std::shared_ptr<const std::string>;

// Any thread may find pages. Only that of the Node adds any, and so drops others.
class PageCache {
 public:
  explicit PageCache(size_t bytes_max) : bytes_max_(bytes_max) {}

  // Null if it is not here.
  PageBytes find(const storage::PageId& id);
  void add(const storage::PageId& id, PageBytes bytes);
  // A page that this daemon stores as an owner. It is kept if its collection was in use here
  // lately, which spares the next run a fetch.
  void offer(uint64_t generation, uint64_t number, std::string_view bytes);

 private:
  struct Entry {
    storage::PageId id;
    PageBytes bytes;
  };
  // By generation and number, so a page replaces what it was before.
  using Table = std::unordered_map<uint64_t, Entry>;

  const size_t bytes_max_;
  std::mutex mutex_;
  // When the first holds half the bytes, it becomes the second.
  Table recent_;
  Table earlier_;
  size_t recent_bytes_ = 0;
  std::array<uint64_t, 61> used_generations_{};  // by their remainder
};

class PageSet final : public storage::PageSource {
 public:
  struct Page {
    std::string key;  // of its collection
    storage::PageId id;
    PageBytes bytes{};  // of one that is to be stored; null: it is to be deleted
  };
  // Of all pages of a root, into a new generation of another key.
  struct TreeCopy {
    std::string from;
    std::string to;
    uint64_t generation;
    storage::tree::PageWalk walk;
  };
  // How far a run has come.
  struct Mark {
    size_t used = 0;
    size_t wanted = 0;
  };

  // That one command or transaction reads.
  static constexpr size_t kUsedMax = 20'000;

  explicit PageSet(PageCache* cache = nullptr, OwnCopies own = {})
      : cache_(cache), own_(std::move(own)) {}

  std::optional<std::string_view> find(std::string_view key, const storage::PageId& id) override;

  // The root after a checkpoint, whose pages are then to be stored; nullopt while it lacks
  // something. A root with pages must be the same in all runs.
  Result<std::optional<std::string>> checkpoint(std::string_view key, std::string_view root);
  // The root for the key `to`, whose pages are then to be copied; nullopt while it lacks something.
  std::optional<std::string> copy(std::string_view from, std::string_view to,
                                  std::string_view root);

  // A command begins.
  Mark mark() { return {marked_ = used_, wanted_.size()}; }
  bool has_used_too_many() const { return used_ - marked_ > kUsedMax; }
  // Whether the run has used too many pages since; then it wants none of these any more.
  bool refuses_since(const Mark& mark);
  // The run is to take no further command.
  bool has_used_enough() const { return used_ > kUsedMax / 5; }

  // The run is void, and is to be repeated when the wanted pages are here.
  bool lacks() const { return !wanted_.empty() || lacks_generation_; }
  // From now on find() has it wait for a page that is not here; null: it does not.
  void await_each(Waiter* waiter) { waiter_ = waiter; }
  bool has_changes() const { return !changed_.empty() || !made_.empty() || !copies_.empty(); }

  // ---- Between two runs, or while one waits

  // `generation` is a random number.
  void prepare(uint64_t generation);
  // The next runs are on another thread, so the set holds what it finds in its cache.
  void share(std::shared_ptr<PageCache> cache) { shared_cache_ = std::move(cache); }
  std::vector<Page> take_wanted();
  void add(const storage::PageId& id, PageBytes bytes);
  std::vector<Page> take_changes();
  std::vector<TreeCopy> take_copies() { return std::move(copies_); }
  size_t bytes() const { return bytes_; }
  // Of the pages that take_changes() would return.
  size_t changed_bytes() const;

 private:
  struct Known {
    PageBytes bytes{};     // null: it is wanted
    uint32_t used_in = 0;  // the last such run
  };

  PageCache* cache_;
  OwnCopies own_;
  std::shared_ptr<PageCache> shared_cache_;
  std::map<storage::PageId, Known> pages_;
  uint32_t run_ = 1;
  size_t used_ = 0;  // in this run, but for those that only the cache holds
  size_t marked_ = 0;
  size_t bytes_ = 0;
  Waiter* waiter_ = nullptr;
  std::vector<Page> wanted_;
  std::map<std::string, std::string, std::less<>> roots_;  // after their checkpoints, by key
  std::vector<Page> changed_;                              // by these
  std::vector<Page> made_;                                 // new generations of this run
  std::vector<TreeCopy> copies_;                           // likewise
  uint64_t generation_ = 0;                                // the next; 0: it has none
  bool lacks_generation_ = false;
};

}  // namespace torc::node
