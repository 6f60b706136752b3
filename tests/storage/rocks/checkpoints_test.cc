#include "storage/rocks/checkpoints.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "storage/rocks/checkpoint_reader.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/store_files.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::checkpoints_test {
namespace {

namespace fs = std::filesystem;

std::optional<std::string> value_of(Engine& engine, const std::string& key) {
  const std::vector<std::string> keys{key};
  return engine.multi_get(keys).front().value();
}

std::vector<std::string> names(const Result<BackupList>& list) {
  REQUIRE_MESSAGE(list, list.error().message());
  std::vector<std::string> names;
  for (const auto& backup : list->backups) names.push_back(backup.name);
  return names;
}

TEST_CASE("checkpoints: a backup has the store as it was, and survives what the store does") {
  const TempDir temp;
  std::string path;
  {
    const auto engine = RocksEngine::open(temp.data()).value();
    const std::vector<Mutation> first{{"a", "1"}, {"b", "1"}};
    REQUIRE(engine->write(first, false).ok());
    const auto made = engine->backup({BackupStep::kCreate, "monday", "about it"});
    CHECK(names(made) == std::vector<std::string>{"monday"});
    CHECK(made->backups.front().bytes > 0);
    path = made->path + "/monday";
    const std::vector<Mutation> later{{"a", "2"}, {"b", std::nullopt}};
    REQUIRE(engine->write(later, true).ok());
  }
  // The store opens with its backups beside it.
  CHECK(value_of(*RocksEngine::open(temp.data()).value(), "a") == "2");
  const auto backup = CheckpointReader::open(path);
  REQUIRE_MESSAGE(backup, backup.error().message());
  CHECK(value_of(**backup, "a") == "1");
  CHECK(value_of(**backup, "b") == "1");
  CHECK(CheckpointReader::about(path).value() == "about it");
  const std::vector<Mutation> change{{"a", "3"}};
  CHECK_FALSE((*backup)->write(change, true).ok());
}

TEST_CASE("checkpoints: the files of a backup can be read in pieces, and no others") {
  const TempDir temp;
  const auto engine = RocksEngine::open(temp.data()).value();
  const fs::path backups = engine->backup({BackupStep::kCreate, "monday", "about it"})->path;
  fs::create_symlink("../../CURRENT", backups / "monday" / "link");
  fs::create_directory_symlink("..", backups / "store");
  const auto read = [&](const char* name, const char* file, uint64_t offset = 0) {
    const auto piece = engine->backup(
        {.kind = BackupStep::kRead, .name = name, .file = file, .offset = offset, .bytes = 5});
    return piece ? piece->text : "refused";
  };
  const std::vector<std::string> files = names(engine->backup({BackupStep::kFiles, "monday"}));
  CHECK(std::ranges::contains(files, "ABOUT"));
  CHECK_FALSE(std::ranges::contains(files, "link"));
  CHECK(read("monday", "ABOUT") == "about");
  CHECK(read("monday", "ABOUT", 6) == "it");
  CHECK(read("monday", "ABOUT", 100).empty());
  for (const char* file : {"", "link", "missing", "..", "../../CURRENT", "../monday/ABOUT"})
    CHECK(read("monday", file) == "refused");
  for (const char* name : {"", "..", "store", "tuesday"}) {
    CHECK(read(name, "CURRENT") == "refused");
    CHECK_FALSE(engine->backup({BackupStep::kFiles, name}));
  }
}

TEST_CASE("checkpoints: a draft becomes a backup only if its last block can be read, too") {
  for (const bool is_damaged : {false, true}) {
    const TempDir temp;
    const auto engine = RocksEngine::open(temp.data()).value();
    std::mt19937 random(1);
    for (int i = 0; i < 400; ++i) {
      std::string value(10'000, 0);
      for (char& byte : value) byte = static_cast<char>(random());
      REQUIRE(engine->write(std::vector<Mutation>{{std::to_string(i), value}}, false).ok());
    }
    auto step = engine->backup({BackupStep::kDraft, "a"});
    const fs::path draft = fs::path(step.value().path) / ".unfinished";
    for (const auto& file : fs::directory_iterator(draft)) {
      if (!is_damaged || file.path().extension() != ".sst") continue;
      std::fstream table(file.path(), std::ios::in | std::ios::out | std::ios::binary);
      table.seekp(static_cast<std::streamoff>(file.file_size() / 10 * 9)) << "damage";
    }
    int pieces = 0;
    for (; step && step->is_draft; ++pieces) step = engine->backup({BackupStep::kCheck, "a"});
    CHECK(pieces > 3);
    CHECK(step.has_value() == !is_damaged);
    CHECK(names(engine->backup({})).size() == (is_damaged ? 0 : 1));
    CHECK_FALSE(fs::exists(draft));
  }
}

TEST_CASE("checkpoints: a store that has lost its files OPTIONS is backed up") {
  const TempDir temp;
  const auto engine = RocksEngine::open(temp.data()).value();
  size_t removed = 0;
  for (const auto& file : fs::directory_iterator(temp.data())) {
    if (file.path().filename().string().starts_with("OPTIONS-")) removed += fs::remove(file);
  }
  REQUIRE(removed > 0);
  CHECK(names(engine->backup({BackupStep::kCreate, "a", ""})) == std::vector<std::string>{"a"});
}

TEST_CASE("checkpoints: a table that was moved away and linked back is in the backup") {
  for (const bool is_relative : {true, false}) {
    const TempDir temp;
    auto engine = RocksEngine::open(temp.data()).value();
    REQUIRE(engine->write(std::vector<Mutation>{{"a", "1"}}, true).ok());
    REQUIRE(engine->backup({BackupStep::kCreate, "flushes", ""}));
    engine.reset();
    const fs::path table = files_of(temp.data(), ".sst").at(0);
    const fs::path moved = temp.path() / "moved";
    fs::rename(table, moved);
    fs::create_symlink(is_relative ? fs::relative(moved, temp.data()) : moved, table);
    const auto made =
        RocksEngine::open(temp.data()).value()->backup({BackupStep::kCreate, "b", ""});
    fs::remove(moved);
    const auto backup = CheckpointReader::open(made.value().path + "/b");
    REQUIRE_MESSAGE(backup, backup.error().message());
    CHECK(value_of(**backup, "a") == "1");
  }
}

TEST_CASE("checkpoints: the list tells which backups have lost a file, or the end of one") {
  const TempDir temp;
  const auto engine = RocksEngine::open(temp.data()).value();
  const auto made = engine->backup({BackupStep::kCreate, "a", ""});
  CHECK(made->backups.at(0).is_whole);
  const fs::path path = fs::path(made->path) / "a";
  SUBCASE("a file is cut") {
    fs::resize_file(path / "CURRENT", 3);
  }
  SUBCASE("what tells its owners is gone") {
    fs::remove(path / Checkpoints::kAboutFile);
  }
  SUBCASE("that has changed") {
    std::ofstream(path / Checkpoints::kAboutFile) << "{}";
    CHECK(CheckpointReader::about(path).error().message().contains("is damaged: its file ABOUT"));
  }
  SUBCASE("it is empty") {
    fs::remove_all(path);
    fs::create_directory(path);
  }
  SUBCASE("it is no directory") {
    fs::remove_all(path);
    std::ofstream(path) << "an archive";
  }
  CHECK_FALSE(engine->backup({})->backups.at(0).is_whole);
}

TEST_CASE("checkpoints: a later log that lies beside a backup changes nothing") {
  const TempDir temp;
  const auto engine = RocksEngine::open(temp.data()).value();
  const std::vector<Mutation> first{{"a", "1"}};
  REQUIRE(engine->write(first, false).ok());
  const fs::path path = fs::path(engine->backup({BackupStep::kCreate, "a", ""})->path) / "a";
  const std::vector<Mutation> later{{"a", "2"}};
  REQUIRE(engine->write(later, true).ok());
  int copied = 0;
  for (const auto& file : fs::directory_iterator(temp.data())) {
    if (file.path().extension() != ".log") continue;
    fs::copy_file(file, path / ("00010" + std::to_string(copied++) + ".log"));
  }
  REQUIRE(copied > 0);
  CHECK(value_of(*CheckpointReader::open(path).value(), "a") == "1");
}

TEST_CASE("checkpoints: backups are listed and deleted, and a wrong name changes nothing") {
  const TempDir temp;
  const auto engine = RocksEngine::open(temp.data()).value();
  CHECK(names(engine->backup({})).empty());
  for (const char* name : {"b", "a"}) REQUIRE(engine->backup({BackupStep::kCreate, name, ""}));
  for (const char* name : {"", ".", "..", "../a", "a/b", ".unfinished", "a b"}) {
    CAPTURE(name);
    CHECK_FALSE(engine->backup({BackupStep::kCreate, name, ""}));
    CHECK_FALSE(engine->backup({BackupStep::kDelete, name, ""}));
    CHECK_FALSE(engine->backup({BackupStep::kAbout, name, ""}));
  }
  CHECK_FALSE(engine->backup({BackupStep::kCreate, "a", ""}));
  CHECK_FALSE(engine->backup({BackupStep::kDelete, "c", ""}));
  CHECK(names(engine->backup({})) == std::vector<std::string>{"a", "b"});
  CHECK(names(engine->backup({BackupStep::kDelete, "a", ""})) == std::vector<std::string>{"b"});
}

TEST_CASE(
    "checkpoints: what an interrupted backup left is no backup, and the next one deletes it, or "
    "the "
    "next start") {
  const TempDir temp;
  auto engine = RocksEngine::open(temp.data()).value();
  for (const char* name : {".unfinished", ".unfinished.tmp"}) {
    const fs::path left = fs::path(temp.data()) / Checkpoints::kFolder / name;
    fs::create_directories(left);
    CHECK(names(engine->backup({})).empty());
    REQUIRE(engine->backup({BackupStep::kCreate, "a", ""}));
    CHECK_FALSE(fs::exists(left));
    REQUIRE(engine->backup({BackupStep::kDelete, "a", ""}));
    fs::create_directories(left);
    engine.reset();
    engine = RocksEngine::open(temp.data()).value();
    CHECK_FALSE(fs::exists(left));
  }
}

TEST_CASE("checkpoints: a directory without a backup is refused in words") {
  const TempDir temp;
  const auto opened = CheckpointReader::open(temp.path());
  REQUIRE_FALSE(opened);
  CHECK(opened.error().message().starts_with("there is no backup"));
  CHECK_FALSE(CheckpointReader::about(temp.path()));
  fs::create_directory(fs::path(temp.path()) / Checkpoints::kAboutFile);  // cannot be read
  CHECK_FALSE(CheckpointReader::about(temp.path()));
}

TEST_CASE("checkpoints: a backup whose manifest has lost its end is refused") {
  const TempDir temp;
  const auto engine = RocksEngine::open(temp.data()).value();
  const std::vector<Mutation> write{{"a", "1"}};
  REQUIRE(engine->write(write, false).ok());
  const fs::path path = fs::path(engine->backup({BackupStep::kCreate, "a", ""})->path) / "a";
  for (const auto& file : fs::directory_iterator(path)) {
    if (file.path().filename().string().starts_with("MANIFEST")) {
      fs::resize_file(file.path(), file.file_size() - 60);
    }
  }
  const auto opened = CheckpointReader::open(path);
  REQUIRE_FALSE(opened);
  CHECK(opened.error().message().contains("is damaged: MANIFEST"));
  CHECK(CheckpointReader::has_sizes(path));
  fs::resize_file(path / Checkpoints::kSizesFile, 0);
  CHECK_FALSE(CheckpointReader::has_sizes(path));
}

TEST_CASE("checkpoints: no changed byte of the manifest makes a backup open in an older state") {
  const TempDir temp;
  const auto engine = RocksEngine::open(temp.data()).value();
  fs::path path;
  for (const char* value : {"old", "new"}) {
    const std::vector<Mutation> write{{"a", value}};
    REQUIRE(engine->write(write, false).ok());
    path = fs::path(engine->backup({BackupStep::kCreate, value, ""})->path) / value;
  }
  std::string name;
  std::ifstream(path / "CURRENT") >> name;
  const auto flip = [&](uintmax_t at) {
    std::fstream file(path / name, std::ios::in | std::ios::out | std::ios::binary);
    const int byte = file.seekg(static_cast<std::streamoff>(at)).get();
    REQUIRE(file.seekp(static_cast<std::streamoff>(at)).put(static_cast<char>(byte ^ 0x10)));
  };
  for (uintmax_t at = 0; at < fs::file_size(path / name); ++at) {
    CAPTURE(at);
    flip(at);
    if (const auto backup = CheckpointReader::open(path)) CHECK(value_of(**backup, "a") == "new");
    flip(at);
  }
  CHECK(value_of(*CheckpointReader::open(path).value(), "a") == "new");
}

TEST_CASE("checkpoints: a diagnostic line that cannot be written does no harm") {
  const TempDir temp;
  const auto engine = RocksEngine::open(temp.data()).value();
  const int full = ::open("/dev/full", O_WRONLY);
  int replaced = 0;
  for (const auto& file : fs::directory_iterator("/proc/self/fd")) {
    std::error_code other;
    if (!fs::equivalent(file, fs::path(temp.data()) / "LOG", other)) continue;
    replaced += ::dup2(full, std::stoi(file.path().filename())) >= 0;
  }
  ::close(full);
  REQUIRE(replaced == 1);
  // Each of them writes some.
  for (const char* name : {"one", "two"}) CHECK(engine->backup({BackupStep::kCreate, name}));
}

}  // namespace
}  // namespace torc::storage::checkpoints_test
