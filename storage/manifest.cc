#include "storage/manifest.h"

#include <endian.h>
#include <google/protobuf/io/coded_stream.h>
#include <rocksdb/file_checksum.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <fstream>
#include <map>
#include <optional>
#include <string>

#include "storage/store_files.h"

namespace torc::storage {
namespace {

// The format of the file is that of RocksDB's db/log_format.h: blocks of fragments, each with a
// checksum (4 bytes), a length (2) and a type (1) before its bytes.
constexpr std::streamoff kBlockBytes = 32'768;
constexpr std::streamoff kHeaderBytes = 7;
enum FragmentType : char { kWhole = 1, kFirst, kMiddle, kLast };

// The CRC-32C, masked as in util/crc32c.h.
uint32_t checksum_of(char type, const std::string& bytes) {
  const auto crc = rocksdb::GetFileChecksumGenCrc32cFactory()->CreateFileChecksumGenerator({});
  crc->Update(&type, 1);
  crc->Update(bytes.data(), bytes.size());
  crc->Finalize();
  uint32_t sum = 0;
  crc->GetChecksum().copy(reinterpret_cast<char*>(&sum), sizeof sum);
  return std::rotr(be32toh(sum), 15) + 0xa282ead8;
}

// Nullopt at the end of the file, and at damage.
std::optional<std::string> next_record(std::istream& file) {
  for (std::string record;;) {
    const std::streamoff left = kBlockBytes - file.tellg() % kBlockBytes;
    if (left < kHeaderBytes) file.ignore(left);
    std::array<char, kHeaderBytes> header{};
    if (!file.read(header.data(), kHeaderBytes)) return std::nullopt;
    uint32_t sum = 0;
    uint16_t length = 0;
    std::memcpy(&sum, header.data(), sizeof sum);
    std::memcpy(&length, header.data() + sizeof sum, sizeof length);
    const char type = header.back();
    std::string bytes(le16toh(length), '\0');
    if (!file.read(bytes.data(), std::ssize(bytes)) || checksum_of(type, bytes) != le32toh(sum))
      return std::nullopt;
    record += bytes;
    if (type == kWhole || type == kLast) return record;
  }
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
  const std::filesystem::path path = dir / manifest_of(dir);
  std::ifstream file(path, std::ios::binary);
  uint64_t last_sequence = 0;
  uint64_t log_number = 0;
  while (const auto record = next_record(file)) {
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
  return {};
}

}  // namespace torc::storage
