// Record: two registers, the value (version, bytes or tombstone) and the expiry (version, the value
// version it applies to, time), the siblings of a causal key, the ballot and log of an atomic one,
// and their encoding. Disk, network and replies use the same encoded bytes; RecordView reads them
// in place, without copying.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "storage/status.h"
#include "storage/version.h"

namespace torc::storage {

struct Expiry {
  Version version = {};     // zero: no expiry was ever written
  Version of = {};          // the value version it applies to; void for any other
  uint64_t expires_at = 0;  // ms since the Unix epoch; 0 = never (PERSIST)

  bool operator==(const Expiry&) const = default;
};

// What the bytes of a value are. All but strings are collections (collection.h), and atomic.
enum class ValueType : uint8_t { kString, kHash, kList, kSet, kSortedSet };

// The bytes it was parsed from must outlive it.
struct RecordView {
  // Of the newest write, causal or not; zero: no value was ever written.
  Version version = {};
  bool tombstone = false;       // no plain value; a causal key may still live, which is_key() tells
  std::string_view value = {};  // empty for a tombstone
  Expiry expiry = {};
  // An encoded CausalValue (causal.h); empty if the key was never causal. A causal write stores a
  // tombstone beside it. Should a newer plain value stand there, the siblings are what readers see.
  std::string_view causal = {};
  // Under which an atomic key was written (daemon/node/atomic/atomic_leader.h); zero: the key is
  // not atomic. Of two records of a key the one with the newer ballot counts, whatever their
  // versions.
  Version ballot = {};
  std::string_view log = {};  // of an atomic key; means nothing to storage
  // Of a plain record that no client's plain write may replace, since the key is about to become
  // atomic: the newest ballot (HLC) that has claimed it. 0: none has.
  uint64_t claimed_at = 0;
  // The value had expired, and its bytes were dropped (garbage.h). It is never live, unless it is
  // joined with a copy that has them.
  bool is_shed = false;
  ValueType type = ValueType::kString;
  // Names the transaction that holds this atomic key. Until it lets go, the record neither expires
  // nor is garbage.
  std::string_view lock = {};
  // Header fields of a later version, as they were encoded. They stay with the value register.
  std::string_view unknown_fields = {};

  // A causal key that lives.
  bool has_siblings() const;
  // When the value expires, in ms since the Unix epoch; 0 when it never does, or there is none.
  uint64_t expires_at() const;
  // Whether a reader at time `now_ms` sees the value: written, not deleted, not expired.
  bool is_live(uint64_t now_ms) const;

  // Does not read a value that both point to, as the result of a join and its winner do.
  bool operator==(const RecordView& other) const;

  // The empty string is the empty record, "absent"; kCorruption when the bytes are not an encoded
  // record.
  static Result<RecordView> parse(std::string_view encoded);
};

// Of the tombstone that carries the claim of an absent key. It loses to every write.
constexpr Version kNeverWritten{1, {}};

// Whether it counts as a key: it has a value or siblings. An expired one does until it is purged.
inline bool is_key(const RecordView& record) {
  return (record.version && !record.tombstone) || record.has_siblings();
}

// Whether it is a plain value that has no expiry, and nothing else. Far quicker than parse(); false
// for some such records.
bool is_bare_value(std::string_view encoded);
// Appends what encode() gives for such a value: kBareHeadBytes and its own. REQUIRES: the version
// has a time and a node.
constexpr size_t kBareHeadBytes = 19;
void append_bare_value(std::string& out, const Version& version, std::string_view value);

// Equal records give equal bytes; the empty record gives the empty string.
// REQUIRES: the record is one that parse() accepts (no value bytes in a tombstone or without a
// version ...).
std::string encode(const RecordView& record);

}  // namespace torc::storage
