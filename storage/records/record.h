// Record: what an owner holds of one key: a value or a tombstone with its version and expiry, and
// its encoding. Disk, network and replies use the same encoded bytes; RecordView reads them in
// place, without copying.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/common/status.h"
#include "storage/common/version.h"
#include "storage/upgrade/old_form.h"

namespace torc::storage {

// What the bytes of a value are. All but plain strings are stored as collections (collection.h),
// and so is a string in pages (paged_string.h). No record has the type kCausal: commands see a key
// with siblings so.
enum class ValueType : uint8_t {
  kString,
  kHash,
  kList,
  kSet,
  kSortedSet,
  kStream,
  kPagedString,
  kCausal,
};

// Of one word of a command, such as a value.
constexpr size_t kValueBytesMax = 16 * 1024 * 1024;

// As clients see it.
constexpr ValueType shown_type(ValueType type) {
  return type == ValueType::kPagedString ? ValueType::kString : type;
}

constexpr bool is_collection(ValueType type) {
  return type != ValueType::kString && type != ValueType::kCausal;
}

// All that a weak write stores as its log.
constexpr std::string_view kWeakLog = "w";
// Of a tombstone that carries only a log of updates, or an old claim. It loses to every write.
constexpr Version kNeverWritten{1, {}};

// The bytes it was parsed from must outlive it.
struct RecordView {
  Version version = {};         // zero: the key is absent
  bool tombstone = false;       // no plain value; a causal key may still live, which is_key() tells
  std::string_view value = {};  // empty for a tombstone that is no intent
  uint64_t expiry_ms = 0;       // since the Unix epoch; 0: never
  std::string_view causal = {};  // an encoded CausalValue (causal.h); siblings hide a plain value
  std::string_view log = {};     // the writes that it descends from; means nothing to storage
  // The value had expired, and its bytes were dropped (garbage.h). It is never live.
  bool is_shed = false;
  ValueType type = ValueType::kString;
  // It is an intent (intent.h). Until that is resolved, it neither expires nor is garbage.
  std::string_view lock = {};
  std::optional<OldForm> old = {};  // it was written before format 4 (upgrade/README.md)
  uint64_t flush = 0;               // the last one of its database that its writer knew (flushes.h)

  // A causal key that lives.
  bool has_siblings() const;
  // It holds only a log of updates (causal.h): no majority has written the key.
  bool is_only_log() const { return version == kNeverWritten && !old; }
  // When the value expires, in ms since the Unix epoch; 0 when it never does, or there is none.
  uint64_t expires_at() const;
  // Whether a reader at time `now_ms` sees the value: written, not deleted, not expired.
  bool is_live(uint64_t now_ms) const;

  // Does not read a value that both point to, as the result of a join and its winner do.
  bool operator==(const RecordView& other) const;

  // The empty string is the empty record, "absent"; kCorruption when the bytes are not an encoded
  // record. The value comes last, so a record without its bytes, the *head*, can be parsed, too.
  static Result<RecordView> parse(std::string_view encoded);
};

// Whether it counts as a key: it has a value or siblings. An expired one does until it is purged.
inline bool is_key(const RecordView& record) {
  return (record.version && !record.tombstone) || record.has_siblings();
}

// Whether it is a value that has neither expiry nor lock. Far quicker than parse(); false for some
// such records.
bool is_bare_value(std::string_view encoded);

// RecordView::flush, without parse().
uint64_t flush_of(std::string_view encoded);

// Equal records give equal bytes; the empty record gives the empty string.
// REQUIRES: the record is one that parse() accepts (no value bytes in a tombstone or without a
// version ...). The string has room for so many more bytes.
std::string encode(const RecordView& record, size_t more_bytes = 0);

}  // namespace torc::storage
