// Decompressor: gives the plain bytes of a file that Valkey 9.2 has compressed as a whole, with LZ4
// or Zstandard. Any other file passes unchanged, and so does what follows the compressed frame. It
// holds a block at a time, and the codec's window. Pure.
#pragma once

#include <cstddef>
#include <expected>
#include <memory>
#include <string>
#include <string_view>

#include "daemon/rdb/input.h"

namespace torc::rdb {

constexpr std::string_view kCompressedFileMark = "VCS";

class Decompressor {
 public:
  explicit Decompressor(Input::Source source);
  Decompressor(const Decompressor&) = delete;
  Decompressor& operator=(const Decompressor&) = delete;
  ~Decompressor();

  // Returns the next bytes, which last until the next call, or none at the end. The codec compares
  // its checksums before it lets the frame end.
  std::expected<std::string_view, std::string> next();

  // REQUIRES: next() was called.
  bool is_compressed() const { return is_compressed_; }

  class Codec;

 private:
  std::expected<void, std::string> read_envelope();
  std::expected<std::string_view, std::string> decompress();
  void refill();

  Input file_;
  bool has_begun_ = false;
  bool is_compressed_ = false;
  std::unique_ptr<Codec> codec_;  // It is null outside the frame.
  std::string block_;
  std::string_view unread_;  // This is the end of block_.
  std::string plain_;
};

}  // namespace torc::rdb
