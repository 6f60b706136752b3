#include "storage/upgrade/format_migration.h"

#include <rocksdb/env.h>

#include <algorithm>
#include <bit>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/common/fixed_bytes.h"
#include "storage/common/hlc.h"
#include "storage/keys/key_codec.h"
#include "storage/records/reconcile.h"
#include "storage/records/record.pb.h"
#include "storage/rocks/checkpoint_reader.h"
#include "storage/rocks/data_dir.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/rocks_status.h"
#include "storage/rocks/store_files.h"
#include "storage/upgrade/old_record.h"

namespace torc::storage {
namespace {

namespace fs = std::filesystem;

// Values of the daemon, as the two formats name them. Both are 64 bits, little-endian.
constexpr std::string_view kFormat1CeilingName = "hlc_ceiling";
constexpr std::string_view kFormat2FloorName = "expiry_floor";
// How far ahead of its HLC a daemon of format 1 stored the ceiling.
constexpr int64_t kFormat1CeilingAheadMs = 4'000;

// Format 1 ended keys by the HLC, which may be far ahead of the time. With the floor where the HLC
// was, those keys stay expired, and the others keep what was left of their lifetimes.
std::string floor_for_ceiling(std::string_view ceiling) {
  const int64_t ms = Hlc::to_ms(FixedReader(ceiling).take<uint64_t>()) - kFormat1CeilingAheadMs;
  std::string floor;
  append_fixed(floor, std::max<int64_t>(ms, 0));
  return floor;
}

// Nullopt if it is not the key of a record.
std::optional<uint32_t> format_1_partition_of(std::string_view key) {
  if (key.size() < kPartitionPrefixBytes || !key.starts_with(data_range().begin)) return {};
  const uint32_t partition = std::byteswap(FixedReader(key.substr(1)).take<uint32_t>());
  return partition < kPartitionsMax ? std::optional(partition) : std::nullopt;
}

// Appends what takes the place of an entry, and raises `summary` to it. In format 1 a record's key
// has no position (key_codec.h), an expiry time is an HLC, and there is neither a summary nor a
// floor of expiries. A record comes out with the same bytes on every replica.
Status translate_format_1(std::string_view key, std::string_view value, std::vector<Mutation>& out,
                          pb::StoreSummary& summary) {
  const auto add = [&](std::string new_key, std::string new_value) {
    out.push_back({.key = std::move(new_key), .value = std::move(new_value), .is_cold = true});
  };
  if (key.starts_with(meta_key({}))) {
    add(std::string(key), std::string(value));
    if (key == meta_key(kFormat1CeilingName) && value.size() == sizeof(uint64_t))
      add(meta_key(kFormat2FloorName), floor_for_ceiling(value));
    return {};
  }
  const std::optional<uint32_t> partition = format_1_partition_of(key);
  if (!partition) return {StatusCode::kCorruption, "a key is not one of format 1"};
  if (value.empty()) return {StatusCode::kCorruption, "an empty record"};
  auto record = parse_old(value);
  if (!record) return record.error();
  // 0 means never, and the HLC 1 was the time of what had expired when it was written.
  if (uint64_t& at = record->old->expiry.expires_at; at != 0)
    at = std::max<int64_t>(Hlc::to_ms(at), 1);

  add(data_key(*partition, key.substr(kPartitionPrefixBytes)), encode(*record));
  summary.set_version_bound(std::max(summary.version_bound(), newest_hlc(*record)));
  return {};
}

class FormatMigration {
 public:
  static constexpr std::string_view kDraftFolder = "format-2.draft";
  static constexpr std::string_view kReadyFolder = "format-2.ready";

  // REQUIRES: the caller has the DirLock.
  FormatMigration(const fs::path& dir, const MigrationWatcher& watch)
      : dir_(dir), draft_(dir / kDraftFolder), ready_(dir / kReadyFolder), watch_(watch) {}
  ~FormatMigration() {
    if (old_lock_ != nullptr) rocksdb::Env::Default()->UnlockFile(old_lock_);
  }
  FormatMigration(const FormatMigration&) = delete;
  FormatMigration& operator=(const FormatMigration&) = delete;

