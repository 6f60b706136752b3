// The examination before a store is opened: no state of its directory may get around it.
#include "storage/recovery/store_opening.h"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>

#include "storage/recovery/manifest.h"
#include "storage/rocks/data_dir.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/store_files.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::store_opening_test {
namespace {

namespace fs = std::filesystem;

// With one table. Returns its manifest.
fs::path make_store(const fs::path& dir) {
  REQUIRE((*RocksEngine::open(dir))->write(std::vector<Mutation>{{"k", "v"}}, true).ok());
  REQUIRE(RocksEngine::open(dir));  // turns the log into a table
  return dir / manifest_of(dir);
}

void cut_off_table(const fs::path& manifest) {
  fs::resize_file(manifest, 116);
}

TEST_CASE("store opening: a manifest that cannot be linked is checked all the same") {
  for (const bool is_cut : {false, true}) {
    for (const bool is_on_other_disk : {false, true}) {
      const TempDir dir;
      const fs::path manifest = make_store(dir.data());
      if (is_cut) cut_off_table(manifest);
      const fs::path target = (is_on_other_disk ? "/dev/shm" : "..") / dir.path().filename();
      fs::copy_file(manifest, dir.data() / target);
      fs::remove(manifest);
      fs::create_symlink(target, manifest);
      CHECK(RocksEngine::open(dir.data()).has_value() == !is_cut);
      CHECK(has_tables(dir.data()));
      fs::remove(dir.data() / target);
    }
  }
}

TEST_CASE("store opening: if a log cannot be read, the store is not opened") {
  const TempDir dir;
  cut_off_table(make_store(dir.data()));
  fs::create_directory(dir.data() + "/000099.log");
  const auto engine = RocksEngine::open(dir.data());
  REQUIRE_FALSE(engine);
  CHECK(has_tables(dir.data()));
}

TEST_CASE("store opening: a check that cannot read says so, and does not pass") {
  const TempDir temp;
  const fs::path dir = temp.data();
  const fs::path manifest = make_store(dir);
  for (const fs::path& file : {manifest, dir / kSyncedFile, dir / "lost"}) {
    fs::remove(file);
    fs::create_symlink(file, file);
  }
  CHECK(check_manifest(dir).code() == StatusCode::kIoError);
  CHECK_FALSE(has_lost_synced_file(dir).has_value());
  CHECK_FALSE(is_repaired_by_hand(dir).has_value());
  CHECK_FALSE(has_part_of_store(dir / "lost").has_value());
}

TEST_CASE("store opening: a damaged table hides no damaged log") {
  const TempDir dir;
  make_store(dir.data());
  auto engine = RocksEngine::open(dir.data());
  for (int i = 0; i < 100; ++i)
    REQUIRE((*engine)->write(std::vector<Mutation>{{"k", std::string(1000, 'v')}}, true).ok());
  engine->reset();
  const fs::path log = files_of(dir.data(), ".log").at(0);
  std::fstream(log).seekp(50'000) << "damage";
  std::fstream(files_of(dir.data(), ".sst").at(0)).seekp(-2, std::ios::end) << "x";
  engine = RocksEngine::open(dir.data());
  REQUIRE_FALSE(engine);
  CHECK(engine.error().message().contains(log.string()));
  CHECK(engine.error().message().contains(kAcceptLossFile));
}

TEST_CASE("store opening: a log of unknown size may hold records") {
  const TempDir dir;
  fs::create_directories(dir.data());
  CHECK_FALSE(has_records(dir.data()));
  fs::create_symlink("000004.log", dir.data() + "/000004.log");
  CHECK(has_records(dir.data()));
}

TEST_CASE("store opening: a read that fails is not called damage") {
  for (const char* name : {"/FORMAT", "/CURRENT", "/SYNCED"}) {
    const TempDir dir;
    make_store(dir.data());
    fs::remove(dir.data() + name);
    fs::create_symlink("/proc/self/mem", dir.data() + name);  // EIO at offset 0
    const auto engine = RocksEngine::open(dir.data());
    REQUIRE_FALSE(engine);
    CHECK(engine.error().code() == StatusCode::kIoError);
    CHECK(engine.error().message().contains(name));
  }
}

}  // namespace
}  // namespace torc::storage::store_opening_test
