#include "storage/rocks/compaction_room.h"

#include <doctest/doctest.h>

#include <format>
#include <memory>
#include <string>

#include "storage/rocks/rocks_open.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::compaction_room_test {
namespace {

// Writes a table of level 0 with so many kB, whose keys span those of all other tables.
void add_table(rocksdb::DB& db, int kilobytes) {
  for (int i = 0; i < kilobytes; ++i) {
    const std::string key = std::format("{:04}", i * (2000 / kilobytes));
    REQUIRE(db.Put({}, key, std::string(1000, 'v')).ok());
  }
  REQUIRE(db.Flush({}).ok());
}

}  // namespace

TEST_CASE("compaction room: it is that of the tables that pile up, not of all that is rewritten") {
  const TempDir temp;
  rocksdb::Options options;
  options.create_if_missing = true;
  options.disable_auto_compactions = true;
  options.compression = rocksdb::kNoCompression;
  options.level_compaction_dynamic_level_bytes = true;
  options.max_bytes_for_level_base = 100'000;
  std::unique_ptr<rocksdb::DB> db;
  REQUIRE(open_rocks(options, temp.data(), db).ok());

  add_table(*db, 2000);
  REQUIRE(db->CompactRange({}, nullptr, nullptr).ok());
  add_table(*db, 50);
  CHECK(compaction_room(*db) == 0);

  for (int tables = 1; tables < 6; ++tables) add_table(*db, 100);
  CHECK(compaction_room(*db) > 550'000);
  CHECK(compaction_room(*db) < 650'000);
}

}  // namespace torc::storage::compaction_room_test