  Status run() {
    const auto format = read_format(dir_);
    if (!format) return format.error();
    Status status;
    if (*format == 1) {
      status = copy();
      if (status.ok()) status = write_format(dir_, kFormatInMigration);
    } else if (*format != kFormatInMigration) {
      return {};  // another process has done it meanwhile
    }
    if (status.ok() && !is_missing(draft_)) status = delete_old();
    if (status.ok()) status = move_new();
    if (status.ok()) watch_({.step = MigrationStep::kDone});
    return status;
  }

 private:
  static constexpr size_t kBatchBytes = 512 << 10;
  static constexpr StoreMemory kMemory{.cache_bytes = 8 << 20, .memtable_bytes = 48 << 20};
  // The copy ends when less is free: RocksDB may abort the process on a full disk.
  static constexpr uint64_t kFreeBytesMin = 32 << 20;

  static Status failed(const std::string& what, const fs::path& path, std::error_code error) {
    return {StatusCode::kIoError, "cannot " + what + " " + path.string() + ": " + error.message()};
  }

  Status check_room(uint64_t needed) const {
    std::error_code error;
    const uint64_t free = fs::space(dir_, error).available;
    if (error || free >= needed) return {};
    return {StatusCode::kDiskFull,
            "its disk has no room for a second copy of the store: " + std::to_string(free >> 20) +
                " MiB are free, " + std::to_string((needed >> 20) + 1) + " are needed"};
  }

  Status delete_folders() const {
    for (const fs::path& folder : {draft_, ready_}) {
      std::error_code error;
      fs::remove_all(folder, error);
      if (error) return failed("delete", folder, error);
    }
    return {};
  }

  // ---- MigrationStep::kCopy

  Status copy() {
    if (Status deleted = delete_folders(); !deleted.ok()) return deleted;
    const uint64_t stored = bytes_in(
        dir_, [](const fs::path& file) { return is_store_file(file.filename().native()); });
    // Half as much again for the longer keys and for compactions, and the logs of the new store.
    const uint64_t needed = stored + stored / 2 + kMemory.memtable_bytes / 3 * 4 + kFreeBytesMin;
    if (Status room = check_room(needed); !room.ok()) return room;
    const auto old = open_old();
    if (!old) return old.error();
    watch_({});
    Status status = write_draft(**old);
    if (status.ok()) status = seal_draft();
    if (!status.ok()) static_cast<void>(delete_folders());
    return status;
  }

  // The program of format 1 knows no DirLock, only RocksDB's lock. The reader takes that one for a
  // moment, so it is taken afterwards; a start in between would have begun another manifest.
  Result<std::unique_ptr<Engine>> open_old() {
    const std::string manifest = manifest_of(dir_);
    auto old = CheckpointReader::open_any_format(dir_, CheckpointReader::Logs::kReplay);
    const rocksdb::Status locked = rocksdb::Env::Default()->LockFile(dir_ / "LOCK", &old_lock_);
    if (!locked.ok())
      return std::unexpected(is_lock_refused(locked) ? in_use(dir_, locked) : from_rocks(locked));
    if (manifest_of(dir_) != manifest)
      return std::unexpected(Status(StatusCode::kInUse, "another process has just opened it"));
    if (const std::string lost = old ? (*old)->damage() : ""; !lost.empty())
      return std::unexpected(Status(StatusCode::kCorruption, lost));
    return old;
  }

  // One above the last partition that has records. An error is left to the copy.
  static uint32_t partitions_of(Engine& old) {
    uint32_t low = 0;
    for (uint32_t high = kPartitionsMax; low < high;) {
      const uint32_t middle = (low + high) / 2;
      bool has_more = false;
      static_cast<void>(old.scan(data_key(middle, {}).substr(0, kPartitionPrefixBytes),
                                 data_range().end, [&](auto, auto) { return !(has_more = true); }));
      has_more ? low = middle + 1 : high = middle;
    }
    return low;
  }

