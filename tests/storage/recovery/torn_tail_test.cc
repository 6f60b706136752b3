// A power cut can leave records that were not synced at their full length, with pages of zeros.
#include <doctest/doctest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "storage/rocks/checkpoint_reader.h"
#include "storage/rocks/data_dir.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/store_files.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::torn_tail_test {
namespace {

namespace fs = std::filesystem;

constexpr uint64_t kPageBytes = 4096;
constexpr uint64_t kBlockBytes = 32'768;  // of a log

// Values of these sizes are written to a store with one table; the first `synced` are synced.
class CutStore {
 public:
  CutStore(const std::vector<size_t>& sizes, size_t synced) : sizes_(sizes) {
    const fs::path running = temp_.path() / "running";
    REQUIRE(
        RocksEngine::open(running).value()->write(std::vector<Mutation>{{"old", "v"}}, true).ok());
    const auto engine = RocksEngine::open(running).value();
    log_ = std::ranges::max(files_of(running, ".log")).filename();
    for (size_t i = 0; i < sizes.size(); ++i) {
      const std::vector<Mutation> write{{std::to_string(i), std::string(sizes[i], 'v')}};
      REQUIRE(engine->write(write, i < synced).ok());
      ends_.push_back(fs::file_size(running / log_));
    }
    fs::copy(running, temp_.path() / "whole");
    restore();
  }

  fs::path dir() const { return temp_.data(); }
  fs::path log() const { return dir() / log_; }
  // The offset in the log at which a write begins, or the last one ends.
  uint64_t begin_of(size_t write) const { return ends_.at(write); }

  void restore() const {
    fs::remove_all(dir());
    fs::copy(temp_.path() / "whole", dir());
  }
  // From `offset` to the end of its page, or of the log. Returns the first write that this touches.
  size_t zero_page(uint64_t offset) const {
    const uint64_t end = std::min(offset - offset % kPageBytes + kPageBytes, ends_.back());
    std::fstream(log()).seekp(static_cast<std::streamoff>(offset))
        << std::string(end - offset, '\0');
    return std::ranges::upper_bound(ends_, offset) - ends_.begin() - 1;
  }

  // The store has the first `count` writes, and none behind them.
  void check_holds(Engine& engine, size_t count) const {
    CHECK(engine.get("old").value() == "v");
    for (size_t i = 0; i < sizes_.size(); ++i) {
      const auto value = engine.get(std::to_string(i)).value();
      CHECK(value.value_or("").size() == (i < count ? sizes_[i] : 0));
    }
  }
  // Salvage reads so many, and so do a start, one that follows at once, and one after a write.
  void check_opens_with(size_t count) const {
    {
      const auto reader = CheckpointReader::open(dir(), CheckpointReader::Logs::kReplay);
      REQUIRE_MESSAGE(reader, reader.error().message());
      check_holds(**reader, count);
      CHECK((*reader)->damage().empty());
    }
    for (int start = 0; start < 3; ++start) {
      const auto engine = RocksEngine::open(dir());
      REQUIRE_MESSAGE(engine, engine.error().message());
      check_holds(**engine, count);
      CHECK((*engine)->damage().empty());
      CHECK((*engine)->get("later").value().has_value() == (start == 2));
      if (start == 1) REQUIRE((*engine)->write(std::vector<Mutation>{{"later", "v"}}, true).ok());
    }
  }
  void check_is_refused() const {
    CHECK_FALSE(CheckpointReader::open(dir(), CheckpointReader::Logs::kReplay));
    const auto engine = RocksEngine::open(dir());
    REQUIRE_FALSE(engine);
    CHECK(engine.error().code() == StatusCode::kCorruption);
    CHECK(fs::file_size(log()) == ends_.back());
  }

 private:
  const TempDir temp_;
  const std::vector<size_t> sizes_;
  fs::path log_;
  std::vector<uint64_t> ends_{0};
};

TEST_CASE("torn tail: a page of zeros ends the log beyond the mark, and is a loss before it") {
  constexpr size_t kSynced = 2;
  const CutStore store({5'000, 5'000, 70'000, 100, 30'000, 100}, kSynced);
  const uint64_t mark = store.begin_of(kSynced);
  // The page with the last synced bytes keeps them; the others are in each kind of fragment.
  for (const uint64_t offset :
       {uint64_t{0}, kPageBytes, mark - 1, mark, 3 * kPageBytes, kBlockBytes,
        kBlockBytes + kPageBytes, 2 * kBlockBytes, store.begin_of(3) - 1, store.begin_of(4),
        3 * kBlockBytes, store.begin_of(6) - 1}) {
    CAPTURE(offset);
    store.restore();
    const size_t whole = store.zero_page(offset);
    if (whole >= kSynced) {
      store.check_opens_with(whole);
    } else {
      store.check_is_refused();
    }
  }
}

TEST_CASE("torn tail: the first record of a log can be the torn one") {
  const CutStore store({40'000, 30'000, 100}, 0);
  for (const uint64_t offset : {uint64_t{0}, kPageBytes, kBlockBytes}) {
    for (const bool is_compacting : {false, true}) {
      CAPTURE(offset);
      store.restore();
      if (is_compacting)
        fs::copy_file(files_of(store.dir(), ".sst").at(0), store.dir() / "000099.sst");
      store.check_opens_with(store.zero_page(offset));
    }
  }
}

TEST_CASE("torn tail: zeros that RocksDB skips without an error end the log as well") {
  // The first record fills its block exactly, so no fragment of it is left over.
  constexpr size_t kBytes = 32'000;
  const size_t filling = kBytes + kBlockBytes - CutStore({kBytes}, 0).begin_of(1);
  for (const size_t synced : {0, 1}) {
    const CutStore store({filling, 100}, synced);
    REQUIRE(store.begin_of(1) == kBlockBytes);
    store.zero_page(0);
    if (synced == 0) {
      store.check_opens_with(0);
    } else {
      store.check_is_refused();
    }
  }
}

TEST_CASE("torn tail: a newer log does not go on behind it") {
  const CutStore store({100, 10'000, 100}, 1);
  std::string last(store.begin_of(3) - store.begin_of(2), '\0');
  std::ifstream(store.log())
      .seekg(static_cast<std::streamoff>(store.begin_of(2)))
      .read(last.data(), std::ssize(last));
  std::ofstream(store.dir() / "000099.log") << last;
  fs::resize_file(store.log(), store.begin_of(2));
  store.check_opens_with(store.zero_page(kPageBytes));
}

TEST_CASE("torn tail: it is cut beside a damaged table, too") {
  const CutStore store({100, 10'000, 30'000, 100}, 1);
  store.zero_page(kPageBytes);
  std::fstream(files_of(store.dir(), ".sst").at(0)).seekp(-2, std::ios::end) << "x";
  const auto engine = RocksEngine::open(store.dir());
  REQUIRE_MESSAGE(engine, engine.error().message());
  CHECK((*engine)->get("0").value().has_value());
  CHECK_FALSE((*engine)->get("3").value_or(std::nullopt).has_value());
  CHECK((*engine)->damage().contains(".sst"));
}

TEST_CASE("torn tail: without a mark nothing says that the damaged record was not synced") {
  const CutStore store({100, 10'000}, 1);
  store.zero_page(kPageBytes);
  fs::resize_file(store.dir() / kSyncedFile, 0);
  store.check_is_refused();
}

}  // namespace
}  // namespace torc::storage::torn_tail_test
