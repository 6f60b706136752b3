#include "storage/recovery/table_footer.h"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/store_files.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::table_footer_test {
namespace {

std::filesystem::path new_table(const TempDir& temp) {
  const Mutation mutation{"k", "v"};
  for (int start = 0; start < 2; ++start)
    REQUIRE(RocksEngine::open(temp.data()).value()->write(std::span(&mutation, 1), true).ok());
  return files_of(temp.data(), ".sst").at(0);
}

TEST_CASE("table footer: a wrong type of checksum hides no damage") {
  const TempDir temp;
  const std::filesystem::path table = new_table(temp);
  // CRC32c; then also handles that lie within the file.
  for (const char* damage : {"\1", "\1\2\3\4\5"}) {
    std::fstream(table).seekp(-53, std::ios::end) << damage;
    std::unique_ptr<rocksdb::RandomAccessFile> file;
    CHECK(env_with_checked_footers()->NewRandomAccessFile(table, &file, {}).IsCorruption());
  }
}

TEST_CASE("table footer: RocksDB gets none with a wrong magic number, wherever it looks for it") {
  const TempDir temp;
  const std::filesystem::path table = new_table(temp);
  const uint64_t bytes = std::filesystem::file_size(table);
  const auto read_footer = [&](uint64_t end) {
    std::unique_ptr<rocksdb::RandomAccessFile> file;
    REQUIRE(env_with_checked_footers()->NewRandomAccessFile(table, &file, {}).ok());
    std::string footer(53, '\0');
    rocksdb::Slice found;
    return file->Read(end - footer.size(), footer.size(), &found, footer.data());
  };
  CHECK(read_footer(bytes).ok());
  CHECK(read_footer(bytes - 6).IsCorruption());  // the manifest lists a shorter table
  std::ofstream(table, std::ios::app) << "appended";
  CHECK(read_footer(bytes).ok());
  CHECK(read_footer(bytes + 8).IsCorruption());
}

}  // namespace
}  // namespace torc::storage::table_footer_test
