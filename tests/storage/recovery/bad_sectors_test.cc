#include "storage/recovery/bad_sectors.h"

#include <doctest/doctest.h>

#include <cerrno>
#include <cstring>

namespace torc::storage::bad_sectors_test {
namespace {

using rocksdb::IOStatus;

struct FailingFile : rocksdb::FSRandomAccessFile {
  explicit FailingFile(int& count) : failures(count) {}
  IOStatus Read(uint64_t, size_t, const rocksdb::IOOptions&, rocksdb::Slice*, char*,
                rocksdb::IODebugContext*) const override {
    return failures-- > 0 ? IOStatus::IOError("read", std::strerror(EIO)) : IOStatus::OK();
  }
  int& failures;
};

struct FailingDisk : rocksdb::FileSystemWrapper {
  FailingDisk() : FileSystemWrapper(Default()) {}
  const char* Name() const override { return "Failing"; }
  IOStatus NewRandomAccessFile(const std::string&, const rocksdb::FileOptions&,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                               rocksdb::IODebugContext*) override {
    *file = std::make_unique<FailingFile>(failures);
    return IOStatus::OK();
  }
  IOStatus NewWritableFile(const std::string&, const rocksdb::FileOptions&,
                           std::unique_ptr<rocksdb::FSWritableFile>*,
                           rocksdb::IODebugContext*) override {
    return IOStatus::OK();
  }
  int failures = 0;  // of the next reads
};

TEST_CASE("bad sectors: a bad table that is opened again fails at once; other tables are retried") {
  const auto failing = std::make_shared<FailingDisk>();
  const auto disk = with_bad_sectors_as_damage(failing);
  const auto open_and_read = [&](const char* path, int failures) {
    failing->failures = failures;
    std::unique_ptr<rocksdb::FSRandomAccessFile> file;
    REQUIRE(disk->NewRandomAccessFile(path, {}, &file, nullptr).ok());
    return file->Read(0, 0, {}, nullptr, nullptr, nullptr);
  };
  CHECK(open_and_read("1.sst", 100).IsCorruption());
  CHECK(open_and_read("1.sst", 1).IsCorruption());
  CHECK(open_and_read("1.sst", 0).ok());
  CHECK(open_and_read("2.sst", 1).ok());
  REQUIRE(disk->NewWritableFile("1.sst", {}, nullptr, nullptr).ok());
  CHECK(open_and_read("1.sst", 1).ok());
}

}  // namespace
}  // namespace torc::storage::bad_sectors_test
