// Logs of one store in the directory of another.
#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>

#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/store_files.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::log_stamp_test {
namespace {

namespace fs = std::filesystem;

// Its one key is in its log only.
struct ClosedStore {
  explicit ClosedStore(const std::string& value) {
    const auto engine = *RocksEngine::open(dir.data());
    REQUIRE(engine->write(std::vector<Mutation>{{"key", value}}, true).ok());
    log = files_of(dir.data(), ".log").at(0);
  }
  std::string read() const {
    const auto engine = RocksEngine::open(dir.data());
    return engine ? (*engine)->get("key").value().value_or("") : engine.error().message();
  }

  const TempDir dir;
  fs::path log;
};

TEST_CASE("rocks: a log of another store is named and refused, and the right one can be put back") {
  const ClosedStore own("own");
  const ClosedStore other("other");
  const fs::path kept = fs::path(other.dir.data()) / "kept";
  fs::rename(own.log, kept);
  fs::copy(other.log, own.log);
  for (const LogLoss loss : {LogLoss::kRefuse, LogLoss::kAccept}) {
    const auto engine = RocksEngine::open(own.dir.data(), {}, loss);
    REQUIRE_FALSE(engine);
    CHECK(engine.error().message().contains("two stores: " + own.log.filename().string()));
  }
  fs::rename(kept, own.log);
  CHECK(own.read() == "own");
}

TEST_CASE("rocks: a store knows its logs without its file IDENTITY") {
  const ClosedStore store("own");
  const fs::path identity = fs::path(store.dir.data()) / "IDENTITY";
  SUBCASE("deleted") {
    fs::remove(identity);
  }
  SUBCASE("damaged") {
    std::ofstream(identity) << "damage";
  }
  {
    const auto engine = RocksEngine::open(store.dir.data());
    REQUIRE(engine);
    REQUIRE((*engine)->write(std::vector<Mutation>{{"later", "v"}}, true).ok());
  }
  CHECK(store.read() == "own");
}

}  // namespace
}  // namespace torc::storage::log_stamp_test
