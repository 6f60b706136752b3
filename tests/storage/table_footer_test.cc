#include "storage/table_footer.h"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "storage/rocks_engine.h"
#include "storage/store_files.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::table_footer_test {
namespace {

TEST_CASE("table footer: RocksDB gets none with a wrong magic number, wherever it looks for it") {
  const TempDir temp;
  const Mutation mutation{"k", "v"};
  for (int start = 0; start < 2; ++start)
    REQUIRE(RocksEngine::open(temp.data()).value()->write(std::span(&mutation, 1), true).ok());
  const std::filesystem::path table = files_of(temp.data(), ".sst").at(0);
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
