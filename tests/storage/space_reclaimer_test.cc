#include "storage/space_reclaimer.h"

#include <doctest/doctest.h>

#include <future>
#include <memory>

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

}  // namespace
}  // namespace torc::storage::space_reclaimer_test
