#include "daemon/node/values/types/stored_collection.h"

#include <algorithm>
#include <string>
#include <utility>

#include "storage/types/field_lifetimes.h"

namespace torc::node::commands {

namespace tree = storage::tree;

StoredCollection::StoredCollection(Call& call, size_t word, ValueType type)
    : call_(call), word_(word), type_(type), bytes_(call.value(word, type)) {
  if (!storage::is_root(bytes_)) {
    size_ = storage::count_elements(bytes_) / (type == ValueType::kHash ? 2 : 1);
    return;
  }
  const Key& key = call.key(word);
  map_.emplace(key.key_of_pages(), bytes_, call.keyspace.pages, key.state.layers);
  size_ = map_->names() / (type == ValueType::kSortedSet ? 2 : 1) - map_->lifetimes().ended;
  report_fault();
}

void StoredCollection::expect_reply(Range range, bool are_whole) {
  constexpr uint64_t kFrameBytesMin = 6;
  if (!map_ || range.size() == 0) return;
  // The count is capped at a number that fits no reply, but is small enough that nothing overflows.
  const uint64_t count = std::min<uint64_t>(range.size(), kListingBytesMax);
  const uint64_t content =
      tree::content_bytes(type_, map_->size(), map_->key_bytes(), map_->value_bytes());
  const uint64_t framing = type_ == ValueType::kSortedSet ? 32 : type_ == ValueType::kHash ? 16 : 8;
  const bool is_content = range == all() && are_whole && map_->lifetimes().count == 0;
  call_.expect_listing(count * kFrameBytesMin + (is_content ? content : 0),
                       count * (content / size_ + 1 + framing));
}

uint64_t StoredCollection::stored_bytes(Call& call, size_t word) {
  const KeyState& state = call.key(word).state;
  if (!storage::is_collection(state.type) || !storage::is_root(*state.value))
    return state.value->size();
  return root_bytes_of(state) + StoredCollection(call, word, state.type).map_->page_bytes();
}

void StoredCollection::check_element(std::string_view name, std::string_view value) {
  const auto check = [&](const char* what, size_t bytes, size_t bytes_max) {
    if (bytes <= bytes_max) return;
    call_.fail(std::string("TOOBIG ") + what + " has " + std::to_string(bytes) +
               " bytes, at most " + std::to_string(bytes_max));
  };
  check("a field or member", name.size(), storage::kNameBytesMax);
  check("an element", name.size() + value.size(), storage::kElementBytesMax);
}

Elements& StoredCollection::flat(size_t count) {
  if (flat_.size() >= std::min(count, storage::count_elements(bytes_)) && !flat_.empty())
    return flat_;
  if (bytes_.empty() || call_.failed()) return flat_;
  auto elements = storage::decode_collection(bytes_, count);
  if (elements && (type_ != ValueType::kHash || elements->size() % 2 == 0)) {
    flat_ = *std::move(elements);
  } else {
    call_.fail(kDamagedCollection);
  }
  call_.keyspace.work += 2 * flat_.size();
  call_.limit_work();
  return flat_;
}

std::span<const std::string_view> StoredCollection::flat(Range range) {
  const std::span<const std::string_view> elements = flat(range.end);
  if (elements.size() < range.end) return {};
  return elements.subspan(range.begin, range.size());
}

void StoredCollection::report(tree::OrderedMap::Fault fault) {
  switch (fault) {
    case tree::OrderedMap::Fault::kNone:
      return;
    case tree::OrderedMap::Fault::kLacksPages:
      return call_.lack_pages();
    case tree::OrderedMap::Fault::kDamaged:
      return call_.fail(kDamagedCollection);
    case tree::OrderedMap::Fault::kReadsTooMuch:
      if (call_.keyspace.is_hurried) return call_.cut_short();
      return call_.refuse("TOOBIG the command would go through more than " +
                          std::to_string(kRangeBytesMax >> 20) + " MiB of elements");
  }
}

bool StoredCollection::spend_descent() {
  constexpr uint64_t kWorkPerLevel = 40;
  constexpr uint64_t kWorkPerLayer = 15;
  call_.limit_work();
  return call_.spend(kWorkPerLevel * (map_->height() + 1) + kWorkPerLayer * map_->layers());
}

std::optional<std::string_view> StoredCollection::find_key(std::string_view key) {
  if (!spend_descent()) return std::nullopt;
  const std::optional<std::string_view> value = map_->find(key);
  report_fault();
  return value;
}

size_t StoredCollection::rank_of_key(std::string_view key) {
  if (!spend_descent()) return 0;
  const size_t rank = map_->rank(key);
  report_fault();
  return rank;
}

template <typename Read>
void StoredCollection::read_range(size_t count, const Read& read) {
  constexpr uint64_t kWorkPerEntry = 10;
  call_.keyspace.work += kWorkPerEntry * std::min<uint64_t>(count, kAllWorkMax);
  if (!spend_descent()) return;
  const uint64_t allowed =
      std::min(call_.range_bytes_left,
               call_.keyspace.is_hurried ? kQuickWorkMax * kBytesPerWork : UINT64_MAX);
  uint64_t left = allowed;
  read(left);
  call_.range_bytes_left -= allowed - left;
  call_.keyspace.work += (allowed - left) / kBytesPerWork;
  report_fault();
}

std::span<const tree::Entry> StoredCollection::entries(Range ranks) {
  if (ranks.size() == 0 || !map_->knows_ranks()) return {};
  if (ranks == last_ranks_) return last_entries_;
  if (!call_.may_collect(ranks.size())) return {};
  last_ranks_ = ranks;
  last_entries_.clear();
  read_range(ranks.size(),
             [&](uint64_t& left) { last_entries_ = map_->range(ranks.begin, ranks.end, left); });
  return last_entries_;
}

void StoredCollection::visit_entries(Range ranks, const tree::OrderedMap::Visitor& visitor,
                                     bool is_reversed) {
  if (ranks.size() == 0 || !map_->knows_ranks()) return;
  read_range(ranks.size(), [&](uint64_t& left) {
    map_->visit(ranks.begin, ranks.end, is_reversed, left, visitor);
  });
}

std::vector<tree::Entry> StoredCollection::entries_at(std::span<const size_t> places,
                                                      size_t first) {
  std::vector<Entry> found;
  if (places.size() == 1 || prefers_lookups(places.size())) {
    for (const size_t place : places) {
      for (const Entry& entry : entries({first + place, first + place + 1})) found.push_back(entry);
    }
  } else if (!places.empty()) {
    const auto every = entries({first, first + stored_size()});
    for (size_t i = 0; i < places.size() && !every.empty(); ++i) found.push_back(every[places[i]]);
  }
  return found;
}

// The cursor is the lowest hash that is still to come, so a step ends between two hashes.
StoredCollection::ScanStep StoredCollection::scan_names(const ScanOptions& options) {
  const size_t names = stored_size();
  const auto rank_of_hash = [&](uint64_t hash) {
    if (hash >= tree::kNameHashEnd) return names;
    return hash == 0 ? 0 : std::min(rank_of_key(tree::name_key_from(type_, hash)), names);
  };
  const size_t begin = rank_of_hash(options.cursor);
  const auto first = entries({begin, begin + std::min(options.count, names - begin)});
  if (first.empty()) return {};
  const uint64_t next = tree::hash_in(type_, first.back().key) + 1;
  const size_t end = std::max(rank_of_hash(next), begin + first.size());
  return {entries({begin, end}), end == names ? 0 : next};
}

bool StoredCollection::prefers_rebuild(size_t removed) const {
  const uint64_t bytes_each = (map_->key_bytes() + map_->value_bytes()) / size_ + 1;
  const auto fit = [&](size_t count, uint64_t bytes_max) {
    return count <= kCollectedElementsMax && count * bytes_each <= bytes_max;
  };
  const size_t kept = size_ - removed;
  return kept < removed && (fit(kept, kMadeBytesMax) || !fit(removed, kRangeBytesMax));
}

void StoredCollection::begin_anew(std::string root) {
  own_root_ = std::move(root);
  map_.emplace(std::string_view(), own_root_, nullptr);
}

bool StoredCollection::may_change(uint64_t bytes) {
  constexpr int64_t kGrowthBytesMax = 256 << 20;
  const auto changed = static_cast<int64_t>(map_->changed_bytes() + bytes);
  if (call_.keyspace.root_growth_bytes + changed > kGrowthBytesMax) {
    call_.refuse("TOOBIG the changes to collections would have more than " +
                 std::to_string(kGrowthBytesMax >> 20) + " MiB: make fewer at once");
  }
  return !call_.failed();
}

void StoredCollection::store_changes() {
  if (call_.is_void() || !may_change(0)) return;
  const tree::Lifetimes& left = map_->changed_lifetimes();
  if (map_->changed_size() == 2 * left.count + left.ended) return call_.put(word_, {});
  Key& key = call_.key(word_);
  // Most requests change a collection once, and have no use for layers.
  tree::LayeredRoot changed = key.is_written && own_root_.empty()
                                  ? map_->changed_layers()
                                  : tree::LayeredRoot{map_->changed_root()};
  report_fault();
  if (left.count != 0)
    report(storage::find_last_expiry(key.key_of_pages(), changed, call_.keyspace.pages));
  KeyState state{std::move(changed.root), key.state.expires_at_ms, type_,
                 std::move(changed.layers)};
  if (key.key_of_pages() != key.name) call_.check_copy(state);
  if (call_.is_void()) return;
  if (state.layers != nullptr) call_.keyspace.work += state.layers->bytes.size() / kBytesPerWork;
  call_.keyspace.root_growth_bytes +=
      static_cast<int64_t>(root_bytes_of(state) - root_bytes_of(key.state));
  call_.put(key, std::move(state));
}

}  // namespace torc::node::commands
