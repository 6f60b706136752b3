// Logs that are written over zeros, as a crash or a power cut leaves them.
#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "storage/rocks/checkpoint_reader.h"
#include "storage/rocks/data_dir.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/store_files.h"
#include "tests/storage/log_end.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::log_space_test {
namespace {

namespace fs = std::filesystem;

constexpr uint64_t kBlockBytes = 32'768;  // of a log

void overwrite_with_zeros(const fs::path& log, uint64_t begin, uint64_t end) {
  std::fstream(log).seekp(static_cast<std::streamoff>(begin)) << std::string(end - begin, '\0');
}

// A store that stays open. Its keys are the numbers of its writes.
struct RunningStore {
  void write(size_t count, size_t value_bytes, bool sync = true) {
    for (size_t i = 0; i < count; ++i) {
      const std::vector<Mutation> one{
          {std::to_string(sizes.size()), std::string(value_bytes, 'v')}};
      REQUIRE(engine->write(one, sync).ok());
      sizes.push_back(value_bytes);
    }
  }
  bool has_zeros() const { return fs::file_size(log) > end_of_records(log); }

  // Copies the files as kill -9 would leave them, and returns the log of the copy.
  fs::path crash() const {
    fs::remove_all(crashed);
    fs::copy(temp.data(), crashed);
    return crashed / log.filename();
  }
  // The copy is sound, and has just the first `count` writes.
  void check_copy_holds(size_t count) const {
    const auto copy = RocksEngine::open(crashed);
    REQUIRE_MESSAGE(copy, copy.error().message());
    CHECK((*copy)->examination().verdict == Verdict::kSound);
    for (size_t i = 0; i < sizes.size(); ++i) {
      const auto value = (*copy)->get(std::to_string(i)).value();
      CHECK(value.value_or("") == std::string(i < count ? sizes[i] : 0, 'v'));
    }
  }

  const TempDir temp;
  const fs::path crashed = temp.path() / "crashed";
  std::unique_ptr<RocksEngine> engine = RocksEngine::open(temp.data()).value();
  const fs::path log = files_of(temp.data(), ".log").at(0);
  std::vector<size_t> sizes;
};

TEST_CASE("log space: small syncs seldom change the length of their log") {
  RunningStore store;
  store.write(20, 100);
  size_t changes = 0;
  for (int i = 0; i < 200; ++i) {
    const uint64_t before = fs::file_size(store.log);
    store.write(1, 3000);
    if (fs::file_size(store.log) != before) ++changes;
  }
  CHECK(changes == 2);
  store.crash();
  store.check_copy_holds(220);
}

TEST_CASE("log space: a log gets no zeros for large syncs, or without syncs") {
  RunningStore store;
  SUBCASE("large syncs") {
    store.write(20, 50'000);
  }
  SUBCASE("no syncs") {
    store.write(100, 100, false);
  }
  CHECK_FALSE(store.has_zeros());
  store.write(20, 100);
  CHECK(store.has_zeros());
}

TEST_CASE("log space: a record may reach beyond the zeros") {
  RunningStore store;
  store.write(20, 100);
  store.write(1, 400'000);
  store.write(20, 100);
  CHECK(store.has_zeros());
  store.crash();
  store.check_copy_holds(41);
}

TEST_CASE("log space: a store that is closed leaves no zeros") {
  RunningStore store;
  store.write(20, 100);
  REQUIRE(store.has_zeros());
  store.engine.reset();
  CHECK_FALSE(store.has_zeros());
}

TEST_CASE("log space: the zeros are no damage, wherever the records or the file end") {
  RunningStore store;
  store.write(20, 100);
  const uint64_t before = end_of_records(store.log);
  store.write(1, 20'000);
  const uint64_t framing = end_of_records(store.log) - before - 20'000;
  // Only a part of a header, or none, may fit into the rest of the block.
  uint64_t rest = 0;
  SUBCASE("at the end of a block") {}
  SUBCASE("just before it") {
    rest = 3;
  }
  SUBCASE("in the middle") {
    rest = 5000;
  }
  // The length of a value below 16 KiB takes one byte less.
  store.write(1, kBlockBytes - rest - end_of_records(store.log) - (framing - 1));
  const uint64_t end = end_of_records(store.log);
  REQUIRE(end == kBlockBytes - rest);
  for (const uint64_t length : {end + 1, end + 7, 2 * kBlockBytes + 1, fs::file_size(store.log)}) {
    CAPTURE(length);
    fs::resize_file(store.crash(), length);
    const auto reader = CheckpointReader::open(store.crashed, CheckpointReader::Logs::kReplay);
    REQUIRE_MESSAGE(reader, reader.error().message());
    CHECK((*reader)->damage().empty());
    // It needs no mark to excuse it.
    fs::remove(store.crashed / kSyncedFile);
    store.check_copy_holds(22);
  }
}

TEST_CASE("log space: the replay goes on in the log behind one that ends in zeros") {
  RunningStore store;
  store.write(20, 100);
  const fs::path log = store.crash();
  const uint64_t end = end_of_records(log);
  store.write(1, 100);
  std::string last(end_of_records(store.log) - end, '\0');
  std::ifstream(store.log)
      .seekg(static_cast<std::streamoff>(end))
      .read(last.data(), std::ssize(last));
  std::ofstream(store.crashed / "000099.log") << last;
  store.check_copy_holds(21);
}

TEST_CASE("log space: a record that stays zeros in part is cut off, unless it was synced") {
  for (const bool is_synced : {false, true}) {
    RunningStore store;
    store.write(20, 100);
    const uint64_t begin = end_of_records(store.log);
    store.write(1, 70'000, is_synced);
    const uint64_t end = end_of_records(store.log);
    REQUIRE(store.has_zeros());
    for (const uint64_t lost_from : {begin, begin + 5, begin + 100, kBlockBytes, end - 1}) {
      CAPTURE(lost_from);
      overwrite_with_zeros(store.crash(), lost_from, end);
      if (is_synced) {
        const auto copy = RocksEngine::open(store.crashed);
        REQUIRE_FALSE(copy);
        CHECK(copy.error().code() == StatusCode::kCorruption);
      } else {
        store.check_copy_holds(20);
      }
    }
  }
}

}  // namespace
}  // namespace torc::storage::log_space_test
