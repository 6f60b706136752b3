#include "storage/rocks/space_reclaimer.h"

#include <doctest/doctest.h>
#include <sys/fsuid.h>

#include <algorithm>
#include <filesystem>
#include <future>
#include <memory>

#include "storage/rocks/rocks_engine.h"
#include "tests/storage/plain_db.h"

namespace torc::storage::space_reclaimer_test {
namespace {

TEST_CASE("space reclaimer: it ends although the store's background work stands still") {
  const TempDir dir;
  const auto db = open_plain_db(dir);
  REQUIRE(db->Put({}, "k", "v").ok());
  db->PauseBackgroundWork();
  auto reclaimer = std::make_unique<SpaceReclaimer>(*db);
  reclaimer->reclaim("a", "z");
  uint64_t to_flush = 0;
  for (int ms = 0; ms < 20'000 && to_flush == 0; ++ms) {
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
    db->GetIntProperty(rocksdb::DB::Properties::kNumImmutableMemTable, &to_flush);
  }
  CHECK(to_flush == 1);
  const auto ended = std::async(std::launch::async, [&] { reclaimer.reset(); });
  CHECK(ended.wait_for(std::chrono::seconds(10)) == std::future_status::ready);
  db->ContinueBackgroundWork();
}

TEST_CASE("space reclaimer: it waits while no file can be created") {
  namespace fs = std::filesystem;
  const TempDir dir;
  const auto db = open_plain_db(dir);
  REQUIRE(db->Put({}, "k", "v").ok());
  const auto log = current_log(*db);
  fs::permissions(dir.path(), fs::perms{0755});
  fs::permissions(dir.data(), fs::perms{0555});
  SpaceReclaimer reclaimer(*db);
  // Root may write anywhere. The reclaimer's thread inherits this user.
  const int user = setfsuid(65534);
  reclaimer.reclaim("a", "z");
  setfsuid(static_cast<uid_t>(user));
  std::this_thread::sleep_for(std::chrono::seconds(1));
  CHECK(db->Put({}, "k", "w").ok());
  fs::permissions(dir.data(), fs::perms::all);
  for (int ms = 0; ms < 20'000 && current_log(*db) == log; ++ms)
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  CHECK(current_log(*db) != log);
}

TEST_CASE("space reclaimer: the first write has the tables of an earlier release rewritten") {
  const TempDir dir;
  const Mutation mutation{"new", "value"};
  REQUIRE((*RocksEngine::open(dir.data()))->write(std::span(&mutation, 1), true).ok());
  {
    const auto db = open_plain_db(dir);  // writes tables with the index in one piece
    REQUIRE(db->Put({}, "old", "value").ok());
    REQUIRE(db->Flush({}).ok());
  }
  const auto old_tables = files_of(dir.data(), ".sst");
  const auto has_old_table = [&] {
    return std::ranges::any_of(old_tables,
                               [](auto& path) { return std::filesystem::exists(path); });
  };
  const auto engine = *RocksEngine::open(dir.data());
  REQUIRE(has_old_table());
  REQUIRE(engine->write(std::span(&mutation, 1), true).ok());
  for (int ms = 0; ms < 20'000 && has_old_table(); ++ms)
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  CHECK_FALSE(has_old_table());
  CHECK(engine->get("old").value() == "value");
}

}  // namespace
}  // namespace torc::storage::space_reclaimer_test
