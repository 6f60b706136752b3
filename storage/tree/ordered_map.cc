#include "storage/tree/ordered_map.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "storage/common/varint.h"

namespace torc::storage::tree {
namespace {

// A slice has the entries of a run that fall into the key range of one subtree.
struct Slice {
  const SortedRun* run;
  size_t begin;
  size_t end;

  size_t lower_bound(std::string_view key) const { return run->lower_bound(key, begin, end); }
  uint64_t sum_before(size_t place) const { return run->sum(place) - run->sum(begin); }
};
using Slices = std::vector<Slice>;  // The newest slice comes first.

// Drops entries from the front of the slices, and with them up to `rank` elements, until the
// element of that rank is among their first entries. Returns the rank that the element then has.
uint64_t skip_towards(Slices& slices, uint64_t rank) {
  Slices open = slices;  // The element is somewhere in these parts of the slices.
  std::vector<size_t> places(slices.size());
  for (;;) {
    const auto widest =
        std::ranges::max_element(open, {}, [](const Slice& s) { return s.end - s.begin; });
    if (widest->end - widest->begin < 2) break;
    const size_t middle = widest->begin + (widest->end - widest->begin) / 2;
    const std::string_view pivot = widest->run->key(middle);
    uint64_t below = 0;
    for (size_t i = 0; i < open.size(); ++i) {
      places[i] = &open[i] == &*widest ? middle : open[i].lower_bound(pivot);
      below += open[i].sum_before(places[i]);
    }
    const bool is_behind = below <= rank;
    if (is_behind) rank -= below;
    for (size_t i = 0; i < open.size(); ++i) (is_behind ? open[i].begin : open[i].end) = places[i];
  }
  for (size_t i = 0; i < slices.size(); ++i) slices[i].begin = open[i].begin;
  return rank;
}

// Takes the lowest key off the slices, and returns its newest entry.
std::optional<Entry> take_lowest(Slices& slices) {
  std::erase_if(slices, [](const Slice& slice) { return slice.begin == slice.end; });
  if (slices.empty()) return std::nullopt;
  size_t lowest = 0;
  std::string_view key = slices[0].run->key(slices[0].begin);
  bool is_shadowing = false;
  for (size_t i = 1; i < slices.size(); ++i) {
    const std::string_view other = slices[i].run->key(slices[i].begin);
    const int order = other.compare(key);
    if (order <= 0) is_shadowing = order == 0;
    if (order < 0) std::tie(lowest, key) = std::pair(i, other);
  }
  for (size_t i = lowest + 1; is_shadowing && i < slices.size(); ++i) {
    if (slices[i].run->key(slices[i].begin) == key) ++slices[i].begin;
  }
  return (*slices[lowest].run)[slices[lowest].begin++];
}

std::optional<Entry> entry_in(const SortedRun& run, std::string_view key) {
  const size_t at = run.lower_bound(key);
  if (at == run.size() || run.key(at) != key) return std::nullopt;
  return run[at];
}

std::optional<std::string_view> value_of(const Entry& entry) {
  return entry.count == kErases ? std::nullopt : std::optional(entry.value);
}

Layers layer_above(Layers below, std::string bytes) {
  const size_t total_bytes = bytes.size() + (below != nullptr ? below->total_bytes : 0);
  return std::make_shared<const Layer>(std::move(below), std::move(bytes), total_bytes);
}

}  // namespace

// RangeReader serves one call of range() or visit(). Its ranks count within a subtree, including
// the changes that are pending above that subtree.
class OrderedMap::RangeReader {
 public:
  RangeReader(OrderedMap& map, uint64_t& bytes_left, const Visitor* visitor = nullptr,
              bool is_reversed = false)
      : map_(map), bytes_left_(bytes_left), visitor_(visitor), is_reversed_(is_reversed) {}

  // Returns false if there is a fault, or nothing to read.
  bool read_all(size_t begin, size_t end) {
    assert(begin <= end && end <= map_.size());
    if (begin == end || !map_.knows_ranks_) return false;
    left_ = end - begin;
    Slices layers;
    for (const SortedRun& run : map_.runs_) layers.push_back({&run, 0, run.size()});
    read(map_.root_.node, std::move(layers), begin, end, false);
    if (!is_complete_ || map_.reads_too_much_) return false;
    map_.is_damaged_ |= left_ != 0;
    return !map_.is_damaged_;
  }

  std::vector<Entry> found;  // With a visitor, this has only the elements of one leaf.

 private:
  struct Part {
    size_t child;
    Slices slices;
    uint64_t begin;
    uint64_t end;
    bool is_whole;
  };

