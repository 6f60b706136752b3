// How a string in pages stands in an ordered map (tree/ordered_map.h). Its value is always a root.
// Bytes that no chunk has are zeros, so a sparse bitmap is small. Pure.
//   chunk   its number in four bytes, the highest first -> its bytes, without the zeros at their
//           end. A chunk of zeros is left out.
//   size    kSizeKey, behind all chunks -> the length of the string, a varint
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "storage/tree/ordered_map.h"

namespace torc::storage::paged_string {

constexpr size_t kBytesMax = 512 << 20;  // as in Redis
// A change of one bit puts its whole chunk into the root, and a full root takes a checkpoint. With
// smaller chunks, their keys and slots would be more than a fifth of a dense string.
constexpr size_t kChunkBytes = 32;
constexpr std::string_view kSizeKey = "\xff";

// Bytes of a string, and where they stand.
struct Extent {
  size_t offset = 0;
  std::string_view bytes{};

  size_t end() const { return offset + bytes.size(); }
};

// How many chunks begin below this offset.
constexpr size_t chunks_below(size_t offset) {
  return (offset + kChunkBytes - 1) / kChunkBytes;
}
std::string chunk_key(size_t number);
std::string_view chunk_value(std::string_view bytes);
// Both give nullopt for what is malformed.
std::optional<Extent> chunk_in(const tree::Entry& entry);
std::optional<size_t> size_in(std::string_view value);
std::string size_value(size_t size);

// Makes a root without pages.
class Writer {
 public:
  // With room for about so many bytes that are no zeros.
  Writer(size_t bytes, const TreeLimits& limits);

  // REQUIRES: it begins at or behind the end of the last one.
  void add(Extent extent);
  std::string take(size_t size);

 private:
  void end_chunk();

  tree::RootWriter root_;
  size_t number_ = 0;
  std::string chunk_;
};

// Nullopt if a page is lacking or damaged.
std::optional<size_t> size_of(std::string_view key, std::string_view root, PageSource& pages);
// Hands out the chunks in order, in batches. As tree::walk().
Status walk(std::string_view key, std::string_view root, PageSource& pages,
            const std::function<Status(std::span<const Extent>)>& take);
// The whole string. Nullopt if it has more than `bytes_max`, or cannot be read.
std::optional<std::string> flat_of(std::string_view key, std::string_view root, PageSource& pages,
                                   size_t bytes_max);

}  // namespace torc::storage::paged_string
