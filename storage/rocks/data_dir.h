// Data directory: the files around RocksDB's own: the directory itself, and the format it says it
// has. Whatever was written here is durable when the call returns. Used by RocksEngine when it
// opens, and by who moves a whole store.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>

#include "storage/common/status.h"
#include "storage/engine/engine.h"

namespace torc::storage {

// The file that says that a store was created here, and in which format. It is written whole and
// after the store, so a directory that has it but no store has lost it.
constexpr std::string_view kFormatFile = "FORMAT";
constexpr std::string_view kSyncedFile = "SYNCED";    // synced_mark.h
constexpr std::string_view kDamagedFile = "DAMAGED";  // table_damage.h
// An operator creates this file to open a store once, whatever its logs lack.
constexpr std::string_view kAcceptLossFile = "ACCEPT-LOSS";
// RocksDB begins a store with it, and a repair, and goes on with another one at once.
constexpr std::string_view kFirstManifest = "MANIFEST-000001";

// From this format on a store is read as it is. Format 1 is migrated first (format_migration.h). A
// store that is older than kPreviousFormat is marked with that when it is opened.
constexpr uint32_t kFormatReadableMin = 2;

// kUnsupported for another format. `called` names the store in the error.
Status check_format(const std::string& called, uint32_t format);

// The directory and its missing parents, each durably entered in its own.
Status create_dir_durably(const std::filesystem::path& dir);

// Syncs a file's bytes, or a directory's entries.
Status sync_path(const std::filesystem::path& path);

// nullopt: no store was ever created there.
Result<std::optional<uint32_t>> read_format(const std::filesystem::path& dir);
Status write_format(const std::filesystem::path& dir, uint32_t format);

// Whether a file of this name belongs to the store. People keep others beside it: keys, settings, a
// log of their own.
bool is_store_file(std::string_view name);

// Fails if a directory, named pipe, device or socket has the name of a store file: RocksDB would
// fail, wait for ever, or abort. Also if LOCK or LOG is a broken link, which would count as damage,
// if links form a loop, or if a file that is read whole could exhaust the memory.
Status check_no_special_files(const std::filesystem::path& dir);

// A flock(2) on the directory itself, until this is destroyed. Unlike RocksDB's lock, it still
// holds when somebody deletes the file LOCK. It does nothing where directories cannot be locked.
class DirLock {
 public:
  explicit DirLock(const std::filesystem::path& dir);
  ~DirLock();
  DirLock(const DirLock&) = delete;
  DirLock& operator=(const DirLock&) = delete;

  // kInUse: another one holds it, in this or another process.
  const Status& status() const { return status_; }

 private:
  const int fd_;
  Status status_;
};

// It is missing, or holds no mark: then a store cannot tell whether its logs are whole. It gets a
// new one with its next synced write.
Result<bool> has_lost_synced_file(const std::filesystem::path& dir);
// The sentence of an error that tells of kAcceptLossFile.
std::string accept_loss_advice(const std::filesystem::path& dir);

// Whether there are tables of a store. True if the directory cannot be listed.
bool has_tables(const std::filesystem::path& dir);

// Whether there are tables, or logs that are not empty. True if the disk does not tell.
bool has_records(const std::filesystem::path& dir);

// Whether there are files of a store that the creation of a new one would delete: records, or a
// manifest. The first manifest does not count: a creation that was cut short leaves it.
Result<bool> has_part_of_store(const std::filesystem::path& dir);

// The size of the files in `dir` that count; by default all. Without folders, and files that go
// meanwhile.
uint64_t bytes_in(const std::filesystem::path& dir,
                  bool (*counts)(const std::filesystem::path& file) = nullptr);

// Whether so many are free. Also true if the file system has no limit, or does not tell.
bool has_inodes(const std::filesystem::path& dir, uint64_t count);
// Whether this process may not list or create files in the directory, by its rights or its mount.
bool is_read_only(const std::filesystem::path& dir);
// It may, and there are inodes for a log and a table. To be asked before each flush: RocksDB does
// not go on after it has failed to create a log.
bool can_create_files(const std::filesystem::path& dir);

// The size of the store's logs. What they hold is written to tables before they are deleted, while
// the store runs or when it is opened, and needs as much room again.
uint64_t log_bytes(const std::filesystem::path& dir);

// Tables that a backup shares stay on the disk when the store rewrites them. False if that would
// take more than half of the free space.
bool has_room_to_rewrite(const std::filesystem::path& dir);

// RocksDB aborts the process when the disk fills up while it opens. It then writes what the logs
// hold to tables, and a new log and manifest.
Status check_room_to_open(const std::filesystem::path& dir);

// `ldb repair` drops what it cannot read. It leaves the folder `lost` if it had files to put there,
// and always a spare manifest, which RocksDB deletes as it opens: so before that, the first
// function moves it to `lost`. The last one gives that folder another name, once the store has
// noted its loss.
Status keep_sign_of_repair(const std::filesystem::path& dir);
Result<bool> is_repaired_by_hand(const std::filesystem::path& dir);
Status end_repair_by_hand(const std::filesystem::path& dir);

}  // namespace torc::storage
