#include <doctest/doctest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include "storage/keys/key_codec.h"
#include "storage/rocks/data_dir.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/store_files.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::logged_keys_test {
namespace {

namespace fs = std::filesystem;

void write(Engine& engine, const std::string& key, const std::string& value) {
  const Mutation mutation{key, value};
  REQUIRE(engine.write(std::span(&mutation, 1), true).ok());
}

// A backup puts all that was written into a table, and begins a new log.
void flush(Engine& engine) {
  REQUIRE(engine.backup({.kind = BackupStep::kCreate, .name = "flush"}));
}

void damage_footers(const fs::path& dir) {
  const auto tables = files_of(dir, ".sst");
  REQUIRE(!tables.empty());
  for (const fs::path& table : tables) {
    std::fstream file(table, std::ios::in | std::ios::out | std::ios::binary);
    file.seekp(-1, std::ios::end);
    file.put('!');
  }
}

TEST_CASE("logged keys: no damaged table hides their last values, nor that one is absent") {
  const TempDir temp;
  {
    const auto engine = RocksEngine::open(temp.data());
    REQUIRE(engine);
    REQUIRE((*engine)->repeat_in_logs({"changed", "gone", "kept"}));
    for (const char* key : {"a", "changed", "kept", "z"}) write(**engine, key, "old");
    SUBCASE("the next write repeats them") {
      flush(**engine);
      write(**engine, "changed", "new");
    }
    SUBCASE("or else the stop") {
      write(**engine, "changed", "new");
      flush(**engine);
    }
  }
  damage_footers(temp.data());

  const auto engine = RocksEngine::open(temp.data());
  REQUIRE(engine);
  CHECK((*engine)->get("changed").value_or("unreadable") == "new");
  CHECK((*engine)->get("kept").value_or("unreadable") == "old");
  CHECK((*engine)->get("gone").value_or("unreadable") == std::nullopt);
  CHECK_FALSE((*engine)->get("a"));
  CHECK((*engine)->repeat_in_logs({}));  // the table is damaged, and not lost
  write(**engine, "kept", "v");
  std::ifstream log(std::ranges::max(files_of(temp.data(), ".log")));
  CHECK(std::string(std::istreambuf_iterator<char>(log), {}).contains(meta_key("anchored")));
}

TEST_CASE("logged keys: a log that a write has begun has them before the next write") {
  const TempDir temp;
  const auto engine = RocksEngine::open(temp.data(), {.memtable_bytes = 1 << 20});
  REQUIRE(engine);
  REQUIRE((*engine)->repeat_in_logs({"kept"}));
  write(**engine, "kept", "needed to start");
  const auto newest_log = [&] { return std::ranges::max(files_of(temp.data(), ".log")); };
  const fs::path first = newest_log();
  for (int i = 0; i < 100 && newest_log() == first; ++i)
    write(**engine, std::to_string(i), std::string(100'000, 'v'));
  REQUIRE(newest_log() != first);
  std::ifstream log(newest_log());
  CHECK(std::string(std::istreambuf_iterator<char>(log), {}).contains("needed to start"));
}

TEST_CASE("logged keys: a start that ends before it writes leaves the signs of a loss") {
  const TempDir temp;
  REQUIRE(RocksEngine::open(temp.data()));
  REQUIRE(fs::remove(fs::path(temp.data()) / kSyncedFile));
  {
    const auto engine = RocksEngine::open(temp.data());
    REQUIRE(engine);
    REQUIRE((*engine)->repeat_in_logs({"kept"}));
  }
  CHECK(has_lost_synced_file(temp.data()).value_or(false));
}

TEST_CASE("logged keys: each opening tells that the oldest data is gone, until that is accepted") {
  const TempDir temp;
  {
    const auto engine = RocksEngine::open(temp.data());
    REQUIRE(engine);
    REQUIRE((*engine)->repeat_in_logs({"kept"}));
    write(**engine, "kept", "v");
    // As if a manifest no longer listed the table with the first write.
    const std::string anchor = meta_key("anchor");
    REQUIRE((*engine)->delete_range(anchor, anchor + '\0', true).ok());
  }
  const auto opens = [&](bool accepts_loss) {
    const auto engine = RocksEngine::open(temp.data());
    REQUIRE(engine);
    const bool is_accepted = (*engine)->repeat_in_logs({"kept"}, accepts_loss);
    if (is_accepted) write(**engine, "kept", "v");
    return is_accepted;
  };
  CHECK_FALSE(opens(false));
  CHECK_FALSE(opens(false));
  CHECK(opens(true));
  CHECK(opens(false));
}

}  // namespace
}  // namespace torc::storage::logged_keys_test