  void read(const Node& node, Slices slices, uint64_t begin, uint64_t end, bool is_paid) {
    slices.push_back({&node.entries, 0, node.entries.size()});
    if (node.height == 0) return read_leaf(std::move(slices), begin, end);
    std::vector<Part> parts = parts_of(node, std::move(slices), begin, end);
    for (Part& part : parts) {
      if (!is_paid && part.is_whole) pay(node, part.child);
    }
    if (is_reversed_) std::ranges::reverse(parts);
    for (Part& part : parts) {
      if (map_.reads_too_much_ || map_.is_damaged_) return;
      if (const std::optional<Node> child = map_.child(node, part.child)) {
        read(*child, std::move(part.slices), part.begin, part.end, is_paid || part.is_whole);
      } else {
        is_complete_ = false;
      }
    }
  }

  // Returns the children that have elements of the range.
  static std::vector<Part> parts_of(const Node& node, Slices rest, uint64_t begin, uint64_t end) {
    const SortedRun& children = node.children;
    size_t first = 0;
    uint64_t before = 0;
    for (size_t behind = children.size(); behind - first > 1;) {
      const size_t middle = first + (behind - first) / 2;
      uint64_t below = children.sum(middle);
      for (const Slice& slice : rest)
        below += slice.sum_before(slice.lower_bound(children.key(middle)));
      (below <= begin ? first : behind) = middle;
      if (below <= begin) before = below;
    }
    for (Slice& slice : rest) {
      if (first > 0) slice.begin = slice.lower_bound(children.key(first));
    }
    std::vector<Part> parts;
    for (size_t i = first; i < children.size() && before < end; ++i) {
      Slices slices;
      slices.reserve(rest.size() + 1);
      uint64_t count = children.sum(i + 1) - children.sum(i);
      for (Slice& slice : rest) {
        const size_t cut =
            i + 1 < children.size() ? slice.lower_bound(children.key(i + 1)) : slice.end;
        count += slice.sum_before(cut);
        if (cut > slice.begin) slices.push_back({slice.run, slice.begin, cut});
        slice.begin = cut;
      }
      const uint64_t from = std::max(begin, before) - before;
      const uint64_t to = std::min(end - before, count);
      if (from < to) parts.push_back({i, std::move(slices), from, to, to - from == count});
      before += count;
    }
    return parts;
  }

  void pay(const Node& node, size_t child) {
    const uint64_t bytes = ChildLink::parse(node.children[child].value, map_.is_damaged_).bytes;
    map_.reads_too_much_ |= bytes > bytes_left_;
    bytes_left_ -= std::min(bytes, bytes_left_);
  }

  void read_leaf(Slices slices, uint64_t begin, uint64_t end) {
    constexpr uint64_t kReservedMax = 1 << 21;  // A damaged count must not claim all memory.
    // A layer can have any number of erasures in a row, so after so many the rest is skipped by a
    // search.
    constexpr size_t kPassedErasuresMax = 32;
    if (!is_complete_) return;
    if (visitor_ == nullptr && found.empty()) found.reserve(std::min(left_, kReservedMax));
    uint64_t skipped = skip_towards(slices, begin);
    size_t erasures = 0;
    for (uint64_t wanted = end - begin; wanted > 0;) {
      const std::optional<Entry> entry = take_lowest(slices);
      if (!entry) {
        map_.is_damaged_ = true;
        return;
      }
      if (entry->count == kErases) {
        if (++erasures % kPassedErasuresMax == 0) skipped = skip_towards(slices, skipped);
        continue;
      }
      erasures = 0;
      if (skipped == 0) found.push_back({entry->key, entry->value});
      --(skipped > 0 ? skipped : wanted);
    }
    left_ -= end - begin;
    if (visitor_ == nullptr) return;
    if (is_reversed_) std::ranges::reverse(found);
    for (const Entry& entry : found) (*visitor_)(entry);
    found.clear();
  }

