// A checkpoint of a B-epsilon tree (Brodal and Fagerberg, 2003), copy-on-write as in LMDB. The
// pages that change are opened as drafts, reshaped in memory, and numbered and encoded at the end.
#include <algorithm>
#include <cassert>
#include <deque>
#include <iterator>
#include <map>
#include <memory>
#include <numeric>
#include <utility>

#include "storage/common/varint.h"
#include "storage/tree/node.h"
#include "storage/tree/pages.h"

namespace torc::storage {
namespace tree {
namespace {

// One checkpoint opens about so many pages at most. A large page counts as several.
constexpr size_t kOpenedPagesMax = 1024;
// A checkpoint keeps up to so many free page numbers that it has not needed, since the next one may
// need more.
constexpr size_t kSpareNumbersMax = 32;
// The entries of a large root are decoded so many at a time. Otherwise a million of them would be
// in memory several times over.
constexpr size_t kSliceEntries = 1 << 14;

using Entries = std::vector<Entry>;

struct Draft;

struct Child {
  std::string_view lowest{};  // This is the child's lowest key. It has no meaning in a first child.
  uint64_t count = 0;         // `count` and `link` are valid only while there is no draft.
  ChildLink link{};
  std::unique_ptr<Draft> draft{};
};

struct Draft {
  size_t height = 0;
  std::vector<Child> children{};
  Entries entries{};
};

size_t weight_of(std::span<const Entry> entries) {
  size_t weight = 0;
  for (const Entry& entry : entries) weight += entry.weight();
  return weight;
}

uint64_t count_of(std::span<const Entry> entries) {
  uint64_t count = 0;
  for (const Entry& entry : entries) count += entry.count;
  return count;
}

uint64_t count_of(const Child& child) {
  if (!child.draft) return child.count;
  uint64_t count = count_of(child.draft->entries);
  for (const Child& below : child.draft->children) count += count_of(below);
  return count;
}

Entries merged(std::span<const Entry> older, std::span<const Entry> newer) {
  Entries all;
  all.reserve(older.size() + newer.size());
  auto old = older.begin();
  for (const Entry& entry : newer) {
    while (old != older.end() && old->key < entry.key) all.push_back(*old++);
    const bool is_known = old != older.end() && old->key == entry.key;
    if (const auto both = is_known ? compose(*old++, entry) : entry) all.push_back(*both);
  }
  all.insert(all.end(), old, older.end());
  return all;
}

// Removes the entries below `key` from the front of `entries`, and returns them.
std::span<const Entry> take_below(std::span<const Entry>& entries, std::string_view key) {
  const std::span<const Entry> taken(entries.begin(),
                                     std::ranges::lower_bound(entries, key, {}, &Entry::key));
  entries = entries.subspan(taken.size());
  return taken;
}

// Returns the shortest key that is above `left` and not above `right`.
std::string_view separator(std::string_view left, std::string_view right) {
  return right.substr(0, std::ranges::mismatch(left, right).in2 - right.begin() + 1);
}

size_t divided_up(size_t total, size_t part) {
  return (total + part - 1) / part;
}

class Checkpointer {
 public:
  Checkpointer(std::string_view key, std::string_view root, PageSource& pages)
      : key_(key),
        pages_(pages),
        base_(Root::parse(root, is_damaged_)),
        header_(base_.header),
        spills_(header_.generation != 0 && root.size() > kRootBytesMax) {}

  Result<Checkpoint> run(uint64_t random) {
    for (std::string_view rest = base_.free_numbers; !rest.empty() && !is_damaged_;) {
      const std::optional<uint64_t> number = take_varint(rest);
      is_damaged_ = !number;
      free_.push_back(number.value_or(0));
    }
    std::unique_ptr<Draft> top;
    if (spills_) {
      top = spill(random);
    } else {
      top = header_.generation == 0 ? parent_of_slices(base_.node.entries) : draft_of(base_.node);
      assert(header_.generation != 0 || random != 0);
      if (header_.generation == 0) header_.generation = random;
      if (!is_damaged_) reshape_root(*top);
    }
    if (is_damaged_) return std::unexpected(Status(StatusCode::kCorruption, kDamagedWords));
    if (lacks_pages_) return std::unexpected(Status(StatusCode::kBusy, "pages are lacking"));
    finish(*top);
    return std::move(result_);
  }

 private:
  struct Replaced {
    uint64_t number;
    std::string_view bytes;
  };

