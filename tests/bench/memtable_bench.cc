// memtable_bench DIR [ROUNDS [LOAD]]: runs the same loads on a store with RocksDB's skip list and
// on one with torc's memtable, in turns, in a new folder DIR. Prints the median processor time of
// the whole process for each operation, with the log and the flushes, and without syncs.
#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <random>
#include <string>
#include <vector>

#include "storage/keys/key_codec.h"
#include "storage/rocks/hash_memtable.h"
#include "storage/rocks/rocks_open.h"
#include "storage/rocks/rocks_options.h"
#include "storage/rocks/rocks_scan.h"

namespace {

using namespace torc::storage;

constexpr uint32_t kPartitions = 4096;
constexpr size_t kBatchKeys = 64;
constexpr size_t kKeys = 100'000;
constexpr size_t kWrites = 640'000;

void require(bool is_true, const std::string& what) {
  if (is_true) return;
  std::fprintf(stderr, "memtable_bench: %s\n", what.c_str());
  std::exit(1);
}

void require(const rocksdb::Status& status) {
  if (!status.ok()) require(false, status.ToString());
}

double processor_ns() {
  timespec time{};
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time);
  return static_cast<double>(time.tv_sec) * 1e9 + static_cast<double>(time.tv_nsec);
}

// Small skip lists, which fit the processor's caches and are faster than a large one, with filters.
void use_skip_list(rocksdb::Options& options) {
  constexpr int kListsOfTable = 16;
  options.memtable_factory = std::make_shared<rocksdb::SkipListFactory>();
  options.write_buffer_size /= kListsOfTable;
  options.max_write_buffer_number *= kListsOfTable;
  options.min_write_buffer_number_to_merge = kListsOfTable;
  options.memtable_whole_key_filtering = true;
  options.memtable_prefix_bloom_size_ratio = 0.02;
}

class Store {
 public:
  Store(const std::string& dir, bool has_skip_list) : has_skip_list_(has_skip_list) {
    StoreMemory memory;
    rocksdb::Options options = make_options(memory, UINT64_MAX);
    options.create_if_missing = true;
    options.disable_auto_compactions = true;  // they are the same work for both
    if (has_skip_list) use_skip_list(options);
    require(open_rocks(options, dir, db_));
    scan_ = std::make_unique<RocksScan>(*db_);
    std::ranges::generate(bytes_, [&] { return static_cast<char>(random_()); });
  }

  // Of random keys among so many; 0: of new ones.
  void write(size_t writes, size_t keys, size_t value_bytes = 118) {
    for (size_t done = 0; done < writes; done += kBatchKeys) {
      for (std::string& key : batch_) make_key(key, keys == 0 ? ++written_ : random_() % keys);
      std::array<std::string_view, kBatchKeys> order;
      std::ranges::copy(batch_, order.begin());
      if (has_skip_list_) std::ranges::sort(order);  // each search begins where the last has ended
      rocksdb::WriteBatch batch(kBatchKeys * (value_bytes + 64));
      for (const std::string_view key : order)
        require(batch.Put(key, {&bytes_[random_() % (bytes_.size() - value_bytes)], value_bytes}));
      require(batch.Put(summary_key(), "as in each batch of a daemon"));
      const UpcomingKeys upcoming(order);
      require(db_->Write({}, &batch));
    }
  }

  // Of random keys among so many, from the first on.
  void read(size_t reads, size_t first, size_t keys) {
    for (size_t done = 0; done < reads; done += kBatchKeys) {
      for (std::string& key : batch_) make_key(key, first + random_() % keys);
      const std::vector<rocksdb::Slice> slices(batch_.begin(), batch_.end());
      std::array<rocksdb::PinnableSlice, kBatchKeys> values;
      std::array<rocksdb::Status, kBatchKeys> statuses;
      db_->MultiGet({}, db_->DefaultColumnFamily(), kBatchKeys, slices.data(), values.data(),
                    statuses.data());
      for (const auto& status : statuses) {
        if (!status.IsNotFound()) require(status);
      }
    }
  }

  // So many records from the begin of a random partition on.
  void scan(size_t records) {
    const KeyRange range = partition_range(static_cast<uint32_t>(random_() % kPartitions));
    const auto visit = [&](std::string_view, std::string_view) { return --records > 0; };
    const torc::Status status = scan_->run({}, range.begin, data_range().end, visit);
    require(status.ok(), status.message());
  }

