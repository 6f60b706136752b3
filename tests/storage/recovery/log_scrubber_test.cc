// Logs that are damaged under an open store.
#include <doctest/doctest.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "storage/recovery/damaged_log.h"
#include "storage/rocks/data_dir.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/store_files.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::log_scrubber_test {
namespace {

namespace fs = std::filesystem;

// Its log has several blocks.
struct OpenStore {
  OpenStore() {
    for (int i = 0; i < 200; ++i)
      REQUIRE(engine->write(std::vector<Mutation>{{std::to_string(i), value}}, true).ok());
    REQUIRE(engine->damage().empty());
  }
  std::fstream file() const { return std::fstream(log); }

  const std::string value = std::string(1000, 'v');
  const TempDir dir;
  std::unique_ptr<RocksEngine> engine = *RocksEngine::open(dir.data());
  const fs::path log = files_of(dir.data(), ".log").at(0);
};

TEST_CASE("rocks: the memtables are saved when the middle of their log is damaged") {
  for (const bool closes_at_once : {true, false}) {
    const TempDir dir;
    auto engine = *RocksEngine::open(dir.data());
    const std::string value(400'000, 'v');  // more than one look reads
    REQUIRE(engine->write(std::vector<Mutation>{{"before", value}}, true).ok());
    const fs::path log = files_of(dir.data(), ".log").at(0);
    fs::resize_file(log, fs::file_size(log) - 100);
    REQUIRE(engine->write(std::vector<Mutation>{{"after", value}}, true).ok());
    for (int tries = 0; !closes_at_once && engine->figures().flushes == 0; usleep(100'000)) {
      REQUIRE(++tries < 300);
      CHECK(engine->damage().empty());
    }
    CHECK(engine->figures().damaged_logs == (closes_at_once ? 0 : 1));
    engine.reset();
    const auto again = RocksEngine::open(dir.data());
    REQUIRE(again);
    for (const auto& read : (*again)->multi_get(std::vector<std::string>{"before", "after"}))
      CHECK((read.value() == value));
  }
}

TEST_CASE("rocks: the memtables are saved when their log is replaced while it is new") {
  const TempDir dir;
  const auto engine = *RocksEngine::open(dir.data());
  const std::vector<Mutation> write{{"k", "v"}};
  bool looks_before_write = false;
  SUBCASE("the first log") {}
  SUBCASE("that is found while it is empty") {
    looks_before_write = true;
  }
  SUBCASE("a later log") {
    REQUIRE(engine->write(write, true).ok());
    REQUIRE(engine->backup({BackupStep::kCreate, "b", ""}));
  }
  const fs::path log = std::ranges::max(files_of(dir.data(), ".log"));
  fs::copy_file(log, dir.path() / "copy");
  fs::rename(dir.path() / "copy", log);
  if (looks_before_write) CHECK(engine->damage().empty());
  REQUIRE(engine->write(write, true).ok());
  CHECK(engine->damage().empty());
  CHECK(engine->figures().damaged_logs == 1);
  for (int tries = 0; engine->figures().has_unsaved_writes; usleep(100'000)) REQUIRE(++tries < 300);
  CHECK(has_tables(dir.data()));
}

TEST_CASE("rocks: a whole log is not flushed, wherever in a block its records end") {
  for (size_t bytes = 32'730; bytes < 32'750; ++bytes) {
    const TempDir dir;
    auto engine = *RocksEngine::open(dir.data());
    for (int i = 0; i < 2; ++i) {
      REQUIRE(engine->write(std::vector<Mutation>{{"k", std::string(bytes, 'v')}}, false).ok());
      CHECK(engine->damage().empty());
    }
    engine.reset();
    CHECK(files_of(dir.data(), ".sst").empty());
  }
}

TEST_CASE("rocks: the memtables are saved when their log is lost just before the store closes") {
  OpenStore store;
  SUBCASE("deleted") {
    fs::remove(store.log);
  }
  SUBCASE("deleted with the file LOCK") {
    fs::remove(store.log);
    fs::remove(store.dir.data() + "/LOCK");
  }
  SUBCASE("emptied") {
    fs::resize_file(store.log, 0);
  }
  store.engine.reset();
  const auto again = RocksEngine::open(store.dir.data());
  REQUIRE(again);
  CHECK((*again)->multi_get(std::vector<std::string>{"199"}).front().value() == store.value);
}

TEST_CASE("rocks: a stray file with the name of a later log is not taken for a damaged one") {
  const TempDir dir;
  const auto engine = *RocksEngine::open(dir.data());
  std::ofstream(fs::path(dir.data()) / "20261231.log") << "some text";
  CHECK(engine->damage().empty());
  fs::remove(fs::path(dir.data()) / "20261231.log");
  CHECK(engine->damage().empty());
  CHECK(engine->figures().damaged_logs == 0);
}

TEST_CASE("rocks: ACCEPT-LOSS is not advised for a record that is no write, beside other damage") {
  OpenStore store;
  store.engine.reset();
  std::ofstream(store.log.parent_path() / "LOG") << store.log.string() << ": dropping 9 bytes\n";
  const auto advises = [&](const char* error) {
    const Status explained = explain_damage(store.dir.data(), {StatusCode::kCorruption, error});
    return explained.message().contains("touch ");
  };
  CHECK(advises("checksum mismatch"));
  CHECK_FALSE(advises("unknown WriteBatch tag"));
}

TEST_CASE("rocks: a log that was given up is not reported again, and costs no later write") {
  OpenStore store;
  store.engine.reset();
  store.file() << std::string(50, 'x');
  store.engine = RocksEngine::open(store.dir.data(), {}, LogLoss::kGiveUp).value();
  CHECK(store.engine->damage().empty());
  CHECK(store.engine->figures().damaged_logs == 0);

  REQUIRE(store.engine->write(std::vector<Mutation>{{"later", "v"}}, true).ok());
  const TempDir crashed;
  fs::copy(store.dir.data(), crashed.data());
  const auto again = RocksEngine::open(crashed.data());
  REQUIRE_MESSAGE(again, again.error().message());
  CHECK((*again)->multi_get(std::vector<std::string>{"later"}).front().value() == "v");
}

TEST_CASE("rocks: a start that is refused keeps a log of which nothing was replayed") {
  OpenStore store;
  store.engine.reset();
  fs::resize_file(store.log, 500);
  const fs::path mark = store.log.parent_path() / "SYNCED";
  fs::remove(mark);
  fs::create_symlink("no/where", mark);
  CHECK_FALSE(RocksEngine::open(store.dir.data()));
  CHECK(fs::exists(store.log));
}

TEST_CASE("rocks: a damaged log does not fail a backup") {
  OpenStore store;
  store.file().seekp(100) << "damage";
  BackupStep step;
  step.kind = BackupStep::kCreate;
  step.name = "one";
  CHECK(store.engine->backup(step));
}

TEST_CASE("rocks: a log with a misplaced block is named") {
  OpenStore store;
  store.engine.reset();
  std::string block(32'768, '\0');
  store.file().seekg(std::ssize(block)).read(block.data(), std::ssize(block));
  store.file().seekp(2 * std::ssize(block)) << block;
  const auto again = RocksEngine::open(store.dir.data());
  REQUIRE_FALSE(again);
  CHECK(again.error().message().contains(store.log.string() + " is damaged"));
}

TEST_CASE("rocks: a doubled block of a log aborts no start, whatever tag its bytes read as") {
  for (char tag = 0; tag < 25; ++tag) {
    CAPTURE(int{tag});
    const TempDir dir;
    const std::vector<Mutation> write{{"k", std::string(200'000, tag)}};
    REQUIRE((*RocksEngine::open(dir.data()))->write(write, true).ok());
    const fs::path log = files_of(dir.data(), ".log").at(0);
    std::string bytes(fs::file_size(log), '\0');
    std::ifstream(log).read(bytes.data(), std::ssize(bytes));
    std::ofstream(log) << bytes.insert(32'768, bytes.substr(32'768, 32'768));
    const auto again = RocksEngine::open(dir.data());
    if (again) {
      CHECK(((*again)->get("k").value() == write[0].value));
    } else {
      CHECK_MESSAGE(again.error().message().contains(log.string()), again.error().message());
    }
  }
}

}  // namespace
}  // namespace torc::storage::log_scrubber_test
