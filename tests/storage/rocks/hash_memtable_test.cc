#include "storage/rocks/hash_memtable.h"

#include <doctest/doctest.h>
#include <sys/stat.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <filesystem>
#include <fstream>
#include <map>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/rocks_internals.h"
#include "storage/rocks/rocks_open.h"
#include "storage/rocks/rocks_scan.h"
#include "storage/rocks/store_files.h"
#include "tests/heap.h"
#include "tests/storage/rocks/memtable_keys.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::hash_memtable_test {
namespace {

using Model = std::map<std::string, std::string>;

std::unique_ptr<rocksdb::DB> open_store(const TempDir& dir, bool has_skip_list = false) {
  rocksdb::Options options;
  options.create_if_missing = true;
  options.allow_concurrent_memtable_write = false;
  options.avoid_flush_during_recovery = true;
  if (!has_skip_list) options.memtable_factory = hash_memtables(64 << 10);
  std::unique_ptr<rocksdb::DB> db;
  REQUIRE(open_rocks(options, dir.data(), db).ok());
  return db;
}

// A snapshot, an iterator that is as old, and what both must show.
struct Moment {
  Moment(rocksdb::DB& db, Model now)
      : model(std::move(now)), snapshot(db), it(db.NewIterator({})) {}

  Model model;
  RocksSnapshot snapshot;
  std::unique_ptr<rocksdb::Iterator> it;
};

void check_walk(rocksdb::Iterator& it, const Model& model, const std::string& key,
                std::mt19937_64& random) {
  const auto before = [&](auto at) { return at == model.begin() ? model.end() : std::prev(at); };
  auto at = model.lower_bound(key);
  if (const uint64_t way = random() % 8; way == 0) {
    it.SeekToLast();
    at = before(model.end());
  } else if (way == 1) {
    it.SeekForPrev(key);
    at = before(model.upper_bound(key));
  } else {
    it.Seek(key);
  }
  for (int step = 0; step < 20 && at != model.end(); ++step) {
    REQUIRE((it.Valid() && it.key() == at->first && it.value() == at->second));
    const bool goes_back = random() % 8 == 0;
    goes_back ? it.Prev() : it.Next();
    at = goes_back ? before(at) : std::next(at);
  }
  REQUIRE(it.Valid() == (at != model.end()));
  REQUIRE(it.status().ok());
}

void check_key(rocksdb::DB& db, const rocksdb::Snapshot* snapshot, const Model& model,
               const std::string& key, std::mt19937_64& random) {
  rocksdb::ReadOptions options;
  options.snapshot = snapshot;
  std::string value;
  const rocksdb::Status status = db.Get(options, key, &value);
  REQUIRE((model.contains(key) ? status.ok() && value == model.at(key) : status.IsNotFound()));
  check_walk(*std::unique_ptr<rocksdb::Iterator>(db.NewIterator(options)), model, key, random);
}

void write_some(rocksdb::DB& db, Model& model, uint64_t shape, std::mt19937_64& random) {
  rocksdb::WriteBatch batch;
  for (uint64_t left = random() % 100; left > 0; --left) {
    const std::string key = key_of_shape(shape, random);
    if (const uint64_t kind = random() % 500; kind == 0) {
      const std::string end = std::max(key + '\0', key_of_shape(shape, random));
      batch.DeleteRange(key, end);
      model.erase(model.lower_bound(key), model.lower_bound(end));
    } else if (kind < 100) {
      batch.Delete(key);
      model.erase(key);
    } else {
      batch.Put(key, model[key] = std::to_string(random()));
    }
  }
  // Wrong hints do no harm.
  const std::string hint = key_of_shape(shape, random);
  const std::vector<std::string_view> hints(random() % 100, hint);
  const UpcomingKeys upcoming(hints);
  REQUIRE(db.Write({}, &batch).ok());
}

TEST_CASE("hash memtable: a store agrees with a map, also when it takes turns with the skip list") {
  for (uint64_t seed = 0; seed < kKeyShapes; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    const TempDir dir;
    Model model;
    for (const bool has_skip_list : {false, true, false}) {
      const auto db = open_store(dir, has_skip_list);
      std::deque<Moment> moments;
      for (int round = 0; round < 40; ++round) {
        if (round % 10 == 0) moments.emplace_back(*db, model);
        write_some(*db, model, seed, random);
        if (round == 25) REQUIRE(db->Flush({}).ok());
        const std::string key = key_of_shape(seed, random);
        check_key(*db, nullptr, model, key, random);
        const Moment& moment = moments[random() % moments.size()];
        check_key(*db, moment.snapshot.get(), moment.model, key, random);
        check_walk(*moment.it, moment.model, key, random);
      }
      Model found;
      const std::unique_ptr<rocksdb::Iterator> it(db->NewIterator({}));
      for (it->SeekToFirst(); it->Valid(); it->Next())
        found[it->key().ToString()] = it->value().ToString();
      REQUIRE(found == model);
    }
  }
}

TEST_CASE("hash memtable: reads and scans beside writes and flushes see whole batches") {
  const TempDir dir;
  const auto engine = *RocksEngine::open(dir.data(), {.memtable_bytes = 1 << 20});
  std::vector<Mutation> batch(50);
  for (uint32_t i = 0; i < 50; ++i) batch[i] = {data_key(i, "key"), {}, /*is_cold=*/true};
  const auto write = [&](int number) {
    for (Mutation& mutation : batch) mutation.value = std::to_string(1'000'000 + number);
    REQUIRE(engine->write(batch, false).ok());
  };
  write(0);
  std::atomic<int> failures = 0;
  const auto read = [&](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      const std::string before = engine->get(data_key(0, "key")).value().value();
      std::vector<std::string> values;
      const Status status = engine->scan({}, {}, [&](std::string_view, std::string_view value) {
        values.emplace_back(value);
        return true;
      });
      if (!status.ok() || values.size() != 50 || values[0] < before ||
          std::ranges::count(values, values[0]) != 50) {
        ++failures;
      }
      std::this_thread::yield();
    }
  };
  {
    const std::jthread readers[] = {std::jthread(read), std::jthread(read)};
    for (int number = 1; engine->figures().flushes < 2; ++number) write(number);
  }
  CHECK(failures == 0);
}