  void flush() { require(db_->Flush({})); }

  // What a load does outside of this is not counted.
  void measure(size_t operations, auto work) {
    const double start = processor_ns();
    work();
    figure_ = (processor_ns() - start) / static_cast<double>(operations);
  }
  double figure() const { return figure_; }

 private:
  static void make_key(std::string& key, size_t number) {
    const std::string name = "key:" + std::to_string(100'000'000 + number);
    key.clear();
    append_data_key(key, static_cast<uint32_t>(number * 0x9e3779b97f4a7c15 >> 52), name);
  }

  const bool has_skip_list_;
  std::unique_ptr<rocksdb::DB> db_;
  std::unique_ptr<RocksScan> scan_;
  std::mt19937_64 random_{1};
  std::string bytes_ = std::string(1 << 20, 0);
  std::array<std::string, kBatchKeys> batch_;
  size_t written_ = 0;
  double figure_ = 0;
};

void measure_writes(Store& store, size_t writes, size_t keys, size_t value_bytes) {
  store.measure(writes, [&] {
    store.write(writes, keys, value_bytes);
    store.flush();
  });
}

void measure_reads(Store& store, size_t first) {
  store.write(3 * kKeys, kKeys);
  store.measure(3 * kKeys, [&] { store.read(3 * kKeys, first, kKeys); });
}

// For each scan, with the writes before it. The keys are new, so that all must be sorted.
void measure_scans(Store& store, size_t writes_between, size_t records) {
  const size_t scans = kWrites / 2 / writes_between;
  store.measure(scans, [&] {
    for (size_t i = 0; i < scans; ++i) {
      store.write(writes_between, 0);
      store.scan(records);
    }
    store.flush();
  });
}

struct Load {
  std::string_view name;
  void (*run)(Store&);
};

constexpr Load kLoads[] = {
    {"overwrite", [](Store& store) { measure_writes(store, kWrites, kKeys, 118); }},
    {"new-key", [](Store& store) { measure_writes(store, kWrites, 0, 118); }},
    {"10-kB", [](Store& store) { measure_writes(store, kWrites / 64, kKeys, 10'000); }},
    {"hot-key", [](Store& store) { measure_writes(store, kWrites, 1, 118); }},
    {"read", [](Store& store) { measure_reads(store, 0); }},
    {"read-absent", [](Store& store) { measure_reads(store, kKeys); }},
    {"64-writes-scan-10", [](Store& store) { measure_scans(store, 64, 10); }},
    {"6400-writes-scan-20000", [](Store& store) { measure_scans(store, 6400, 20'000); }},
    // The worst case: it has to sort a memtable that is nearly full.
    {"first-scan",
     [](Store& store) {
       store.write(3 * kKeys, 0);
       store.measure(1, [&] { store.scan(10); });
     }},
};

}  // namespace

int main(int argc, char** argv) {
  const long rounds = argc > 2 ? std::strtol(argv[2], nullptr, 10) : 3;
  require(argc >= 2 && argc <= 4 && rounds > 0, "usage: memtable_bench DIR [ROUNDS [LOAD]]");
  const std::string dir = argv[1];
  require(!std::filesystem::exists(dir), dir + " exists already");
  require(argc < 4 || std::ranges::contains(kLoads, argv[3], &Load::name), "no such load");
  std::printf("%-24s %12s %12s %6s\n", "ns of processor time", "skip list", "torc", "ratio");
  for (const Load& load : kLoads) {
    if (argc == 4 && load.name != argv[3]) continue;
    std::array<std::vector<double>, 2> figures;
    for (long turn = 0; turn < 2 * rounds; ++turn) {
      {
        Store store(dir, turn % 2 == 0);
        load.run(store);
        figures[turn % 2].push_back(store.figure());
      }
      std::filesystem::remove_all(dir);
    }
    for (auto& of_one : figures) std::ranges::sort(of_one);
    const double theirs = figures[0][rounds / 2];
    const double ours = figures[1][rounds / 2];
    std::printf("%-24s %12.0f %12.0f %6.2f\n", std::string(load.name).c_str(), theirs, ours,
                ours / theirs);
    std::fflush(stdout);
  }
}
