// Random stores of several levels, with range deletions and one damaged table, against a map.
#include "storage/rocks/rocks_scan.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <random>

#include "storage/rocks/rocks_open.h"
#include "storage/rocks/rocks_options.h"
#include "storage/rocks/store_files.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::rocks_scan_test {
namespace {

namespace fs = std::filesystem;
using Pairs = std::vector<std::pair<std::string, std::string>>;

class RandomStore {
 public:
  explicit RandomStore(uint32_t seed) : random_(seed) {
    open();
    for (const int level : {6, 5, 4, 0, 0}) {
      write(level == 6 ? 300 : random_() % 60);
      if (level > 0) move_to(level);
    }
  }

  void damage_a_table() {
    db_.reset();
    auto tables = files_of(dir_.data(), ".sst");
    std::ranges::sort(tables);
    const fs::path table = tables[random_() % tables.size()];
    const uint64_t bytes = fs::file_size(table);
    const uint64_t at = random_() % 2 == 0 ? bytes - 2 : random_() % bytes;
    std::fstream(table).seekp(static_cast<std::streamoff>(at)) << '!';
    open();
  }

  // How many of them fail. What they visit until then must be right, and without a gap.
  int check_scans() {
    RocksScan scan(*db_);
    int failed = 0;
    for (int i = 0; i < 100; ++i) {
      const auto [begin, end] = i == 0 ? Pairs::value_type() : any_range();
      Pairs expected(model_.lower_bound(begin), i == 0 ? model_.end() : model_.lower_bound(end));
      Pairs found;
      const Status status = scan.run({}, begin, end, [&](auto key, auto value) {
        found.emplace_back(key, value);
        return true;
      });
      if (!status.ok()) expected.resize(found.size());
      failed += !status.ok();
      REQUIRE((found == expected));
    }
    return failed;
  }

 private:
  void open() {
    StoreMemory memory;
    rocksdb::Options options = make_options(memory, UINT64_MAX);
    options.create_if_missing = options.disable_auto_compactions = true;
    options.paranoid_checks = options.level_compaction_dynamic_level_bytes = false;
    options.compression = rocksdb::kNoCompression;
    REQUIRE(open_rocks(options, dir_.data(), db_).ok());
  }

  Pairs::value_type any_range() {
    const auto first = 100 + random_() % 600;
    return {std::to_string(first), std::to_string(first + 1 + random_() % 200)};
  }

  void write(size_t count) {
    for (size_t i = 0; i <= count; ++i) {
      const auto [key, end] = any_range();
      if (i < std::min<size_t>(count, 2) && random_() % 2 == 0) {
        REQUIRE(db_->DeleteRange({}, db_->DefaultColumnFamily(), key, end).ok());
        model_.erase(model_.lower_bound(key), model_.lower_bound(end));
      } else {
        model_[key] = std::to_string(random_()) + std::string(1000, 'v');
        REQUIRE(db_->Put({}, key, model_[key]).ok());
      }
    }
    REQUIRE(db_->Flush({}).ok());
  }

  void move_to(int level) {
    rocksdb::CompactionOptions options;
    options.compression = rocksdb::kNoCompression;
    options.output_file_size_limit = 20'000;
    const std::string newest = std::ranges::max(tables_of(*db_));
    REQUIRE(db_->CompactFiles(options, {newest}, level).ok());
  }

  const TempDir dir_;
  std::mt19937 random_;
  std::map<std::string, std::string> model_;
  std::unique_ptr<rocksdb::DB> db_;
};

TEST_CASE("rocks scan: damage is an error, and never a gap or an older value") {
  int failed = 0;
  for (uint32_t seed = 1200; seed < 1250; ++seed) {  // in 1210 a deleted range follows a bad block
    CAPTURE(seed);
    RandomStore store(seed);
    CHECK(store.check_scans() == 0);
    store.damage_a_table();
    failed += store.check_scans();
  }
  CHECK(failed > 0);
}

}  // namespace
}  // namespace torc::storage::rocks_scan_test
