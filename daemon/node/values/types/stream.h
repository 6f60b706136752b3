// Stream: a stream with its consumer groups (storage/types/stream.h). A lookup of a single item
// sees the changes so far, whereas ranges and counts see the stream as it was. Nothing is stored
// before store(). Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/node/values/types/stored_collection.h"
#include "storage/types/stream.h"

namespace torc::node::commands {

using storage::PendingEntry;
using storage::StreamGroup;
using storage::StreamId;

struct StreamEntry {
  StreamId id;
  std::string_view fields;  // The fields and values are encoded as a flat list.
};

// The range includes both `first` and `last`.
struct IdRange {
  StreamId first{};
  StreamId last = StreamId::highest();
};

class Stream : private StoredCollection {
 public:
  // The name of a group or a consumer is limited, since each pending entry repeats both.
  static constexpr size_t kNameBytesMax = 1024;

  // The stream of an absent key is empty, and is created when it is stored.
  Stream(Call& call, size_t word);

  bool exists() const { return !bytes_.empty(); }
  storage::StreamHead head;
  // Stores the changes, unless an existing stream has none. The object and all views must not be
  // used afterwards.
  void store();
  // Called before so many entries are read for the reply (Call::expect_listing()).
  void expect_entries(size_t count);
  // Notes that blocked readers may find so many entries.
  void offer(uint64_t entries) { call_.key(word_).new_entries += entries; }

  // ---- Entries

  // Returns the places of the entries in this range, counted from the oldest entry.
  Range places_of(IdRange ids);
  Range places_behind(StreamId id);
  std::vector<StreamEntry> entries_in(Range places);
  std::optional<StreamEntry> find_entry(StreamId id);
  // Returns the fields of the entries with these ids, with nullopt for a missing entry. REQUIRES:
  // the ids ascend.
  std::vector<std::optional<std::string_view>> fields_of(std::span<const StreamId> ids);
  // Returns 0-0 if the stream has no entries.
  StreamId first_id();
  // These three functions keep the head up to date. append() REQUIRES an id above all others.
  void append(StreamId id, const Elements& fields);
  bool erase_entry(StreamId id);
  void drop_oldest(size_t count);

  // ---- Groups

  std::optional<StreamGroup> find_group(std::string_view name);
  size_t count_groups();
  std::vector<std::pair<std::string_view, StreamGroup>> groups();
  void set_group(std::string_view name, const StreamGroup& group);
  void destroy_group(std::string_view name);
  // Notes that the group has got this entry, which is the next one after its last.
  void advance(StreamGroup& group, StreamId id);
  // Returns how many entries the group has yet to get, or nullopt if deletions make that unknown.
  std::optional<int64_t> lag_of(const StreamGroup& group);

  // ---- Consumers

  // Returns the group's consumers, with the time at which each was last seen.
  std::vector<std::pair<std::string_view, uint64_t>> consumers(std::string_view group);
  // Returns true if the consumer is new.
  bool add_consumer(std::string_view group, std::string_view name);
  bool has_consumer(std::string_view group, std::string_view name);
  // Notes that the consumer was seen now, and creates it if necessary.
  void touch_consumer(std::string_view group, std::string_view name);
  void set_consumer(std::string_view group, std::string_view name, uint64_t seen_ms);
  // Returns how many entries were pending for the consumer.
  size_t erase_consumer(std::string_view group, std::string_view name);

  // ---- Pending entries

  // Selects the pending entries of a group, or of one of its consumers.
  struct Holder {
    std::string_view group;
    std::optional<std::string_view> consumer{};
  };
  // Returns ranks that are meaningful only to pending_in().
  Range pending_ranks(const Holder& holder, IdRange ids = {});
  std::vector<std::pair<StreamId, PendingEntry>> pending_in(const Holder& holder, Range ranks);
  std::optional<PendingEntry> find_pending(std::string_view group, StreamId id);
  void set_pending(std::string_view group, StreamId id, const PendingEntry& pending);
  bool erase_pending(std::string_view group, StreamId id);

  // ---- Bulk changes of pending entries. No lookup sees these, or those of erase_consumer().

  // REQUIRES: `delivered` is not empty, and its ids ascend.
  void deliver(std::string_view group, std::string_view consumer,
               std::span<const StreamEntry> delivered);
  // Delivers a pending entry again to the consumer that has it.
  void deliver_again(std::string_view group, StreamId id, const PendingEntry& pending);

  // ---- Counts for a listing of so many names

  using Counter = std::function<size_t(std::string_view name)>;
  Counter consumers_by_group(size_t groups);
  Counter pending_by_group(size_t groups);
  Counter pending_by_consumer(std::string_view group, size_t consumers);

 private:
  struct Change {
    std::optional<std::string_view> before;
    std::optional<std::string> after;
  };

  std::optional<std::string_view> get(const std::string& key);
  void set(std::string key, std::optional<std::string> value);
  // Like set(), but without a lookup: the caller knows the key's original value.
  void note(std::string key, std::optional<std::string_view> before,
            std::optional<std::string> value);
  Range ranks_between(std::string_view begin, std::string_view end);
  Range ranks_under(const std::string& prefix);
  Counter count_by_name(const std::string& prefix, size_t names);
  // REQUIRES: the ids ascend, and so do their keys.
  std::vector<std::optional<std::string_view>> values_at(
      std::span<const StreamId> ids, const std::function<std::string(StreamId)>& key_of);
  void check_name(std::string_view name);
  // Removes the dropped ranges from the map.
  void remove_dropped();
  bool has_gaps_from(StreamId id);
  int64_t entries_up_to(StreamId id);

  std::map<std::string, Change> changes_;
  size_t changed_bytes_ = 0;
  std::vector<Range> dropped_;  // These ranges of ranks ascend, and contain no key of `changes_`.
  std::optional<StreamId> first_id_;
};

// Returns the first so many places of the range, or all of them if `count` is 0.
inline Range first_of(Range range, uint64_t count) {
  return count == 0 || count >= range.size() ? range : Range{range.begin, range.begin + count};
}

// Called before a listing of groups, consumers or pending entries, each of which takes at least so
// many bytes.
inline void expect_rows(Call& call, size_t rows, uint64_t row_bytes_min) {
  constexpr uint64_t kNameBytes = 24;
  call.expect_listing(rows * row_bytes_min, rows * (row_bytes_min + kNameBytes));
}

void show_entry(Call& call, const StreamEntry& entry);
void show_entries(Call& call, const std::vector<StreamEntry>& entries);

}  // namespace torc::node::commands
