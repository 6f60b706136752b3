#include "storage/recovery/synced_mark.h"

#include <fcntl.h>
#include <unistd.h>
#include <xxhash.h>

#include <cerrno>
#include <cstddef>
#include <cstring>
#include <utility>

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

uint64_t field_hash(const auto& field) {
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
  SyncedMark mark(fd);
  if (content.sequence_hash == field_hash(content.sequence)) mark.found_ = content.sequence;
  if (content.manifest_hash == field_hash(content.manifest)) {
    mark.manifest_ = content.manifest;
  } else if (bytes != offsetof(Content, manifest)) {
    mark.found_.reset();
  }
  return mark;
}

SyncedMark::SyncedMark(SyncedMark&& other) noexcept
    : fd_(std::exchange(other.fd_, -1)),
      found_(other.found_),
      is_file_synced_(other.is_file_synced_),
      manifest_(other.manifest_) {}

SyncedMark::~SyncedMark() {
  if (fd_ >= 0) ::close(fd_);
}

void SyncedMark::set(uint64_t sequence) {
  const Content content{sequence, field_hash(sequence), manifest_, field_hash(manifest_)};
  const bool is_written = ::pwrite(fd_, &content, sizeof content, 0) == sizeof content;
  // Else a power cut could leave the file empty or half grown, which looks like damage.
  if (!is_file_synced_) ::fdatasync(fd_);
  is_file_synced_ = is_written;
}

}  // namespace torc::storage
