#include "storage/recovery/synced_mark.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

#include <cerrno>
#include <cstddef>
#include <cstring>
#include <filesystem>
#include <utility>

#include "storage/rocks/data_dir.h"
#include "storage/rocks/store_files.h"

namespace torc::storage {
namespace {

// In the machine's byte order: the file never leaves its store.
struct Content {
  uint64_t sequence = 0;
  uint64_t sequence_hash = 0;  // the file of older versions ends here
  ManifestMark manifest;
  uint64_t manifest_hash = 0;
};

uint64_t hash_of(const auto& field) {
  return XXH3_64bits(&field, sizeof field);
}

}  // namespace

Result<std::optional<uint64_t>> SyncedMark::read(const std::string& path) {
  if (is_missing(path)) return std::nullopt;
  const auto mark = open(path);
  if (!mark) return std::unexpected(mark.error());
  return mark->found();
}

Result<ManifestMark> SyncedMark::read_manifest(const std::string& path) {
  if (is_missing(path)) return {};
  const auto mark = open(path);
  if (!mark) return std::unexpected(mark.error());
  return mark->manifest_;
}

Result<SyncedMark> SyncedMark::open(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644);
  Content content{};
  const ssize_t bytes = fd < 0 ? -1 : ::pread(fd, &content, sizeof content, 0);
  if (bytes < 0) {
    Status error(StatusCode::kIoError,
                 "cannot read or write " + path + ": " + std::strerror(errno));
    if (fd >= 0) ::close(fd);
    return std::unexpected(std::move(error));
  }
  SyncedMark mark(path, fd);
  if (content.sequence_hash == hash_of(content.sequence)) mark.found_ = content.sequence;
  if (content.manifest_hash == hash_of(content.manifest)) {
    mark.manifest_ = content.manifest;
  } else if (bytes != offsetof(Content, manifest)) {
    mark.found_.reset();
  }
  return mark;
}

SyncedMark::SyncedMark(std::string path, int fd)
    : path_(std::move(path)), fd_(fd), lock_(present_lock()) {}

uint64_t SyncedMark::present_lock() const {
  return lock_inode(std::filesystem::path(path_).parent_path()).value_or(0);
}

SyncedMark::SyncedMark(SyncedMark&& other) noexcept
    : path_(std::move(other.path_)),
      fd_(std::exchange(other.fd_, -1)),
      lock_(other.lock_),
      found_(other.found_),
      written_(other.written_),
      manifest_(other.manifest_) {}

SyncedMark& SyncedMark::operator=(SyncedMark&& other) noexcept {
  std::swap(path_, other.path_);
  std::swap(fd_, other.fd_);
  std::swap(lock_, other.lock_);
  std::swap(found_, other.found_);
  std::swap(written_, other.written_);
  std::swap(manifest_, other.manifest_);
  return *this;
}

SyncedMark::~SyncedMark() {
  if (fd_ >= 0) ::close(fd_);
}

void SyncedMark::keep_file() {
  const auto now = std::chrono::steady_clock::now();
  if (now < look_at_) return;
  look_at_ = now + std::chrono::seconds(1);
  struct stat file{};
  if (::fstat(fd_, &file) != 0 || inode_of(path_) == file.st_ino) return;
  // The whole directory is being deleted, or belongs to another store by now.
  if (lock_ == 0 || present_lock() != lock_) return;
  const int fd = ::open(path_.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644);
  if (fd < 0) return;
  ::close(std::exchange(fd_, fd));
  if (::lseek(fd_, 0, SEEK_END) > 0) return;  // set() tells whether it is an old copy
  written_.reset();
}

bool SyncedMark::set(uint64_t sequence) {
  keep_file();
  Content content{};
  const bool is_own =
      !written_ || ::pread(fd_, &content, sizeof content, 0) < 0 || content.sequence == *written_;
  content = {sequence, hash_of(sequence), manifest_, hash_of(manifest_)};
  const bool is_written = ::pwrite(fd_, &content, sizeof content, 0) == sizeof content;
  // Else a power cut could leave the file empty or half grown, which looks like damage.
  if (!written_) ::fdatasync(fd_);
  written_ = is_written ? std::optional(sequence) : std::nullopt;
  return is_own;
}

}  // namespace torc::storage
