#include "storage/rocks/info_log.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdio>
#include <ctime>
#include <string>

namespace torc::storage {
namespace {

class InfoLog final : public rocksdb::Logger {
 public:
  explicit InfoLog(const std::string& path)
      : file_(::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_APPEND | O_CLOEXEC, 0644)) {}
  ~InfoLog() override {
    if (file_ >= 0) ::close(file_);
  }

  using Logger::Logv;
  void Logv(const char* format, va_list arguments) override {
    std::array<char, 4096> line{};  // longer ones are cut
    const std::time_t now = std::time(nullptr);
    std::tm parts{};
    size_t size = std::strftime(line.data(), line.size(), "%FT%TZ ", gmtime_r(&now, &parts));
    const int wanted = std::vsnprintf(line.data() + size, line.size() - size, format, arguments);
    size = std::min(size + static_cast<size_t>(std::max(wanted, 0)), line.size() - 1);
    if (line[size - 1] != '\n') line[size++] = '\n';
    bytes_ += size;  // also if it is lost: then the next file is tried in time
    [[maybe_unused]] const ssize_t written = ::write(file_, line.data(), size);
  }
  size_t GetLogFileSize() const override { return bytes_; }

 private:
  const int file_;
  std::atomic<size_t> bytes_ = 0;
};

class InfoLogDisk final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override { return "LenientInfoLog"; }

  rocksdb::IOStatus NewLogger(const std::string& path, const rocksdb::IOOptions& /*options*/,
                              std::shared_ptr<rocksdb::Logger>* logger,
                              rocksdb::IODebugContext* /*debug*/) override {
    *logger = std::make_shared<InfoLog>(path);
    return rocksdb::IOStatus::OK();
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> with_lenient_info_log(
    const std::shared_ptr<rocksdb::FileSystem>& disk) {
  return std::make_shared<InfoLogDisk>(disk);
}

}  // namespace torc::storage
