// Engine: an ordered map of byte strings with atomic batches, on disk (RocksEngine) or in memory
// (MemoryEngine). A batch written with sync survives kill -9 and power loss once write() has
// returned ok. Called from the storage queue's threads: one thread writes, and reads may run beside
// it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/common/status.h"
#include "storage/engine/backup.h"

namespace torc::storage {

struct Sweeper;

// A value, or the beginning of a large one.
struct CachedValue {
  std::string bytes;
  size_t left_out = 0;  // bytes that are missing at the end
};

// What an operator can do about a store that is damaged or has lost writes.
inline constexpr std::string_view kDamageAdvice =
    "Where there are other replicas they have its data: start this daemon with an empty data "
    "directory, --join and --replace";
// In the message of a corruption that may pass. A daemon that meets one while it starts cannot ask
// whether the others have the same, and so must keep its store.
inline constexpr std::string_view kBadSectorWords = "the disk cannot read a sector";

// The newest data format that this program knows.
constexpr uint32_t kFormat = 6;
// A store has this format until it is raised, so that the previous release can still open it.
constexpr uint32_t kPreviousFormat = 5;

struct Mutation {
  std::string key;
  std::optional<std::string> value;  // nullopt deletes
  bool is_cold = false;              // nobody has asked for it, so it takes no room in a cache
};

// How busy an engine is in the background.
struct EngineFigures {
  uint64_t compactions_running = 0;
  uint64_t compactions = 0;      // finished since it was opened, as the next two
  uint64_t compacted_bytes = 0;  // written by them
  uint64_t flushes = 0;
  uint64_t damaged_logs = 0;     // 1 if it was opened without writes that were synced
  uint64_t pending_bytes = 0;    // that compactions are yet to rewrite
  uint64_t compaction_room = 0;  // bytes of disk that these need at once, beyond the usual
  uint64_t stalls = 0;           // times that it began to slow down or stop writes
  bool is_stalled = false;       // it does now
  bool needs_reopening = false;  // its disk was full, and it takes no writes until then
  bool needs_restart = false;    // likewise, but it is damaged: the operator decides
};

// The map as it was at one moment; released by its last owner, before its engine.
class Snapshot {
 public:
  virtual ~Snapshot() = default;
};

class Engine {
 public:
  virtual ~Engine() = default;

  // One result per key, in order: the value, nullopt when absent, or the error that hid it.
  virtual std::vector<Result<std::optional<std::string>>> multi_get(
      std::span<const std::string> keys) = 0;
  Result<std::optional<std::string>> get(const std::string& key) {
    return std::move(multi_get(std::span(&key, 1)).front());
  }

  // Visits those of the keys that are cached, in order; for the others multi_get() has to look. Of
  // a large value, `found` is the beginning. The visitor must be quick, and must not call the
  // engine. Any thread.
  using CacheVisitor = std::function<void(size_t index, std::string_view found, size_t bytes)>;
  virtual void visit_cached(std::span<const std::string_view> /*keys*/,
                            const CacheVisitor& /*visit*/) {}
  std::optional<CachedValue> find_cached(std::string_view key) {
    std::optional<CachedValue> cached;
    visit_cached(std::span(&key, 1), [&](size_t, std::string_view found, size_t bytes) {
      cached = CachedValue{std::string(found), bytes - found.size()};
    });
    return cached;
  }

  // Applies all mutations or none. With sync, waits until they are durable.
  virtual Status write(std::span<const Mutation> mutations, bool sync) = 0;

  // Makes everything written so far durable.
  virtual Status sync() = 0;

  virtual std::shared_ptr<const Snapshot> snapshot() = 0;

  // Visits keys in [begin, end) in byte order until the visitor returns false. An empty end has no
  // bound. The views live until the visitor returns. Sees the map as it is, or as `at`, a snapshot
  // of this engine, holds it.
  using Visitor = std::function<bool(std::string_view key, std::string_view value)>;
  virtual Status scan(std::string_view begin, std::string_view end, const Visitor& visit,
                      const Snapshot* at) = 0;
  Status scan(std::string_view begin, std::string_view end, const Visitor& visit) {
    return scan(begin, end, visit, nullptr);
  }

  // The first keys, at most `count`, that undamaged parts of the store have in [begin, end), which
  // a scan cannot cross. Only multi_get() tells whether they still exist.
  virtual std::vector<std::string> keys_in_gap(std::string_view /*begin*/, std::string_view /*end*/,
                                               size_t /*count*/) {
    return {};
  }

  // Deletes every key in [begin, end). Their space is given back later, in the background.
  // REQUIRES: end is not empty, and begin is not a client's key.
  virtual Status delete_range(std::string_view begin, std::string_view end, bool sync) = 0;

  // Much of [begin, end) was deleted or overwritten: its space is given back, in the background.
  virtual void give_back(std::string_view /*begin*/, std::string_view /*end*/) {}

  // From now on compactions may drop or replace what the sweeper says, also under a snapshot. Until
  // they do, reads find it.
  virtual void sweep_with(const std::shared_ptr<const Sweeper>& /*sweeper*/) {}

  // How much space [begin, end) takes, without reading it. REQUIRES: end is not empty.
  virtual uint64_t approximate_bytes(std::string_view begin, std::string_view end) = 0;
  // Likewise, how many bytes its keys and values have: what it takes to send them.
  virtual uint64_t uncompressed_bytes(std::string_view begin, std::string_view end) {
    return approximate_bytes(begin, end);
  }
  uint64_t approximate_bytes_of(const std::string& key) {
    return approximate_bytes(key, key + '\0');
  }

  // Copies of everything that was written before, which outlive the process. Beside other calls,
  // but one at a time.
  virtual Result<BackupList> backup(const BackupStep& /*step*/) {
    return std::unexpected(Status(StatusCode::kUnsupported, "this store has no backups"));
  }

  // The format that the store is marked with. A release refuses a store whose format it lacks.
  virtual uint32_t format() { return kPreviousFormat; }
  // Marks it with a newer one, durably. REQUIRES: format() < `newer` <= kFormat.
  virtual Status raise_format(uint32_t /*newer*/) {
    return {StatusCode::kUnsupported, "this store cannot be marked with a format"};
  }

  virtual EngineFigures figures() { return {}; }

  // What is known to be damaged, in words; empty when nothing is. To be asked now and then.
  virtual std::string damage() { return {}; }
};

}  // namespace torc::storage
