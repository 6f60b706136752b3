#include "storage/rocks/data_dir.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <string_view>

#include "storage/recovery/synced_mark.h"
#include "storage/rocks/store_files.h"

namespace torc::storage {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kFormatPrefix = "torc data format ";
constexpr uint64_t kOpenBytes = 4 << 20;  // what opening takes beside the logs

Status errno_status(const std::string& what) {
  const StatusCode code = errno == ENOSPC ? StatusCode::kDiskFull : StatusCode::kIoError;
  return {code, what + ": " + std::strerror(errno)};
}

bool is_denied(const fs::path& path, int mode) {
  if (::faccessat(AT_FDCWD, path.c_str(), mode, AT_EACCESS) == 0) return false;
  // EPERM: it is immutable, unless a sandbox forbids the call itself.
  return errno == EACCES || errno == EROFS ||
         (errno == EPERM && ::faccessat(AT_FDCWD, path.c_str(), F_OK, AT_EACCESS) == 0);
}

bool is_record_file(const fs::path& file) {
  std::error_code error;  // then it counts as not empty
  return file.extension() == ".sst" || (file.extension() == ".log" && !fs::is_empty(file, error));
}

}  // namespace

Status sync_path(const fs::path& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  if (fd < 0) return errno_status("cannot open " + path.string());
  const int result = ::fsync(fd);
  const Status status = result == 0 ? Status() : errno_status("cannot sync " + path.string());
  ::close(fd);
  return status;
}

Status create_dir_durably(const fs::path& dir) {
  std::error_code error;
  if (fs::is_directory(dir, error)) return {};
  const fs::path parent = fs::absolute(dir, error).lexically_normal().parent_path();
  if (!error && !parent.empty()) {
    if (Status status = create_dir_durably(parent); !status.ok()) return status;
  }
  fs::create_directory(dir, error);
  if (error) {
    return {StatusCode::kIoError, "cannot create " + dir.string() + ": " + error.message()};
  }
  return sync_path(parent);
}

Result<std::optional<uint32_t>> read_format(const fs::path& dir) {
  const fs::path path = dir / kFormatFile;
  if (is_missing(path)) return std::nullopt;
  errno = 0;
  std::ifstream file(path);
  std::string line;
  if (!file || std::getline(file, line).bad()) return std::unexpected(read_error(path));
  uint32_t version = 0;
  const char* const end = line.data() + line.size();
  const char* const digits = line.data() + std::min(kFormatPrefix.size(), line.size());
  const auto parsed = std::from_chars(digits, end, version);
  if (!line.starts_with(kFormatPrefix) || parsed.ec != std::errc() || parsed.ptr != end ||
      version == 0) {
    return std::unexpected(
        Status(StatusCode::kCorruption, path.string() + " does not hold a data format"));
  }
  return version;
}

Status write_format(const fs::path& dir, uint32_t format) {
  const fs::path path = dir / kFormatFile;
  const fs::path draft = dir / (std::string(kFormatFile) + ".new");
  errno = 0;
  std::ofstream file(draft);
  file << kFormatPrefix << format << '\n';
  file.close();
  if (!file) return errno_status("cannot write " + draft.string());
  if (Status status = sync_path(draft); !status.ok()) return status;
  std::error_code error;
  fs::rename(draft, path, error);
  if (error)
    return {StatusCode::kIoError, "cannot write " + path.string() + ": " + error.message()};
  return sync_path(dir);
}

Status check_format(const std::string& called, uint32_t format) {
  if (format >= kFormatReadableMin && format <= kFormat) return {};
  return {StatusCode::kUnsupported, called + " has format " + std::to_string(format) +
                                        ", this program knows " + std::to_string(kFormat)};
}

