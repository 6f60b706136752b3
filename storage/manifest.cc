#include "storage/manifest.h"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <fstream>
#include <map>
#include <optional>
#include <string>

#include "storage/log_format.h"
#include "storage/store_files.h"

namespace torc::storage {
namespace {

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
    if (tag == kComparator) in.Skip(static_cast<int>(numbers[tag]));  // the length of its name
  }
  return numbers;
}

}  // namespace

Status check_manifest(const std::filesystem::path& dir) {
  const auto name = read_current(dir);
  if (!name) return errno == ENOENT ? Status() : read_error(dir / "CURRENT");
  if (!name->starts_with("MANIFEST-")) return {};
  const std::filesystem::path path = dir / *name;
  std::ifstream file(path, std::ios::binary);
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

}  // namespace torc::storage
