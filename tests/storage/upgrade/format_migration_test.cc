// A store of format 1 becomes one of format 2, whenever the process dies. Stores that the old
// program itself has written are in tests/integration/formats_test.
#include "storage/upgrade/format_migration.h"

#include <doctest/doctest.h>

#include <csignal>
#include <fstream>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "storage/common/hlc.h"
#include "storage/keys/key_codec.h"
#include "storage/records/record.h"
#include "storage/records/record.pb.h"
#include "storage/rocks/checkpoint_reader.h"
#include "storage/rocks/data_dir.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/store_files.h"
#include "tests/storage/helper_process.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::format_migration_test {
namespace {

namespace fs = std::filesystem;
using Entries = std::map<std::string, std::string>;

constexpr int64_t kWrittenMs = 1'700'000'000'000;
constexpr int64_t kExpiresMs = 4'102'444'800'123;
constexpr uint32_t kBulkKeys = 30;  // in several batches

std::string old_key(uint32_t partition, const std::string& key) {
  return data_key(partition, {}).substr(0, kPartitionPrefixBytes) + key;
}

std::string counter(uint64_t number) {
  std::string bytes;
  for (int shift = 0; shift < 64; shift += 8) bytes.push_back(static_cast<char>(number >> shift));
  return bytes;
}

std::string value_record(const std::string& value, uint64_t expires_at = 0) {
  const Version version{Hlc::from_ms(kWrittenMs), NodeId{7}};
  RecordView record{.version = version, .value = value, .old = OldForm()};
  if (expires_at != 0) record.old->expiry = {version, version, expires_at};
  return encode(record);
}

// The same store in both formats; the new one without its summary.
struct Sample {
  Sample() {
    const auto add = [&](uint32_t partition, const std::string& key, const std::string& before,
                         const std::string& after) {
      old_entries[old_key(partition, key)] = before;
      new_entries[data_key(partition, key)] = after;
    };
    for (uint32_t i = 0; i < kBulkKeys; ++i) {
      const std::string record = value_record(std::string(50'000, static_cast<char>('a' + i)));
      add(i, "bulk" + std::to_string(i), record, record);
    }
    add(0, "", value_record("no name"), value_record("no name"));
    add(1, "later", value_record("v", Hlc::from_ms(kExpiresMs)), value_record("v", kExpiresMs));
    add(2, "never lived", value_record("v", 1), value_record("v", 1));
    const std::string deletion = encode({.version = {Hlc::from_ms(kWrittenMs) + 5, NodeId{7}},
                                         .tombstone = true,
                                         .old = OldForm()});
    add(3, "deleted", deletion, deletion);
    for (Entries* entries : {&old_entries, &new_entries}) {
      (*entries)[meta_key("identity")] = "who";
      (*entries)[meta_key("hlc_ceiling")] = counter(Hlc::from_ms(kWrittenMs + 4'000));
    }
    new_entries[meta_key("expiry_floor")] = counter(kWrittenMs);
  }

  Entries old_entries;
  Entries new_entries;
};

// The first half of the entries lies in a table, the second in the log.
void write_old_store(const std::string& dir, const Entries& entries) {
  std::vector<Mutation> halves[2];
  for (const auto& [key, value] : entries)
    halves[halves[0].size() >= entries.size() / 2].push_back({key, value});
  for (const auto& half : halves) {
    const auto engine = RocksEngine::open(dir);
    REQUIRE(engine);
    REQUIRE((*engine)->write(half, true).ok());
  }
  REQUIRE(write_format(dir, 1).ok());
}

Entries entries_of(const Result<std::unique_ptr<Engine>>& engine) {
  REQUIRE_MESSAGE(engine, engine.error().message());
  Entries entries;
  const auto add = [&](auto key, auto value) { return entries.emplace(key, value).second; };
  REQUIRE((*engine)->scan({}, {}, add).ok());
  return entries;
}

Status migrate(const std::string& dir) {
  return migrate_format(dir, [](const MigrationProgress&) {});
}

bool has_folders(const fs::path& dir) {
  return fs::exists(dir / "format-2.draft") || fs::exists(dir / "format-2.ready");
}

void check_is_old(const std::string& dir, const Entries& entries) {
  CHECK(read_format(dir).value() == 1);
  CHECK((entries_of(CheckpointReader::open_any_format(dir, CheckpointReader::Logs::kReplay)) ==
         entries));
}

void check_is_new(const std::string& dir, const Sample& sample) {
  CHECK_FALSE(has_folders(dir));
  CHECK_FALSE(has_lost_synced_file(dir).value());
  Entries entries = entries_of(RocksEngine::open(dir));
  pb::StoreSummary summary;
  REQUIRE(summary.ParseFromString(entries[summary_key()]));
  CHECK(summary.version_bound() == Hlc::from_ms(kWrittenMs) + 5);
  entries.erase(summary_key());
  CHECK((entries == sample.new_entries));
}

TEST_CASE("format migration: keeps records and named values, and tells how far it is") {
  const TempDir dir;
  const Sample sample;
  write_old_store(dir.data(), sample.old_entries);
  const fs::path settings = fs::path(dir.data()) / "torcd.toml";
  std::ofstream(settings) << "name = 'n1'\n";

  std::vector<uint32_t> percents;
  const auto watch = [&](const MigrationProgress& progress) {
    if (progress.step == MigrationStep::kCopy) percents.push_back(progress.percent);
  };
  REQUIRE(migrate_format(dir.data(), watch).ok());
  CHECK(percents == std::vector<uint32_t>{0, 33, 70, 100});
  check_is_new(dir.data(), sample);
  CHECK(fs::exists(settings));

  REQUIRE(migrate_format(dir.data(), [](const auto&) { FAIL("it is migrated again"); }).ok());
  check_is_new(dir.data(), sample);
}

TEST_CASE("format migration: a store without records gets no summary") {
  const TempDir dir;
  const Entries entries{{meta_key("identity"), "who"}};
  write_old_store(dir.data(), entries);
  REQUIRE(migrate(dir.data()).ok());
  CHECK((entries_of(RocksEngine::open(dir.data())) == entries));
}

TEST_CASE("helper: dies in a format migration" * doctest::skip()) {
  if (helper_dir() == nullptr) return;
  const fs::path dir = helper_dir();
  int calls_left = 0;
  std::ifstream(dir / "calls") >> calls_left;
  const auto watch = [&](const MigrationProgress&) {
    if (calls_left-- == 0) std::raise(SIGKILL);
  };
  REQUIRE(migrate_format(dir / "data", watch).ok());
}

TEST_CASE("format migration: survives kill -9 after each of its changes") {
  const TempDir original;
  const Sample sample;
  write_old_store(original.data(), sample.old_entries);
  std::set<uint32_t> formats;
  for (int calls = 0;; ++calls) {
    CAPTURE(calls);
    const TempDir dir;
    fs::copy(original.data(), dir.data());
    std::ofstream(dir.path() / "calls") << calls;
    const int status = run_helper("helper: dies in a format migration", dir.path());
    if (status == 0) break;
    REQUIRE((WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL));

    // Each released program finds its own store whole, or a format that it refuses.
    const uint32_t format = read_format(dir.data()).value().value();
    formats.insert(format);
    if (format == 1) check_is_old(dir.data(), sample.old_entries);
    if (format != kPreviousFormat)
      CHECK(RocksEngine::open(dir.data()).error().code() == StatusCode::kUnsupported);
    CHECK(needs_migration(dir.data()) == (format != kPreviousFormat));

    REQUIRE(migrate(dir.data()).ok());
    check_is_new(dir.data(), sample);
  }
  CHECK(formats == std::set<uint32_t>{1, kFormatInMigration, kPreviousFormat});
}

TEST_CASE("format migration: a refusal leaves the old store as it is") {
  const TempDir dir;
  const fs::path data = dir.data();
  Entries entries = Sample().old_entries;
  const auto refusal = [&](StatusCode code) {
    const Status status = migrate(data);
    CHECK(status.code() == code);
    CHECK_FALSE(has_folders(data));
    return status.message();
  };

  SUBCASE("no room") {
    write_old_store(data, entries);
    const fs::path sparse = data / "999999.sst";
    std::ofstream(sparse).close();
    fs::resize_file(sparse, fs::space(data).available);
    CHECK(refusal(StatusCode::kDiskFull).contains("MiB are free"));
    fs::remove(sparse);
  }
  SUBCASE("another process migrates it") {
    write_old_store(data, entries);
    const DirLock lock(data);
    refusal(StatusCode::kInUse);
  }
  SUBCASE("the old program runs on it") {
    write_old_store(data, entries);
    rocksdb::FileLock* lock = nullptr;
    REQUIRE(rocksdb::Env::Default()->LockFile(data / "LOCK", &lock).ok());
    refusal(StatusCode::kInUse);
    REQUIRE(rocksdb::Env::Default()->UnlockFile(lock).ok());
  }
  SUBCASE("its log is gone") {
    write_old_store(data, entries);
    const fs::path log = files_of(data, ".log").at(0);
    fs::rename(log, dir.path() / "log");
    CHECK(refusal(StatusCode::kCorruption).contains("has lost writes"));
    fs::rename(dir.path() / "log", log);
  }
  SUBCASE("a record is malformed") {
    entries[old_key(kBulkKeys, "last")] = "\x7f";
    write_old_store(data, entries);
    CHECK(refusal(StatusCode::kCorruption).contains("malformed record"));
  }
  check_is_old(data, entries);
}

TEST_CASE("format migration: without the new store, the old files are not taken for it") {
  const TempDir dir;
  write_old_store(dir.data(), Sample().old_entries);
  REQUIRE(write_format(dir.data(), kFormatInMigration).ok());
  CHECK(migrate(dir.data()).code() == StatusCode::kCorruption);
  CHECK(read_format(dir.data()).value() == kFormatInMigration);
  CHECK(has_records(dir.data()));
}

}  // namespace
}  // namespace torc::storage::format_migration_test
