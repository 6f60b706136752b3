// Makes the data of `scripts/bench size --long`: the keys value:N, with N in 14 digits. KIND is
// `small` for values of 100 random letters, or `json` for 4,000 bytes of JSON that compress well.
//
//   size_fill commands KIND KEYS    prints MSETs, for redis-cli --pipe
//   size_fill tables KIND KEYS DIR  writes the keys as tables, with the options of a daemon
//   size_fill ingest STORE DIR...   moves the tables of each DIR into the store of a stopped daemon
//
// The folders DIR/0 to DIR/2 become three levels, with the sizes that compactions would give them.
// DIR/extra has one more key, of the last partition. The keys are placed as by the policy
// `grouped`, which is the same in every cluster.
#include <rocksdb/sst_file_writer.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <format>
#include <span>
#include <string>
#include <vector>

#include "placement/hash.h"
#include "storage/keys/key_codec.h"
#include "storage/records/record.h"
#include "storage/records/record.pb.h"
#include "storage/rocks/rocks_open.h"
#include "storage/rocks/rocks_options.h"

namespace {

namespace fs = std::filesystem;
using namespace torc::storage;

constexpr uint32_t kPartitions = 4096;
// In thousandths of the keys: where each level begins, from the lowest one up.
constexpr std::array<uint64_t, 4> kLevelBounds = {0, 920, 993, 1000};
constexpr Version kVersion{uint64_t{1'700'000'000'000} << 16, {1}};

void require(const rocksdb::Status& status) {
  if (status.ok()) return;
  std::fprintf(stderr, "size_fill: %s\n", status.ToString().c_str());
  std::exit(1);
}

// Makes keys and values. Each result is valid until the next call of the same function.
class Data {
 public:
  explicit Data(bool is_json) : is_json_(is_json), value_(is_json ? 0 : 100, ' ') {
    while (is_json && value_.size() < kJsonBytes) value_ += kItem;
  }

  std::string_view key(uint64_t number) {
    for (size_t at = key_.size(); key_[--at] != ':'; number /= 10)
      key_[at] = static_cast<char>('0' + number % 10);
    return key_;
  }

  std::string_view next_value() {
    if (is_json_) {
      for (size_t at = kItem.find('1'); at < value_.size(); at += kItem.size()) {
        value_[at] = static_cast<char>('1' + draw() % 9);
        value_[at + 1] = static_cast<char>('0' + draw() % 10);
      }
    } else {
      for (size_t at = 0; at < value_.size(); at += sizeof(uint32_t)) {
        const uint32_t letters = 0x41414141 + (draw() & 0x2f2f2f2f);  // A to P, and a to p
        std::memcpy(&value_[at], &letters, sizeof letters);
      }
    }
    return value_;
  }

 private:
  static constexpr size_t kJsonBytes = 4000;
  static constexpr std::string_view kItem =
      R"({"item":10,"status":"shipped","currency":"EUR","warehouse":"north","gift":false,)"
      R"("note":"front_gate"})";

  // A linear congruential generator (Knuth's MMIX), since 20 GB need a quick one.
  uint32_t draw() {
    state_ = state_ * 6364136223846793005 + 1442695040888963407;
    return static_cast<uint32_t>(state_ >> 32);
  }