bool is_store_file(std::string_view name) {
  // RocksDB's are in file/filename.cc.
  constexpr std::array<std::string_view, 7> kNumbered{".sst",   ".ldb",      ".log",     ".blob",
                                                      ".dbtmp", ".log.kept", ".sst.kept"};
  // A crash of an older version can have left the two trial folders.
  constexpr std::array<std::string_view, 9> kNamed{
      "CURRENT",   "FORMAT",    "FORMAT.new",     "IDENTITY",  "LOG",
      kSyncedFile, "log-trial", "manifest-trial", kDamagedFile};
  constexpr std::array<std::string_view, 3> kBegun{"LOG.old.", "MANIFEST-", "OPTIONS-"};
  const size_t digits = std::min(name.find_first_not_of("0123456789"), name.size());
  return (digits > 0 && std::ranges::find(kNumbered, name.substr(digits)) != kNumbered.end()) ||
         std::ranges::find(kNamed, name) != kNamed.end() ||
         std::ranges::any_of(kBegun,
                             [&](std::string_view begin) { return name.starts_with(begin); });
}

Status check_no_special_files(const fs::path& dir) {
  constexpr uint64_t kLineBytesMax = 16 << 20;
  std::error_code error;
  for (fs::directory_iterator at(dir, error), end; !error && at != end; at.increment(error)) {
    std::error_code gone;
    const std::string name = at->path().filename();
    if ((name == "LOCK" || name == "LOG") && at->is_symlink(gone) && !fs::exists(at->path(), gone))
      return {StatusCode::kIoError, at->path().string() + " is a broken link: delete it"};
    if (!at->exists(gone) && gone == std::errc::too_many_symbolic_link_levels &&
        is_store_file(name))
      return {StatusCode::kIoError,
              at->path().string() + " is a loop of links: restore or delete it"};
    const bool is_one_line = name == "CURRENT" || name == "IDENTITY" || name == kFormatFile;
    if (is_one_line && at->file_size(gone) > kLineBytesMax && !gone)
      return {StatusCode::kIoError,
              at->path().string() + " is far too large: restore or delete it"};
    if (at->is_directory(gone) && is_store_file(name) && !name.ends_with("-trial"))
      return {StatusCode::kIoError, at->path().string() + " is a directory: move it away"};
    if (!at->is_other(gone) || !is_store_file(name)) continue;
    if (at->is_fifo(gone))
      return {StatusCode::kIoError, at->path().string() + " is a named pipe: delete it"};
    if (!name.starts_with("LOG"))  // the diagnostic file may lead to /dev/null
      return {StatusCode::kIoError, at->path().string() + " is a device or socket: delete it"};
  }
  return {};
}

