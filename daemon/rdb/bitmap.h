// Bitmap: a value of Redis 8.12's type `bitmap`, which torc stores as the string with the same
// bits. It is packed in the portable format of 64-bit Roaring bitmaps. Its errors are those of the
// input. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "daemon/rdb/input.h"

namespace torc::rdb {

class Bitmap {
 public:
  using PartVisitor = std::function<void(size_t offset, std::string_view bytes)>;

  // Reads what follows the code. The input must outlive the bitmap.
  explicit Bitmap(Input& input);

  // Returns the size of the string in bytes.
  uint64_t size() const { return size_; }
  // Returns why torc cannot store the bitmap, or nothing if it can.
  std::string flaw() const;

  // Visits parts of the string by rising offsets. All bytes between them are zero.
  void visit_parts(const PartVisitor& visitor) const;
  // Returns the whole string, if the input's allowance grants its size.
  std::string to_string() const;

 private:
  Input& input_;
  const uint64_t size_;
  const std::string packed_;
};

}  // namespace torc::rdb
