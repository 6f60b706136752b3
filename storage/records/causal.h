// CausalValue: the value of a causal key. Pure. It has two parts:
//
// * The siblings, which are the writes that no later write has seen, and the versions that they
// take
//   into account. A dotted version vector set (Almeida, Baquero, Goncalves, Preguica, Fonte:
//   "Scalable and Accurate Causality Tracking for Eventually Consistent Stores", DAIS 2014). A
//   majority writes this part, and it is replaced with its record, like any value.
// * The log of updates that were written below a majority. Logs are joined, whichever record wins.
//
// The key holds what the updates make of the siblings. An update counts once however often it is
// applied, and only a majority's record takes it out of the log. So no failed write can lose it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/common/status.h"
#include "storage/common/version.h"

namespace torc::storage {

// What one write may leave in a key.
constexpr size_t kSiblingsMax = 100;
constexpr size_t kSiblingBytesMax = 1024 * 1024;  // of all together
// An owner logs no more; further writes need a majority.
constexpr size_t kUpdatesMax = 1024;

// The newest version of each node, in the order of the nodes.
using VersionVector = std::vector<Version>;

// Whether it stands for this write.
bool covers(const VersionVector& vector, const Version& write);
void cover(VersionVector& vector, const Version& write);

// The version of the value with this number, of those that are written under `ballot`. It has a
// node of its own, so it stands for no other write: its writer may not have seen its own earlier
// ones. `is_logged`: it can reach a key more than once.
Version dot_of(const Version& ballot, uint32_t number, bool is_logged);

// Replaces the siblings that its context covers.
struct Update {
  Version dot{};
  VersionVector context{};
  std::optional<std::string> value{};  // none: a deletion, or it was replaced in turn

  bool operator==(const Update&) const = default;
};

struct UpdateLog {
  uint64_t dropped = 0;           // HLC; a majority's record has all updates up to here
  std::vector<Update> updates{};  // the later ones, in the order of their dots

  bool empty() const { return dropped == 0 && updates.empty(); }
  bool operator==(const UpdateLog&) const = default;
};
// Commutative, associative and idempotent.
UpdateLog join(UpdateLog a, UpdateLog b);

struct CausalValue {
  struct Sibling {
    Version version;
    std::string value;
    bool operator==(const Sibling&) const = default;
  };

  VersionVector seen{};             // covers the siblings, too
  std::vector<Sibling> siblings{};  // in the order of their versions
  uint64_t horizon = 0;             // HLC; all updates up to here are applied, whatever `seen` says
  UpdateLog log{};

  // Without a value it is a deletion. Adds none if the version is seen already.
  void write(const VersionVector& context, const Version& version,
             std::optional<std::string> value);
  void apply_log();
  // What the key holds. `has_expired`: the siblings have; logged values have no lifetime.
  std::vector<Sibling> current(bool has_expired = false) const;
  // Whether it holds a value that only the log has.
  bool has_logged_value() const { return !log.updates.empty() && !current(true).empty(); }
  // Whether such a value was written during the siblings' lifetime, and so has lifted it.
  bool lifts_lifetime(uint64_t since_hlc, uint64_t expiry_ms) const;
  // Of `seen`, forgets what cannot come again.
  void prune();
  // Drops what the rest makes needless. REQUIRES: a majority holds the record.
  void trim_log();
  void drop_bytes();  // of all values

  Version newest() const;  // in `seen`; zero: none
  bool operator==(const CausalValue&) const = default;

  // The empty string is the empty value; kCorruption when the bytes are not an encoded value.
  static Result<CausalValue> parse(std::string_view encoded);
  // Equal values give equal bytes.
  std::string encode() const;
};

// Both take encoded values. REQUIRES: they are well formed.
UpdateLog log_of(std::string_view causal);
std::string with_log(std::string_view causal, UpdateLog log);

}  // namespace torc::storage
