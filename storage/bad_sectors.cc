#include "storage/bad_sectors.h"

#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <span>
#include <string>
#include <thread>
#include <utility>

#include "storage/engine.h"

namespace torc::storage {
namespace {

using rocksdb::IOStatus;

// An error that passes, as when the path to a remote disk changes, must not cost a store.
constexpr int kTriesMax = 11;
constexpr auto kPause = std::chrono::seconds(1);

// RocksDB keeps no errno, only its text (env/io_posix.cc). Besides EIO, Linux file systems use
// EBADMSG for a wrong checksum and EUCLEAN for damage to their own structures.
bool is_bad_sector(const IOStatus& status) {
  const auto is_told = [&](int error) { return status.ToString().ends_with(std::strerror(error)); };
  return status.IsIOError() && (is_told(EIO) || is_told(EBADMSG) || is_told(EUCLEAN));
}

class Table final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  using FSRandomAccessFileOwnerWrapper::FSRandomAccessFileOwnerWrapper;

  IOStatus Read(uint64_t offset, size_t bytes, const rocksdb::IOOptions& options,
                rocksdb::Slice* result, char* scratch,
                rocksdb::IODebugContext* debug) const override {
    for (int tries = 1;; ++tries) {
      const IOStatus status = target()->Read(offset, bytes, options, result, scratch, debug);
      if (!is_bad_sector(status)) return status;
      if (tries == kTriesMax) is_bad_ = true;
      if (is_bad_) return IOStatus::Corruption(kBadSectorWords, status.getState());
      std::this_thread::sleep_for(kPause);
    }
  }

  IOStatus MultiRead(rocksdb::FSReadRequest* requests, size_t count,
                     const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
    const IOStatus status = target()->MultiRead(requests, count, options, debug);
    for (rocksdb::FSReadRequest& read : std::span(requests, count)) {
      if (!is_bad_sector(read.status)) continue;
      read.status = Read(read.offset, read.len, options, &read.result, read.scratch, debug);
    }
    return status;
  }

 private:
  mutable std::atomic<bool> is_bad_ = false;
};

class BadSectorDisk final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override { return "BadSectors"; }

  IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                               rocksdb::IODebugContext* debug) override {
    const IOStatus status = target()->NewRandomAccessFile(path, options, file, debug);
    if (status.ok()) *file = std::make_unique<Table>(std::move(*file));
    return status;
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> with_bad_sectors_as_damage(
    const std::shared_ptr<rocksdb::FileSystem>& disk) {
  return std::make_shared<BadSectorDisk>(disk);
}

}  // namespace torc::storage
