#include "storage/types/paged_string.h"

#include <algorithm>
#include <bit>
#include <cassert>
#include <vector>

#include "storage/common/fixed_bytes.h"
#include "storage/common/varint.h"

namespace torc::storage::paged_string {

std::string chunk_key(size_t number) {
  std::string key;
  append_fixed(key, std::byteswap(static_cast<uint32_t>(number)));
  return key;
}

std::string_view chunk_value(std::string_view bytes) {
  return bytes.substr(0, bytes.find_last_not_of('\0') + 1);
}

std::optional<Extent> chunk_in(const tree::Entry& entry) {
  if (entry.key.size() != sizeof(uint32_t) || entry.value.size() > kChunkBytes) return std::nullopt;
  const size_t number = std::byteswap(FixedReader(entry.key).take<uint32_t>());
  if (number >= chunks_below(kBytesMax)) return std::nullopt;
  return Extent{number * kChunkBytes, entry.value};
}

std::optional<size_t> size_in(std::string_view value) {
  const std::optional<uint64_t> size = take_varint(value);
  return size && *size <= kBytesMax ? size : std::nullopt;
}

std::string size_value(size_t size) {
  std::string value;
  append_varint(value, size);
  return value;
}

Writer::Writer(size_t bytes, const TreeLimits& limits)
    : root_(chunks_below(bytes) + 1, bytes + sizeof(uint32_t) * chunks_below(bytes), limits) {}

void Writer::add(Extent extent) {
  assert(extent.bytes.empty() || extent.offset >= number_ * kChunkBytes + chunk_.size());
  while (!extent.bytes.empty()) {
    if (extent.offset / kChunkBytes != number_) end_chunk();
    number_ = extent.offset / kChunkBytes;
    chunk_.resize(extent.offset % kChunkBytes);
    const std::string_view part = extent.bytes.substr(0, kChunkBytes - chunk_.size());
    chunk_.append(part);
    extent = {extent.offset + part.size(), extent.bytes.substr(part.size())};
  }
}

void Writer::end_chunk() {
  if (const std::string_view value = chunk_value(chunk_); !value.empty())
    root_.add(chunk_key(number_), value);
  chunk_.clear();
}

std::string Writer::take(size_t size) {
  end_chunk();
  root_.add(kSizeKey, size_value(size));
  return root_.take();
}

std::optional<size_t> size_of(std::string_view key, std::string_view root, PageSource& pages) {
  return tree::OrderedMap(key, root, &pages).find(kSizeKey).and_then(size_in);
}

Status walk(std::string_view key, std::string_view root, PageSource& pages,
            const std::function<Status(std::span<const Extent>)>& take) {
  size_t end = 0;
  return tree::walk(key, root, pages, false, [&](std::span<const tree::Entry> entries) -> Status {
    std::vector<Extent> chunks;
    for (const tree::Entry& entry : entries) {
      if (entry.key == kSizeKey && size_in(entry.value) >= end) continue;
      const std::optional<Extent> chunk = chunk_in(entry);
      if (!chunk || chunk->offset < end) return {StatusCode::kCorruption, tree::kDamagedWords};
      end = chunks.emplace_back(*chunk).end();
    }
    return take(chunks);
  });
}

std::optional<std::string> flat_of(std::string_view key, std::string_view root, PageSource& pages,
                                   size_t bytes_max) {
  const std::optional<size_t> size = size_of(key, root, pages);
  if (!size || *size > bytes_max) return std::nullopt;
  std::string flat(*size, '\0');
  const Status walked = walk(key, root, pages, [&flat](std::span<const Extent> chunks) -> Status {
    for (const Extent& chunk : chunks) {
      if (chunk.end() > flat.size()) return {StatusCode::kCorruption, tree::kDamagedWords};
      chunk.bytes.copy(flat.data() + chunk.offset, chunk.bytes.size());
    }
    return {};
  });
  if (!walked.ok()) return std::nullopt;
  return flat;
}

}  // namespace torc::storage::paged_string