  size_t page_bytes() const { return header_.page_bytes; }
  // An inner node has few children, so that each flush moves many changes to one child.
  size_t children_max(const Draft& node) const {
    constexpr size_t kFewest = 3;
    // Keys with a very long common prefix must not make a page larger than a record.
    constexpr size_t kSeparatorBytesMax = 1 << 20;
    size_t bytes = 0;
    for (const Child& child : node.children) bytes += child.lowest.size();
    return bytes > kSeparatorBytesMax ? kFewest
                                      : std::clamp<size_t>(page_bytes() / 256, kFewest, 16);
  }

  static std::unique_ptr<Draft> parent_of(std::unique_ptr<Draft> draft) {
    auto parent = std::make_unique<Draft>(Draft{.height = draft->height + 1});
    parent->children.push_back({.draft = std::move(draft)});
    return parent;
  }

  // Returns a parent over the elements, which are cut into several leaves that are later split one
  // by one.
  static std::unique_ptr<Draft> parent_of_slices(const SortedRun& elements) {
    auto parent = std::make_unique<Draft>(Draft{.height = 1});
    for (size_t begin = 0; begin == 0 || begin < elements.size(); begin += kSliceEntries) {
      const size_t end = std::min(begin + kSliceEntries, elements.size());
      auto leaf = std::make_unique<Draft>(Draft{.entries = elements.entries(begin, end)});
      parent->children.push_back(
          {.lowest = begin == 0 ? "" : separator(elements.key(begin - 1), elements.key(begin)),
           .draft = std::move(leaf)});
    }
    return parent;
  }

  std::unique_ptr<Draft> draft_of(const Node& node) {
    auto draft = std::make_unique<Draft>(Draft{.height = node.height});
    for (size_t i = 0; i < node.children.size(); ++i) {
      const Entry child = node.children[i];
      draft->children.push_back(
          {child.key, child.count, ChildLink::parse(child.value, is_damaged_)});
    }
    draft->entries = node.entries.entries(0, node.entries.size());
    return draft;
  }

  // Pushes down all changes of a root that is too large for a record. Other roots may come from the
  // same base, and any of them may win, so the new pages get random numbers that none of those
  // uses.
  std::unique_ptr<Draft> spill(uint64_t random) {
    next_spilled_ = random << kSpillCounterBits | kSpillBit;
    const SortedRun& changes = base_.node.entries;
    auto top = draft_of({.height = base_.node.height, .children = base_.node.children});
    for (size_t begin = 0; begin < changes.size() && !is_damaged_; begin += kSliceEntries) {
      const size_t end = std::min(begin + kSliceEntries, changes.size());
      top->entries = merged(top->entries, changes.entries(begin, end));
      reshape_root(*top);
    }
    return top;
  }

  // Returns true if the budget of pages allows opening the child. The path to one leaf can always
  // be opened, so each checkpoint makes progress.
  bool can_open(const Child& child, size_t height) const {
    return child.draft || spills_ || !has_reached_leaf_ ||
           opened_ + cost_of(child, height) <= kOpenedPagesMax;
  }
  size_t cost_of(const Child& child, size_t height) const {
    return height > 0 ? 1 : std::max<size_t>(child.link.bytes / page_bytes(), 1);
  }

  // Reads the child's page into a draft. Returns false if the page is lacking or damaged.
  bool open(Child& child, size_t height) {
    if (child.draft) return true;
    if (is_damaged_) return false;
    opened_ += cost_of(child, height);
    has_reached_leaf_ |= height == 0;
    const ChildLink& link = child.link;
    const auto page = pages_.find(key_, {header_.generation, link.number, link.checksum});
    lacks_pages_ |= !page;
    if (!page) return false;
    auto draft = draft_of(Node::parse(*page, height, is_damaged_));
    if (is_damaged_) return false;
    child.draft = std::move(draft);
    replaced_.emplace(link.checksum, Replaced{link.number, *page});
    return true;
  }

  void reshape_root(Draft& top) {
    // The root's buffer is left half empty, so that many commands fit before the next checkpoint.
    const size_t weight_max = header_.buffer_bytes / 2;
    reshape(top, weight_max);
    while (top.height > 1 && top.children.size() == 1 && top.children[0].draft) {
      const Entries newer = std::move(top.entries);
      const std::unique_ptr<Draft> only = std::move(top.children[0].draft);
      top = std::move(*only);
      top.entries = merged(top.entries, newer);
      reshape(top, weight_max);
    }
    while (top.children.size() > children_max(top)) {
      Entries pending = std::exchange(top.entries, {});
      top = std::move(*parent_of(std::make_unique<Draft>(std::move(top))));
      top.entries = std::move(pending);
      split_children(top);
    }
  }