DirLock::DirLock(const fs::path& dir)
    : fd_(::open(dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)) {
  if (fd_ >= 0 && ::flock(fd_, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
    status_ = {StatusCode::kInUse,
               "data directory " + dir.string() + " is in use: stop the process that has it open"};
}

DirLock::~DirLock() {
  if (fd_ >= 0) ::close(fd_);
}

Status keep_sign_of_repair(const fs::path& dir) {
  std::error_code error;
  if (is_missing(dir / kFirstManifest) || !has_tables(dir)) return {};
  const std::string current = manifest_of(dir);
  if (current.empty() || current == kFirstManifest) return {};
  const fs::path lost = dir / "lost";
  if (Status made = create_dir_durably(lost); !made.ok()) return made;
  fs::rename(dir / kFirstManifest, lost / kFirstManifest, error);
  if (!error) return sync_path(lost);
  return {StatusCode::kIoError, "cannot write to " + lost.string() + ": " + error.message()};
}

Result<bool> is_repaired_by_hand(const fs::path& dir) {
  if (is_missing(dir / "lost/")) return false;
  const auto files = list_files(dir / "lost", nullptr);
  if (!files) return std::unexpected(files.error());
  return !files->empty();
}

Status end_repair_by_hand(const fs::path& dir) {
  std::error_code error;
  int number = 1;
  const auto kept = [&] { return dir / ("lost." + std::to_string(number)); };
  while (fs::exists(kept(), error)) ++number;
  fs::rename(dir / "lost", kept(), error);
  if (!error) return sync_path(dir);
  return {StatusCode::kIoError, "cannot make " + kept().string() + ": " + error.message()};
}

Result<bool> has_lost_synced_file(const fs::path& dir) {
  if (is_missing(dir / kFormatFile)) return false;
  const auto mark = SyncedMark::read(dir / kSyncedFile);
  if (!mark) return std::unexpected(mark.error());
  return !*mark;
}

std::string accept_loss_advice(const fs::path& dir) {
  const char* const repair = is_repaired_by_hand(dir).value_or(false)
                                 ? ""
                                 : " in which `ldb repair` may find more (docs/SALVAGE.md),";
  return std::string("Else keep a copy of the directory,") + repair +
         " and open it with what is left: touch " + (dir / kAcceptLossFile).string();
}

bool has_tables(const fs::path& dir) {
  const auto tables = list_files(dir, ".sst");
  return tables ? !tables->empty() : !is_missing(dir / "");  // in doubt, nothing is deleted
}

bool has_records(const fs::path& dir) {
  const auto files = list_files(dir, nullptr);
  return files ? std::ranges::any_of(*files, is_record_file) : !is_missing(dir / "");
}

Result<bool> has_part_of_store(const fs::path& dir) {
  if (is_missing(dir)) return false;
  const auto files = list_files(dir, nullptr);
  if (!files) return std::unexpected(files.error());
  return std::ranges::any_of(*files, [](const fs::path& file) {
    const std::string name = file.filename();
    return is_record_file(file) || (name.starts_with("MANIFEST-") && name != kFirstManifest);
  });
}

uint64_t bytes_in(const fs::path& dir, bool (*counts)(const fs::path& file)) {
  uint64_t bytes = 0;
  std::error_code error;
  for (fs::directory_iterator at(dir, error), end; !error && at != end; at.increment(error)) {
    if (counts != nullptr && !counts(at->path())) continue;
    std::error_code gone;
    const uintmax_t size = at->file_size(gone);
    if (!gone) bytes += size;
  }
  return bytes;
}

bool is_read_only(const fs::path& dir) {
  return is_denied(dir, R_OK | W_OK | X_OK);
}

bool has_inodes(const fs::path& dir, uint64_t count) {
  struct statvfs disk{};
  return ::statvfs(dir.c_str(), &disk) != 0 || disk.f_files == 0 || disk.f_favail >= count;
}

bool can_create_files(const fs::path& dir) {
  return has_inodes(dir, 2) && !is_read_only(dir);
}

uint64_t log_bytes(const fs::path& dir) {
  return bytes_in(dir, [](const fs::path& file) {
    const std::string name = file.filename();
    return name.ends_with(".log") && is_store_file(name);
  });
}

bool has_room_to_rewrite(const fs::path& dir) {
  uint64_t shared = 0;
  std::error_code error;
  for (fs::directory_iterator at(dir, error), end; !error && at != end; at.increment(error)) {
    struct stat table{};
    const bool is_table =
        at->path().extension() == ".sst" && ::stat(at->path().c_str(), &table) == 0;
    if (is_table && table.st_nlink > 1) shared += static_cast<uint64_t>(table.st_size);
  }
  return shared <= fs::space(dir, error).available / 2;
}

Status check_room_to_open(const fs::path& dir) {
  const uint64_t needed = kOpenBytes + log_bytes(dir);
  std::error_code error;
  const fs::space_info room = fs::space(dir, error);
  if (error || room.available >= needed) return {};
  return {StatusCode::kDiskFull,
          "the disk of " + dir.string() + " is full: " + std::to_string(room.available >> 20) +
              " MiB are free, " + std::to_string(needed >> 20) + " are needed to open it"};
}

}  // namespace torc::storage
