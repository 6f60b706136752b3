// Stores with files that are gone, cut or shared.
#include <doctest/doctest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <set>

#include "storage/rocks/data_dir.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/store_files.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::store_files_test {
namespace {

namespace fs = std::filesystem;

void remove_files(const std::string& dir, const char* part_of_name) {
  for (const auto& file : fs::directory_iterator(dir)) {
    if (file.path().filename().string().contains(part_of_name)) fs::remove(file);
  }
}

TEST_CASE("rocks: a log that has lost its end is named") {
  const TempDir dir;
  REQUIRE((*RocksEngine::open(dir.data()))
              ->write(std::vector<Mutation>{{"a", "v"}, {"b", "v"}}, true)
              .ok());
  const fs::path log = files_of(dir.data(), ".log").at(0);
  const auto says = [&](const std::string& words) {
    const auto opened = RocksEngine::open(dir.data());
    return !opened && opened.error().message().contains("last 2 log entries are missing" + words);
  };
  fs::resize_file(log, fs::file_size(log) - 1);
  CHECK(says(" after the end of " + log.filename().string()));
  fs::remove(log);
  CHECK(says(", and no *.log is left"));
}

TEST_CASE("rocks: a log that is damaged in its first entry is named") {
  const TempDir dir;
  auto engine = *RocksEngine::open(dir.data());
  const std::vector<Mutation> write{{"k", std::string(1000, 'v')}};
  for (int i = 0; i < 100; ++i) REQUIRE(engine->write(write, i == 99).ok());
  engine.reset();
  const fs::path log = files_of(dir.data(), ".log").at(0);
  std::fstream(log).seekp(10).put('x');
  std::vector<LogLoss> refusing{LogLoss::kRefuse};
  SUBCASE("alone") {}
  SUBCASE("beside the table of a flush that was cut short") {
    std::ofstream(log.parent_path() / "000099.sst") << "a beginning";
    refusing.push_back(LogLoss::kAccept);
  }
  for (const LogLoss loss : refusing) {
    const auto opened = RocksEngine::open(dir.data(), {}, loss);
    REQUIRE_FALSE(opened);
    CHECK(opened.error().message().starts_with(log.string() + " is damaged"));
  }
}

TEST_CASE("rocks: a table that has lost its end is named") {
  const TempDir dir;
  const Mutation mutation{"key", "value"};
  REQUIRE((*RocksEngine::open(dir.data()))->write(std::span(&mutation, 1), true).ok());
  REQUIRE(RocksEngine::open(dir.data()));  // turns the log into a table
  const fs::path table = files_of(dir.data(), ".sst").at(0);
  fs::resize_file(table, fs::file_size(table) / 2);
  const auto opened = RocksEngine::open(dir.data());
  REQUIRE(opened);
  const auto read = (*opened)->multi_get(std::span(&mutation.key, 1)).front();
  REQUIRE_FALSE(read);
  CHECK(read.error().message().contains("has lost its end: " + table.string()));
}

TEST_CASE("rocks: a manifest that was cut beside an empty log costs no table") {
  const TempDir dir;
  REQUIRE((*RocksEngine::open(dir.data()))->write(std::vector<Mutation>{{"k", "v"}}, true).ok());
  REQUIRE(RocksEngine::open(dir.data()));  // turns the log into a table
  for (const auto& file : fs::directory_iterator(dir.data())) {
    // Within the record that lists the table.
    if (file.path().filename().string().starts_with("MANIFEST")) fs::resize_file(file, 116);
  }
  SUBCASE("with its file SYNCED") {}
  SUBCASE("without it") {
    fs::remove(fs::path(dir.data()) / kSyncedFile);
  }
  const auto engine = RocksEngine::open(dir.data());
  REQUIRE_FALSE(engine);
  CHECK(engine.error().message().contains("ldb"));
  CHECK(has_tables(dir.data()));
}

TEST_CASE("rocks: a table that is missing at the start is named as it was called") {
  const TempDir dir;
  const Mutation mutation{"key", "value"};
  REQUIRE((*RocksEngine::open(dir.data()))->write(std::span(&mutation, 1), true).ok());
  REQUIRE(RocksEngine::open(dir.data()));
  remove_files(dir.data(), ".sst");
  const auto engine = RocksEngine::open(dir.data());
  const std::string words = engine ? (*engine)->damage() : engine.error().message();
  CHECK_MESSAGE(words.contains(".sst"), words);
  CHECK_FALSE(words.contains(".ldb"));
}

TEST_CASE("rocks: there is no room to rewrite tables that a backup keeps, if they fill the disk") {
  const TempDir dir;
  fs::create_directories(dir.data());
  const fs::path table = fs::path(dir.data()) / "000001.sst";
  std::ofstream(table).flush();
  fs::resize_file(table, fs::space(dir.data()).available);  // sparse: it takes no room
  CHECK(has_room_to_rewrite(dir.data()));
  fs::create_hard_link(table, fs::path(dir.data()) / "backup");
  CHECK_FALSE(has_room_to_rewrite(dir.data()));
}

TEST_CASE("rocks: a store that is refused while it is copied opens once the copy is complete") {
  const TempDir dir;
  for (const char* key : {"in a table", "in the log"}) {
    const auto engine = RocksEngine::open(dir.data());
    REQUIRE((*engine)->write(std::vector<Mutation>{{key, "first"}}, true).ok());
    REQUIRE((*engine)->write(std::vector<Mutation>{{key, "second"}}, true).ok());
  }
  const fs::path copy = dir.path() / "copy";
  std::set<fs::path> copied;
  const auto copy_files = [&](std::string_view part_of_name) {
    fs::create_directory(copy);
    for (const auto& file : fs::directory_iterator(dir.data())) {
      const fs::path name = file.path().filename();
      if (!name.string().contains(part_of_name) || !copied.insert(name).second) continue;
      fs::copy_file(file, copy / name, fs::copy_options::overwrite_existing);
    }
  };
  SUBCASE("it has only the log") {
    copy_files(".log");
  }
  SUBCASE("it has only the manifest") {
    copy_files("MANIFEST");
  }
  SUBCASE("it lacks the end of the log") {
    copy_files("");
    const auto log = std::ranges::find(copied, ".log", &fs::path::extension);
    fs::resize_file(copy / *log, fs::file_size(copy / *log) - 5);
    copied.erase(log);
  }
  REQUIRE_FALSE(RocksEngine::open(copy));
  copy_files("");
  const auto engine = RocksEngine::open(copy);
  REQUIRE(engine);
  for (const auto& value :
       (*engine)->multi_get(std::vector<std::string>{"in a table", "in the log"}))
    CHECK(value.value() == "second");
}

TEST_CASE("rocks: a table that an operator has renamed is no part of a store") {
  const TempDir dir;
  fs::create_directories(dir.data());
  std::ofstream(fs::path(dir.data()) / "bad-000008.sst") << "bytes";
  CHECK_FALSE(has_tables(dir.data()));
  CHECK(RocksEngine::open(dir.data()));
}

}  // namespace
}  // namespace torc::storage::store_files_test
