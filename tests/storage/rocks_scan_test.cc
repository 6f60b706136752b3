#include "storage/rocks_scan.h"

#include <doctest/doctest.h>

#include <filesystem>

#include "storage/rocks_engine.h"
#include "tests/storage/plain_db.h"

namespace torc::storage::rocks_scan_test {
namespace {

TEST_CASE("rocks: a scan names a table that does not open, also behind a range deletion") {
  const TempDir dir;
  REQUIRE(RocksEngine::open(dir.data()));
  auto db = open_plain_db(dir);
  REQUIRE(db->Put({}, "k", "v").ok());
  REQUIRE(db->Flush({}).ok());
  const std::filesystem::path older = files_of(dir.data(), ".sst").at(0);
  REQUIRE(db->DeleteRange({}, db->DefaultColumnFamily(), "a", "b").ok());
  REQUIRE(db->Flush({}).ok());
  db.reset();
  std::filesystem::resize_file(older, std::filesystem::file_size(older) - 1);

  const auto engine = RocksEngine::open(dir.data()).value();
  const Status scanned = engine->scan({}, {}, [](auto, auto) { return true; });
  CHECK(scanned.code() == StatusCode::kCorruption);
  CHECK(scanned.message().contains(older.filename().string()));
}

}  // namespace
}  // namespace torc::storage::rocks_scan_test
