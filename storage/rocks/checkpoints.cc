#include "storage/rocks/checkpoints.h"

#include <rocksdb/utilities/checkpoint.h>

#include <algorithm>
#include <fstream>
#include <memory>
#include <system_error>
#include <utility>

#include "storage/rocks/checkpoint_reader.h"
#include "storage/rocks/data_dir.h"
#include "storage/rocks/rocks_status.h"
#include "storage/rocks/store_files.h"

namespace torc::storage {
namespace {

namespace fs = std::filesystem;

// Beside the tables: the lists of them, and what the store needs to go on.
constexpr uint64_t kSpareBytes = 64 << 20;
// Scans wait behind each piece.
constexpr size_t kCheckedBytesAtOnce = 1 << 20;
// RocksDB's minimum. The daemon's other files are all planned for.
constexpr int kCheckedFilesMax = 20;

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

Status delete_tree(const fs::path& path) {
  std::error_code error;
  fs::remove_all(path, error);
  return error ? io_error("cannot delete " + path.string(), error) : Status();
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

// A symbolic link is no part of a backup, and could lead to any file of the machine.
bool has_type(const fs::path& path, fs::file_type type) {
  std::error_code error;
  return fs::symlink_status(path, error).type() == type;
}

Status no_backup(const std::string& name) {
  return {StatusCode::kInvalidArgument, "there is no backup '" + name + "'"};
}

Result<BackupList> list_backup_files(const fs::path& backup) {
  BackupList list;
  std::error_code error;
  for (fs::directory_iterator at(backup, error), end; !error && at != end; at.increment(error)) {
    const std::string name = at->path().filename();
    if (!is_plain_name(name) || !has_type(at->path(), fs::file_type::regular)) continue;
    list.backups.push_back({name, at->file_size(error)});
    if (error) break;
  }
  if (error) return std::unexpected(io_error("cannot list " + backup.string(), error));
  std::ranges::sort(list.backups, {}, &BackupList::Backup::name);
  return list;
}

Result<BackupList> read_backup_file(const fs::path& backup, const BackupStep& step) {
  if (!is_plain_name(step.file) || !has_type(backup / step.file, fs::file_type::regular)) {
    return std::unexpected(
        Status(StatusCode::kInvalidArgument, "the backup '" + step.name + "' has no such file"));
  }
  std::ifstream file(backup / step.file, std::ios::binary);
  if (!file.seekg(static_cast<std::streamoff>(step.offset)))
    return std::unexpected(read_error(backup / step.file));
  BackupList piece{.text = std::string(step.bytes, '\0')};
  if (file.read(piece.text.data(), step.bytes).bad())
    return std::unexpected(read_error(backup / step.file));
  piece.text.resize(static_cast<size_t>(file.gcount()));
  return piece;
}

}  // namespace

Result<BackupList> Checkpoints::run(const BackupStep& step) {
  if (step.kind != BackupStep::kList && !is_plain_name(step.name)) {
    return std::unexpected(Status(StatusCode::kInvalidArgument,
                                  std::string("the name of a backup has ") + kPlainNameWords));
  }
  if (step.kind == BackupStep::kFiles || step.kind == BackupStep::kRead) {
    const fs::path backup = path_ / step.name;
    if (!has_type(backup, fs::file_type::directory)) return std::unexpected(no_backup(step.name));
    if (step.kind == BackupStep::kFiles) return list_backup_files(backup);
    return read_backup_file(backup, step);
  }
  BackupList list{fs::absolute(path_).lexically_normal().string(), {}};
  if (step.kind == BackupStep::kAbout) {
    auto about = CheckpointReader::about(path_ / step.name);
    if (!about) return std::unexpected(about.error());
    list.text = *std::move(about);
  } else if (Status changed = change(step); !changed.ok()) {
    return std::unexpected(changed);
  }
  list.is_draft =
      has_draft_ && (step.kind == BackupStep::kDraft || step.kind == BackupStep::kCheck);
  if (list.is_draft) return list;
  std::error_code error;
  for (fs::directory_iterator at(path_, error), end; !error && at != end; at.increment(error)) {
    const std::string name = at->path().filename();
    if (!is_plain_name(name)) continue;
    list.backups.push_back({name, bytes_in(at->path()), CheckpointReader::is_whole(at->path())});
  }
  std::ranges::sort(list.backups, {}, &BackupList::Backup::name);
  return list;
}

Status Checkpoints::change(const BackupStep& step) {
  const auto or_discard = [this](Status status) {
    if (!status.ok()) (void)discard();
    return status;
  };
  switch (step.kind) {
    case BackupStep::kCreate:
      return or_discard(create(step));
    case BackupStep::kPrepare:
      return prepare(step.name);
    case BackupStep::kDraft:
      return or_discard(make_draft(step));
    case BackupStep::kCheck:
      return or_discard(check_piece(step.name));
    case BackupStep::kDiscard:
      return discard();
    case BackupStep::kDelete:
      return remove(step.name);
    case BackupStep::kList:
    case BackupStep::kAbout:
    case BackupStep::kFiles:
    case BackupStep::kRead:
      break;
  }
  return {};
}

Status Checkpoints::create(const BackupStep& step) {
  Status status = make_draft(step);
  while (status.ok() && has_draft_) status = check_piece(step.name);
  return status;
}

Status Checkpoints::prepare(const std::string& name) {
  std::error_code error;
  if (fs::exists(path_ / name, error)) {
    return {StatusCode::kInvalidArgument, "a backup '" + name + "' exists already"};
  }
  if (Status room = check_room(); !room.ok()) return room;
  if (Status made = create_dir_durably(path_); !made.ok()) return made;
  if (!can_create_files(db_.GetName()))
    return {StatusCode::kIoError, db_.GetName() + " is read-only, or its disk has no free inodes"};

  // A checkpoint flushes, too, but keeps the old logs, and fails if one of them is damaged.
  return from_rocks(db_.Flush({}));
}

// Writes may be held meanwhile, so all that can wait is left to open_draft().
Status Checkpoints::make_draft(const BackupStep& step) {
  if (Status discarded = discard(); !discarded.ok()) return discarded;
  if (Status prepared = prepare(step.name); !prepared.ok()) return prepared;
  // A checkpoint needs the file OPTIONS, which nothing else misses. This writes it anew.
  (void)db_.SetOptions({{"report_bg_io_stats", "false"}});
  rocksdb::Checkpoint* made = nullptr;
  if (Status status = from_rocks(rocksdb::Checkpoint::Create(&db_, &made)); !status.ok()) {
    return status;
  }
  const std::unique_ptr<rocksdb::Checkpoint> checkpoint(made);
  has_draft_ = true;
  about_ = step.about;
  // Writes the memtables to tables first. The log that is copied has only what came later.
  return from_rocks(checkpoint->CreateCheckpoint(draft().string()));
}

Status Checkpoints::open_draft() {
  if (Status status = copy_linked_tables(draft(), db_.GetName()); !status.ok()) return status;
  if (Status status = write_file(draft() / kSizesFile, sizes_in(draft())); !status.ok())
    return status;
  if (Status status = write_file(draft() / kAboutFile, about_); !status.ok()) return status;
  const std::string sum = CheckpointReader::checksum_of(about_);
  if (Status status = write_file(draft() / kAboutSumFile, sum); !status.ok()) return status;
  // A part has the format of its store, so a release that opens the one can restore the other.
  const auto format = read_format(db_.GetName());
  if (!format) return format.error();
  // It syncs the directory, too.
  if (Status status = write_format(draft(), format->value_or(kFormat)); !status.ok()) return status;
  if (const auto about = CheckpointReader::about(draft()); !about) return about.error();
  auto reader = CheckpointReader::open(draft(), CheckpointReader::Logs::kIgnore, kCheckedFilesMax);
  if (!reader) return reader.error();
  reader_ = *std::move(reader);
  return {};
}

// As a restore reads it, so every block that a restore needs is compared with its checksum.
Status Checkpoints::check_piece(const std::string& name) {
  if (!has_draft_) return {StatusCode::kInvalidArgument, "there is no draft of '" + name + "'"};
  if (reader_ == nullptr) return open_draft();
  size_t bytes = 0;
  const std::string begin = std::exchange(unchecked_, {});
  const Status read = reader_->scan(begin, {}, [&](std::string_view key, std::string_view value) {
    if (bytes >= kCheckedBytesAtOnce) unchecked_ = key;
    bytes += key.size() + value.size();
    return unchecked_.empty();
  });
  if (!read.ok()) return {read.code(), "its part cannot be read back: " + read.message()};
  if (!unchecked_.empty()) return {};
  reader_.reset();
  has_draft_ = false;
  std::error_code error;
  fs::rename(draft(), path_ / name, error);
  if (error) return io_error("cannot create " + (path_ / name).string(), error);
  return sync_path(path_);
}

Status Checkpoints::discard() {
  has_draft_ = false;
  reader_.reset();
  unchecked_.clear();
  // The second is RocksDB's (utilities/checkpoint/checkpoint_impl.cc).
  for (const fs::path& path : {draft(), fs::path(draft().string() + ".tmp"), trash()}) {
    if (Status deleted = delete_tree(path); !deleted.ok()) return deleted;
  }
  return {};
}

Status Checkpoints::remove(const std::string& name) {
  if (Status cleared = has_draft_ ? delete_tree(trash()) : discard(); !cleared.ok()) return cleared;
  std::error_code error;
  if (!fs::exists(path_ / name, error)) return no_backup(name);
  // Under its own name it is never there in part.
  fs::rename(path_ / name, trash(), error);
  return error ? io_error("cannot delete " + (path_ / name).string(), error) : delete_tree(trash());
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
