#include "storage/recovery/manifest.h"

#include <endian.h>
#include <google/protobuf/io/coded_stream.h>
#include <rocksdb/file_checksum.h>
#include <xxhash.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/rocks/store_files.h"

namespace torc::storage {
namespace {

constexpr std::string_view kManifestPrefix = "MANIFEST-";

// A manifest is blocks of fragments, and a record one fragment or several (db/log_format.h).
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

// Advances `offset`, at which `file` is. Nullopt at the end of the file, and at damage.
std::optional<std::string> next_record(std::istream& file, uint64_t& offset) {
  for (std::string record;;) {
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
    record += bytes;
    if (type == kWhole || type == kLast) return record;
  }
}

// A record begins with tagged numbers (db/version_edit.h). Nullopt: this one is not among them.
std::optional<uint64_t> last_sequence_in(const std::string& record) {
  constexpr uint32_t kComparator = 1;  // its number is the length of a name that follows
  constexpr uint32_t kLastSequence = 4;
  constexpr std::array<uint32_t, 6> kEarlierTags{kComparator, 2, 3, 9, 10, 203};
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const uint8_t*>(record.data()),
                                            static_cast<int>(record.size()));
  uint32_t tag = 0;
  uint64_t number = 0;
  while (in.ReadVarint32(&tag) && in.ReadVarint64(&number)) {
    if (tag == kLastSequence) return number;
    if (std::ranges::count(kEarlierTags, tag) == 0) break;
    if (tag == kComparator && !in.Skip(static_cast<int>(number))) break;
  }
  return std::nullopt;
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
  std::ifstream file(path);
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
  std::ifstream file(path);
  if (!file) return errno == ENOENT ? Status() : read_error(path);
  uint64_t last_sequence = 0;
  uint64_t offset = 0;
  while (const auto record = next_record(file, offset)) {
    const uint64_t sequence = last_sequence_in(*record).value_or(last_sequence);
    if (sequence < last_sequence)
      return {StatusCode::kCorruption, path.string() + " has records twice, or out of order"};
    last_sequence = sequence;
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