  // Flushes an inner node, and brings its drafted children to their proper sizes. Returns false if
  // the budget of pages has run out first.
  bool reshape(Draft& node, size_t weight_max) {
    const bool is_flushed = flush(node, weight_max);
    join_children(node);
    split_children(node);
    return is_flushed && weight_of(node.entries) <= weight_max;
  }

  // Moves changes down to the children for which most are pending, until the remaining ones weigh
  // at most `weight_max`. It also moves them to each child that loses half its elements: no further
  // change may ever come that way, as behind the head of a queue, and its pages would stay for
  // ever.
  bool flush(Draft& node, size_t weight_max) {
    size_t weight = weight_of(node.entries);
    const size_t count = node.children.size();
    const Entries all = std::exchange(node.entries, {});
    std::span<const Entry> rest = all;
    std::vector<std::span<const Entry>> pending(count);
    std::vector<size_t> weights(count);
    for (size_t i = 0; i < count; ++i) {
      pending[i] = i + 1 < count ? take_below(rest, node.children[i + 1].lowest) : rest;
      weights[i] = weight_of(pending[i]);
    }
    std::vector<size_t> order(count);
    std::iota(order.begin(), order.end(), 0);
    std::ranges::stable_sort(order, std::greater(), [&](size_t i) { return weights[i]; });
    std::vector<Entries> returned(count);
    bool is_flushed = true;
    for (const size_t i : order) {
      Child& child = node.children[i];
      const auto lost = static_cast<int64_t>(0 - count_of(pending[i]));
      const bool is_halved = lost > 0 && static_cast<uint64_t>(lost) >= count_of(child) / 2;
      if (pending[i].empty() || (weight <= weight_max && !is_halved)) continue;
      weight -= weights[i];
      if (!can_open(child, node.height - 1)) {
        is_flushed = false;
        continue;
      }
      // Without the page the result is void, but the other pages are still asked for.
      if (open(child, node.height - 1)) returned[i] = absorb(*child.draft, pending[i]);
      pending[i] = returned[i];
      is_flushed &= returned[i].empty();
    }
    node.entries.reserve(all.size());
    for (const std::span<const Entry> kept : pending)
      node.entries.insert(node.entries.end(), kept.begin(), kept.end());
    return is_flushed;
  }

  // Merges the changes into the node. Returns those that the budget has not allowed to flush; the
  // caller keeps them, so that no page grows too large.
  Entries absorb(Draft& node, std::span<const Entry> changes) {
    node.entries = merged(node.entries, changes);
    if (node.height > 0)
      return reshape(node, page_bytes()) ? Entries() : std::exchange(node.entries, {});
    for (const Entry& element : node.entries) is_damaged_ |= element.count != kInserts;
    return {};
  }

  bool is_underfull(const Draft& node) const {
    return node.height == 0 ? weight_of(node.entries) <= page_bytes() / 4
                            : node.children.size() < std::max<size_t>(children_max(node) / 4, 2);
  }

  // The page of a large element is never joined with another.
  bool can_join(const Child& child, size_t height) const {
    return can_open(child, height) &&
           (child.draft || height > 0 || child.link.bytes <= 2 * page_bytes());
  }

  void join_children(Draft& node) {
    std::vector<Child>& children = node.children;
    const size_t height = node.height - 1;
    for (size_t i = 0; i < children.size() && children.size() > 1;) {
      const Draft* const draft = children[i].draft.get();
      if (draft != nullptr && height == 0 && draft->entries.empty()) {
        children.erase(children.begin() + i);
        continue;
      }
      const size_t other =
          i + 1 < children.size() && (i == 0 || can_join(children[i + 1], height)) ? i + 1 : i - 1;
      if (draft == nullptr || !is_underfull(*draft) || !can_join(children[other], height) ||
          !open(children[other], height)) {
        ++i;
        continue;
      }
      i = std::min(i, other);
      Draft& left = *children[i].draft;
      Draft& right = *children[i + 1].draft;
      if (height > 0) right.children.front().lowest = children[i + 1].lowest;
      std::ranges::move(right.children, std::back_inserter(left.children));
      const Entries returned = absorb(left, right.entries);
      if (!returned.empty()) node.entries = merged(returned, node.entries);
      children.erase(children.begin() + i + 1);
    }
  }

  void split_children(Draft& node) const {
    std::vector<Child> parts;
    for (Child& child : node.children) {
      if (!child.draft) {
        parts.push_back(std::move(child));
      } else if (node.height == 1) {
        split_leaf(child, parts);
        child.draft.reset();
      } else {
        split_inner(child, parts);
      }
    }
    node.children = std::move(parts);
  }