  const bool is_json_;
  std::string key_ = "value:00000000000000";
  std::string value_;
  uint64_t state_ = 1;
};

uint32_t partition_of(std::string_view key) {
  return torc::placement::partition_by_slot(key, kPartitions);
}

rocksdb::Options daemon_options() {
  StoreMemory memory;
  return make_options(memory, UINT64_MAX);
}

void print_commands(Data& data, uint64_t keys) {
  constexpr uint64_t kKeysAtOnce = 500;
  for (uint64_t first = 0; first < keys; first += kKeysAtOnce) {
    const uint64_t end = std::min(first + kKeysAtOnce, keys);
    std::string command = std::format("*{}\r\n$4\r\nMSET\r\n", 1 + 2 * (end - first));
    for (uint64_t number = first; number < end; ++number) {
      for (const std::string_view word : {data.key(number), data.next_value()})
        command.append("$" + std::to_string(word.size()) + "\r\n").append(word).append("\r\n");
    }
    std::fwrite(command.data(), 1, command.size(), stdout);
  }
}

// Writes the keys with the numbers [first, end). REQUIRES: end <= 2^32.
void write_level(Data& data, uint64_t first, uint64_t end, const fs::path& dir) {
  // Each entry is a position and a number, so the entries sort like the keys in a table.
  std::vector<std::vector<uint64_t>> partitions(kPartitions);
  for (uint64_t number = first; number < end; ++number) {
    const std::string_view key = data.key(number);
    partitions[partition_of(key)].push_back(uint64_t{position_of(key)} << 32 | number);
  }
  fs::create_directories(dir);
  const rocksdb::Options options = daemon_options();
  rocksdb::SstFileWriter writer(rocksdb::EnvOptions(), options);
  size_t tables = 0;
  bool is_open = false;
  for (uint32_t partition = 0; partition < kPartitions; ++partition) {
    std::ranges::sort(partitions[partition]);
    for (const uint64_t entry : partitions[partition]) {
      if (!is_open) require(writer.Open(dir / std::format("{}.sst", tables++)));
      require(writer.Put(data_key(partition, data.key(entry & UINT32_MAX)),
                         encode({.version = kVersion, .value = data.next_value()})));
      is_open = writer.FileSize() < options.target_file_size_base;
      if (!is_open) require(writer.Finish());
    }
  }
  if (is_open) require(writer.Finish());
}

void write_tables(Data& data, uint64_t keys, const fs::path& dir) {
  for (size_t level = 0; level + 1 < kLevelBounds.size(); ++level) {
    write_level(data, keys * kLevelBounds[level] / 1000, keys * kLevelBounds[level + 1] / 1000,
                dir / std::to_string(level));
  }
  uint64_t extra = keys;
  while (partition_of(data.key(extra)) != kPartitions - 1) ++extra;
  write_level(data, extra, extra + 1, dir / "extra");
}

void ingest(const std::string& store, std::span<const std::string> dirs) {
  rocksdb::Options options = daemon_options();
  options.disable_auto_compactions = true;
  std::unique_ptr<rocksdb::DB> db;
  require(open_rocks(options, store, db));
  rocksdb::IngestExternalFileOptions how;
  how.move_files = true;
  how.write_global_seqno = false;  // several stores may share a table by hard links
  for (const std::string& dir : dirs) {
    std::vector<std::string> tables;
    for (const auto& entry : fs::directory_iterator(dir)) tables.push_back(entry.path());
    require(db->IngestExternalFile(tables, how));
  }
  // Without a summary of its records, a daemon would read the old one before each SET.
  torc::pb::StoreSummary summary;
  summary.set_version_bound(kVersion.hlc);
  require(db->Put({}, summary_key(), summary.SerializeAsString()));
  require(db->Flush({}));
}

}  // namespace

int main(int argc, char** argv) {
  const std::vector<std::string> words(argv + 1, argv + argc);
  if (words.size() >= 3 && words[0] == "ingest") {
    ingest(words[1], std::span(words).subspan(2));
    return 0;
  }
  if (words.size() >= 3 && (words[1] == "small" || words[1] == "json")) {
    Data data(words[1] == "json");
    const uint64_t keys = std::strtoull(words[2].c_str(), nullptr, 10);
    const bool is_in_range = keys >= 1000 && keys <= 4'000'000'000;
    if (is_in_range && words.size() == 3 && words[0] == "commands") {
      print_commands(data, keys);
      return 0;
    }
    if (is_in_range && words.size() == 4 && words[0] == "tables") {
      write_tables(data, keys, words[3]);
      return 0;
    }
  }
  std::fputs(
      "size_fill commands KIND KEYS | tables KIND KEYS DIR | ingest STORE DIR...\n"
      "KIND is small or json, and KEYS is from 1000 to 4000000000.\n",
      stderr);
  return 2;
}
