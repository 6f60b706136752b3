#include "storage/recovery/special_files.h"

#include <rocksdb/file_system.h>

#include <cerrno>
#include <string>

namespace torc::storage {
namespace {

namespace fs = std::filesystem;
using rocksdb::IOStatus;

IOStatus check_no_pipe(const std::string& path) {
  std::error_code error;
  return fs::is_fifo(path, error) ? IOStatus::IOError(path + " is a named pipe") : IOStatus::OK();
}

class DiskWithoutPipes final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override { return "WithoutPipes"; }

  IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                             std::unique_ptr<rocksdb::FSSequentialFile>* file,
                             rocksdb::IODebugContext* debug) override {
    const IOStatus status = check_no_pipe(path);
    return status.ok() ? target()->NewSequentialFile(path, options, file, debug) : status;
  }

  IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                               rocksdb::IODebugContext* debug) override {
    const IOStatus status = check_no_pipe(path);
    return status.ok() ? target()->NewRandomAccessFile(path, options, file, debug) : status;
  }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           rocksdb::IODebugContext* debug) override {
    const IOStatus status = check_no_pipe(path);
    return status.ok() ? target()->NewWritableFile(path, options, file, debug) : status;
  }
};

}  // namespace

bool is_special(const fs::path& path) {
  std::error_code error;
  return fs::is_other(path, error);
}

std::ifstream open_to_read(const fs::path& path) {
  return std::ifstream(is_special(path) ? "/dev/null" : path, std::ios::binary);
}

std::ofstream open_to_write(const fs::path& path) {
  if (!is_special(path)) return std::ofstream(path, std::ios::binary | std::ios::trunc);
  std::ofstream failed;
  failed.setstate(std::ios::failbit);
  errno = EEXIST;
  return failed;
}

std::shared_ptr<rocksdb::FileSystem> without_pipes(
    const std::shared_ptr<rocksdb::FileSystem>& disk) {
  return std::make_shared<DiskWithoutPipes>(disk);
}

}  // namespace torc::storage
