// What a disk adds to the contract: one owner, a format, and durability through kill -9 and damage.
#include "storage/rocks/rocks_engine.h"

#include <doctest/doctest.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>

#include "storage/keys/key_codec.h"
#include "storage/rocks/data_dir.h"
#include "tests/storage/helper_process.h"
#include "tests/storage/log_end.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::rocks_engine_test {
namespace {

namespace fs = std::filesystem;

constexpr const char* kLastUnsyncedVariable = "TORC_TEST_WRITER_LAST_UNSYNCED";
constexpr int kBatches = 40;

std::string key_of(int i) {
  return "key" + std::to_string(1000 + i);
}

// Bytes that do not compress, so that a damaged byte hits a value.
std::string value_of(int i) {
  std::string value;
  uint32_t state = static_cast<uint32_t>(i) * 2654435761u + 1;
  for (int n = 0; n < 200; ++n) {
    state = state * 1664525u + 1013904223u;
    value.push_back(static_cast<char>(state >> 24));
  }
  return value;
}

void write_batch(Engine& engine, int i, bool sync = true) {
  const Mutation mutation{key_of(i), value_of(i)};
  REQUIRE(engine.write(std::span(&mutation, 1), sync).ok());
}

// How many of the batches stand, which must be the first ones, whole.
int count_batches(Engine& engine) {
  std::vector<std::string> keys;
  for (int i = 0; i < kBatches; ++i) keys.push_back(key_of(i));
  const auto values = engine.multi_get(keys);
  int count = 0;
  while (count < kBatches && values[count].value() == value_of(count)) ++count;
  for (int i = count; i < kBatches; ++i) CHECK(values[i].value() == std::nullopt);
  return count;
}

// Another process writes kBatches synced batches into `dir` and is killed with its store open.
void run_killed_writer(const std::string& dir, bool last_synced = true) {
  const int status = run_helper("helper: a writer that kills itself", dir,
                                last_synced ? nullptr : kLastUnsyncedVariable);
  REQUIRE(WIFSIGNALED(status));
  REQUIRE(WTERMSIG(status) == SIGKILL);
}

// Its last batch is synced, or not.
TEST_CASE("helper: a writer that kills itself" * doctest::skip()) {
  const char* dir = helper_dir();
  if (dir == nullptr) return;
  auto engine = RocksEngine::open(dir);
  REQUIRE(engine);
  const bool last_synced = std::getenv(kLastUnsyncedVariable) == nullptr;
  for (int i = 0; i < kBatches; ++i) write_batch(**engine, i, last_synced || i < kBatches - 1);
  ::kill(::getpid(), SIGKILL);
}

fs::path only_file(const std::string& dir, const std::string& extension) {
  std::vector<fs::path> found;
  for (const auto& entry : fs::directory_iterator(dir)) {
    if (entry.path().extension() == extension && entry.file_size() > 0) found.push_back(entry);
  }
  REQUIRE(found.size() == 1);
  return found[0];
}

void flip_bit(const fs::path& path, uintmax_t offset) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  file.seekg(static_cast<std::streamoff>(offset));
  const int byte = file.get();
  REQUIRE(byte != EOF);
  file.seekp(static_cast<std::streamoff>(offset));
  file.put(static_cast<char>(byte ^ 1));
  REQUIRE(file.good());
}

StatusCode open_code(const std::string& dir) {
  const auto engine = RocksEngine::open(dir);
  if (engine) return StatusCode::kOk;
  CHECK_FALSE(engine.error().message().empty());
  return engine.error().code();
}

TEST_CASE("rocks engine: creates its directory and finds its data again") {
  const TempDir temp;
  const std::string dir = temp.path() / "some" / "where";
  {
    auto engine = RocksEngine::open(dir);
    REQUIRE(engine);
    write_batch(**engine, 0);
  }
  auto engine = RocksEngine::open(dir);
  REQUIRE(engine);
  CHECK(count_batches(**engine) == 1);
}

TEST_CASE("rocks engine: what was synced survives kill -9") {
  const TempDir temp;
  run_killed_writer(temp.data());
  auto engine = RocksEngine::open(temp.data());
  REQUIRE(engine);
  CHECK(count_batches(**engine) == kBatches);
}

TEST_CASE("rocks engine: a log whose last write was torn off before its sync opens without it") {
  const TempDir temp;
  run_killed_writer(temp.data(), false);
  const fs::path log = only_file(temp.data(), ".log");
  fs::resize_file(log, end_of_records(log) - 20);
  auto engine = RocksEngine::open(temp.data());
  REQUIRE(engine);
  CHECK(count_batches(**engine) == kBatches - 1);
}

