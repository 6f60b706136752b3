#include "daemon/node/values/types/stream.h"

#include <algorithm>
#include <ranges>

namespace torc::node::commands {

namespace stream_keys = storage::stream_keys;
using storage::FixedReader;
using storage::stream_value;

namespace {

constexpr uint64_t kWorkPerChange = 40;

}  // namespace

Stream::Stream(Call& call, size_t word) : StoredCollection(call, word, ValueType::kStream) {
  if (!map_) {
    if (exists()) call.fail(kDamagedCollection);
    begin_anew(storage::tree::fresh_root({}, call.keyspace.limits));
    return;
  }
  const auto value = find_key(stream_keys::head());
  FixedReader reader(value.value_or(""));
  head = reader.take<storage::StreamHead>();
  if (!call.is_void() && (!reader.is_sound() || head.length >= size())) {
    head = {};
    call.fail(kDamagedCollection);
  }
}

// ---- The map

std::optional<std::string_view> Stream::get(const std::string& key) {
  const auto changed = changes_.find(key);
  if (changed == changes_.end()) return find_key(key);
  return changed->second.after;
}

void Stream::set(std::string key, std::optional<std::string> value) {
  const auto before = changes_.contains(key) ? std::nullopt : find_key(key);
  note(std::move(key), before, std::move(value));
}

void Stream::note(std::string key, std::optional<std::string_view> before,
                  std::optional<std::string> value) {
  changed_bytes_ += key.size() + (value ? value->size() : 0);
  if (!may_change(changed_bytes_) || !call_.spend(kWorkPerChange)) return;
  changes_.try_emplace(std::move(key), Change{before, {}}).first->second.after = std::move(value);
}

Range Stream::ranks_between(std::string_view begin, std::string_view end) {
  const size_t first = rank_of_key(begin);
  return {first, std::max(first, rank_of_key(end))};
}

Range Stream::ranks_under(const std::string& prefix) {
  return ranks_between(prefix, stream_keys::behind(prefix));
}

// Where the names have few keys each, one pass is cheaper than two descents for each name.
Stream::Counter Stream::count_by_name(const std::string& prefix, size_t names) {
  constexpr size_t kKeysPerNameMax = 8;
  const Range ranks = ranks_under(prefix);
  if (ranks.size() > kKeysPerNameMax * names) {
    return [this, prefix](std::string_view name) {
      return ranks_under(stream_keys::with_name(prefix, name)).size();
    };
  }
  using Count = std::pair<std::string_view, size_t>;
  std::vector<Count> counts;  // The counts are sorted by the name's length, and then by its bytes.
  visit_entries(ranks, [&](const Entry& element) {
    const std::string_view name = stream_keys::name_in(element.key, prefix.size());
    if (counts.empty() || counts.back().first != name) counts.emplace_back(name, 0);
    ++counts.back().second;
  });
  return [counts = std::move(counts)](std::string_view name) {
    const auto at = std::ranges::lower_bound(counts, name, storage::precedes_in_set, &Count::first);
    return at != counts.end() && at->first == name ? at->second : 0;
  };
}

// Where few other keys lie between the ids, one pass is cheaper than a descent for each.
std::vector<std::optional<std::string_view>> Stream::values_at(
    std::span<const StreamId> ids, const std::function<std::string(StreamId)>& key_of) {
  constexpr size_t kIdsMin = 16;
  constexpr size_t kKeysPerIdMax = 4;
  std::vector<std::optional<std::string_view>> values(ids.size());
  const Range ranks = ids.size() < kIdsMin ? Range{0, SIZE_MAX}
                                           : ranks_between(key_of(ids.front()),
                                                           stream_keys::behind(key_of(ids.back())));
  if (ranks.size() > kKeysPerIdMax * ids.size()) {
    for (size_t i = 0; i < ids.size(); ++i) values[i] = find_key(key_of(ids[i]));
    return values;
  }
  size_t next = 0;
  visit_entries(ranks, [&](const Entry& element) {
    const StreamId id = stream_keys::id_in(element.key);
    while (next < ids.size() && ids[next] < id) ++next;
    if (next < ids.size() && ids[next] == id) values[next] = element.value;
  });
  return values;
}

void Stream::check_name(std::string_view name) {
  if (name.size() <= kNameBytesMax) return;
  call_.fail("TOOBIG the name of a group or consumer has at most " + std::to_string(kNameBytesMax) +
             " bytes");
}

void Stream::remove_dropped() {
  size_t count = 0;
  for (const Range& range : dropped_) count += range.size();
  if (count == 0) return;
  if (!prefers_rebuild(count)) {
    for (const Range& range : dropped_) {
      for (const Entry& element : entries(range)) map_->erase(element.key, element.value);
    }
    return;
  }
  std::vector<Entry> kept;
  size_t begin = 0;
  dropped_.push_back({size(), size()});
  for (const Range& range : dropped_) {
    const auto between = entries({std::min(begin, range.begin), range.begin});
    kept.insert(kept.end(), between.begin(), between.end());
    begin = range.end;
  }
  if (call_.is_void()) return;
  begin_anew(storage::tree::fresh_root(kept, call_.keyspace.limits));
}

void Stream::store() {
  set(stream_keys::head(), stream_value(head));
  std::erase_if(changes_, [](const auto& one) { return one.second.before == one.second.after; });
  if (changes_.empty() && map_->changed_bytes() == 0) return;
  remove_dropped();
  if (call_.is_void()) return;
  for (const auto& [key, change] : changes_) {
    if (!change.before) {
      map_->insert(key, *change.after);
    } else if (change.after) {
      map_->replace(key, *change.before, *change.after);
    } else {
      map_->erase(key, *change.before);
    }
  }
  store_changes();
}

// ---- Entries

void Stream::expect_entries(size_t count) {
  constexpr uint64_t kShownBytesMin = 24;
  constexpr uint64_t kFrameBytes = 48;  // This allows for a present-day id and one field.
  const uint64_t bytes_each = map_->value_bytes() / std::max<size_t>(size(), 1);
  call_.expect_listing(count * kShownBytesMin, count * (bytes_each + kFrameBytes));
}

Range Stream::places_of(IdRange ids) {
  if (ids.first > ids.last) return {};
  const size_t begin = ids.first == StreamId() ? 0 : rank_of_key(stream_keys::entry(ids.first));
  const size_t end = ids.last == StreamId::highest()
                         ? head.length
                         : rank_of_key(stream_keys::behind(stream_keys::entry(ids.last)));
  return {begin, std::max(begin, end)};
}

Range Stream::places_behind(StreamId id) {
  return id >= head.last_id ? Range() : places_of({*id.next()});
}

std::vector<StreamEntry> Stream::entries_in(Range places) {
  std::vector<StreamEntry> found;
  for (const Entry& element : entries(places))
    found.push_back({stream_keys::id_in(element.key), element.value});
  return found;
}

std::optional<StreamEntry> Stream::find_entry(StreamId id) {
  const auto fields = get(stream_keys::entry(id));
  if (!fields) return std::nullopt;
  return StreamEntry{id, *fields};
}

std::vector<std::optional<std::string_view>> Stream::fields_of(std::span<const StreamId> ids) {
  return values_at(ids, stream_keys::entry);
}

StreamId Stream::first_id() {
  if (!first_id_) {
    const auto first = entries_in(first_of({0, head.length}, 1));
    first_id_ = first.empty() ? StreamId() : first.front().id;
  }
  return *first_id_;
}

void Stream::append(StreamId id, const Elements& fields) {
  CollectionWriter list;
  list.add(fields);
  std::string value = list.take();
  check_element({}, value);
  note(stream_keys::entry(id), std::nullopt, std::move(value));
  ++head.length;
}

bool Stream::erase_entry(StreamId id) {
  if (!find_entry(id)) return false;
  set(stream_keys::entry(id), std::nullopt);
  --head.length;
  head.max_deleted_id = std::max(head.max_deleted_id, id);
  return true;
}

void Stream::drop_oldest(size_t count) {
  dropped_.push_back({0, count});
  head.length -= count;
}

// ---- Groups

std::optional<StreamGroup> Stream::find_group(std::string_view name) {
  const auto value = get(stream_keys::groups().append(name));
  if (!value) return std::nullopt;
  return FixedReader(*value).take<StreamGroup>();
}

size_t Stream::count_groups() {
  return ranks_under(stream_keys::groups()).size();
}

std::vector<std::pair<std::string_view, StreamGroup>> Stream::groups() {
  const std::string prefix = stream_keys::groups();
  std::vector<std::pair<std::string_view, StreamGroup>> found;
  for (const Entry& element : entries(ranks_under(prefix))) {
    found.emplace_back(element.key.substr(std::min(prefix.size(), element.key.size())),
                       FixedReader(element.value).take<StreamGroup>());
  }
  return found;
}

void Stream::set_group(std::string_view name, const StreamGroup& group) {
  check_name(name);
  set(stream_keys::groups().append(name), stream_value(group));
}

void Stream::destroy_group(std::string_view name) {
  set(stream_keys::groups().append(name), std::nullopt);
  dropped_ = {ranks_under(stream_keys::consumers(name)), ranks_under(stream_keys::pending(name)),
              ranks_under(stream_keys::owned(name))};
}

// Returns true if XDEL may have removed this entry or a later one.
bool Stream::has_gaps_from(StreamId id) {
  const StreamId deleted = head.max_deleted_id;
  return head.length > 0 && deleted != StreamId() && id <= deleted;
}

// Returns how many entries were ever added up to this id. That is known only at the two ends of the
// stream.
int64_t Stream::entries_up_to(StreamId id) {
  const auto added = static_cast<int64_t>(head.entries_added);
  if (added == 0 || id == head.last_id || (head.length == 0 && id < head.last_id)) return added;
  if (id > head.last_id || id > first_id() || has_gaps_from(first_id()) ||
      (id != StreamId() && id < head.max_deleted_id))
    return StreamGroup::kUnknown;
  return static_cast<int64_t>(head.entries_added - head.length + (id == first_id() ? 1 : 0));
}

void Stream::advance(StreamGroup& group, StreamId id) {
  if (group.entries_read != StreamGroup::kUnknown && group.last_id >= first_id() &&
      !has_gaps_from(group.last_id)) {
    group.entries_read = static_cast<int64_t>(static_cast<uint64_t>(group.entries_read) + 1);
  } else if (head.entries_added > 0) {
    group.entries_read = entries_up_to(id);
  }
  group.last_id = id;
}

std::optional<int64_t> Stream::lag_of(const StreamGroup& group) {
  if (head.entries_added == 0) return 0;
  const bool is_counted =
      group.entries_read != StreamGroup::kUnknown && !has_gaps_from(group.last_id);
  const int64_t read = is_counted ? group.entries_read : entries_up_to(group.last_id);
  if (read == StreamGroup::kUnknown) return std::nullopt;
  return static_cast<int64_t>(head.entries_added - static_cast<uint64_t>(read));
}

// ---- Consumers

bool Stream::has_consumer(std::string_view group, std::string_view name) {
  return get(stream_keys::consumers(group).append(name)).has_value();
}

bool Stream::add_consumer(std::string_view group, std::string_view name) {
  if (has_consumer(group, name)) return false;
  touch_consumer(group, name);
  return true;
}

std::vector<std::pair<std::string_view, uint64_t>> Stream::consumers(std::string_view group) {
  const std::string prefix = stream_keys::consumers(group);
  std::vector<std::pair<std::string_view, uint64_t>> found;
  for (const Entry& element : entries(ranks_under(prefix))) {
    found.emplace_back(element.key.substr(std::min(prefix.size(), element.key.size())),
                       FixedReader(element.value).take<uint64_t>());
  }
  return found;
}

void Stream::touch_consumer(std::string_view group, std::string_view name) {
  set_consumer(group, name, call_.now_ms());
}

void Stream::set_consumer(std::string_view group, std::string_view name, uint64_t seen_ms) {
  check_name(name);
  set(stream_keys::consumers(group).append(name), stream_value(seen_ms));
}

size_t Stream::erase_consumer(std::string_view group, std::string_view name) {
  set(stream_keys::consumers(group).append(name), std::nullopt);
  const Range ranks = pending_ranks({group, name});
  if (!call_.spend(kWorkPerChange * ranks.size())) return 0;
  const auto owned = entries(ranks);
  const std::string prefix = stream_keys::pending(group);
  const size_t value_bytes = PendingEntry{.consumer = name}.encode().size();
  for (const Entry& element : owned)
    map_->erase_of_size(stream_keys::with_id(prefix, stream_keys::id_in(element.key)), value_bytes);
  for (const Entry& element : owned) map_->erase(element.key, element.value);
  return ranks.size();
}

// ---- Pending entries

Range Stream::pending_ranks(const Holder& holder, IdRange ids) {
  const std::string prefix = holder.consumer ? stream_keys::owned(holder.group, *holder.consumer)
                                             : stream_keys::pending(holder.group);
  return ranks_between(stream_keys::with_id(prefix, ids.first),
                       stream_keys::behind(stream_keys::with_id(prefix, ids.last)));
}

std::vector<std::pair<StreamId, PendingEntry>> Stream::pending_in(const Holder& holder,
                                                                  Range ranks) {
  std::vector<std::pair<StreamId, PendingEntry>> found;
  for (const Entry& element : entries(ranks))
    found.emplace_back(stream_keys::id_in(element.key), PendingEntry::of(element.value));
  if (!holder.consumer) return found;
  const std::string prefix = stream_keys::pending(holder.group);
  const auto values = values_at(found | std::views::keys | std::ranges::to<std::vector>(),
                                [&](StreamId id) { return stream_keys::with_id(prefix, id); });
  for (size_t i = 0; i < found.size(); ++i)
    found[i].second = PendingEntry::of(values[i].value_or(""));
  return found;
}

std::optional<PendingEntry> Stream::find_pending(std::string_view group, StreamId id) {
  const auto value = get(stream_keys::with_id(stream_keys::pending(group), id));
  if (!value) return std::nullopt;
  return PendingEntry::of(*value);
}

void Stream::set_pending(std::string_view group, StreamId id, const PendingEntry& pending) {
  // Both strings are made first, since the consumer's name may be a view into the entry that is
  // replaced.
  std::string value = pending.encode();
  std::string owned = stream_keys::with_id(stream_keys::owned(group, pending.consumer), id);
  erase_pending(group, id);
  note(stream_keys::with_id(stream_keys::pending(group), id), std::nullopt, std::move(value));
  note(std::move(owned), std::nullopt, "");
}

bool Stream::erase_pending(std::string_view group, StreamId id) {
  std::string key = stream_keys::with_id(stream_keys::pending(group), id);
  const auto value = get(key);
  if (!value) return false;
  note(stream_keys::with_id(stream_keys::owned(group, PendingEntry::of(*value).consumer), id), "",
       std::nullopt);
  note(std::move(key), value, std::nullopt);
  return true;
}

void Stream::deliver(std::string_view group, std::string_view consumer,
                     std::span<const StreamEntry> delivered) {
  const std::string pending = stream_keys::pending(group);
  const std::string owned = stream_keys::owned(group, consumer);
  const std::string value = PendingEntry{call_.now_ms(), 1, consumer}.encode();
  const size_t bytes_each = pending.size() + owned.size() + value.size() +
                            2 * (sizeof(StreamId) + storage::tree::OrderedMap::kFrameBytes);
  if (!may_change(bytes_each * delivered.size()) || !call_.spend(kWorkPerChange * delivered.size()))
    return;
  // After XGROUP SETID, some of the entries may be pending already.
  const IdRange ids{delivered.front().id, delivered.back().id};
  visit_entries(pending_ranks({group}, ids), [&](const Entry& element) {
    const StreamId id = stream_keys::id_in(element.key);
    if (!std::ranges::binary_search(delivered, id, {}, &StreamEntry::id)) return;
    const std::string_view holder = PendingEntry::of(element.value).consumer;
    map_->erase(element.key, element.value);
    map_->erase(stream_keys::with_id(stream_keys::owned(group, holder), id), {});
  });
  for (const StreamEntry& one : delivered)
    map_->insert(stream_keys::with_id(pending, one.id), value);
  for (const StreamEntry& one : delivered) map_->insert(stream_keys::with_id(owned, one.id), {});
}

void Stream::deliver_again(std::string_view group, StreamId id, const PendingEntry& pending) {
  if (!may_change(0) || !call_.spend(kWorkPerChange / 2)) return;
  const std::string value =
      PendingEntry{call_.now_ms(), pending.deliveries + 1, pending.consumer}.encode();
  map_->replace(stream_keys::with_id(stream_keys::pending(group), id), pending.encode(), value);
}

// ---- Counts

Stream::Counter Stream::consumers_by_group(size_t groups) {
  return count_by_name(stream_keys::consumers(), groups);
}

Stream::Counter Stream::pending_by_group(size_t groups) {
  return count_by_name(stream_keys::pending(), groups);
}

Stream::Counter Stream::pending_by_consumer(std::string_view group, size_t consumers) {
  return count_by_name(stream_keys::owned(group), consumers);
}

// ---- Replies

void show_entry(Call& call, const StreamEntry& entry) {
  if (call.failed()) return;
  const std::optional<Elements> words = storage::decode_collection(entry.fields);
  if (!words) return call.fail(kDamagedCollection);
  call.reply.array(2);
  call.show(entry.id.text());
  call.reply.array(words->size());
  for (const std::string_view word : *words) call.show(word);
}

void show_entries(Call& call, const std::vector<StreamEntry>& entries) {
  call.reply.array(entries.size());
  for (const StreamEntry& entry : entries) show_entry(call, entry);
}

}  // namespace torc::node::commands
