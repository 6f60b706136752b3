// Files of an open store that others delete or share.
#include <doctest/doctest.h>
#include <sys/resource.h>
#include <unistd.h>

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

// The store is to notice that it has lost its log, flush, and see no damage.
std::unique_ptr<RocksEngine> reopen_after_flush(std::unique_ptr<RocksEngine> engine,
                                                const TempDir& dir) {
  CHECK(engine->damage().empty());
  for (int ms = 0; ms < 20'000 && engine->figures().flushes == 0; ++ms) usleep(1000);
  engine.reset();
  auto again = RocksEngine::open(dir.data());
  REQUIRE(again);
  return *std::move(again);
}

TEST_CASE("rocks: the memtables are saved when their log was deleted under the store") {
  const TempDir dir;
  auto engine = *RocksEngine::open(dir.data());
  const Mutation mutation{"key", "value"};
  REQUIRE(engine->write(std::span(&mutation, 1), true).ok());
  remove_files(dir.data(), ".log");
  const auto again = reopen_after_flush(std::move(engine), dir);
  CHECK(again->multi_get(std::span(&mutation.key, 1)).front().value() == mutation.value);
}

TEST_CASE("rocks: the memtables are saved when a copy of their log was renamed over it") {
  const TempDir dir;
  auto engine = *RocksEngine::open(dir.data());
  REQUIRE(engine->write(std::vector<Mutation>{{"before", "value"}}, true).ok());
  REQUIRE(engine->damage().empty());
  for (const auto& file : fs::directory_iterator(dir.data())) {
    if (file.path().extension() != ".log") continue;
    fs::copy_file(file, dir.path() / "copy");
    fs::rename(dir.path() / "copy", file);
    break;
  }
  const Mutation mutation{"key", "value"};
  REQUIRE(engine->write(std::span(&mutation, 1), true).ok());
  const auto again = reopen_after_flush(std::move(engine), dir);
  CHECK(again->multi_get(std::span(&mutation.key, 1)).front().value() == mutation.value);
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
  SUBCASE("alone") {}
  SUBCASE("beside the table of a flush that was cut short") {
    std::ofstream(log.parent_path() / "000099.sst") << "a beginning";
  }
  for (const LogLoss loss : {LogLoss::kRefuse, LogLoss::kAccept}) {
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

TEST_CASE("rocks: the memtables are saved when their log was cut under the store") {
  for (const bool was_seen : {false, true}) {
    const TempDir dir;
    auto engine = *RocksEngine::open(dir.data());
    const std::string value(1000, 'v');
    const std::string keys[] = {"before", "after"};
    const auto write = [&](const std::string& key) {
      const Mutation mutation{key, value};
      REQUIRE(engine->write(std::span(&mutation, 1), true).ok());
    };
    write(keys[0]);
    if (was_seen) CHECK(engine->damage().empty());
    for (const auto& file : std::filesystem::directory_iterator(dir.data())) {
      if (file.path().extension() == ".log") std::filesystem::resize_file(file, was_seen ? 500 : 0);
    }
    write(keys[1]);
    const auto again = reopen_after_flush(std::move(engine), dir);
    for (const auto& found : again->multi_get(keys)) CHECK(found.value() == value);
  }
}

TEST_CASE("rocks: a log that RocksDB itself has deleted is not taken for a lost one") {
  const TempDir dir;
  const auto engine = *RocksEngine::open(dir.data());
  const Mutation mutation{"key", "value"};
  REQUIRE(engine->write(std::span(&mutation, 1), true).ok());
  CHECK(engine->damage().empty());
  remove_files(dir.data(), ".log");
  CHECK(engine->damage().empty());
  for (int ms = 0; ms < 20'000 && engine->figures().flushes == 0; ++ms) usleep(1000);
  for (int looks = 0; looks < 20; ++looks) {
    REQUIRE(engine->write(std::span(&mutation, 1), true).ok());
    CHECK(engine->damage().empty());
    usleep(10'000);
  }
  CHECK(engine->figures().flushes == 1);
}

TEST_CASE("rocks: a table or the manifest that was deleted under the store is damage") {
  for (const char* name : {".sst", "MANIFEST", "CURRENT"}) {
    const TempDir dir;
    const Mutation mutation{"key", "value"};
    REQUIRE((*RocksEngine::open(dir.data()))->write(std::span(&mutation, 1), true).ok());
    const auto engine = *RocksEngine::open(dir.data());
    remove_files(dir.data(), name);
    CHECK(engine->damage().contains(name));
  }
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

TEST_CASE("rocks: so is a table that was cut") {
  const TempDir dir;
  const Mutation mutation{"key", "value"};
  REQUIRE((*RocksEngine::open(dir.data()))->write(std::span(&mutation, 1), true).ok());
  const auto engine = *RocksEngine::open(dir.data());
  for (const auto& file : fs::directory_iterator(dir.data())) {
    if (file.path().extension() == ".sst") fs::resize_file(file, file.file_size() - 1);
  }
  CHECK(engine->damage().contains(".sst was cut"));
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

TEST_CASE("rocks: a small file that is changed under the open store is damage") {
  const std::array<const char*, 5> names{"FORMAT", "CURRENT", "MANIFEST", "MANIFEST", "FORMAT"};
  const std::array<TempDir, 5> dirs;
  std::vector<std::unique_ptr<Engine>> engines;
  for (size_t i = 0; i < names.size(); ++i) {
    engines.push_back(*RocksEngine::open(dirs[i].data()));
    REQUIRE(engines[i]->damage().empty());
    for (const auto& file : fs::directory_iterator(dirs[i].data())) {
      if (!file.path().filename().string().starts_with(names[i])) continue;
      if (i == 3) {  // RocksDB would write on to a file without a name
        fs::copy_file(file, dirs[i].path() / "copy");
        fs::rename(dirs[i].path() / "copy", file);
        break;
      }
      std::fstream(file.path(), std::ios::in | std::ios::out | std::ios::binary)
          << (i == 4 ? "torc data format 9" : "damage");
      if (i < 2) fs::resize_file(file, 0);
    }
  }
  for (const auto& engine : engines) {
    for (int tries = 0; tries < 1000 && engine->damage().empty(); ++tries) usleep(100'000);
    CHECK(engine->damage().ends_with("may not open again"));
  }
}

TEST_CASE("rocks: records that are appended to the manifest of the open store are damage") {
  const TempDir dir;
  REQUIRE((*RocksEngine::open(dir.data()))->write(std::vector<Mutation>{{"k", "v"}}, true).ok());
  const auto engine = *RocksEngine::open(dir.data());
  const fs::path manifest = fs::path(dir.data()) / manifest_of(dir.data());
  fs::copy_file(manifest, dir.path() / "copy");
  std::ofstream(manifest, std::ios::app) << std::ifstream(dir.path() / "copy").rdbuf();
  for (int tries = 0; tries < 600 && engine->damage().empty(); ++tries) usleep(100'000);
  CHECK(engine->damage().ends_with("may not open again"));
}

TEST_CASE("rocks: a CURRENT that loses its newline under the open store is damage") {
  const TempDir dir;
  const auto engine = *RocksEngine::open(dir.data());
  const fs::path current = fs::path(dir.data()) / "CURRENT";
  fs::resize_file(current, fs::file_size(current) - 1);
  for (int tries = 0; tries < 1000 && engine->damage().empty(); ++tries) usleep(100'000);
  CHECK(engine->damage().ends_with("may not open again"));
}

TEST_CASE("rocks: a changed byte that the next start would find in a table is found before") {
  const TempDir whole;
  REQUIRE((*RocksEngine::open(whole.data()))->write(std::vector<Mutation>{{"k", "v"}}, true).ok());
  REQUIRE(RocksEngine::open(whole.data()));  // makes a table of the log
  const fs::path name = files_of(whole.data(), ".sst").at(0).filename();
  const auto bytes = static_cast<std::streamoff>(fs::file_size(whole.data() / name));
  int found = 0;
  for (std::streamoff at = bytes - 1; at >= 0; at -= at > bytes - 60 || at < 200 ? 4 : 100) {
    CAPTURE(at);
    const TempDir dir;
    fs::copy(whole.data(), dir.data());
    auto engine = *RocksEngine::open(dir.data());
    std::fstream table(dir.data() / name, std::ios::in | std::ios::out | std::ios::binary);
    const int byte = table.seekg(at).get();
    table.seekp(at).put(static_cast<char>(byte ^ 0x10)).flush();
    const std::string words = engine->damage();
    engine.reset();
    const auto again = RocksEngine::open(dir.data());
    const bool is_damaged = !again || !(*again)->damage().empty();
    CHECK(words.contains(name.string()) == is_damaged);
    found += is_damaged;
  }
  CHECK(found > 10);
}

TEST_CASE("rocks: files that cannot be opened for want of descriptors are no damage") {
  const TempDir dir;
  const auto engine = *RocksEngine::open(dir.data());
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  const rlimit none{0, limit.rlim_max};
  setrlimit(RLIMIT_NOFILE, &none);
  std::string words = engine->damage();
  usleep(5'100'000);  // until the next look
  words += engine->damage();
  setrlimit(RLIMIT_NOFILE, &limit);
  CHECK(words.empty());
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

TEST_CASE("rocks: an old copy that is written over the open store is damage") {
  const TempDir dir;
  REQUIRE(RocksEngine::open(dir.data()));
  fs::copy(dir.data(), dir.path() / "old");
  const auto engine = *RocksEngine::open(dir.data());
  fs::copy(dir.path() / "old", dir.data(),
           fs::copy_options::overwrite_existing | fs::copy_options::recursive);
  for (int tries = 0; tries < 600 && engine->damage().empty(); ++tries) usleep(100'000);
  CHECK(engine->damage().contains("copied over"));
}

TEST_CASE("rocks: no write is lost when an older copy of the same log is written over it") {
  const TempDir dir;
  auto engine = *RocksEngine::open(dir.data());
  const std::vector<std::string> keys{"a", "b", "c"};
  const auto write = [&](const std::string& key) {
    REQUIRE(engine->write(std::vector<Mutation>{{key, "value"}}, true).ok());
  };
  write("a");
  fs::copy(dir.data(), dir.path() / "old");
  write("b");
  fs::copy(dir.path() / "old", dir.data(),
           fs::copy_options::overwrite_existing | fs::copy_options::recursive);
  write("c");
  CHECK(engine->damage().contains("copied over"));
  engine.reset();
  const auto again = RocksEngine::open(dir.data());
  REQUIRE(again);
  for (const auto& value : (*again)->multi_get(keys)) CHECK(value.value() == "value");
}

TEST_CASE("rocks: a store that closes leaves alone a copy that was moved into its place") {
  const TempDir dir;
  const auto write = [&](const std::string& value) {
    auto engine = *RocksEngine::open(dir.data());
    REQUIRE(engine->write(std::vector<Mutation>{{"k", value}}, true).ok());
    return engine;
  };
  write("old");
  fs::copy(dir.data(), dir.path() / "old");
  auto engine = write("new");
  fs::rename(dir.data(), dir.path() / "new");
  fs::rename(dir.path() / "old", dir.data());
  engine.reset();
  const auto old = RocksEngine::open(dir.data());
  REQUIRE(old);
  CHECK((*old)->multi_get(std::vector<std::string>{"k"}).front().value() == "old");
}

}  // namespace
}  // namespace torc::storage::store_files_test