  // Splits a leaf that is too large into parts of about equal weight.
  void split_leaf(Child& leaf, std::vector<Child>& parts) const {
    const Entries& all = leaf.draft->entries;
    const size_t total = weight_of(all);
    if (total <= page_bytes()) return parts.push_back(std::move(leaf));
    const size_t share = divided_up(total, divided_up(total, page_bytes()));
    for (auto begin = all.begin(), end = begin; begin != all.end(); begin = end) {
      size_t weight = (end++)->weight();
      while (end != all.end() && weight < share && weight + end->weight() <= page_bytes())
        weight += (end++)->weight();
      parts.push_back(
          {.lowest = begin == all.begin() ? leaf.lowest : separator(begin[-1].key, begin->key),
           .draft = std::make_unique<Draft>(Draft{.entries = Entries(begin, end)})});
    }
  }

  void split_inner(Child& inner, std::vector<Child>& parts) const {
    std::vector<Child>& all = inner.draft->children;
    const size_t count = divided_up(all.size(), children_max(*inner.draft));
    if (count == 1) return parts.push_back(std::move(inner));
    all.front().lowest = inner.lowest;
    std::span<const Entry> rest = inner.draft->entries;
    for (size_t i = 0; i < count; ++i) {
      const auto begin = all.begin() + all.size() * i / count;
      const auto end = all.begin() + all.size() * (i + 1) / count;
      const auto entries = end != all.end() ? take_below(rest, end->lowest) : rest;
      auto part = std::make_unique<Draft>(
          Draft{inner.draft->height,
                {std::make_move_iterator(begin), std::make_move_iterator(end)},
                {entries.begin(), entries.end()}});
      parts.push_back({.lowest = part->children.front().lowest, .draft = std::move(part)});
    }
  }

  // Returns the encoded node. Its drafted children are written first, since it needs their links.
  std::string encode(Draft& node) {
    std::vector<std::string> links;
    links.reserve(node.children.size());
    Entries children;
    for (Child& child : node.children) {
      if (child.draft) write(child);
      children.push_back({children.empty() ? std::string_view() : child.lowest,
                          links.emplace_back(child.link.encode()), child.count});
    }
    std::string bytes;
    append_node(bytes, node.height, children, node.entries);
    return bytes;
  }

  uint64_t take_number() {
    if (spills_) return next_spilled_++;
    if (free_.empty()) return header_.next_number++;
    const uint64_t number = free_.front();
    free_.pop_front();
    return number;
  }

  void write(Child& child) {
    const std::unique_ptr<Draft> draft = std::move(child.draft);
    std::string page = encode(*draft);
    child.count = count_of(draft->entries);
    child.link = {.checksum = page_checksum(page), .bytes = page.size()};
    for (const Child& below : draft->children) {
      child.count += below.count;
      child.link.bytes += below.link.bytes;
    }
    // A page whose bytes are unchanged keeps its number. So a large element that has only got a
    // neighbour is not written again.
    const auto same = replaced_.find(child.link.checksum);
    if (same != replaced_.end() && same->second.bytes == page) {
      child.link.number = same->second.number;
      replaced_.erase(same);
      return;
    }
    child.link.number = take_number();
    result_.written.push_back(
        {{header_.generation, child.link.number, child.link.checksum}, std::move(page)});
  }

  void finish(Draft& top) {
    const std::string node = encode(top);
    for (; !spills_ && free_.size() > kSpareNumbersMax; free_.pop_front())
      result_.deleted.push_back(free_.front());
    std::string free_numbers;
    for (const uint64_t number : free_) append_varint(free_numbers, number);
    for (const auto& [checksum, page] : replaced_) append_varint(free_numbers, page.number);
    header_.displaced = 0;
    for (const Entry& change : top.entries) header_.displaced += change.displaced;
    result_.root = begin_root(header_, free_numbers) + node;
  }

  std::string_view key_;
  PageSource& pages_;
  bool is_damaged_ = false;
  bool lacks_pages_ = false;
  const Root base_;
  RootHeader header_;
  const bool spills_;
  uint64_t next_spilled_ = 0;  // This is the number for the next page of a spill.
  size_t opened_ = 0;
  bool has_reached_leaf_ = false;
  std::deque<uint64_t> free_;  // The base does not reach the pages with these numbers.
  // These are the opened pages, by checksum. The base reaches them, so their numbers become free
  // only for the next checkpoint.
  std::multimap<uint64_t, Replaced> replaced_;
  Checkpoint result_;
};

}  // namespace
}  // namespace tree

Result<Checkpoint> checkpoint(std::string_view key, std::string_view root, uint64_t random,
                              PageSource& pages) {
  return tree::Checkpointer(key, root, pages).run(random);
}

}  // namespace torc::storage
