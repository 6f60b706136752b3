// The entries of a pb::Batch and of its reply: varints and strings behind their lengths, one after
// the other. They are read in place. Pure.
//
//   read    wants the value (0 or 1) | key
//   answer  Found | bytes of the whole record | the record, or its head
//   write   key | record
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace torc::node {

// So many keys are one batch, or fewer of so many bytes.
constexpr size_t kBatchKeysMax = 256;
constexpr size_t kBatchBytesMax = 64 << 10;

// What an owner says of a key.
enum class Found : uint8_t {
  kCurrent,  // the record, which has no expiry, or one that is ahead of the owner's time
  kExpired,  // the record, whose expiry is past there for ever
  kLarge,    // only the size of the record
  kUnusual,  // nothing: it is a case for an operation
};

inline void append_number(std::string& entries, size_t number) {
  for (; number >= 0x80; number >>= 7) entries.push_back(static_cast<char>(number | 0x80));
  entries.push_back(static_cast<char>(number));
}

inline void append_bytes(std::string& entries, std::string_view bytes) {
  append_number(entries, bytes.size());
  entries.append(bytes);
}

// Behind the end, or anything malformed, it gives zeros and empty strings.
class EntryReader {
 public:
  explicit EntryReader(std::string_view entries) : rest_(entries) {}

  bool has_more() const { return !rest_.empty(); }
  bool is_sound() const { return is_sound_; }

  size_t number() {
    size_t number = 0;
    for (int shift = 0; shift < 32 && has_more(); shift += 7) {
      const auto byte = static_cast<uint8_t>(rest_.front());
      rest_.remove_prefix(1);
      number |= size_t{byte & 0x7fu} << shift;
      if (byte < 0x80) return number;
    }
    fail();
    return 0;
  }
  std::string_view bytes() {
    const size_t size = number();
    if (size > rest_.size()) fail();
    const std::string_view bytes = rest_.substr(0, size);
    rest_.remove_prefix(bytes.size());
    return bytes;
  }

 private:
  void fail() {
    is_sound_ = false;
    rest_ = {};
  }

  std::string_view rest_;
  bool is_sound_ = true;
};

}  // namespace torc::node
