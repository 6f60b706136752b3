// Numbers and plain structs as they lie in memory, in and out of strings: the encoding of what is
// read and written for each key of each request. Pure.
#pragma once

#include <bit>
#include <cstring>
#include <string>
#include <string_view>
#include <type_traits>

namespace torc::storage {

static_assert(std::endian::native == std::endian::little);

template <typename T>
  requires std::has_unique_object_representations_v<T>
void append_fixed(std::string& out, const T& value) {
  out.append(reinterpret_cast<const char*>(&value), sizeof value);
}

// Behind the end it gives zeros and empty strings, and is no longer sound.
class FixedReader {
 public:
  explicit FixedReader(std::string_view bytes) : rest_(bytes) {}

  template <typename T>
    requires std::has_unique_object_representations_v<T>
  T take() {
    T value{};
    if (const std::string_view taken = take(sizeof value); !taken.empty())
      std::memcpy(&value, &taken.front(), sizeof value);
    return value;
  }
  std::string_view take(size_t size) {
    if (size > rest_.size()) {
      is_sound_ = false;
      return rest_ = {};
    }
    const std::string_view taken(rest_.begin(), rest_.begin() + size);
    rest_.remove_prefix(size);
    return taken;
  }

  std::string_view rest() const { return rest_; }
  bool is_sound() const { return is_sound_; }

 private:
  std::string_view rest_;
  bool is_sound_ = true;
};

}  // namespace torc::storage
