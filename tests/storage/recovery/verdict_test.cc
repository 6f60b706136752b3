// Each verdict, and what a start may do to the files of a store that has it.
#include "storage/recovery/verdict.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <string>
#include <vector>

#include "storage/rocks/data_dir.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/rocks_options.h"
#include "storage/rocks/store_files.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::verdict_test {
namespace {

namespace fs = std::filesystem;

// A closed store with one table, and a log of several blocks.
struct Store {
  Store() {
    REQUIRE((*RocksEngine::open(dir))->write(std::vector<Mutation>{{"old", "v"}}, true).ok());
    const auto engine = RocksEngine::open(dir).value();
    table = files_of(dir, ".sst").at(0);
    log = std::ranges::max(files_of(dir, ".log"));
    early_mark = files().at(dir / kSyncedFile);
    for (int i = 0; i < 10; ++i) {
      const std::vector<Mutation> write{{std::to_string(i), std::string(10'000, 'v')}};
      REQUIRE(engine->write(write, true).ok());
    }
  }

  std::map<fs::path, std::string> files() const {
    std::map<fs::path, std::string> bytes;
    for (const fs::path& path : files_of(dir, nullptr)) {
      std::ifstream file(path);
      bytes[path].assign(std::istreambuf_iterator<char>(file), {});
    }
    return bytes;
  }
  // The examination changes no file.
  Verdict verdict() const {
    const auto before = files();
    StoreMemory memory;
    const auto found = examine_store(dir, make_options(memory, UINT64_MAX));
    REQUIRE_MESSAGE(found, found.error().message());
    CHECK(found->words.empty() == (found->verdict == Verdict::kSound));
    CHECK((files() == before));
    return found->verdict;
  }
  void damage_log() const { std::fstream(log).seekp(45'000) << "damage"; }
  void damage_table() const { std::fstream(table).seekp(-2, std::ios::end) << "x"; }

  const TempDir temp;
  const fs::path dir = temp.data();
  fs::path table;
  fs::path log;
  std::string early_mark;  // from before the writes of the log
};

TEST_CASE_FIXTURE(Store, "verdict: it is the worst that the files show") {
  CHECK(verdict() == Verdict::kSound);
  damage_table();
  CHECK(verdict() == Verdict::kDamaged);
  damage_log();
  CHECK(verdict() == Verdict::kBehind);
  std::fstream(dir / manifest_of(dir)).seekp(9) << "damage";
  CHECK(verdict() == Verdict::kUnreadable);
}

TEST_CASE_FIXTURE(Store, "verdict: a store that is refused stays as it was") {
  damage_log();
  const auto before = files();
  CHECK_FALSE(RocksEngine::open(dir));
  CHECK((files() == before));
}

TEST_CASE_FIXTURE(Store, "verdict: a store without its logs is behind, and opens with its tables") {
  fs::remove(log);
  CHECK(verdict() == Verdict::kBehind);
  CHECK(RocksEngine::open(dir, {}, LogLoss::kAccept).value()->get("old").value() == "v");
}

TEST_CASE_FIXTURE(Store, "verdict: a table is kept beside one that had its number before") {
  for (const char* name : {"000099.sst", "000099.sst.kept"}) fs::copy_file(table, dir / name);
  fs::remove(dir / kSyncedFile);
  REQUIRE(RocksEngine::open(dir, {}, LogLoss::kAccept));
  CHECK(files_of(dir, ".kept").size() == 2);
}

TEST_CASE_FIXTURE(Store, "verdict: a start deletes an unlisted table only if nothing is in doubt") {
  const fs::path unlisted = dir / "000099.sst";
  fs::copy_file(table, unlisted);
  std::vector<fs::path> kept{dir / "000099.sst.kept"};
  SUBCASE("nothing is") {
    kept.clear();
  }
  SUBCASE("the store is behind") {
    damage_log();
    kept.emplace_back(log.string() + ".kept");
  }
  SUBCASE("another table is damaged") {
    fs::resize_file(table, fs::file_size(table) - 1);
  }
  SUBCASE("it has no mark") {
    fs::remove(dir / kSyncedFile);
  }
  SUBCASE("its log has a hole beyond the mark") {
    damage_log();
    std::ofstream(dir / kSyncedFile) << early_mark;
    CHECK(verdict() == Verdict::kSound);
  }
  CHECK((RocksEngine::open(dir, {}, LogLoss::kAccept).value()->kept_files() == kept));
  CHECK_FALSE(fs::exists(unlisted));
  std::vector<fs::path> found = files_of(dir, ".kept");
  CHECK(std::ranges::is_permutation(found, kept));
}

}  // namespace
}  // namespace torc::storage::verdict_test
