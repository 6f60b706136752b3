#include "storage/recovery/log_format.h"

#include <endian.h>
#include <rocksdb/file_checksum.h>

#include <array>
#include <bit>
#include <cstring>
#include <utility>

namespace torc::storage {
namespace {

constexpr uint64_t kLogBlockBytes = 32'768;
constexpr uint64_t kHeaderBytes = 7;  // a checksum (4 bytes), a length (2) and a type (1)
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

}  // namespace

std::optional<LogFragment> next_fragment(std::istream& file, uint64_t& offset) {
  const uint64_t left = kLogBlockBytes - offset % kLogBlockBytes;
  const uint64_t padding = left < kHeaderBytes ? left : 0;
  file.ignore(static_cast<std::streamsize>(padding));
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
  offset += padding + kHeaderBytes + bytes.size();
  return LogFragment{std::move(bytes), type == kWhole || type == kLast};
}

}  // namespace torc::storage
