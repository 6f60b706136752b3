// A store with a table that does not open, between two that do.
#include <doctest/doctest.h>

#include <algorithm>
#include <filesystem>

#include "storage/rocks/rocks_engine.h"
#include "tests/storage/plain_db.h"

namespace torc::storage::lost_table_test {
namespace {

namespace fs = std::filesystem;

struct ThreeTables {
  ThreeTables() {
    REQUIRE(RocksEngine::open(dir.data()));
    const auto db = open_plain_db(dir);
    REQUIRE(db->Put({}, "sound", "v").ok());
    REQUIRE(db->CompactRange({}, nullptr, nullptr).ok());
    REQUIRE(db->Put({}, "lost", "v").ok());
    REQUIRE(db->Flush({}).ok());
    lost = std::ranges::max(files_of(dir.data(), ".sst"));
    REQUIRE(db->DeleteRange({}, db->DefaultColumnFamily(), "a", "b").ok());
    REQUIRE(db->Flush({}).ok());
    fs::resize_file(lost, fs::file_size(lost) - 1);
  }

  const TempDir dir;
  fs::path lost;
};

TEST_CASE_FIXTURE(ThreeTables, "lost table: a scan names it, also behind a range deletion") {
  const auto engine = RocksEngine::open(dir.data()).value();
  const Status scanned = engine->scan({}, {}, [](auto, auto) { return true; });
  CHECK(scanned.code() == StatusCode::kCorruption);
  CHECK(scanned.message().contains(lost.filename().string()));
}

TEST_CASE_FIXTURE(ThreeTables, "lost table: the other keys of a batch are read") {
  const auto engine = RocksEngine::open(dir.data()).value();
  const auto values = engine->multi_get(std::vector<std::string>{"lost", "sound", "unknown"});
  CHECK_FALSE(values[0]);
  CHECK((values[1].value() == "v"));
  CHECK_FALSE(values[2].value());
}

TEST_CASE_FIXTURE(ThreeTables, "lost table: it is named beside one that a crash has left") {
  fs::rename(lost, lost.parent_path() / "000999.sst");
  const auto engine = RocksEngine::open(dir.data());
  REQUIRE_FALSE(engine);
  CHECK(engine.error().message().contains(lost.filename().string() + " is gone"));
}

}  // namespace
}  // namespace torc::storage::lost_table_test
