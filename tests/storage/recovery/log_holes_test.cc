// A store with two logs, as kill -9 leaves it while the older one is being turned into a table.
// What the older one has lost is missing in the middle of all writes.
#include <doctest/doctest.h>

#include <algorithm>
#include <fstream>
#include <iterator>

#include "storage/rocks/data_dir.h"
#include "storage/rocks/rocks_engine.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::log_holes_test {
namespace {

namespace fs = std::filesystem;

constexpr int kKeys = 40;
constexpr int kKeysInFirst = 25;

class TwoLogs {
 public:
  // `has_old_log`: a third one is left over, of writes that are in a table by now.
  explicit TwoLogs(bool has_old_log = false) {
    const auto engine = RocksEngine::open(temp_.path() / "running");
    REQUIRE(engine);
    if (has_old_log) {
      const Mutation mutation{"old", "value"};
      REQUIRE((*engine)->write(std::span(&mutation, 1), true).ok());
      fs::copy(temp_.path() / "running", temp_.path() / "old");
      REQUIRE((*engine)->backup({BackupStep::kCreate, "makes-a-table", ""}));
    }
    for (int i = 0; i < kKeys; ++i) {
      keys_.push_back("key" + std::to_string(i));
      const Mutation mutation{keys_.back(), "value"};
      REQUIRE((*engine)->write(std::span(&mutation, 1), true).ok());
    }
    fs::copy(temp_.path() / "running", dir());
    for (const auto& entry : fs::directory_iterator(dir())) {
      if (entry.path().extension() == ".log") first_ = std::max(first_, entry.path());
    }
    split();
    if (has_old_log)
      fs::copy(temp_.path() / "old", dir(),
               fs::copy_options::skip_existing | fs::copy_options::recursive);
  }

  fs::path dir() const { return temp_.path() / "killed"; }
  const fs::path& first() const { return first_; }

  // How many of the first keys are there, and no others; -1: it does not open.
  int count(LogLoss loss = LogLoss::kRefuse) const {
    const auto engine = RocksEngine::open(dir(), {}, loss);
    if (!engine) {
      CHECK(engine.error().code() == StatusCode::kCorruption);
      CHECK(engine.error().message().find(kDamageAdvice) != std::string::npos);
      return -1;
    }
    int count = 0;
    const auto values = (*engine)->multi_get(keys_);
    while (count < kKeys && values[count].value()) ++count;
    for (int i = count; i < kKeys; ++i) CHECK(values[i].value() == std::nullopt);
    return count;
  }

 private:
  // A record has a header: 4 bytes of checksum, 2 of length, 1 of type. All lie in the first block.
  void split() const {
    std::ifstream file(first_, std::ios::binary);
    const std::string log{std::istreambuf_iterator(file), {}};
    size_t end = 0;
    for (int i = 0; i < kKeysInFirst; ++i) {
      end +=
          7 + static_cast<uint8_t>(log.at(end + 4)) + 256 * static_cast<uint8_t>(log.at(end + 5));
    }
    std::ofstream(first_.parent_path() / "000099.log", std::ios::binary) << log.substr(end);
    fs::resize_file(first_, end);
  }