  OrderedMap& map_;
  uint64_t& bytes_left_;
  const Visitor* const visitor_;
  const bool is_reversed_;
  uint64_t left_ = 0;  // So many elements are still to be read.
  bool is_complete_ = true;
};

// Beside its key and value, an element has a slot of up to 8 bytes, and a length of up to 4.
RootWriter::RootWriter(size_t elements, size_t bytes, const TreeLimits& limits)
    : header_{.page_bytes = static_cast<uint32_t>(limits.page_bytes),
              .buffer_bytes = static_cast<uint32_t>(limits.buffer_bytes)},
      run_(elements, bytes + 12 * elements + 2 * sizeof(RootHeader)) {}

void RootWriter::add(std::string_view key, std::string_view value) {
  header_.key_bytes += key.size();
  header_.value_bytes += value.size();
  run_.add({key, value});
}

std::string RootWriter::take() {
  std::string head = begin_root(header_, {});
  append_varint(head, 0);  // A root without pages has the height 0.
  return run_.take_behind(std::move(head));
}

std::string fresh_root(std::span<const Entry> elements, const TreeLimits& limits) {
  size_t bytes = 0;
  for (const Entry& element : elements) bytes += element.key.size() + element.value.size();
  RootWriter root(elements.size(), bytes, limits);
  for (const Entry& element : elements) root.add(element.key, element.value);
  return root.take();
}

Status walk(std::string_view key, std::string_view root, PageSource& pages, bool first_half,
            const std::function<Status(std::span<const Entry>)>& take) {
  using Fault = OrderedMap::Fault;
  constexpr size_t kBatchElementsMax = 1024;
  constexpr uint64_t kBatchBytesMax = 4 << 20;
  for (size_t begin = 0, count = kBatchElementsMax;;) {
    OrderedMap map(key, root, &pages);
    const size_t size = first_half ? map.size() / 2 : map.names();
    uint64_t bytes_left = count > 1 ? kBatchBytesMax : UINT64_MAX;
    const auto entries = map.range(begin, std::min(begin + count, size), bytes_left);
    if (map.fault() == Fault::kReadsTooMuch && count > 1) {
      count /= 2;
      continue;
    }
    if (map.fault() == Fault::kLacksPages)
      return {StatusCode::kCorruption, "a page of the collection is missing"};
    if (entries.empty()) return {StatusCode::kCorruption, kDamagedWords};
    begin += entries.size();
    if (Status status = take(entries); !status.ok() || begin == size) return status;
    count = std::min(2 * count, kBatchElementsMax);
  }
}

OrderedMap::OrderedMap(std::string_view key, std::string_view root, PageSource* pages,
                       Layers layers)
    : key_(key), pages_(pages), layers_(std::move(layers)), root_bytes_(root) {
  for (const Layer* layer = layers_.get(); layer != nullptr; layer = layer->below.get()) {
    root_bytes_ = layer->bytes;
    if (layer->below != nullptr) size_ += runs_.emplace_back(layer->bytes, is_damaged_).sum();
  }
  root_ = Root::parse(root_bytes_, is_damaged_);
  size_ += root_.node.count();
  if (layers_ != nullptr) root_.header = header_in(root);
  changed_header_ = root_.header;
}

OrderedMap::Fault OrderedMap::fault() const {
  if (is_damaged_) return Fault::kDamaged;
  if (reads_too_much_) return Fault::kReadsTooMuch;
  return lacks_pages_ ? Fault::kLacksPages : Fault::kNone;
}

uint64_t OrderedMap::page_bytes() {
  uint64_t bytes = 0;
  for (size_t i = 0; i < root_.node.children.size(); ++i)
    bytes += ChildLink::parse(root_.node.children[i].value, is_damaged_).bytes;
  return bytes;
}

std::optional<Node> OrderedMap::child(const Node& parent, size_t i) {
  const ChildLink link = ChildLink::parse(parent.children[i].value, is_damaged_);
  if (is_damaged_) return std::nullopt;
  const PageId id{root_.header.generation, link.number, link.checksum};
  const auto page = pages_ != nullptr ? pages_->find(key_, id) : std::nullopt;
  if (page) return Node::parse(*page, parent.height - 1, is_damaged_);
  lacks_pages_ = true;
  return std::nullopt;
}

std::optional<std::string_view> OrderedMap::find(std::string_view key) {
  for (const SortedRun& run : runs_) {
    if (const std::optional<Entry> change = entry_in(run, key)) return value_of(*change);
  }
  for (std::optional<Node> node = root_.node; node; node = child(*node, node->child_for(key))) {
    if (const std::optional<Entry> entry = entry_in(node->entries, key)) return value_of(*entry);
    if (node->height == 0) break;
  }
  return std::nullopt;
}

size_t OrderedMap::rank(std::string_view key) {
  uint64_t below = 0;
  for (const SortedRun& run : runs_) below += run.sum(run.lower_bound(key));
  for (std::optional<Node> node = root_.node; node;) {
    below += node->entries.sum(node->entries.lower_bound(key));
    if (node->height == 0) {
      is_damaged_ |= below > size();
      return is_damaged_ ? 0 : below;
    }
    const size_t i = node->child_for(key);
    below += node->children.sum(i);
    node = child(*node, i);
  }
  knows_ranks_ = false;
  return 0;
}

std::vector<Entry> OrderedMap::range(size_t begin, size_t end, uint64_t& bytes_left) {
  RangeReader reader(*this, bytes_left);
  if (!reader.read_all(begin, end)) return {};
  return std::move(reader.found);
}

void OrderedMap::visit(size_t begin, size_t end, bool is_reversed, uint64_t& bytes_left,
                       const Visitor& visitor) {
  RangeReader(*this, bytes_left, &visitor, is_reversed).read_all(begin, end);
}

void OrderedMap::insert(std::string_view key, std::string_view value) {
  note(key, 0, value, kInserts);
}

void OrderedMap::replace(std::string_view key, std::string_view old_value, std::string_view value) {
  note(key, old_value.size(), value, kReplaces);
}

void OrderedMap::erase(std::string_view key, std::string_view old_value) {
  note(key, old_value.size(), {}, kErases);
}

void OrderedMap::erase_of_size(std::string_view key, size_t old_value_bytes) {
  note(key, old_value_bytes, {}, kErases);
}

void OrderedMap::note(std::string_view key, size_t old_value_bytes, std::string_view value,
                      uint64_t count) {
  // A large value that a change displaces adds to the change's weight. So the changes in a buffer
  // keep at most about 16 times its size from being freed.
  constexpr size_t kGarbagePerWeight = 16;
  constexpr size_t kLargeValueBytes = 256;
  const uint64_t displaced =
      height() > 0 && old_value_bytes >= kLargeValueBytes ? old_value_bytes / kGarbagePerWeight : 0;
  changes_.push_back({change_bytes_.size(), key.size(), value.size(), count, displaced});
  change_bytes_.append(key).append(value);
  added_ += count;
  changed_header_.key_bytes += count * key.size();
  changed_header_.value_bytes += value.size() - old_value_bytes;
  changed_header_.displaced += displaced;
}

std::vector<Entry> OrderedMap::sorted_changes(size_t layers) const {
  const std::string_view bytes = change_bytes_;
  std::vector<Entry> sorted;
  sorted.reserve(changes_.size());
  for (const Change& change : changes_) {
    sorted.push_back({bytes.substr(change.offset, change.key_size),
                      bytes.substr(change.offset + change.key_size, change.value_size),
                      change.count, change.displaced});
  }
  // Large numbers of changes mostly come in order, so only the unsorted rest is sorted.
  const auto rest = std::ranges::is_sorted_until(sorted, {}, &Entry::key);
  std::ranges::stable_sort(rest, sorted.end(), {}, &Entry::key);
  std::ranges::inplace_merge(sorted, rest, {}, &Entry::key);
  for (const SortedRun& run : std::span(runs_).first(layers)) {
    std::vector<Entry> both(run.size() + sorted.size());
    std::ranges::merge(run.entries(0, run.size()), sorted, both.begin(), {}, &Entry::key,
                       &Entry::key);
    sorted = std::move(both);
  }
  return sorted;
}

std::string OrderedMap::merged(std::string head, const SortedRun& older, size_t layers) const {
  const std::vector<Entry> changes = sorted_changes(layers);
  const size_t count = older.size() + changes.size();
  // The estimate allows for the slots of `older` getting wider, and for the `displaced` of each
  // change.
  size_t bytes = head.size() + kFrameBytes + older.bytes() + changed_bytes() + 4 * count;
  for (const SortedRun& run : std::span(runs_).first(layers)) bytes += run.bytes();
  RunWriter writer(count, bytes);
  size_t copied = 0;
  for (auto change = changes.begin(); change != changes.end();) {
    const std::string_view key = change->key;
    const size_t place = older.lower_bound(key, copied, older.size());
    writer.add(older, copied, place);
    copied = place;
    std::optional<Entry> entry;
    if (place < older.size() && older.key(place) == key) entry = older[copied++];
    for (; change != changes.end() && change->key == key; ++change)
      entry = entry ? compose(*entry, *change) : *change;
    if (entry) writer.add(*entry);
  }
  writer.add(older, copied, older.size());
  return writer.take_behind(std::move(head));
}

std::string OrderedMap::changed_root() {
  std::string head = begin_root(changed_header_, root_.free_numbers);
  head.append(root_.node.head);
  return merged(std::move(head), root_.node.entries, runs_.size());
}

LayeredRoot OrderedMap::changed_layers() {
  constexpr size_t kRatio = 8;
  // A layer above this size is merged only with one of its own size. Each merge frees a block that
  // is too small for the next merge, and the allocator keeps such blocks for a while.
  constexpr size_t kLargeLayerBytes = 16 << 20;
  size_t bytes = changed_bytes();
  const auto absorbs = [&](size_t older) {
    return older <=
           root_.header.buffer_bytes + std::min(kRatio * bytes, std::max(bytes, kLargeLayerBytes));
  };
  size_t count = 0;  // The new layer replaces so many layers.
  Layers below = layers_;
  for (; count < runs_.size() && absorbs(runs_[count].bytes()); below = below->below)
    bytes += runs_[count++].bytes();
  if (count == runs_.size() && absorbs(root_.node.entries.bytes())) return {changed_root()};
  if (below == nullptr) below = layer_above(nullptr, std::string(root_bytes_));
  std::string run = count > 0 ? merged({}, runs_[count - 1], count - 1) : merged({}, {}, 0);
  return {begin_root(changed_header_, {}), layer_above(std::move(below), std::move(run))};
}

}  // namespace torc::storage::tree
