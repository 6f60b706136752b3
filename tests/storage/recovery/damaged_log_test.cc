// Logs with wrong bytes or misplaced blocks.
#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>

#include "storage/rocks/data_dir.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/store_files.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::damaged_log_test {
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

TEST_CASE("rocks: a log that was given up is counted once, and costs no later write") {
  OpenStore store;
  store.engine.reset();
  store.file() << std::string(50, 'x');
  store.engine = RocksEngine::open(store.dir.data(), {}, LogLoss::kAccept).value();
  CHECK(store.engine->damage().empty());
  CHECK(store.engine->figures().damaged_logs == 1);

  REQUIRE(store.engine->write(std::vector<Mutation>{{"later", "v"}}, true).ok());
  const TempDir crashed;
  fs::copy(store.dir.data(), crashed.data());
  const auto again = RocksEngine::open(crashed.data());
  REQUIRE_MESSAGE(again, again.error().message());
  CHECK((*again)->multi_get(std::vector<std::string>{"later"}).front().value() == "v");
  CHECK((*again)->figures().damaged_logs == 0);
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
}  // namespace torc::storage::damaged_log_test
