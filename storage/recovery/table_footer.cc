// The layout is that of RocksDB's table/format.h, for the format version 5.
#include "storage/recovery/table_footer.h"

#include <google/protobuf/io/coded_stream.h>
#include <rocksdb/table.h>
#include <xxhash.h>

#include <atomic>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace torc::storage {
namespace {

using google::protobuf::io::CodedInputStream;
using rocksdb::IOStatus;

// The type of checksums, the handles of the metaindex and the index, zeros, the version, a magic
// number.
constexpr size_t kFooterBytes = 53;
constexpr size_t kVersionAt = 41;
constexpr uint32_t kVersion = 5;
// A higher one is damage, for which the error of RocksDB would name no file.
constexpr uint32_t kVersionMax = 15;
constexpr std::string_view kMagic = "\xf7\xcf\xf4\x85\xb7\x41\xe2\x88";

IOStatus damage_in(const std::string& path) {
  return IOStatus::Corruption("damaged footer or properties in " + path);
}

// One use, for one table.
class FooterCheck {
 public:
  FooterCheck(const std::string& path, const rocksdb::FSRandomAccessFile& file, uint64_t bytes)
      : path_(path), file_(file), file_bytes_(bytes) {}

  IOStatus run() {
    if (is_whole() || !read_.ok()) return read_;
    return damage_in(path_);
  }

 private:
  // Behind each block: its compression, and a checksum. Without compression that is the low half
  // of the block's XXH3.
  static constexpr size_t kTrailerBytes = 5;
  // In the metaindex each key is written in full, and followed by a handle.
  static constexpr std::string_view kProperties = "rocksdb.properties";

  struct Handle {
    uint64_t offset = 0;
    uint64_t bytes = 0;
  };

  static CodedInputStream stream_of(std::string_view bytes, size_t at) {
    return CodedInputStream(reinterpret_cast<const uint8_t*>(bytes.data() + at),
                            static_cast<int>(bytes.size() - at));
  }
  static uint32_t number_at(std::string_view bytes, size_t at) {
    uint32_t number = 0;
    return stream_of(bytes, at).ReadLittleEndian32(&number) ? number : 0;
  }

  bool is_whole() {
    if (file_bytes_ < kFooterBytes) return false;
    const auto footer = read(file_bytes_ - kFooterBytes, kFooterBytes);
    if (!footer) return false;
    // Bytes may have been appended to the table, which does no harm. CheckedTable finds out.
    if (!footer->ends_with(kMagic)) return true;
    // The tools of another RocksDB may write a newer version, or other checksums.
    if (const uint32_t version = number_at(*footer, kVersionAt); version != kVersion)
      return version > kVersion && version <= kVersionMax;
    CodedInputStream handles = stream_of(*footer, 1);
    const auto metaindex = next_handle(handles);
    if (!metaindex || !next_handle(handles)) return false;
    names_xxh3_ = footer->front() == rocksdb::kXXH3;

    const auto names = read_block(*metaindex);
    if (!names || !names->contains(kProperties)) return false;
    CodedInputStream entry = stream_of(*names, names->find(kProperties) + kProperties.size());
    const auto properties = next_handle(entry);
    return properties && read_block(*properties);
  }

  // Nullopt unless the block lies within the file.
  std::optional<Handle> next_handle(CodedInputStream& in) const {
    Handle block;
    if (!in.ReadVarint64(&block.offset) || !in.ReadVarint64(&block.bytes)) return std::nullopt;
    if (block.offset > file_bytes_ || block.bytes > file_bytes_ - block.offset) return std::nullopt;
    return block;
  }

  // With its trailer. Nullopt unless it is uncompressed, and has the right checksum. Of another
  // type of checksum only this is known: if it is a right XXH3, the footer names the wrong type.
  std::optional<std::string> read_block(Handle handle) {
    auto block = read(handle.offset, handle.bytes + kTrailerBytes);
    if (!block || (*block)[handle.bytes] != 0) return std::nullopt;
    const auto checksum = static_cast<uint32_t>(XXH3_64bits(block->data(), handle.bytes));
    if ((checksum == number_at(*block, handle.bytes + 1)) != names_xxh3_) return std::nullopt;
    return block;
  }

  std::optional<std::string> read(uint64_t offset, size_t bytes) {
    std::string scratch(bytes, '\0');
    rocksdb::Slice found;
    read_ = file_.Read(offset, bytes, {}, &found, scratch.data(), nullptr);
    if (!read_.ok() || found.size() != bytes) return std::nullopt;
    return found.ToString();
  }

  const std::string& path_;
  const rocksdb::FSRandomAccessFile& file_;
  const uint64_t file_bytes_;
  bool names_xxh3_ = true;
  IOStatus read_;  // of the last read
};

// The first read of a table is that of its footer, where the manifest says that the table ends. To
// describe a compaction, RocksDB uses that footer even with a wrong magic number.
class CheckedTable final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  CheckedTable(std::unique_ptr<rocksdb::FSRandomAccessFile> file, std::string path, uint64_t bytes)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), path_(std::move(path)), bytes_(bytes) {}

  IOStatus Read(uint64_t offset, size_t bytes, const rocksdb::IOOptions& options,
                rocksdb::Slice* found, char* scratch,
                rocksdb::IODebugContext* debug) const override {
    IOStatus status = target()->Read(offset, bytes, options, found, scratch, debug);
    if (was_read_ || was_read_.exchange(true) || bytes != kFooterBytes || !status.ok())
      return status;
    if (found->size() < bytes) {
      found->clear();  // so that RocksDB calls the file too short, also if only a byte is missing
      return status;
    }
    if (!found->ToStringView().ends_with(kMagic)) return damage_in(path_);
    return offset + bytes == bytes_ ? status : FooterCheck(path_, *target(), offset + bytes).run();
  }

 private:
  const std::string path_;
  const uint64_t bytes_;  // of the file; a footer at its end has been checked
  mutable std::atomic<bool> was_read_ = false;
};

class CheckedFooterDisk final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override { return "CheckedFooters"; }

  IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                               rocksdb::IODebugContext* debug) override {
    IOStatus status = target()->NewRandomAccessFile(path, options, file, debug);
    if (!status.ok() || !path.ends_with(".sst")) return status;
    uint64_t bytes = 0;
    status = target()->GetFileSize(path, {}, &bytes, debug);
    if (status.ok()) status = FooterCheck(path, **file, bytes).run();
    *file = status.ok() ? std::make_unique<CheckedTable>(std::move(*file), path, bytes) : nullptr;
    return status;
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> with_checked_footers(
    const std::shared_ptr<rocksdb::FileSystem>& disk) {
  return std::make_shared<CheckedFooterDisk>(disk);
}

rocksdb::Env* env_with_checked_footers() {
  static rocksdb::Env* const env =
      rocksdb::NewCompositeEnv(with_checked_footers(rocksdb::FileSystem::Default())).release();
  return env;
}

}  // namespace torc::storage