TEST_CASE("hash memtable: the options of a store name the skip list, which RocksDB's tools know") {
  const TempDir dir;
  REQUIRE(RocksEngine::open(dir.data()));
  std::string options;
  for (const auto& entry : std::filesystem::directory_iterator(dir.data())) {
    if (!entry.path().filename().string().starts_with("OPTIONS-")) continue;
    std::ifstream file(entry.path());
    options.append(std::istreambuf_iterator<char>(file), {});
  }
  CHECK(options.contains("memtable_factory=SkipListFactory\n"));
}

// These two describe the hash memtable, for which other versions have the skip list.
#ifdef TORC_KNOWS_ROCKS_INTERNALS

TEST_CASE("hash memtable: it knows the size of one record, and estimates that of a range") {
  const TempDir dir;
  const auto engine = *RocksEngine::open(dir.data());
  std::vector<Mutation> mutations{{meta_key("large"), std::string(100'000, 'v')}};
  for (uint32_t i = 0; i < 10'000; ++i) {
    mutations.push_back({data_key(i % 4, std::to_string(i)), std::string(1000, 'v')});
    if (i % 10 == 0) mutations.push_back({meta_key("hot"), std::string(1000, 'v')});
  }
  REQUIRE(engine->write(mutations, false).ok());
  const auto near = [](double bytes) { return doctest::Approx(bytes).epsilon(0.25); };
  CHECK(engine->approximate_bytes_of(meta_key("large")) == near(100'000));
  CHECK(engine->approximate_bytes_of(meta_key("hot")) == near(1000));
  CHECK(engine->approximate_bytes_of(meta_key("absent")) == 0);
  CHECK(engine->approximate_bytes(data_range().begin, data_range().end) == near(10e6));
  CHECK(engine->approximate_bytes(partition_range(1).begin, partition_range(1).end) == near(2.5e6));
  CHECK(engine->approximate_bytes(partition_range(4).begin, partition_range(4).end) == 0);
}

TEST_CASE("hash memtable: RocksDB counts its memory, and a scan adds nothing to that count") {
  const TempDir dir;
  const auto db = open_store(dir);
  const auto counted = [&] {
    uint64_t bytes = 0;
    REQUIRE(db->GetIntProperty(rocksdb::DB::Properties::kCurSizeAllMemTables, &bytes));
    return bytes;
  };
  const size_t before = heap_bytes();
  rocksdb::WriteOptions unlogged;
  unlogged.disableWAL = true;
  for (int i = 0; i < 30'000; ++i) db->Put(unlogged, std::to_string(i), {});
  const uint64_t unsorted = counted();
  std::unique_ptr<rocksdb::Iterator>(db->NewIterator({}))->SeekToFirst();
  CHECK(counted() == unsorted);
  constexpr size_t kIndexBytes = 32;  // of each key
  constexpr size_t kEntryBytes = 23;
  CHECK(counted() > 30'000 * (kIndexBytes + kEntryBytes));
  constexpr size_t kArenaBlockBytes = 1 << 20;  // of which it counts the used part
  CHECK(heap_bytes() <= before + counted() + kArenaBlockBytes);
}

#endif

TEST_CASE("hash memtable: a new log does not take the disk's space for a whole memtable") {
  const TempDir dir;
  const auto engine = *RocksEngine::open(dir.data());
  const Mutation mutation{"key", "value"};
  REQUIRE(engine->write(std::span(&mutation, 1), true).ok());
  struct stat log{};
  REQUIRE(::stat(files_of(dir.data(), ".log").at(0).c_str(), &log) == 0);
  CHECK(log.st_blocks * 512 < 5 << 20);
}

}  // namespace
}  // namespace torc::storage::hash_memtable_test
