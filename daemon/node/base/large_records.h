// LargeRecords: which keys had a large record when this daemon last saw them, and how large. A
// request does not show how much work it makes; with this, large ones can wait for each other and
// let small ones pass. It is a cache: a wrong answer costs time and nothing else.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "daemon/node/base/key_hash.h"
#include "daemon/node/base/node_config.h"
#include "storage/request.h"

namespace torc::node {

class LargeRecords {
 public:
  // Smaller records are not noted. Commands that write a noted record back take turns.
  static constexpr size_t kNotedBytesMin = kSmallBytesMax + 1;
  // Reads cost less, and take turns from here on.
  static constexpr size_t kReadTurnBytesMin = 64 << 10;

  // The key's record has so many bytes now.
  void note(std::string_view key, size_t bytes) {
    const bool is_large = bytes >= kNotedBytesMin;
    if (entries_.empty() && !is_large) return;
    entries_.resize(kEntries);
    const uint64_t hash = KeyHash()(key);
    Entry& entry = entries_[hash % kEntries];
    // The many smaller records must not push out those that reads need to know.
    const size_t evicts_from = entry.bytes < kReadTurnBytesMin ? kNotedBytesMin : kReadTurnBytesMin;
    if (entry.tag != tag_of(hash) && bytes < evicts_from) return;
    entry = is_large ? Entry{tag_of(hash), static_cast<uint32_t>(bytes)} : Entry{};
  }

  // 0: the record is below storage::kLargeRecordBytes, or unknown.
  size_t bytes_of(std::string_view key) const {
    const size_t bytes = noted_bytes_of(key);
    return bytes >= storage::kLargeRecordBytes ? bytes : 0;
  }
  // Likewise from kNotedBytesMin on.
  size_t noted_bytes_of(std::string_view key) const {
    if (entries_.empty()) return 0;
    const uint64_t hash = KeyHash()(key);
    const Entry& entry = entries_[hash % kEntries];
    return entry.tag == tag_of(hash) ? entry.bytes : 0;
  }

 private:
  static constexpr size_t kEntries = 1 << 17;  // 1 MiB, for 2 GiB of records or more
  struct Entry {
    uint32_t tag = 0;
    uint32_t bytes = 0;
  };
  static uint32_t tag_of(uint64_t hash) { return static_cast<uint32_t>(hash >> 32); }

  std::vector<Entry> entries_;  // empty until there is a large record
};

}  // namespace torc::node
