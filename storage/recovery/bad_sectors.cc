#include "storage/recovery/bad_sectors.h"

#include <cerrno>
#include <chrono>
#include <cstring>
#include <mutex>
#include <set>
#include <span>
#include <string>
#include <thread>
#include <utility>

#include "storage/engine/engine.h"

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

// By path: RocksDB opens a table anew at each access until that succeeds. For any thread.
class BadTables {
 public:
  void add(const std::string& path) {
    const std::lock_guard lock(mutex_);
    paths_.insert(path);
  }
  void remove(const std::string& path) {
    const std::lock_guard lock(mutex_);
    paths_.erase(path);
  }
  bool contains(const std::string& path) {
    const std::lock_guard lock(mutex_);
    return paths_.contains(path);
  }

 private:
  std::mutex mutex_;
  std::set<std::string> paths_;
};

class Table final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  Table(std::unique_ptr<rocksdb::FSRandomAccessFile> file, std::string path, BadTables& bad)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), path_(std::move(path)), bad_(bad) {}

  IOStatus Read(uint64_t offset, size_t bytes, const rocksdb::IOOptions& options,
                rocksdb::Slice* result, char* scratch,
                rocksdb::IODebugContext* debug) const override {
    for (int tries = 1;; ++tries) {
      const IOStatus status = target()->Read(offset, bytes, options, result, scratch, debug);
      if (!is_bad_sector(status)) return status;
      if (tries == kTriesMax) bad_.add(path_);
      if (bad_.contains(path_)) return IOStatus::Corruption(kBadSectorWords, status.getState());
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
  const std::string path_;
  BadTables& bad_;
};

class BadSectorDisk final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override { return "BadSectors"; }

  IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                               rocksdb::IODebugContext* debug) override {
    const IOStatus status = target()->NewRandomAccessFile(path, options, file, debug);
    if (status.ok()) *file = std::make_unique<Table>(std::move(*file), path, bad_);
    return status;
  }

  // A store that replaces a damaged one uses the same names.
  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           rocksdb::IODebugContext* debug) override {
    bad_.remove(path);
    return target()->NewWritableFile(path, options, file, debug);
  }

 private:
  BadTables bad_;
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> with_bad_sectors_as_damage(
    const std::shared_ptr<rocksdb::FileSystem>& disk) {
  return std::make_shared<BadSectorDisk>(disk);
}

}  // namespace torc::storage