  Status write_draft(Engine& old) const {
    const auto draft = RocksEngine::open(draft_, kMemory);
    if (!draft) return draft.error();
    const uint32_t partitions = partitions_of(old);
    pb::StoreSummary summary;
    MigrationProgress progress;
    std::vector<Mutation> batch;
    size_t batch_bytes = 0;
    const auto write_batch = [&](bool sync) {
      Status written = check_room(kFreeBytesMin);
      if (written.ok()) written = (*draft)->write(batch, sync);
      if (written.ok()) watch_(progress);
      batch.clear();
      batch_bytes = 0;
      return written;
    };
    Status status;
    Status read = old.scan({}, {}, [&](std::string_view key, std::string_view value) {
      status = translate_format_1(key, value, batch, summary);
      ++progress.entries;
      batch_bytes += key.size() + value.size();
      if (!status.ok() || batch_bytes < kBatchBytes) return status.ok();
      if (const auto partition = format_1_partition_of(key); partition && partitions > 0)
        progress.percent = *partition * 100 / partitions;
      status = write_batch(false);
      return status.ok();
    });
    if (!read.ok()) return read;
    if (!status.ok()) return status;
    if (summary.version_bound() != 0)  // a store without records has none
      batch.push_back({.key = summary_key(), .value = summary.SerializeAsString()});
    progress.percent = 100;
    return write_batch(true);
  }

  // Leaves in the closed draft only the files that move, and makes them durable.
  Status seal_draft() const {
    std::error_code error;
    for (const char* const name : {"LOCK", "LOG"}) {
      if (fs::remove(draft_ / name, error); error) return failed("delete", draft_ / name, error);
    }
    auto paths = list_files(draft_, nullptr);
    if (!paths) return paths.error();
    paths->insert(paths->end(), {draft_, dir_});
    for (const fs::path& path : *paths) {
      if (Status synced = sync_path(path); !synced.ok()) return synced;
    }
    return {};
  }

  // ---- MigrationStep::kDeleteOld

  Status delete_old() const {
    const MigrationProgress progress{.step = MigrationStep::kDeleteOld};
    watch_(progress);
    if (Status there = check_has_store(draft_); !there.ok()) return there;
    const auto files = list_files(dir_, nullptr);
    if (!files) return files.error();
    std::error_code error;
    for (const fs::path& file : *files) {
      // Without SYNCED, a program of format 2 would report damage instead of the format. LOG may be
      // an operator's link.
      const fs::path name = file.filename();
      if (name == kFormatFile || name == kSyncedFile || name == "LOG") continue;
      if (fs::remove_all(file, error); error) return failed("delete", file, error);
      watch_(progress);
    }
    if (Status synced = sync_path(dir_); !synced.ok()) return synced;
    fs::rename(draft_, ready_, error);
    return error ? failed("rename", draft_, error) : sync_path(dir_);
  }

  static Status check_has_store(const fs::path& folder) {
    if (!is_missing(folder / kFormatFile)) return {};
    return {StatusCode::kCorruption, "the new store is gone from " + folder.string()};
  }

  // ---- MigrationStep::kMoveNew

  Status move_new() const {
    watch_({.step = MigrationStep::kMoveNew});
    if (Status there = check_has_store(ready_); !there.ok()) return there;
    const auto files = list_files(ready_, nullptr);
    if (!files) return files.error();
    Status status;
    for (const fs::path& file : *files) {
      if (status.ok() && file.filename() != kFormatFile) status = move_up(file);
    }
    if (status.ok()) status = sync_path(dir_);
    if (status.ok()) status = move_up(ready_ / kFormatFile);
    return status.ok() ? sync_path(dir_) : status;
  }

  Status move_up(const fs::path& file) const {
    std::error_code error;
    fs::rename(file, dir_ / file.filename(), error);
    if (error) return failed("move", file, error);
    watch_({.step = MigrationStep::kMoveNew});
    return {};
  }

  const fs::path dir_;
  const fs::path draft_;
  const fs::path ready_;
  const MigrationWatcher& watch_;
  rocksdb::FileLock* old_lock_ = nullptr;
};

}  // namespace

bool needs_migration(const fs::path& dir) {
  const std::optional<uint32_t> format = read_format(dir).value_or(std::nullopt);
  return format == 1 || format == kFormatInMigration;
}

Status migrate_format(const fs::path& dir, const MigrationWatcher& watch) {
  if (needs_migration(dir)) {
    const DirLock lock(dir);
    if (!lock.status().ok()) return lock.status();
    if (const Status status = FormatMigration(dir, watch).run(); !status.ok()) {
      return {status.code(), "data directory " + dir.string() +
                                 " cannot be migrated from format 1: " + status.message()};
    }
  }
  // Also if a crash has left it. A folder that is not empty stays.
  std::error_code ignored;
  fs::remove(dir / FormatMigration::kReadyFolder, ignored);
  return {};
}

}  // namespace torc::storage
