// BackupReader: reads the parts of a backup, as `torc backup` leaves one on each daemon, as if they
// were one store: the newest version of each key counts, and what was deleted stays deleted. The
// one part of the tool that reads stores. Changes nothing.
#pragma once

#include <algorithm>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/ctl/backup/stored_pages.h"
#include "daemon/ctl/ring_check.h"
#include "storage/engine/engine.h"
#include "storage/keys/databases.h"
#include "storage/partitions/joined_copies.h"
#include "storage/types/collection.h"

namespace torc::ctl {

// Takes the lead off an expiry. 0 stands for never, so it stays 0, and no other expiry becomes 0.
inline uint64_t without_lead(uint64_t at_ms, uint64_t lead_ms) {
  return at_ms == 0 ? 0 : at_ms - std::min(at_ms - 1, lead_ms);
}

struct BackupKey {
  std::string_view key;
  bool is_causal = false;
  std::vector<std::string> values{};  // one, unless it is causal
  uint64_t expires_at_ms = 0;         // since the Unix epoch; 0: never
  storage::ValueType type = storage::ValueType::kString;
  bool is_script = false;   // no key: the value is its text
  bool is_library = false;  // with that: it is one of functions
  // Where the pages are, if the value is a root.
  uint32_t partition = 0;
  std::span<const RecordLookup> stores{};
  storage::Database database = 0;
  uint64_t gone_at_ms = expires_at_ms;  // earlier, if all fields of a hash expire before
  uint64_t lead_ms = 0;                 // is yet to be taken off the expiries of its fields

  std::string stored_key() const { return storage::stored_key(database, key); }
  // As the command TYPE names it.
  std::string_view type_name() const { return is_causal ? "causal" : storage::name_of(type); }
};

class BackupReader {
 public:
  // `dirs` are the parts, in any order. Unless `is_partial`, they must be enough to have every
  // write that was acknowledged before the backup began: of each key's owners so many that the
  // others are no majority. The error names the parts that are missing.
  static std::expected<BackupReader, std::string> open(const std::vector<std::string>& dirs,
                                                       bool is_partial);

  const std::string& cluster_id() const { return parts_.front().ring.cluster_id; }

  // By so much its expiries were ahead of the clocks (CONSISTENCY.md, Clocks).
  uint64_t lead_ms() const;

  // Every script, and every key that has a value, with `lead_ms` taken off its expiry; stops at the
  // first error, the visitor's or its own.
  using Visitor = std::function<std::expected<void, std::string>(const BackupKey&)>;
  std::expected<void, std::string> visit(uint64_t lead_ms, const Visitor& visitor) const;

 private:
  struct Part {
    std::string dir;
    LiveRing ring;
    std::unique_ptr<storage::Engine> store;
  };

  std::expected<void, std::string> check_parts() const;
  // Writes at level sloppy that members kept for owners which were away.
  std::expected<void, std::string> read_kept_writes();
  std::vector<storage::Engine*> owners_of(uint32_t partition) const;

  std::vector<Part> parts_;
  storage::LooseRecords kept_;
};

// The store of one daemon, or one part of a backup, only to be read. Needs no topology.
std::expected<std::unique_ptr<storage::Engine>, std::string> open_to_salvage(
    const std::string& dir);
// The lead that a daemon would have if it started on this store now.
uint64_t estimate_lead_ms(storage::Engine& store);
// Every key that has a value in the store in `dir`, with `lead_ms` taken off its expiry. Returns
// the number of ranges of keys that it could not read whole.
std::expected<size_t, std::string> visit_store(storage::Engine& store, const std::string& dir,
                                               uint64_t lead_ms,
                                               const BackupReader::Visitor& visitor);
// The last resort for a store that these cannot read.
std::string ldb_advice(const std::string& dir);
// Lines about what `ldb repair` may have taken out of it; empty if it was not repaired.
std::string repair_warning(const std::string& dir);

}  // namespace torc::ctl
