// The three ways in which Redis packs strings and numbers into one string: the listpack, the
// ziplist before it, and the set of integers. All are read, and the first is written. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "daemon/rdb/input.h"
#include "storage/common/fixed_bytes.h"

namespace torc::rdb {

enum class Packing { kListpack, kZiplist, kIntset };

// Its errors are those of the input, whose allowance it asks for each item.
class PackedList {
 public:
  // Both must outlive it.
  PackedList(Input& input, Packing packing, std::string_view bytes);

  bool has_more();
  // A number comes in digits.
  std::string next();
  // A negative one wraps around.
  uint64_t next_number();

 private:
  std::string listpack_item();
  std::string ziplist_item();
  std::string digits_of(size_t bytes);

  Input& input_;
  const Packing packing_;
  storage::FixedReader rest_;
  size_t width_ = 0;  // of the numbers of a set
  uint64_t declared_items_ = 0;
  uint64_t items_ = 0;
};

class ListpackWriter {
 public:
  void add(std::string_view text);
  void add(uint64_t number);
  void add(const ListpackWriter& other);

  size_t bytes() const { return bytes_.size(); }
  std::string whole() const;
  // Whether it has an item of 2^14 - 1 or 2^21 - 1 bytes, whose back-length is padded. Valkey 9.1.0
  // and Redis 8.8.0 have a bug that makes them crash when they read such an item.
  bool has_padding() const { return has_padding_; }

 private:
  void end_item(size_t begin);

  std::string bytes_;
  size_t items_ = 0;
  bool has_padding_ = false;
};

}  // namespace torc::rdb
