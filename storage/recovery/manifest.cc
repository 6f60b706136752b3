#include "storage/recovery/manifest.h"

#include <google/protobuf/io/coded_stream.h>
#include <xxhash.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/recovery/log_format.h"
#include "storage/recovery/special_files.h"
#include "storage/rocks/store_files.h"

namespace torc::storage {
namespace {

constexpr std::string_view kManifestPrefix = "MANIFEST-";

// Nullopt at the end of the file, and at damage.
std::optional<std::string> next_record(std::istream& file, uint64_t& offset) {
  std::string record;
  while (const auto fragment = next_fragment(file, offset)) {
    record += fragment->bytes;
    if (fragment->ends_record) return record;
  }
  return std::nullopt;
}

// The fields that a record begins with, as in db/version_edit.h.
enum Tag : uint32_t {
  kComparator = 1,
  kLogNumber = 2,  // the tables hold all writes of the logs below it
  kNextFileNumber = 3,
  kLastSequence = 4,
  kPreviousLogNumber = 9,
  kOldestLogKept = 10,
  kMaxColumnFamily = 203,
};

std::map<uint32_t, uint64_t> numbers_of(const std::string& record) {
  constexpr std::array kTags{kComparator,        kLogNumber,     kNextFileNumber, kLastSequence,
                             kPreviousLogNumber, kOldestLogKept, kMaxColumnFamily};
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const uint8_t*>(record.data()),
                                            static_cast<int>(record.size()));
  std::map<uint32_t, uint64_t> numbers;
  uint32_t tag = 0;
  while (in.ReadVarint32(&tag) && std::ranges::count(kTags, tag) > 0 &&
         in.ReadVarint64(&numbers[tag])) {
    // The number is the length of its name.
    if (tag == kComparator && !in.Skip(static_cast<int>(numbers[tag]))) break;
  }
  return numbers;
}

// 0: the file is no manifest.
uint64_t number_of_manifest(const std::filesystem::path& file) {
  const std::string name = file.filename();
  if (!name.starts_with(kManifestPrefix)) return 0;
  return std::strtoull(name.c_str() + kManifestPrefix.size(), nullptr, 10);
}

// Of the last bytes before `end`, which a cut anywhere before them shifts. Nullopt: the file is
// shorter.
Result<std::optional<uint64_t>> hash_before(const std::filesystem::path& path, uint64_t end) {
  constexpr uint64_t kHashedBytesMax = 4096;
  std::ifstream file = open_to_read(path);
  std::string bytes(std::min(end, kHashedBytesMax), '\0');
  file.seekg(static_cast<std::streamoff>(end - bytes.size()));
  if (file.read(bytes.data(), std::ssize(bytes))) return XXH3_64bits(bytes.data(), bytes.size());
  if (file.eof()) return std::nullopt;
  return std::unexpected(read_error(path));
}

}  // namespace

Status check_manifest(const std::filesystem::path& dir) {
  const auto name = read_current(dir);
  if (!name) return errno == ENOENT ? Status() : read_error(dir / "CURRENT");
  if (!name->starts_with(kManifestPrefix)) return {};
  const std::filesystem::path path = dir / *name;
  std::ifstream file = open_to_read(path);
  if (!file) return errno == ENOENT ? Status() : read_error(path);
  uint64_t last_sequence = 0;
  uint64_t log_number = 0;
  uint64_t offset = 0;
  while (const auto record = next_record(file, offset)) {
    auto numbers = numbers_of(*record);
    if (numbers.contains(kLastSequence)) {
      if (numbers[kLastSequence] < last_sequence)
        return {StatusCode::kCorruption, path.string() + " has records twice, or out of order"};
      last_sequence = numbers[kLastSequence];
    }
    // A flush lists its table, and only then gives up the logs that it was made of.
    log_number = std::max(log_number, numbers[kLogNumber]);
    if (numbers[kOldestLogKept] > log_number)
      return {StatusCode::kCorruption, path.string() + " has lost a record that lists a table"};
  }
  return file.bad() ? read_error(path) : Status();
}

void mark_manifest(rocksdb::DB& db, SyncedMark& mark) {
  std::vector<std::string> files;  // as "/MANIFEST-000005"
  uint64_t bytes = 0;
  if (!db.GetLiveFiles(files, &bytes, /*flush_memtable=*/false).ok()) return;
  for (const std::string& file : files) {
    const uint64_t number = number_of_manifest(file);
    if (number == 0) continue;
    if (const auto hash = hash_before(db.GetName() + file, bytes).value_or(std::nullopt))
      mark.note({number, bytes, *hash});
  }
}

Result<bool> has_lost_records(const std::filesystem::path& manifest, const ManifestMark& mark) {
  if (mark.number != number_of_manifest(manifest)) return false;
  const auto hash = hash_before(manifest, mark.bytes);
  if (!hash) return std::unexpected(hash.error());
  return *hash != mark.hash;
}

}  // namespace torc::storage
