// The command BITOP. It skips the chunks that are all zeros, so sparse bitmaps of any length are
// cheap.
#include <algorithm>
#include <array>
#include <cstring>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/string_value.h"

namespace torc::node::commands {
namespace {

using storage::paged_string::chunks_below;
using storage::paged_string::kChunkBytes;

// The result so far, the next one, and the value that is made of it are in memory together.
constexpr size_t kCopiesOfResult = 3;

struct BitChunk {
  using Words = std::array<uint64_t, kChunkBytes / sizeof(uint64_t)>;

  size_t offset = 0;
  Words words{};

  // Returns the chunk's bytes that lie within a string of this size.
  Extent extent(size_t size) const {
    return {offset,
            {reinterpret_cast<const char*>(words.data()), std::min(kChunkBytes, size - offset)}};
  }
};
using BitChunks = std::vector<BitChunk>;  // The chunks are sorted by offset.

// Returns the chunks of `result` combined with those of the source.
template <typename Operator>
BitChunks combine_bits(Call& call, const BitChunks& result, StringValue& source, Operator combine) {
  constexpr size_t kChunksMax = 1 << 20;  // A root of so many chunks still fits into a transaction.
  BitChunks combined;
  combined.reserve(result.size());
  const auto add = [&](BitChunk chunk, const BitChunk::Words& other) {
    std::ranges::transform(chunk.words, other, chunk.words.begin(), combine);
    if (chunk.words == BitChunk::Words() || call.failed()) return;
    if (combined.size() == kChunksMax)
      return call.fail("TOOBIG the result of BITOP would have more than 32 MiB beside its zeros");
    if (call.reserve(kCopiesOfResult * sizeof(BitChunk) * combined.size()))
      combined.push_back(chunk);
  };
  auto next = result.begin();
  source.visit(source.all(), [&](Extent stored) {
    for (size_t at = stored.offset; at < stored.end(); at += kChunkBytes) {
      while (next != result.end() && next->offset < at) add(*next++, {});
      BitChunk::Words words{};
      stored.bytes.copy(reinterpret_cast<char*>(words.data()), kChunkBytes, at - stored.offset);
      add(next != result.end() && next->offset == at ? *next++ : BitChunk{at}, words);
    }
  });
  while (next != result.end()) add(*next++, {});
  return combined;
}

BitChunks all_ones(Call& call, size_t size) {
  BitChunks chunks;
  if (size > 2 * kValueBytesMax) call.fail("TOOBIG BITOP NOT takes a string of up to 32 MiB");
  call.reserve(kCopiesOfResult * size);
  for (size_t at = 0; at < size && !call.failed(); at += kChunkBytes)
    std::memset(chunks.emplace_back(at).words.data(), 0xff, std::min(kChunkBytes, size - at));
  return chunks;
}

KeyState state_of_bits(Call& call, const BitChunks& chunks, size_t size, bool is_paged) {
  if (size == 0) return {};
  if (is_paged) {
    storage::paged_string::Writer root(chunks.size() * kChunkBytes, call.keyspace.limits);
    for (const BitChunk& chunk : chunks) root.add(chunk.extent(size));
    return {root.take(size), 0, ValueType::kPagedString};
  }
  std::string flat(size, '\0');
  for (const BitChunk& chunk : chunks)
    chunk.extent(size).bytes.copy(flat.data() + chunk.offset, kChunkBytes);
  return {std::move(flat)};
}

}  // namespace

// The result is stored in pages if any source is.
void bitop(Call& call) {
  constexpr size_t kFirstSource = 3;
  constexpr uint64_t kWorkPerChunkOfSource = 8;
  const bool negates = call.is(1, "NOT");
  if (!negates && !call.is(1, "AND") && !call.is(1, "OR") && !call.is(1, "XOR"))
    call.fail(kSyntaxError);
  if (negates && call.size() > kFirstSource + 1)
    call.fail("ERR BITOP NOT must be called with a single source key.");
  size_t size = 0;
  bool is_paged = false;
  uint64_t flat_work = 0;
  for (size_t i = kFirstSource; i < call.size(); ++i) {
    StringValue source(call, i);
    size = std::max(size, source.size());
    is_paged |= source.is_paged();
    if (!source.is_paged()) flat_work += kWorkPerChunkOfSource * chunks_below(source.size());
  }
  call.spend(flat_work);
  call.limit_work();

  BitChunks result = negates ? all_ones(call, size) : BitChunks();
  for (size_t i = kFirstSource; i < call.size() && call.spend(2 * result.size()); ++i) {
    StringValue source(call, i);
    result = negates || call.is(1, "XOR") ? combine_bits(call, result, source, std::bit_xor())
             : call.is(1, "OR") || i == kFirstSource
                 ? combine_bits(call, result, source, std::bit_or())
                 : combine_bits(call, result, source, std::bit_and());
    call.limit_work();
  }
  if (call.is_void() || !call.spend(kWorkPerChunkOfSource * result.size())) return;
  call.show_count(size);
  call.put(2, state_of_bits(call, result, size, is_paged));
  call.notify_stored(2, "set");
}

}  // namespace torc::node::commands