TEST_CASE("rocks engine: a log that has lost a synced write is refused, however it came to it") {
  const TempDir temp;
  run_killed_writer(temp.data());
  const fs::path log = only_file(temp.data(), ".log");
  const auto size = end_of_records(log);
  const fs::path copy = temp.path() / "copy";
  // The last record: a header of 7 bytes, then key and value in a batch of one.
  constexpr uintmax_t kLastRecordBytesMax = 300;
  int refused = 0;
  for (uintmax_t at = size - kLastRecordBytesMax; at < size; at += 3) {
    fs::remove_all(copy);
    fs::copy(temp.data(), copy, fs::copy_options::recursive);
    flip_bit(copy / log.filename(), at);
    auto engine = RocksEngine::open(copy);
    if (engine) {
      CHECK(count_batches(**engine) == kBatches);
    } else {
      CHECK(engine.error().code() == StatusCode::kCorruption);
      ++refused;
    }
  }
  CHECK(refused > 0);

  fs::resize_file(log, size - 20);
  CHECK(open_code(temp.data()) == StatusCode::kCorruption);
  CHECK(open_code(temp.data()) == StatusCode::kCorruption);  // and stays refused
  // An operator who accepts the loss can open the rest.
  fs::remove(fs::path(temp.data()) / "SYNCED");
  auto engine = RocksEngine::open(temp.data());
  REQUIRE(engine);
  CHECK(count_batches(**engine) == kBatches - 1);
}

