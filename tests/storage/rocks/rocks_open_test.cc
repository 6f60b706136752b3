// Whatever version of RocksDB torc is built with, reading a store deletes none of its tables.
#include "storage/rocks/rocks_open.h"

#include <doctest/doctest.h>

#include <filesystem>
#include <vector>

#include "storage/rocks/checkpoint_reader.h"
#include "storage/rocks/data_dir.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/store_files.h"
#include "tests/storage/plain_db.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::rocks_open_test {
namespace {

namespace fs = std::filesystem;

// A store with one table and a backup, and a write in its log.
struct StoreWithTable {
  StoreWithTable() {
    const auto engine = RocksEngine::open(dir).value();
    REQUIRE(engine->write(std::vector<Mutation>{{"in-table", "v"}}, true).ok());
    backup = fs::path(engine->backup({BackupStep::kCreate, "b", ""}).value().path) / "b";
    REQUIRE(engine->write(std::vector<Mutation>{{"in-log", "v"}}, true).ok());
  }

  // With a number that RocksDB takes for that of an obsolete table.
  static fs::path add_unlisted_table(const fs::path& store) {
    fs::path table = store / "000002.sst";
    fs::copy_file(files_of(store, ".sst").at(0), table);
    return table;
  }

  const TempDir temp;
  const fs::path dir = temp.data();
  fs::path backup;
};

TEST_CASE_FIXTURE(StoreWithTable, "rocks open: a store that is only read can delete no file") {
  const fs::path table = add_unlisted_table(dir);
  {
    ReadOnlyRocks store;
    REQUIRE(store.open({}, dir).ok());
    // Not every version tries it by itself.
    CHECK_FALSE(store.db().GetEnv()->DeleteFile(table).ok());
    CHECK_FALSE(store.db().GetFileSystem()->DeleteFile(table, {}, nullptr).ok());
    CHECK_FALSE(store.db().GetEnv()->RenameFile(table, table.string() + ".trash").ok());
  }
  CHECK(fs::exists(table));
}

TEST_CASE_FIXTURE(StoreWithTable, "rocks open: a refused start keeps an unlisted table") {
  const fs::path table = add_unlisted_table(dir);
  for (const fs::path& log : files_of(dir, ".log")) fs::remove(log);
  CHECK_FALSE(RocksEngine::open(dir));
  CHECK(fs::exists(table));
}

TEST_CASE_FIXTURE(StoreWithTable, "rocks open: salvage keeps an unlisted table") {
  const fs::path table = add_unlisted_table(dir);
  CHECK(CheckpointReader::open(dir, CheckpointReader::Logs::kReplay));
  CHECK(fs::exists(table));
}

TEST_CASE_FIXTURE(StoreWithTable, "rocks open: the reader of a backup keeps an unlisted table") {
  const fs::path table = add_unlisted_table(backup);
  CHECK(CheckpointReader::open(backup));
  CHECK(fs::exists(table));
}

TEST_CASE("rocks open: file deletions resume only when the last pause has ended") {
  const TempDir dir;
  const auto db = open_plain_db(dir);
  const auto deletes_table = [&] {
    REQUIRE(db->Put({}, "k", "v").ok());
    REQUIRE(db->Flush({}).ok());
    const std::vector<fs::path> before = files_of(dir.data(), ".sst");
    REQUIRE(db->CompactRange({}, nullptr, nullptr).ok());
    REQUIRE(resume_file_deletions(*db).ok());
    return files_of(dir.data(), ".sst").size() < before.size();
  };
  for (int pause = 0; pause < 3; ++pause) REQUIRE(db->DisableFileDeletions().ok());
  CHECK_FALSE(deletes_table());
  CHECK_FALSE(deletes_table());
  CHECK(deletes_table());
}

}  // namespace
}  // namespace torc::storage::rocks_open_test
