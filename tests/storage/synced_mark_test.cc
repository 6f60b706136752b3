#include "storage/synced_mark.h"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>

#include "tests/storage/temp_dir.h"

namespace torc::storage {
namespace {

TEST_CASE("synced mark: a file that was deleted is written again, but only in its own store") {
  const TempDir dir;
  const std::filesystem::path path = std::filesystem::path(dir.path()) / "SYNCED";
  const std::filesystem::path lock = path.parent_path() / "LOCK";
  std::ofstream{lock};
  auto mark = SyncedMark::open(path);
  REQUIRE(mark);
  std::filesystem::remove(path);
  std::optional<uint64_t> expected;
  SUBCASE("deleted") {
    expected = 7;
  }
  SUBCASE("replaced") {
    expected = 3;
    SyncedMark::open(path)->set(3);
  }
  SUBCASE("deleted with its store") {
    std::filesystem::remove(lock);
  }
  CHECK(mark->set(7));
  CHECK(SyncedMark::read(path) == expected);
}

}  // namespace
}  // namespace torc::storage
