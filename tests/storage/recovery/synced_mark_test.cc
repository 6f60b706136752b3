#include "storage/recovery/synced_mark.h"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <thread>

#include "tests/storage/temp_dir.h"

namespace torc::storage::synced_mark_test {
namespace {

TEST_CASE("synced mark: a file that was deleted is written again, but only in its own store") {
  const TempDir dir;
  const std::filesystem::path path = std::filesystem::path(dir.path()) / "SYNCED";
  const std::filesystem::path lock = path.parent_path() / "LOCK";
  std::ofstream{lock};
  auto mark = SyncedMark::open(path);
  REQUIRE(mark);
  std::filesystem::rename(path, dir.path() / "moved");
  std::optional<uint64_t> expected;
  SUBCASE("renamed") {
    expected = 7;
  }
  SUBCASE("deleted") {
    std::filesystem::remove(dir.path() / "moved");
    expected = 7;
  }
  SUBCASE("replaced with its store") {
    std::filesystem::rename(lock, path.parent_path() / "former");
    std::ofstream{lock};
    expected = 3;
    SyncedMark::open(path)->set(3);
  }
  SUBCASE("deleted with its store") {
    std::filesystem::remove(lock);
  }
  CHECK(mark->set(7));
  CHECK(SyncedMark::read(path).value() == expected);
}

TEST_CASE("synced mark: it goes on in a file that was put in its place, and tells of an old one") {
  for (const uint64_t copied : {3, 7}) {
    const TempDir dir;
    const std::filesystem::path path = dir.path() / "SYNCED";
    std::ofstream{dir.path() / "LOCK"};
    auto mark = SyncedMark::open(path);
    REQUIRE(mark->set(7));
    SyncedMark::open(dir.path() / "copy")->set(copied);
    std::filesystem::rename(dir.path() / "copy", path);
    std::this_thread::sleep_for(std::chrono::seconds(1));  // until it looks again
    CHECK(mark->set(9) == (copied == 7));
    CHECK(SyncedMark::read(path).value() == 9);
  }
}

}  // namespace
}  // namespace torc::storage::synced_mark_test
