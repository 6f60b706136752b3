#include "storage/rocks/log_space.h"

#include <string>
#include <utility>

namespace torc::storage {
namespace {

constexpr size_t kStepsOfLog = 16;

class SteppedLog final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  using FSWritableFileOwnerWrapper::FSWritableFileOwnerWrapper;

  void SetPreallocationBlockSize(size_t bytes) override {
    target()->SetPreallocationBlockSize(bytes / kStepsOfLog);
  }
};

class SteppedLogDisk final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override { return "SteppedLogs"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewWritableFile(path, options, file, debug);
    if (status.ok() && path.ends_with(".log"))
      *file = std::make_unique<SteppedLog>(std::move(*file));
    return status;
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> with_log_space_in_steps(
    const std::shared_ptr<rocksdb::FileSystem>& disk) {
  return std::make_shared<SteppedLogDisk>(disk);
}

}  // namespace torc::storage
