// A store whose list of tables, RocksDB's manifest, has lost its end, one that cannot be read, and
// a damaged value.
#include <doctest/doctest.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <iterator>
#include <latch>
#include <set>
#include <thread>

#include "storage/engine/stored_number.h"
#include "storage/keys/key_codec.h"
#include "storage/partitions/bulk.h"
#include "storage/partitions/purge.h"
#include "storage/recovery/store_opening.h"
#include "storage/recovery/table_damage.h"
#include "storage/rocks/checkpoint_reader.h"
#include "storage/rocks/data_dir.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/rocks_open.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::table_damage_test {
namespace {

namespace fs = std::filesystem;

std::set<fs::path> tables_in(const fs::path& dir) {
  std::set<fs::path> tables;
  for (const auto& entry : fs::directory_iterator(dir)) {
    if (entry.path().extension() == ".sst") tables.insert(entry.path());
  }
  return tables;
}

void write(Engine& engine, const std::string& key) {
  const Mutation mutation{key, "value of " + key};
  REQUIRE(engine.write(std::span(&mutation, 1), true).ok());
}

// All that was written goes into a table, which is then merged with the older one.
void make_table(Engine& engine, const fs::path& dir) {
  const auto before = tables_in(dir);
  write(engine, "deleted");
  REQUIRE(engine.delete_range("deleted", "deletee", true).ok());
  const auto is_done = [&] {
    const auto now = tables_in(dir);
    return now.size() == 1 && now != before;
  };
  for (int tries = 0; tries < 600 && !is_done(); ++tries) ::usleep(50'000);
  REQUIRE(is_done());
}

TEST_CASE("rocks engine: a list of tables that has lost its end is refused, and loses no write") {
  const TempDir temp;
  const fs::path dir = temp.data();
  std::vector<std::string> keys;
  {
    const auto engine = RocksEngine::open(dir);
    REQUIRE(engine);
    for (int table = 0; table < 4; ++table) {
      if (table > 0) make_table(**engine, dir);
      keys.push_back("key" + std::to_string(table));
      write(**engine, keys.back());
    }
  }
  std::string manifest;
  std::getline(std::ifstream(dir / "CURRENT"), manifest);
  const auto size = fs::file_size(dir / manifest);
  const fs::path copy = temp.path() / "copy";
  int refused = 0;
  for (uintmax_t bytes = size; bytes > 0; bytes -= std::min<uintmax_t>(bytes, 40)) {
    CAPTURE(bytes);
    fs::remove_all(copy);
    fs::copy(dir, copy);
    fs::resize_file(copy / manifest, bytes);
    const auto tables = tables_in(copy);
    const auto engine = RocksEngine::open(copy);
    if (engine) {
      for (const auto& value : (*engine)->multi_get(keys)) CHECK(value.value().has_value());
      continue;
    }
    ++refused;
    CHECK(engine.error().code() == StatusCode::kCorruption);
    CHECK(engine.error().message().find(kDamageAdvice) != std::string::npos);
    fs::remove(copy / "SYNCED");
    CHECK_FALSE(RocksEngine::open(copy));
    CHECK(tables_in(copy) == tables);  // for whoever can repair it
  }
  CHECK(refused > 0);
}

// Of a closed store that has only a log.
void damage_middle(const fs::path& dir) {
  REQUIRE(RocksEngine::open(dir));  // turns the log into a table
  const fs::path table = *tables_in(dir).begin();
  std::fstream file(table, std::ios::in | std::ios::out | std::ios::binary);
  const auto middle = static_cast<std::streamoff>(fs::file_size(table) / 2);
  const int byte = file.seekg(middle).get();
  file.seekp(middle).put(static_cast<char>(byte ^ 1));
}

// If it did, each look at an empty partition would cost as much as the next large value.
TEST_CASE("rocks engine: a scan of an empty partition does not read the value beside it") {
  const TempDir temp;
  const fs::path dir = temp.data();
  {
    const auto engine = RocksEngine::open(dir);
    REQUIRE(engine);
    write(**engine, data_key(1, "a"));
    std::string value;
    for (uint32_t state = 1; value.size() < 200'000; state = state * 1664525u + 1013904223u) {
      value.push_back(static_cast<char>(state >> 24));  // it does not compress
    }
    const Mutation large{data_key(3, "x"), value};
    REQUIRE((*engine)->write(std::span(&large, 1), true).ok());
    write(**engine, data_key(5, "z"));
  }
  damage_middle(dir);

  const auto engine = RocksEngine::open(dir);
  REQUIRE(engine);
  const auto scan = [&](uint32_t partition) {
    const KeyRange range = partition_range(partition);
    return (*engine)->scan(range.begin, range.end, [](auto, auto) { return true; });
  };
  CHECK(scan(2).ok());
  CHECK(scan(4).ok());
  CHECK(scan(5).ok());
  CHECK((*engine)->damage().empty());
  CHECK(scan(3).code() == StatusCode::kCorruption);
}

TEST_CASE("rocks engine: it takes writes after a start, however many tables lie on a damaged one") {
  const TempDir temp;
  std::vector<Mutation> mutations;
  for (int k = 0; k < 5000; ++k) mutations.push_back({"k" + std::to_string(k), "value"});
  REQUIRE((*RocksEngine::open(temp.data()))->write(mutations, true).ok());
  damage_middle(temp.data());
  mutations = {{"k", "first"}, {"l", "last"}};
  for (int start = 0; start < 40; ++start) {  // each makes a table; RocksDB stops writes at 36
    REQUIRE((*RocksEngine::open(temp.data()))->write(mutations, true).ok());
  }
  CHECK(tables_in(temp.data()).size() > 36);
}

// Holds up all compactions, as a damaged table does, and the third flush.
struct HeldJobs : rocksdb::EventListener {
  void OnCompactionBegin(rocksdb::DB* /*db*/, const rocksdb::CompactionJobInfo& /*job*/) override {
    may_compact.wait();
  }
  void OnFlushBegin(rocksdb::DB* /*db*/, const rocksdb::FlushJobInfo& /*job*/) override {
    if (++flushes != 3) return;
    flush_has_begun.count_down();
    may_flush.wait();
  }
  void OnFlushCompleted(rocksdb::DB* /*db*/, const rocksdb::FlushJobInfo& /*job*/) override {
    flushes_have_ended.count_down();
  }

  std::atomic<int> flushes = 0;
  std::latch may_compact{1};
  std::latch flush_has_begun{1};
  std::latch may_flush{1};
  std::latch flushes_have_ended{3};
};

TEST_CASE("rocks engine: writes go on although a flush has put the write stop back") {
  const TempDir temp;
  const auto jobs = std::make_shared<HeldJobs>();
  rocksdb::Options options;
  options.create_if_missing = true;
  options.level0_file_num_compaction_trigger = 2;
  options.level0_slowdown_writes_trigger = options.level0_stop_writes_trigger = 3;
  options.listeners.push_back(jobs);
  std::unique_ptr<rocksdb::DB> db;
  REQUIRE(open_rocks(options, temp.data(), db).ok());
  for (int table = 1; table <= 3; ++table) {
    CHECK(db->Put({}, "k", "v").ok());
    rocksdb::FlushOptions flush;
    flush.wait = table < 3;
    flush.allow_write_stall = true;
    CHECK(db->Flush(flush).ok());
  }
  TableDamage damage;
  damage.note("a bad block");
  jobs->flush_has_begun.wait();
  damage.let_tables_pile_up(*db);
  jobs->may_flush.count_down();
  jobs->flushes_have_ended.wait();

  rocksdb::WriteOptions at_once;
  at_once.no_slowdown = true;
  WARN_FALSE(db->Put(at_once, "k", "v").ok());  // later versions of RocksDB keep the options
  SUBCASE("the next look at the damage lifts it") {
    damage.let_tables_pile_up(*db);
  }
  SUBCASE("a write lifts it") {
    rocksdb::WriteBatch batch;
    batch.Put("k", "v");
    CHECK(damage.write(*db, {}, batch).ok());
  }
  CHECK(db->Put(at_once, "k", "v").ok());
  jobs->may_compact.count_down();
}

// Returns the keys of a new store with one bad block.
std::vector<std::string> fill_and_damage(const fs::path& dir) {
  std::vector<std::string> keys;
  std::vector<Mutation> mutations;
  for (int k = 0; k < 5000; ++k)
    mutations.push_back({keys.emplace_back(std::to_string(k)), "value"});
  REQUIRE((*RocksEngine::open(dir))->write(mutations, true).ok());
  damage_middle(dir);
  return keys;
}

TEST_CASE("rocks engine: it tells of the first bad block") {
  TableDamage damage;
  for (const char* words : {"a bad block", "another one"}) damage.note(words);
  CHECK(damage.words() == "a bad block");
}

TEST_CASE("rocks engine: a restart forgets a bad block only if the table is whole again") {
  const TempDir temp;
  const fs::path dir = temp.data();
  const std::vector<std::string> keys = fill_and_damage(dir);
  const fs::path table = *tables_in(dir).begin();
  {
    const auto engine = RocksEngine::open(dir);
    REQUIRE((*engine)->damage().empty());
    (*engine)->multi_get(keys);
    REQUIRE_FALSE((*engine)->damage().empty());
  }
  for (int start = 0; start < 2; ++start)
    CHECK((*RocksEngine::open(dir))->damage().contains(table.string()));
  damage_middle(dir);  // flips the bit back
  CHECK((*RocksEngine::open(dir))->damage().empty());
  CHECK_FALSE(fs::exists(dir / kDamagedFile));
}

TEST_CASE("rocks engine: a sector of a table that the disk cannot read is damage, if that lasts") {
  const TempDir temp;
  write(**RocksEngine::open(temp.data()), "k");
  const auto engine = RocksEngine::open(temp.data()).value();
  int table = -1;
  for (const auto& file : fs::directory_iterator("/proc/self/fd")) {
    std::error_code error;
    if (tables_in(fs::canonical(temp.data())).contains(fs::read_symlink(file, error))) {
      table = std::stoi(file.path().filename());
    }
  }
  const int good = ::dup(table);
  // The first page of a process's memory is not mapped, and reading it ends in EIO.
  const int bad = ::open("/proc/self/mem", O_RDONLY);
  REQUIRE(::dup2(bad, table) >= 0);
  const auto read = [&] { return engine->multi_get(std::vector<std::string>{"k"}).at(0); };
  SUBCASE("it passes") {
    const std::jthread later([&] {
      ::usleep(300'000);
      ::dup2(good, table);
    });
    CHECK(read().value() == "value of k");
    CHECK(engine->damage().empty());
  }
  SUBCASE("it lasts") {
    const auto value = read();
    REQUIRE_FALSE(value.has_value());
    CHECK(value.error().code() == StatusCode::kCorruption);
    CHECK(engine->damage().contains(kBadSectorWords));
    CHECK(opening_error(temp.data(), value.error()).code() == StatusCode::kIoError);  // at a start
  }
  for (const int file : {good, bad}) ::close(file);
}

TEST_CASE("rocks engine: a file that cannot be read is not called damaged") {
  const TempDir temp;
  REQUIRE(RocksEngine::open(temp.data()));
  for (const char* name : {"FORMAT", "CURRENT", "SYNCED"}) {
    const fs::path file = fs::path(temp.data()) / name;
    const fs::path away = temp.path() / name;
    fs::rename(file, away);
    fs::create_symlink(file, file);  // not even root can read it
    CHECK_FALSE(has_lost_synced_file(temp.data()).value_or(false));
    const auto engine = RocksEngine::open(temp.data());
    REQUIRE_FALSE(engine);
    CHECK(engine.error().code() == StatusCode::kIoError);
    CHECK(engine.error().message().find(file) != std::string::npos);
    fs::rename(away, file);
  }
  CHECK(RocksEngine::open(temp.data()));
}

TEST_CASE("rocks engine: a copy that skips damage leaves out the bad block and no more") {
  const TempDir temp;
  std::vector<std::string> keys;
  std::vector<Mutation> mutations{number_mutation(purged_name(0), 7)};
  for (int k = 0; k < 5000; ++k) {
    mutations.push_back({keys.emplace_back(data_key(0, std::to_string(k))), "value"});
  }
  REQUIRE((*RocksEngine::open(temp.data()))->write(mutations, true).ok());
  damage_middle(temp.data());
  // The range of the bad block also has keys in a newer table, and in memory.
  std::unique_ptr<RocksEngine> engine;
  for (const char* place : {"table", "memory"}) {
    engine.reset();
    engine = *RocksEngine::open(temp.data());
    mutations.clear();
    for (int k = 0; k < 10'000; ++k) {
      mutations.push_back({keys.emplace_back(data_key(0, place + std::to_string(k))), "value"});
    }
    REQUIRE(engine->write(mutations, true).ok());
  }
  const auto readable = static_cast<size_t>(std::ranges::count_if(keys, [&](const auto& key) {
    return engine->multi_get(std::span(&key, 1)).front().has_value();
  }));
  REQUIRE(readable < keys.size());

  BulkExecutor bulk(*engine);
  ReadBlock request{.partitions = {0}, .skips_damage = true};
  size_t records = 0;
  for (const uint64_t purged : {7, 0, 7}) {  // before the gap, in it, and behind it
    const ReadBlockResult block = *bulk.read_block(request);
    CHECK(block.purged.at(0) == purged);
    records += block.summary.records;
    request.after = block.last_key;
  }
  CHECK(records == readable);
}

// A closed store whose only table holds "k".
struct OneTable : TempDir {
  OneTable() {
    write(**RocksEngine::open(data()), "k");
    REQUIRE(RocksEngine::open(data()));
    table = *tables_in(data()).begin();
    std::ifstream file(table, std::ios::binary);
    sound.assign(std::istreambuf_iterator<char>(file), {});
  }
  // The table is sound but for these bytes.
  void damage(size_t at, const std::string& bytes) const {
    std::fstream(table, std::ios::in | std::ios::out | std::ios::binary)
        << std::string(sound).replace(at, bytes.size(), bytes);
  }
  fs::path table;
  std::string sound;
};

TEST_CASE("rocks engine: a read of a table whose footer is damaged names the file") {
  const OneTable store;
  const fs::path& table = store.table;
  SUBCASE("it is cut") {
    fs::resize_file(table, fs::file_size(table) - 1);
  }
  SUBCASE("its format version is changed") {
    store.damage(store.sound.size() - 10, "x");
  }
  const auto read = RocksEngine::open(store.data()).value()->get("k");
  REQUIRE_FALSE(read);
  CHECK_MESSAGE(read.error().message().contains(table.filename().string()), read.error().message());
}

TEST_CASE("table footer: no wrong bit of a table aborts a reader, or changes a value") {
  const OneTable store;
  size_t refused = 0;
  for (size_t bit = 0; bit < store.sound.size() * 8; ++bit) {
    CAPTURE(bit);
    store.damage(bit / 8, {static_cast<char>(store.sound[bit / 8] ^ 1 << bit % 8)});
    const auto engine = CheckpointReader::open(store.data());
    const auto read = engine ? (*engine)->get("k") : std::unexpected(engine.error());
    if (read) CHECK(*read == "value of k");
    refused += !read;
  }
  CHECK(refused > store.sound.size() * 6);
  CHECK(refused < store.sound.size() * 8);  // the footer has padding
}

TEST_CASE("table footer: a store opens with damage at which RocksDB aborts, and names the file") {
  const OneTable store;
  SUBCASE("the properties claim a hash index") {
    store.damage(store.sound.rfind("partitionedfilter.") - 9, "\x80");
  }
  SUBCASE("the footer claims a block of petabytes") {
    store.damage(store.sound.size() - 50, std::string(7, '\xff'));
  }
  const auto read = RocksEngine::open(store.data()).value()->get("k");
  REQUIRE_FALSE(read);
  CHECK(read.error().code() == StatusCode::kCorruption);
  CHECK(read.error().message().contains(store.table.filename().string()));
}

}  // namespace
}  // namespace torc::storage::table_damage_test
