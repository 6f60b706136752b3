// The pages of large collections at a coordinator. PageCache has the pages that were used lately,
// and a PageSet has those of one run. A page's id includes its checksum, so a copy is never out of
// date.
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

// Any thread may call find(). Only the Node's thread adds pages, and thereby evicts others.
class PageCache {
 public:
  explicit PageCache(size_t bytes_max) : bytes_max_(bytes_max) {}

  // Returns null if the page is not cached.
  PageBytes find(const storage::PageId& id);
  void add(const storage::PageId& id, PageBytes bytes);
  // Offers a page that this daemon stores as an owner. It is cached if its collection was used here
  // lately, which spares the next run a fetch.
  void offer(uint64_t generation, uint64_t number, std::string_view bytes);

 private:
  struct Entry {
    storage::PageId id;
    PageBytes bytes;
  };
  // A table is keyed by generation and number, so a page replaces its earlier version.
  using Table = std::unordered_map<uint64_t, Entry>;

  const size_t bytes_max_;
  std::mutex mutex_;
  // When `recent_` has half of the bytes, it replaces `earlier_`, which evicts the pages there.
  Table recent_;
  Table earlier_;
  size_t recent_bytes_ = 0;
  // These generations were looked up lately. Each is kept in the slot of its remainder.
  std::array<uint64_t, 61> used_generations_{};
};

class PageSet final : public storage::PageSource {
 public:
  struct Page {
    std::string key;  // This is the key of the page's collection.
    storage::PageId id;
    // Among the changes to be stored, null means that the page is to be deleted.
    PageBytes bytes{};
  };
  // An order to copy all pages of a root into a new generation of another key.
  struct TreeCopy {
    std::string from;
    std::string to;
    uint64_t generation;
    storage::tree::PageWalk walk;
  };
  // A mark tells how many pages a run had used and wanted at some point.
  struct Mark {
    size_t used = 0;
    size_t wanted = 0;
  };

  // One command or transaction may read at most so many pages.
  static constexpr size_t kUsedMax = 20'000;

  explicit PageSet(PageCache* cache = nullptr, OwnCopies own = {})
      : cache_(cache), own_(std::move(own)) {}

  std::optional<std::string_view> find(std::string_view key, const storage::PageId& id) override;

  // Makes a checkpoint, and returns the new root; the pages to be stored are kept for
  // take_changes(). Returns nullopt while the set lacks something. REQUIRES: a root that already
  // has pages is the same in all runs.
  Result<std::optional<std::string>> checkpoint(std::string_view key, std::string_view root);
  // Returns the root of a copy for the key `to`; the pages to be copied are kept for take_copies().
  // Returns nullopt while the set lacks something.
  std::optional<std::string> copy(std::string_view from, std::string_view to,
                                  std::string_view root);

  // Called when a command begins.
  Mark mark() { return {marked_ = used_, wanted_.size()}; }
  bool has_used_too_many() const { return used_ - marked_ > kUsedMax; }
  // Returns true if the run has used too many pages since the mark. The set then forgets that it
  // wants any of these.
  bool refuses_since(const Mark& mark);
  // Returns true if the run should take no further command.
  bool has_used_enough() const { return used_ > kUsedMax / 5; }

  // Returns true if the run is void, and must be repeated once the wanted pages, or a generation,
  // are there.
  bool lacks() const { return !wanted_.empty() || lacks_generation_; }
  // From now on find() makes this waiter wait for each missing page. Null ends that.
  void await_each(Waiter* waiter) { waiter_ = waiter; }
  bool has_changes() const { return !changed_.empty() || !made_.empty() || !copies_.empty(); }

  // ---- Between two runs, or while one waits

  // Resets the set for the next run. `generation` is a random number, for the collections that the
  // run creates.
  void prepare(uint64_t generation);
  // Called before runs on another thread. From now on the set keeps each page that it finds in the
  // cache, since the Node's thread may evict the page meanwhile.
  void share(std::shared_ptr<PageCache> cache) { shared_cache_ = std::move(cache); }
  std::vector<Page> take_wanted();
  void add(const storage::PageId& id, PageBytes bytes);
  std::vector<Page> take_changes();
  std::vector<TreeCopy> take_copies() { return std::move(copies_); }
  size_t bytes() const { return bytes_; }
  // Returns the size of the pages that take_changes() would return.
  size_t changed_bytes() const;

 private:
  struct Known {
    PageBytes bytes{};     // This is null while the page is wanted.
    uint32_t used_in = 0;  // This is the last run that has used the page.
  };

  PageCache* cache_;
  OwnCopies own_;
  std::shared_ptr<PageCache> shared_cache_;
  std::map<storage::PageId, Known> pages_;
  uint32_t run_ = 1;
  // This run has used so many pages, not counting those that are only in the cache.
  size_t used_ = 0;
  size_t marked_ = 0;
  size_t bytes_ = 0;
  Waiter* waiter_ = nullptr;
  std::vector<Page> wanted_;
  // This has the root of each key after its checkpoint.
  std::map<std::string, std::string, std::less<>> roots_;
  std::vector<Page> changed_;     // The checkpoints in `roots_` have changed these pages.
  std::vector<Page> made_;        // These are the pages of the generations that this run has made.
  std::vector<TreeCopy> copies_;  // This run has ordered these copies.
  // This is the next new generation, or 0 if prepare() has not given one.
  uint64_t generation_ = 0;
  bool lacks_generation_ = false;
};

}  // namespace torc::node
