#include "storage/rocks/checkpoints.h"

#include <rocksdb/utilities/checkpoint.h>

#include <algorithm>
#include <fstream>
#include <memory>
#include <string_view>
#include <system_error>

#include "storage/rocks/checkpoint_reader.h"
#include "storage/rocks/data_dir.h"
#include "storage/rocks/rocks_status.h"
#include "storage/rocks/store_files.h"

namespace torc::storage {
namespace {

namespace fs = std::filesystem;

constexpr size_t kNameBytesMax = 64;
// Beside the tables: the lists of them, and what the store needs to go on.
constexpr uint64_t kSpareBytes = 64 << 20;

bool is_name(std::string_view name) {
  const auto is_letter = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.';
  };
  return !name.empty() && name.size() <= kNameBytesMax && name.front() != '.' &&
         std::ranges::all_of(name, is_letter);
}

std::string sizes_in(const fs::path& dir) {
  std::string lines;
  std::error_code error;
  for (fs::directory_iterator at(dir, error), end; !error && at != end; at.increment(error)) {
    lines += at->path().filename().string() + " " + std::to_string(at->file_size(error)) + "\n";
  }
  return lines;
}

Status write_file(const fs::path& path, const std::string& text) {
  std::ofstream file(path, std::ios::binary);
  file << text;
  file.close();
  return file ? sync_path(path) : Status(StatusCode::kIoError, "cannot write " + path.string());
}

Status io_error(const std::string& what, const std::error_code& error) {
  const bool is_full = error == std::errc::no_space_on_device;
  return {is_full ? StatusCode::kDiskFull : StatusCode::kIoError, what + ": " + error.message()};
}

// Of a table that is a symbolic link in the `store`, a checkpoint has only that link.
Status copy_linked_tables(const fs::path& checkpoint, const fs::path& store) {
  for (const fs::path& table : files_of(checkpoint, ".sst")) {
    std::error_code error;
    if (!fs::is_symlink(table, error)) continue;
    const fs::path target = store / fs::read_symlink(table, error);
    if (!error) fs::remove(table, error);
    if (!error) fs::copy_file(target, table, error);
    if (error) return io_error("cannot copy " + target.string(), error);
    if (Status synced = sync_path(table); !synced.ok()) return synced;
  }
  return {};
}

}  // namespace

Result<BackupList> Checkpoints::run(const BackupStep& step) {
  if (step.kind != BackupStep::kList && !is_name(step.name)) {
    return std::unexpected(Status(StatusCode::kInvalidArgument,
                                  "the name of a backup has up to 64 letters, digits, '-', '_' "
                                  "and '.', and does not begin with '.'"));
  }
  BackupList list{fs::absolute(path_).lexically_normal().string(), {}};
  if (step.kind == BackupStep::kAbout) {
    auto about = CheckpointReader::about(path_ / step.name);
    if (!about) return std::unexpected(about.error());
    list.about = *std::move(about);
  } else if (step.kind != BackupStep::kList) {
    if (Status cleared = clear(); !cleared.ok()) return std::unexpected(cleared);
    const Status done = step.kind == BackupStep::kCreate ? create(step) : remove(step.name);
    if (!done.ok()) {
      (void)clear();
      return std::unexpected(done);
    }
  }
  std::error_code error;
  for (fs::directory_iterator at(path_, error), end; !error && at != end; at.increment(error)) {
    const std::string name = at->path().filename();
    if (!is_name(name)) continue;
    list.backups.push_back({name, bytes_in(at->path()), CheckpointReader::is_whole(at->path())});
  }
  std::ranges::sort(list.backups, {}, &BackupList::Backup::name);
  return list;
}

Status Checkpoints::clear() const {
  // The second is RocksDB's (utilities/checkpoint/checkpoint_impl.cc).
  for (const fs::path& path : {draft(), fs::path(draft().string() + ".tmp")}) {
    std::error_code error;
    fs::remove_all(path, error);
    if (error) return io_error("cannot delete " + path.string(), error);
  }
  return {};
}

Status Checkpoints::create(const BackupStep& step) {
  const fs::path path = path_ / step.name;
  std::error_code error;
  if (fs::exists(path, error)) {
    return {StatusCode::kInvalidArgument, "a backup '" + step.name + "' exists already"};
  }
  if (Status room = check_room(); !room.ok()) return room;
  if (Status made = create_dir_durably(path_); !made.ok()) return made;
  if (!can_create_files(db_.GetName()))
    return {StatusCode::kIoError, db_.GetName() + " is read-only, or its disk has no free inodes"};

  // A checkpoint flushes, too, but keeps the old logs, and fails if one of them is damaged.
  if (Status flushed = from_rocks(db_.Flush({})); !flushed.ok()) return flushed;
  // A checkpoint needs the file OPTIONS, which nothing else misses. This writes it anew.
  (void)db_.SetOptions({{"report_bg_io_stats", "false"}});
  rocksdb::Checkpoint* made = nullptr;
  if (Status status = from_rocks(rocksdb::Checkpoint::Create(&db_, &made)); !status.ok()) {
    return status;
  }
  const std::unique_ptr<rocksdb::Checkpoint> checkpoint(made);
  // Writes the memtables to tables first. The log that is copied has only what came later.
  if (Status status = from_rocks(checkpoint->CreateCheckpoint(draft().string())); !status.ok()) {
    return status;
  }
  if (Status status = copy_linked_tables(draft(), db_.GetName()); !status.ok()) return status;
  if (Status status = write_file(draft() / kSizesFile, sizes_in(draft())); !status.ok())
    return status;
  if (Status status = write_file(draft() / kAboutFile, step.about); !status.ok()) return status;
  const std::string sum = CheckpointReader::checksum_of(step.about);
  if (Status status = write_file(draft() / kAboutSumFile, sum); !status.ok()) return status;
  // It syncs the directory, too.
  if (Status status = write_format(draft(), kFormat); !status.ok()) return status;
  fs::rename(draft(), path, error);
  if (error) return io_error("cannot create " + path.string(), error);
  return sync_path(path_);
}

Status Checkpoints::remove(const std::string& name) {
  std::error_code error;
  if (!fs::exists(path_ / name, error)) {
    return {StatusCode::kInvalidArgument, "there is no backup '" + name + "'"};
  }
  // Under its own name it is never there in part.
  fs::rename(path_ / name, draft(), error);
  if (!error) fs::remove_all(draft(), error);
  return error ? io_error("cannot delete " + (path_ / name).string(), error) : Status();
}

Status Checkpoints::check_room() const {
  uint64_t tables = 0;
  uint64_t memtables = 0;
  db_.GetIntProperty(rocksdb::DB::Properties::kLiveSstFilesSize, &tables);
  db_.GetIntProperty(rocksdb::DB::Properties::kCurSizeAllMemTables, &memtables);
  const uint64_t needed = tables + memtables + kSpareBytes;
  std::error_code error;
  const fs::space_info room = fs::space(path_.parent_path(), error);
  if (error || room.available >= needed) return {};
  return {StatusCode::kDiskFull,
          "a backup can grow to the size of the store, which needs " +
              std::to_string(kSpareBytes >> 20) + " MiB to go on: " + std::to_string(needed >> 20) +
              " MiB are needed, " + std::to_string(room.available >> 20) + " MiB are free"};
}

}  // namespace torc::storage
