// RangeKeys: the keys of a range (read_range.h) with their records, in one string that crosses the
// network as it is. Each key and each record stands behind its length (varint.h). A plain value.
#pragma once

#include <cstddef>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>

#include "storage/common/varint.h"

namespace torc::storage {

class RangeKeys {
 public:
  struct Entry {
    std::string_view key;
    std::string_view record;  // encoded, without the value's bytes
  };

  // Ends where the bytes do, or are malformed.
  class Iterator {
   public:
    explicit Iterator(std::string_view bytes) : rest_(bytes) { ++*this; }

    const Entry& operator*() const { return entry_; }
    const Entry* operator->() const { return &entry_; }
    bool operator==(std::default_sentinel_t) const { return is_at_end_; }
    Iterator& operator++() {
      const auto key = take_piece(rest_);
      const auto record = key ? take_piece(rest_) : std::nullopt;
      is_at_end_ = !record;
      if (key && record) entry_ = {*key, *record};
      return *this;
    }

   private:
    std::string_view rest_;
    Entry entry_;
    bool is_at_end_ = false;
  };

  RangeKeys() = default;
  explicit RangeKeys(std::string bytes) : bytes_(std::move(bytes)) {}

  void add(std::string_view key, std::string_view record) {
    append_piece(bytes_, key);
    append_piece(bytes_, record);
  }

  Iterator begin() const { return Iterator(bytes_); }
  static std::default_sentinel_t end() { return {}; }
  bool empty() const { return begin() == end(); }
  // Reads all keys. REQUIRES: !empty().
  std::string last_key() const {
    std::string_view last;
    for (const Entry& entry : *this) last = entry.key;
    return std::string(last);
  }

  size_t bytes() const { return bytes_.size(); }
  std::string take_bytes() { return std::move(bytes_); }

 private:
  std::string bytes_;
};

}  // namespace torc::storage