  const TempDir temp_;
  std::vector<std::string> keys_;
  fs::path first_;
};

TEST_CASE("log holes: a store with two logs opens with all writes") {
  CHECK(TwoLogs().count() == kKeys);
}

TEST_CASE("log holes: an older log that has lost its end is refused, and nothing is thrown away") {
  const TwoLogs store;
  fs::resize_file(store.first(), fs::file_size(store.first()) - 1);
  CHECK(store.count() == -1);
  CHECK(store.count() == -1);
  CHECK(fs::exists(store.dir() / "000099.log"));
  CHECK(RocksEngine::open(store.dir()).error().message().contains("or the log before it is cut"));
  // An operator who accepts the loss gets what was written before it.
  fs::remove(store.dir() / "SYNCED");
  CHECK(store.count() == kKeysInFirst - 1);
}

TEST_CASE("log holes: a store whose loss is accepted opens with all that was written before") {
  const TwoLogs store;
  int kept = kKeysInFirst - 1;
  SUBCASE("a log has lost its end") {
    fs::resize_file(store.first(), fs::file_size(store.first()) - 1);
  }
  SUBCASE("a log is damaged in its middle") {
    const auto middle = static_cast<std::streamoff>(fs::file_size(store.first()) / 2);
    std::fstream(store.first(), std::ios::in | std::ios::out).seekp(middle) << "damage";
    kept = kKeysInFirst / 2;
  }
  CHECK(store.count() == -1);
  CHECK(store.count(LogLoss::kAccept) == kept);
  CHECK(store.count() == -1);  // as long as nothing was written since
  {
    const auto engine = RocksEngine::open(store.dir(), {}, LogLoss::kAccept);
    REQUIRE(engine);
    const Mutation mutation{"later", "value"};
    REQUIRE((*engine)->write(std::span(&mutation, 1), true).ok());
  }
  CHECK(store.count() == kept);
}

TEST_CASE("log holes: a refused start leaves no tables behind") {
  const TempDir temp;
  const fs::path killed = temp.path() / "killed";
  {
    const auto engine = RocksEngine::open(temp.data()).value();
    for (const char* key : {"a", "b", "c", "d"}) {
      const Mutation mutation{key, std::string(1 << 20, 'v')};
      REQUIRE(engine->write(std::span(&mutation, 1), true).ok());
    }
    fs::copy(temp.data(), killed);
  }
  for (const auto& file : fs::directory_iterator(killed)) {
    if (file.path().extension() != ".log") continue;
    const auto late = static_cast<std::streamoff>(file.file_size() * 7 / 8);
    std::fstream(file.path(), std::ios::in | std::ios::out).seekp(late) << "damage";
  }
  REQUIRE_FALSE(has_tables(killed));
  // With so little memory the replay makes tables before it reaches the damage.
  CHECK_FALSE(RocksEngine::open(killed, {.memtable_bytes = 2 << 20}));
  CHECK_FALSE(has_tables(killed));
  const auto rest = RocksEngine::open(killed, {}, LogLoss::kAccept).value();
  CHECK(rest->multi_get(std::vector<std::string>{"c"}).front().value());
}

TEST_CASE("log holes: an older log that is gone is refused") {
  for (const bool has_old_log : {false, true}) {
    CHECK(TwoLogs(has_old_log).count() == kKeys);
    const TwoLogs store(has_old_log);
    fs::remove(store.first());
    CHECK(store.count() == -1);
    CHECK(store.count() == -1);
  }
}

TEST_CASE("log holes: what a power cut took from writes that were not synced is no damage") {
  const TwoLogs store;
  fs::resize_file(store.first(), fs::file_size(store.first()) - 1);
  fs::resize_file(store.dir() / "SYNCED", 0);  // as nothing was synced since the start
  CHECK(store.count() == kKeysInFirst - 1);
}

TEST_CASE(
    "log holes: a log whose numbers go back is damage, as when another store was copied over") {
  const TwoLogs store;
  fs::copy_file(store.first(), store.dir() / "000100.log");
  CHECK(store.count() == -1);
}

TEST_CASE("log holes: numbers that go back end the replay also beside a damaged table") {
  const TwoLogs store(true);
  fs::copy_file(store.first(), store.dir() / "000100.log");
  for (const auto& file : fs::directory_iterator(store.dir())) {
    if (file.path().extension() == ".sst") fs::resize_file(file, file.file_size() - 9);
    if (file.path().extension() == ".log" && file.path() < store.first()) fs::remove(file);
  }
  CHECK(store.count(LogLoss::kAccept) == kKeys);
}

}  // namespace
}  // namespace torc::storage::log_holes_test
