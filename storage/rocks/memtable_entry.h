// One write in a memtable, and the order of writes. RocksDB fills in its bytes, whose format
// <rocksdb/memtablerep.h> calls frozen: the internal key, then the value, each behind its length.
// An entry never changes once it is inserted, so any thread may read it.
#pragma once

#include <bit>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace torc::storage {

// RocksDB's internal key. Sorts by the bytes of the key, and then the newest first.
struct EntryKey {
  std::string_view key;
  uint64_t sequence = 0;

  // The key is followed by 64 bits, little-endian: 56 of the sequence number above 8 of the type.
  static EntryKey parse(std::string_view internal) {
    uint64_t trailer = 0;
    const size_t key_bytes = internal.size() - sizeof trailer;
    std::memcpy(&trailer, &internal[key_bytes], sizeof trailer);
    if constexpr (std::endian::native == std::endian::big) trailer = std::byteswap(trailer);
    return {internal.substr(0, key_bytes), trailer >> 8};
  }

  bool operator==(const EntryKey&) const = default;
  std::strong_ordering operator<=>(const EntryKey& other) const {
    const auto order = key <=> other.key;
    return std::is_neq(order) ? order : other.sequence <=> sequence;
  }
};

// Stands before the bytes, at any address.
struct [[gnu::packed]] MemtableEntry {
  const MemtableEntry* older = nullptr;  // the write of this key before it
  uint8_t older_in_chain = 0;            // how many of those are in its chain (memtable_index.h)

  const char* bytes() const { return reinterpret_cast<const char*>(this + 1); }
  EntryKey key() const { return EntryKey::parse(piece_at(bytes())); }
  size_t size() const {
    const std::string_view value = piece_at(piece_at(bytes()).end());
    return value.end() - bytes();
  }
  const MemtableEntry* next_in_chain() const { return older_in_chain > 0 ? older : nullptr; }

 private:
  // Unlike take_piece(), it knows no end of the bytes, and trusts them.
  static std::string_view piece_at(const char* at) {
    size_t length = 0;
    for (int shift = 0;; shift += 7) {
      const auto byte = static_cast<uint8_t>(*at++);
      length |= size_t{byte & 0x7fU} << shift;
      if (byte < 0x80) return {at, length};
    }
  }
};

}  // namespace torc::storage
