// The value of a stream: always the root of a tree (tree/pages.h), whose map has these ranges of
// keys, in this order. Numbers in keys have their highest byte first, and a name that is followed
// by more stands behind its length. Pure.
//   entry     id -> fields and values, as a flat list
//   head      nothing -> StreamHead; also an empty stream has it
//   group     its name -> StreamGroup
//   consumer  group, its name -> when it was last seen
//   pending   group, id -> PendingEntry
//   owned     group, consumer, id -> nothing; for each pending entry
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/common/fixed_bytes.h"
#include "storage/common/status.h"
#include "storage/tree/pages.h"

namespace torc::storage {

struct StreamId {
  uint64_t ms = 0;
  uint64_t sequence = 0;

  static constexpr StreamId highest() { return {UINT64_MAX, UINT64_MAX}; }
  // Nullopt if there is none.
  std::optional<StreamId> next() const;
  std::optional<StreamId> previous() const;
  std::string text() const { return std::to_string(ms) + "-" + std::to_string(sequence); }
  auto operator<=>(const StreamId&) const = default;
};

struct StreamHead {
  uint64_t length = 0;
  uint64_t entries_added = 0;  // ever
  StreamId last_id{};
  StreamId max_deleted_id{};  // by XDEL
};

struct StreamGroup {
  static constexpr int64_t kUnknown = -1;

  StreamId last_id{};               // that was delivered
  int64_t entries_read = kUnknown;  // of entries_added, up to that one
};

// An entry that a consumer has got, and not acknowledged.
struct PendingEntry {
  uint64_t delivered_ms = 0;  // since the Unix epoch
  uint64_t deliveries = 0;
  std::string_view consumer{};

  static PendingEntry of(std::string_view value);
  std::string encode() const;
};

// Of a StreamHead, a StreamGroup or a time.
template <typename Fixed>
std::string stream_value(const Fixed& fixed) {
  std::string value;
  append_fixed(value, fixed);
  return value;
}

namespace stream_keys {

std::string entry(StreamId id);
std::string head();
// Each is followed by a name.
std::string groups();
std::string consumers(std::string_view group);
// Before all that consumers() and pending() give, which are with_name() of these.
std::string consumers();
std::string pending();
// Each is followed by an id.
std::string pending(std::string_view group);
std::string owned(std::string_view group, std::string_view consumer);
// Before all that owned() gives for this group.
std::string owned(std::string_view group);

std::string with_name(std::string prefix, std::string_view name);
// The one that with_name() has put behind a prefix of so many bytes.
std::string_view name_in(std::string_view key, size_t prefix_bytes);
std::string with_id(std::string prefix, StreamId id);
StreamId id_in(std::string_view key);
// The lowest key above all that begin so.
std::string behind(std::string prefix);

}  // namespace stream_keys

// The views last until the end of their batch.
class StreamVisitor {
 public:
  virtual ~StreamVisitor() = default;

  virtual void on_group(std::string_view name, const StreamGroup& group) = 0;
  virtual void on_consumer(std::string_view group, std::string_view name, uint64_t seen_ms) = 0;
  virtual void on_pending(std::string_view group, StreamId id, const PendingEntry& pending) = 0;
  virtual void on_entry(StreamId id, const std::vector<std::string_view>& fields) = 0;
  virtual void on_head(const StreamHead& head) = 0;
  // As `take` of tree::walk().
  virtual Status end_batch() = 0;
};

// Visits all of a stream, in the order of the visitor's methods.
Status walk_stream(std::string_view key, std::string_view root, PageSource& pages,
                   StreamVisitor& visitor);

}  // namespace torc::storage
