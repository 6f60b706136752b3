#include "storage/recovery/torn_log.h"

#include <doctest/doctest.h>

#include "storage/rocks/memtables.h"
#include "tests/storage/plain_db.h"

namespace torc::storage::torn_log_test {
namespace {

void note_full(TornLog& torn, const std::string& what) {
  const Status status = torn.note_write(rocksdb::Status::NoSpace(what, "No space left on device"));
  CHECK(status.code() == StatusCode::kDiskFull);
}

TEST_CASE("torn log: it is out of use until its writes are in a table") {
  const TempDir dir;
  const auto db = open_plain_db(dir);
  TornLog torn(*db);
  REQUIRE(db->Put({}, "k", "v").ok());
  note_full(torn, "While appending to file: " + dir.data() + "/000004.sst");
  CHECK_FALSE(torn.note_sync(rocksdb::Status::NoSpace("While fsync: a directory", "full")).ok());
  CHECK(torn.check().ok());
  SUBCASE("a write has failed") {
    note_full(torn, "While appending to file: " + files_of(dir.data(), ".log").at(0).string());
  }
  SUBCASE("the sync of its directory has") {
    note_full(torn, "While fsync: a directory");
  }
  CHECK_FALSE(torn.check().ok());
  CHECK_FALSE(torn.is_final());
  db->PauseBackgroundWork();
  flush_memtables(*db, false);
  CHECK_FALSE(torn.check().ok());
  db->ContinueBackgroundWork();
  REQUIRE(db->Flush({}).ok());
  CHECK(torn.check().ok());
}

TEST_CASE("torn log: the store is not to be closed while a memtable waits for its flush") {
  const TempDir dir;
  const auto db = open_plain_db(dir);
  TornLog torn(*db);
  REQUIRE(db->Put({}, "k", "v").ok());
  db->PauseBackgroundWork();
  rocksdb::FlushOptions later;
  later.wait = false;
  REQUIRE(db->Flush(later).ok());
  note_full(torn, "While fsync: a directory");
  CHECK_FALSE(torn.is_final());
  db->ContinueBackgroundWork();
  REQUIRE(db->Flush({}).ok());
  CHECK(torn.is_final());
}

}  // namespace
}  // namespace torc::storage::torn_log_test