TEST_CASE(
    "rocks engine: the space of a deleted range is given back though nothing else is written") {
  const TempDir temp;
  const auto engine = RocksEngine::open(temp.data());
  REQUIRE(engine);
  std::vector<Mutation> mutations;
  for (int i = 0; i < 5000; ++i) mutations.push_back({key_of(i), value_of(i)});
  REQUIRE((*engine)->write(mutations, true).ok());
  const auto bytes = [&] {
    uintmax_t sum = 0;
    for (const auto& entry : fs::directory_iterator(temp.data())) {
      std::error_code deleted;  // since it was listed
      const uintmax_t size = entry.file_size(deleted);
      if (!deleted) sum += size;
    }
    return sum;
  };
  REQUIRE(bytes() > 1'000'000);
  REQUIRE((*engine)->delete_range("k", "l", true).ok());
  for (int tries = 0; tries < 600 && bytes() > 500'000; ++tries) ::usleep(50'000);
  CHECK(bytes() < 500'000);
}

TEST_CASE("rocks engine: a partition is dropped between writes to it and to its neighbour") {
  const TempDir temp;
  auto engine = RocksEngine::open(temp.data());
  const auto write = [&](uint32_t partition, const std::string& prefix) {
    std::vector<Mutation> mutations;
    for (int i = 0; i < 100; ++i)
      mutations.push_back({data_key(partition, prefix + std::to_string(i)), "v"});
    REQUIRE((*engine)->write(mutations, true).ok());
  };
  for (const uint32_t partition : {1, 2}) write(partition, "before");
  REQUIRE((*engine)->delete_range(partition_range(2).begin, partition_range(2).end, true).ok());
  for (const uint32_t partition : {1, 2}) write(partition, "after");
  for (int opened = 0; opened < 2; ++opened) {
    int records = 0;
    const auto count = [&](std::string_view, std::string_view) { return ++records > 0; };
    REQUIRE((*engine)->scan(data_range().begin, data_range().end, count).ok());
    CHECK(records == 300);
    engine->reset();
    engine = RocksEngine::open(temp.data());
  }
}

TEST_CASE("rocks engine: a mark that cannot be read is no reason to refuse") {
  const TempDir temp;
  run_killed_writer(temp.data());
  flip_bit(fs::path(temp.data()) / "SYNCED", 3);
  CHECK(has_lost_synced_file(temp.data()).value());
  auto engine = RocksEngine::open(temp.data());
  REQUIRE(engine);
  CHECK(count_batches(**engine) == kBatches);
}

TEST_CASE("rocks engine: a log damaged in its middle is refused, not cut") {
  const TempDir temp;
  run_killed_writer(temp.data());
  const fs::path log = only_file(temp.data(), ".log");
  flip_bit(log, end_of_records(log) / 2);
  CHECK(open_code(temp.data()) == StatusCode::kCorruption);
  const auto engine = RocksEngine::open(temp.data());  // and stays refused
  REQUIRE_FALSE(engine);
  // Which file, what is lost, and what to do.
  const std::string& words = engine.error().message();
  CHECK(words.starts_with(log.string() + " is damaged"));
  CHECK(words.find("writes behind the damage are lost") != words.npos);
  CHECK(words.find("start this daemon with an empty data directory") != words.npos);

  fs::remove(log);
  fs::remove(fs::path(temp.data()) / "SYNCED");
  CHECK(open_code(temp.data()) == StatusCode::kOk);
}

TEST_CASE("rocks engine: a damaged block is corruption, never absence") {
  const TempDir temp;
  run_killed_writer(temp.data());
  REQUIRE(open_code(temp.data()) == StatusCode::kOk);  // recovery turns the log into a table
  const fs::path table = only_file(temp.data(), ".sst");
  flip_bit(table, 1000);
  auto engine = RocksEngine::open(temp.data());
  REQUIRE(engine);
  std::vector<std::string> keys;
  for (int i = 0; i < kBatches; ++i) keys.push_back(key_of(i));
  const auto values = (*engine)->multi_get(keys);
  CHECK(std::ranges::any_of(values, [](const auto& value) { return !value; }));
  for (int i = 0; i < kBatches; ++i) {
    if (values[i]) {
      CHECK(*values[i] == value_of(i));
    } else {
      CHECK(values[i].error().code() == StatusCode::kCorruption);
    }
  }
  const Status scanned =
      (*engine)->scan("", "", [](std::string_view, std::string_view) { return true; });
  CHECK(scanned.code() == StatusCode::kCorruption);
}

TEST_CASE("rocks engine: a damaged byte in a table keeps no store from opening and writing") {
  const TempDir temp;
  run_killed_writer(temp.data());
  REQUIRE(open_code(temp.data()) == StatusCode::kOk);  // recovery turns the log into a table
  const fs::path table = only_file(temp.data(), ".sst");
  const auto size = fs::file_size(table);
  const fs::path copy = temp.path() / "copy";
  std::vector<std::string> keys;
  for (int i = 0; i < kBatches; ++i) keys.push_back(key_of(i));
  int told = 0;
  // Blocks of data, then the filter, the index, properties and the footer.
  for (uintmax_t at = 0; at < size; at += size / 40) {
    fs::remove_all(copy);
    fs::copy(temp.data(), copy, fs::copy_options::recursive);
    flip_bit(copy / table.filename(), at);
    auto engine = RocksEngine::open(copy);
    REQUIRE_MESSAGE(engine, engine.error().message());
    const auto values = (*engine)->multi_get(keys);
    for (int i = 0; i < kBatches; ++i) {
      if (values[i]) {
        CHECK(*values[i] == value_of(i));
      } else {
        CHECK(values[i].error().code() == StatusCode::kCorruption);
      }
    }
    write_batch(**engine, kBatches);
    told += !(*engine)->damage().empty();
  }
  CHECK(told > 0);
}

TEST_CASE("rocks engine: a damaged table is no reason to accept a damaged log") {
  const TempDir temp;
  run_killed_writer(temp.data());
  REQUIRE(open_code(temp.data()) == StatusCode::kOk);
  const fs::path table = only_file(temp.data(), ".sst");
  run_killed_writer(temp.data());
  flip_bit(table, fs::file_size(table) - 5);  // in the footer
  {
    const fs::path copy = temp.path() / "copy";
    fs::copy(temp.data(), copy, fs::copy_options::recursive);
    auto engine = RocksEngine::open(copy);
    REQUIRE_MESSAGE(engine, engine.error().message());
    CHECK((*engine)->damage().find(table.filename()) != std::string::npos);
  }
  const fs::path log = only_file(temp.data(), ".log");
  flip_bit(log, end_of_records(log) / 2);
  CHECK(open_code(temp.data()) == StatusCode::kCorruption);
  CHECK(open_code(temp.data()) == StatusCode::kCorruption);  // and stays refused
}

TEST_CASE("rocks engine: a directory has one owner") {
  const TempDir temp;
  auto engine = RocksEngine::open(temp.data());
  REQUIRE(engine);
  CHECK(open_code(temp.data()) == StatusCode::kInUse);
  SUBCASE("with its file LOCK") {}
  SUBCASE("without it") fs::remove(fs::path(temp.data()) / "LOCK");
  const int status = run_helper("helper: a rival for the directory", temp.data());
  REQUIRE(WIFEXITED(status));
  CHECK(WEXITSTATUS(status) == 0);

  engine->reset();
  CHECK(open_code(temp.data()) == StatusCode::kOk);
}

TEST_CASE("helper: a rival for the directory" * doctest::skip()) {
  const char* dir = helper_dir();
  if (dir == nullptr) return;
  CHECK(open_code(dir) == StatusCode::kInUse);
}

TEST_CASE("rocks engine: the directory says its format, and another one is refused") {
  const TempDir temp;
  REQUIRE(open_code(temp.data()) == StatusCode::kOk);
  const fs::path format = fs::path(temp.data()) / "FORMAT";
  std::string line;
  std::getline(std::ifstream(format), line);
  CHECK(line == "torc data format " + std::to_string(kPreviousFormat));

  REQUIRE(write_format(temp.data(), kFormat + 1).ok());
  CHECK(open_code(temp.data()) == StatusCode::kUnsupported);
  for (const char* damaged :
       {"", "torc data format ", "torc data format 1x\n", "1\n", "torc data format 0\n"}) {
    std::ofstream(format, std::ios::trunc) << damaged;
    CHECK(open_code(temp.data()) == StatusCode::kCorruption);
  }
  for (uint32_t earlier = kFormatReadableMin; earlier < kPreviousFormat; ++earlier) {
    REQUIRE(write_format(temp.data(), earlier).ok());
    CHECK(open_code(temp.data()) == StatusCode::kOk);
    CHECK(read_format(temp.data()).value() == kPreviousFormat);
  }
}

TEST_CASE("rocks engine: a store keeps the previous format until it is raised, and then the new") {
  const TempDir temp;
  for (const uint32_t format : {kPreviousFormat, kFormat}) {
    const auto engine = RocksEngine::open(temp.data());
    REQUIRE(engine);
    CHECK((*engine)->format() == format);
    if (format < kFormat) REQUIRE((*engine)->raise_format(kFormat).ok());
  }
  CHECK(read_format(temp.data()).value() == kFormat);
}

TEST_CASE("rocks engine: a store that lost a part of itself is not taken for a new one") {
  const TempDir temp;
  {
    auto engine = RocksEngine::open(temp.data());
    REQUIRE(engine);
    write_batch(**engine, 0);
  }
  SUBCASE("its format") {
    fs::remove(fs::path(temp.data()) / "FORMAT");
    CHECK(open_code(temp.data()) == StatusCode::kCorruption);
  }
  SUBCASE("its root") {
    fs::remove(fs::path(temp.data()) / "CURRENT");
    CHECK(open_code(temp.data()) == StatusCode::kCorruption);
  }
  SUBCASE("all but tables, as when they have been copied first") {
    REQUIRE(open_code(temp.data()) == StatusCode::kOk);  // makes a table of the log
    const auto tables = [&] {
      return std::ranges::count_if(fs::directory_iterator(temp.data()), [](const auto& file) {
        return file.path().extension() == ".sst";
      });
    };
    const auto count = tables();
    REQUIRE(count > 0);
    fs::remove(fs::path(temp.data()) / "FORMAT");
    fs::remove(fs::path(temp.data()) / "CURRENT");
    CHECK_FALSE(RocksEngine::is_new(temp.data()));
    CHECK(open_code(temp.data()) == StatusCode::kCorruption);
    CHECK(tables() == count);
  }
}

TEST_CASE("rocks engine: a store too damaged to open says where it is and what to do") {
  const TempDir temp;
  REQUIRE(open_code(temp.data()) == StatusCode::kOk);
  std::string manifest;
  std::getline(std::ifstream(fs::path(temp.data()) / "CURRENT"), manifest);
  SUBCASE("a lost manifest") {
    fs::remove(fs::path(temp.data()) / manifest);
  }
  SUBCASE("a damaged manifest") {
    flip_bit(fs::path(temp.data()) / manifest, 9);
  }
  SUBCASE("an empty root") {
    fs::resize_file(fs::path(temp.data()) / "CURRENT", 0);
  }
  SUBCASE("no root") {
    fs::remove(fs::path(temp.data()) / "CURRENT");
  }
  const auto engine = RocksEngine::open(temp.data());
  REQUIRE_FALSE(engine);
  CHECK(engine.error().code() == StatusCode::kCorruption);
  CHECK(engine.error().message().find(temp.data()) != std::string::npos);
  CHECK(engine.error().message().find(kDamageAdvice) != std::string::npos);
}

TEST_CASE("rocks engine: a creation that was cut short is taken up again") {
  const TempDir temp;
  REQUIRE(open_code(temp.data()) == StatusCode::kOk);
  fs::remove(fs::path(temp.data()) / "FORMAT");  // nothing was stored yet
  CHECK(open_code(temp.data()) == StatusCode::kOk);
  CHECK(fs::exists(fs::path(temp.data()) / "FORMAT"));
}

TEST_CASE("rocks engine: a place that cannot be a directory is an error in words") {
  const TempDir temp;
  const fs::path file = temp.path() / "file";
  std::ofstream(file) << "x";
  CHECK_FALSE(RocksEngine::is_new(file));
  CHECK(open_code(file) == StatusCode::kIoError);
  CHECK(open_code(file / "below") == StatusCode::kIoError);
}

}  // namespace
}  // namespace torc::storage::rocks_engine_test
