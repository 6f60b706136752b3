#include <doctest/doctest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <vector>

#include "storage/rocks/checkpoint_reader.h"
#include "storage/rocks/data_dir.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/store_files.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::manifest_test {
namespace {

namespace fs = std::filesystem;

// A closed store with two tables, each made by a flush, and a write in its log.
class Store {
 public:
  // A record has the first and the last key of its table.
  explicit Store(size_t key_bytes = 1) : key_(key_bytes, 'k') {
    {
      const auto engine = RocksEngine::open(dir()).value();
      for (const char* name : {"one", "two"}) {
        REQUIRE(engine->write(std::vector<Mutation>{{key_, name}, {key_ + name, "v"}}, true).ok());
        REQUIRE(engine->backup({BackupStep::kCreate, name, ""}));
      }
      REQUIRE(engine->write(std::vector<Mutation>{{"last", "write"}}, true).ok());
    }
    read_manifest();
  }
  // A start, which writes nothing, lists the tables in a new manifest.
  void restart() {
    REQUIRE(open());
    read_manifest();
  }
  void read_manifest() {
    path_ = fs::path(dir()) / manifest_of(dir());
    std::ifstream file(path_, std::ios::binary);
    manifest.assign(std::istreambuf_iterator<char>(file), {});
  }

  std::string dir() const { return temp_.data(); }
  Result<std::unique_ptr<RocksEngine>> open() const {
    std::ofstream(path_, std::ios::binary) << manifest;
    return RocksEngine::open(dir());
  }
  // Where the records begin, and the last one ends. REQUIRES: all are in the first block.
  std::vector<size_t> bounds() const {
    std::vector<size_t> at{0};
    const auto byte = [&](size_t i) { return static_cast<uint8_t>(manifest.at(at.back() + i)); };
    while (at.back() < manifest.size()) at.push_back(at.back() + 7 + byte(4) + 256 * byte(5));
    return at;
  }
  std::string value(Engine& engine) const { return engine.get(key_).value().value_or("absent"); }

  std::string manifest;

 private:
  const TempDir temp_;
  const std::string key_;
  fs::path path_;
};

TEST_CASE("manifest: repeated records are refused, where RocksDB would abort") {
  Store store;
  store.manifest += store.manifest;
  const auto engine = store.open();
  REQUIRE_FALSE(engine);
  CHECK(engine.error().code() == StatusCode::kCorruption);
  CHECK(engine.error().message().contains("has records twice"));
  CHECK(engine.error().message().contains("ldb"));
  const auto read = CheckpointReader::open(store.dir());
  REQUIRE_FALSE(read);
  CHECK(read.error().message().contains("has records twice"));
}

TEST_CASE("manifest: no run of missing records costs a table, even if losses are accepted") {
  Store store;
  SUBCASE("of a first start") {}
  SUBCASE("of a later one") {
    store.restart();
  }
  const std::vector<size_t> at = store.bounds();
  for (size_t first = 0; first < at.size(); ++first) {
    for (size_t end = first + 1; end < at.size(); ++end) {
      CAPTURE(first);
      CAPTURE(end);
      const TempDir temp;
      const fs::path copy = temp.data();
      fs::copy(store.dir(), copy);
      std::ofstream(copy / manifest_of(copy), std::ios::binary)
          << store.manifest.substr(0, at[first]) << store.manifest.substr(at[end]);
      if (const auto engine = RocksEngine::open(copy, {}, LogLoss::kAccept)) {
        for (const char* key : {"kone", "ktwo", "last"}) CHECK((*engine)->get(key).value());
      } else {
        CHECK(files_of(copy, ".sst").size() == files_of(store.dir(), ".sst").size());
      }
    }
  }
}

TEST_CASE(
    "manifest: lost records are refused also when their table is gone, until that is accepted") {
  Store store;
  const std::vector<size_t> at = store.bounds();
  // The two records of the first flush.
  const auto first = std::ranges::upper_bound(at, store.manifest.find("kone")) - 1;
  store.manifest.erase(first[0], first[2] - first[0]);
  fs::remove(std::ranges::min(files_of(store.dir(), ".sst")));
  const auto engine = store.open();
  REQUIRE_FALSE(engine);
  CHECK(engine.error().message().contains("has lost records"));
  CHECK(RocksEngine::open(store.dir(), {}, LogLoss::kAccept));
  CHECK(RocksEngine::open(store.dir()));
}

TEST_CASE("manifest: damage to its mark is damage to the file SYNCED") {
  const Store store;
  std::fstream(fs::path(store.dir()) / kSyncedFile).seekp(30).put('!');
  CHECK(has_lost_synced_file(store.dir()).value());
}

TEST_CASE("manifest: a table that a crash has left unlisted is no damage") {
  Store store;
  const fs::path dir = store.dir();
  SUBCASE("with the mark") {}
  SUBCASE("with the file SYNCED of an older version") {
    fs::resize_file(dir / kSyncedFile, 16);
  }
  SUBCASE("with the mark of an earlier manifest") {
    fs::copy(dir / kSyncedFile, dir / "earlier");
    store.restart();
    fs::rename(dir / "earlier", dir / kSyncedFile);
  }
  fs::copy(files_of(dir, ".sst").front(), dir / "000999.sst");
  CHECK(store.value(*store.open().value()) == "two");
}

TEST_CASE("manifest: records of several blocks are read, and a torn end is no damage") {
  Store store(40'000);
  REQUIRE(store.manifest.size() > 3 * 32'768);
  SUBCASE("torn") {
    store.manifest += store.manifest.substr(0, 10);
    CHECK(store.value(*store.open().value()) == "two");
  }
  SUBCASE("the first records again, behind the large ones") {
    store.manifest += store.manifest.substr(0, 1000);
    const auto engine = store.open();
    REQUIRE_FALSE(engine);
    CHECK(engine.error().message().contains("has records twice"));
  }
}

}  // namespace
}  // namespace torc::storage::manifest_test
