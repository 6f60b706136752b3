#include "daemon/node/coordinator/page_set.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace torc::node {
namespace {

// A set takes at most so many bytes from this daemon's own copies. Further pages are fetched, which
// takes a permit and fills the cache.
constexpr size_t kOwnBytesMax = 1 << 20;

// A generation is a random number, so this sum is a good enough hash.
uint64_t cache_place_of(const storage::PageId& id) {
  return id.generation + (id.number << 20);
}

size_t cached_bytes_of(const PageBytes& page) {
  constexpr size_t kEntryBytes = 160;
  return page != nullptr ? page->size() + kEntryBytes : 0;
}

}  // namespace

PageBytes PageCache::find(const storage::PageId& id) {
  const std::scoped_lock lock(mutex_);
  used_generations_.at(id.generation % used_generations_.size()) = id.generation;
  const uint64_t place = cache_place_of(id);
  auto at = recent_.find(place);
  if (at == recent_.end()) {
    auto earlier = earlier_.extract(place);
    if (earlier.empty()) return nullptr;
    recent_bytes_ += cached_bytes_of(earlier.mapped().bytes);
    at = recent_.insert(std::move(earlier)).position;
  }
  return at->second.id == id ? at->second.bytes : nullptr;
}

void PageCache::add(const storage::PageId& id, PageBytes bytes) {
  constexpr size_t kPagesMin = 16;
  if (bytes->size() > bytes_max_ / kPagesMin) return;
  const std::scoped_lock lock(mutex_);
  if (recent_bytes_ > bytes_max_ / 2) {
    earlier_ = std::exchange(recent_, {});
    recent_bytes_ = 0;
  }
  earlier_.erase(cache_place_of(id));
  Entry& entry = recent_[cache_place_of(id)];
  recent_bytes_ += cached_bytes_of(bytes) - cached_bytes_of(entry.bytes);
  entry = {id, std::move(bytes)};
}

void PageCache::offer(uint64_t generation, uint64_t number, std::string_view bytes) {
  {
    const std::scoped_lock lock(mutex_);
    if (used_generations_.at(generation % used_generations_.size()) != generation) return;
  }
  add({generation, number, storage::page_checksum(bytes)}, std::make_shared<std::string>(bytes));
}

std::optional<std::string_view> PageSet::find(std::string_view key, const storage::PageId& id) {
  auto at = pages_.find(id);
  if (at == pages_.end()) {
    PageBytes cached = cache_ != nullptr ? cache_->find(id) : nullptr;
    if (cached != nullptr && shared_cache_ == nullptr) return *cached;
    if (cached == nullptr && own_ && bytes_ < kOwnBytesMax) cached = own_.page(key, id);
    if (cached != nullptr) add(id, std::move(cached));
    at = pages_.try_emplace(id).first;
  }
  Known& page = at->second;
  if (std::exchange(page.used_in, run_) != run_) {
    ++used_;
    if (page.bytes == nullptr) wanted_.push_back({std::string(key), id});
  }
  if (page.bytes == nullptr && waiter_ != nullptr) waiter_->await_pages();
  if (page.bytes == nullptr) return std::nullopt;
  return *page.bytes;
}

bool PageSet::refuses_since(const Mark& mark) {
  if (used_ - mark.used <= kUsedMax) return false;
  for (; wanted_.size() > mark.wanted; wanted_.pop_back()) pages_.erase(wanted_.back().id);
  used_ = mark.used;
  return true;
}

std::optional<std::string> PageSet::copy(std::string_view from, std::string_view to,
                                         std::string_view root) {
  lacks_generation_ |= generation_ == 0;
  if (lacks()) return std::nullopt;
  copies_.push_back(
      {std::string(from), std::string(to), generation_, storage::tree::PageWalk(root)});
  return storage::tree::with_generation(root, generation_++);
}

Result<std::optional<std::string>> PageSet::checkpoint(std::string_view key,
                                                       std::string_view root) {
  const uint64_t generation = storage::generation_of(root);
  const bool is_new = storage::needs_paging(root);  // This run has made the root.
  if (const auto done = roots_.find(key); done != roots_.end() && !is_new) return done->second;
  lacks_generation_ |= is_new && generation_ == 0;
  if (is_new && lacks()) return std::nullopt;
  auto done = storage::checkpoint(key, root, is_new ? generation_++ : 0, *this);
  if (!done && done.error().code() == StatusCode::kBusy) return std::nullopt;
  if (!done) return std::unexpected(done.error());
  std::vector<Page>& changes = is_new ? made_ : changed_;
  for (auto& [id, bytes] : done->written) {
    changes.push_back({std::string(key), id, std::make_shared<std::string>(std::move(bytes))});
    if (!is_new) add(id, changes.back().bytes);
  }
  for (const uint64_t number : done->deleted)
    changes.push_back({std::string(key), {generation, number, 0}});
  if (!is_new) roots_.emplace(key, done->root);
  return std::move(done->root);
}

void PageSet::prepare(uint64_t generation) {
  generation_ = generation >> 1 | 1;
  lacks_generation_ = false;
  made_.clear();
  copies_.clear();
  used_ = marked_ = 0;
  ++run_;
}

std::vector<PageSet::Page> PageSet::take_wanted() {
  return std::exchange(wanted_, {});
}

void PageSet::add(const storage::PageId& id, PageBytes bytes) {
  bytes_ += bytes->size();
  pages_[id].bytes = std::move(bytes);
}

size_t PageSet::changed_bytes() const {
  size_t bytes = 0;
  for (const std::vector<Page>* const pages : {&changed_, &made_}) {
    for (const Page& page : *pages) bytes += page.bytes != nullptr ? page.bytes->size() : 0;
  }
  return bytes;
}

std::vector<PageSet::Page> PageSet::take_changes() {
  std::ranges::move(made_, std::back_inserter(changed_));
  made_.clear();
  return std::exchange(changed_, {});
}

}  // namespace torc::node
