// A batch is: sequence number (8) | count (4) | entries. An entry is its type (1), the key and, of
// a put, the value; both stand behind their length as a varint.
#include "storage/rocks/write_batch.h"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <cassert>
#include <cstdint>
#include <string>
#include <utility>

namespace torc::storage {
namespace {

using google::protobuf::io::CodedOutputStream;

constexpr size_t kCountOffset = 8;
constexpr uint8_t kDeleteType = 0;
constexpr uint8_t kPutType = 1;
constexpr size_t kEntryOverheadMax = 1 + 5 + 5;

uint8_t* write_piece(const std::string& piece, uint8_t* at) {
  assert(piece.size() <= UINT32_MAX);
  at = CodedOutputStream::WriteVarint32ToArray(static_cast<uint32_t>(piece.size()), at);
  return std::copy_n(reinterpret_cast<const uint8_t*>(piece.data()), piece.size(), at);
}

}  // namespace

rocksdb::WriteBatch with_mutations(const rocksdb::WriteBatch& first,
                                   std::span<const Mutation> mutations) {
  size_t bytes_max = first.GetDataSize();
  for (const Mutation& mutation : mutations)
    bytes_max +=
        kEntryOverheadMax + mutation.key.size() + (mutation.value ? mutation.value->size() : 0);
  std::string encoded;
  encoded.resize_and_overwrite(bytes_max, [&](char* bytes, size_t) {
    auto* const begin = reinterpret_cast<uint8_t*>(bytes);
    uint8_t* at = begin + first.Data().copy(bytes, first.GetDataSize());
    CodedOutputStream::WriteLittleEndian32ToArray(
        first.Count() + static_cast<uint32_t>(mutations.size()), begin + kCountOffset);
    for (const Mutation& mutation : mutations) {
      *at++ = mutation.value ? kPutType : kDeleteType;
      at = write_piece(mutation.key, at);
      if (mutation.value) at = write_piece(*mutation.value, at);
    }
    return static_cast<size_t>(at - begin);
  });
  return rocksdb::WriteBatch(std::move(encoded));
}

}  // namespace torc::storage
