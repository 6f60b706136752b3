#include "storage/rocks/log_space.h"

#include <fcntl.h>
#include <unistd.h>

#include <atomic>
#include <cstdint>
#include <string>
#include <tuple>
#include <utility>

namespace torc::storage {
namespace {

constexpr size_t kStepsOfLog = 16;

// So many zeros are written at once. They delay one sync by about the time of another.
constexpr size_t kZeroBytes = 256 << 10;
// Zeros double what the disk has to write, which only small syncs repay.
constexpr uint64_t kBytesPerSyncMax = 32 << 10;
// The mean size of a sync is taken over at least so many.
constexpr uint64_t kJudgedSyncsMin = kZeroBytes / kBytesPerSyncMax;

// A failure is harmless: the log then grows with its records, whose writes report a full disk.
void write_zeros(const std::string& path, uint64_t offset) {
  const int file = ::open(path.c_str(), O_WRONLY | O_CLOEXEC);
  if (file < 0) return;
  const std::string zeros(kZeroBytes, '\0');
  std::ignore = ::pwrite(file, zeros.data(), zeros.size(), static_cast<off_t>(offset));
  ::close(file);
}

// One thread appends, and any thread may sync. REQUIRES: the file is empty, and writes at its own
// position, not at the end of the file.
class SteppedLog final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  SteppedLog(std::unique_ptr<rocksdb::FSWritableFile> file, std::string path)
      : FSWritableFileOwnerWrapper(std::move(file)), path_(std::move(path)) {}

  void SetPreallocationBlockSize(size_t bytes) override {
    target()->SetPreallocationBlockSize(bytes / kStepsOfLog);
  }

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->Append(data, options, debug);
    // After a failed write the end of the records is unknown, and zeros might overwrite some.
    if (!status.ok()) has_failed_ = true;
    records_end_ += data.size();
    if (!has_failed_) add_zeros_if_due();
    return status;
  }
  // The default file system ignores the checksum.
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo& /*checksum*/,
                           rocksdb::IODebugContext* debug) override {
    return Append(data, options, debug);
  }

  rocksdb::IOStatus Sync(const rocksdb::IOOptions& options,
                         rocksdb::IODebugContext* debug) override {
    ++syncs_;
    return target()->Sync(options, debug);
  }

 private:
  void add_zeros_if_due() {
    if (records_end_ < zeros_end_ || syncs_ < kJudgedSyncsMin) return;
    const uint64_t bytes = records_end_ - std::exchange(judged_end_, records_end_);
    if (bytes / syncs_.exchange(0) > kBytesPerSyncMax) return;
    write_zeros(path_, records_end_);
    zeros_end_ = records_end_ + kZeroBytes;
  }

  const std::string path_;
  bool has_failed_ = false;
  uint64_t records_end_ = 0;
  uint64_t zeros_end_ = 0;
  uint64_t judged_end_ = 0;          // the end of the records when zeros were last considered
  std::atomic<uint64_t> syncs_ = 0;  // since then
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
      *file = std::make_unique<SteppedLog>(std::move(*file), path);
    return status;
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> with_log_space_in_steps(
    const std::shared_ptr<rocksdb::FileSystem>& disk) {
  return std::make_shared<SteppedLogDisk>(disk);
}

}  // namespace torc::storage
