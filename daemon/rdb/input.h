// Input: the numbers and strings of a payload or a file, which anybody may have written. The first
// error stays, and after it all that is read is empty or zero. It allocates only for bytes that
// have come, or that its allowance has granted. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "storage/common/fixed_bytes.h"

namespace torc::rdb {

constexpr const char* kEndsTooEarly = "it ends too early";

class Input {
 public:
  // The next bytes, which last until the next call. None at the end.
  using Source = std::function<std::string_view()>;
  // Is asked before a string of so many bytes is made. False ends the reading.
  using Allowance = std::function<bool(size_t bytes)>;

  Input(Source source, Allowance allowance)
      : source_(std::move(source)), allowance_(std::move(allowance)) {}
  Input(std::string_view bytes, Allowance allowance)
      : Input([bytes]() mutable { return std::exchange(bytes, {}); }, std::move(allowance)) {}

  unsigned version = 0;  // of the format

  void fail(std::string_view why);
  bool failed() const { return !error_.empty(); }
  const std::string& error() const { return error_; }
  bool is_allowed(size_t bytes);
  // The condition of a loop over a count that was read.
  bool counts_down(uint64_t& left) const { return !failed() && left-- > 0; }

  // Fewer only at the end.
  std::string up_to(size_t size);
  std::string bytes(size_t size);
  template <typename T>
  T fixed() {
    return storage::FixedReader(bytes(sizeof(T))).take<T>();
  }
  uint64_t length() { return length_after(fixed<uint8_t>()); }
  void skip_lengths(uint64_t count);
  // Plain, compressed or a number.
  std::string string();

  // Of what has been read.
  uint64_t checksum() const;
  uint64_t offset() const { return earlier_bytes_ + taken_; }

 private:
  uint64_t length_after(uint8_t first);
  std::string decompressed();
  void take_next_block();
  bool has_met_end_of_file() const;

  const Source source_;
  const Allowance allowance_;
  std::string_view block_;
  size_t taken_ = 0;  // of the block
  uint64_t earlier_bytes_ = 0;
  uint64_t earlier_checksum_ = 0;
  std::string last_bytes_;  // of the earlier blocks; as many as the end of a file has
  std::string error_;
};

}  // namespace torc::rdb
