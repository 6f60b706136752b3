// FileChecksum: the XXH3-128 of a file of a backup, which is read a piece at a time. The daemon
// that sends the file and the tool that stores it both compute it. One thread.
#pragma once

#include <xxhash.h>

#include <format>
#include <memory>
#include <string>
#include <string_view>

namespace torc::storage {

class FileChecksum {
 public:
  FileChecksum() { XXH3_128bits_reset(state_.get()); }

  void add(std::string_view bytes) {
    XXH3_128bits_update(state_.get(), bytes.data(), bytes.size());
  }

  // Returns 32 hexadecimal digits, as `xxh128sum` prints them.
  std::string text() const {
    const XXH128_hash_t sum = XXH3_128bits_digest(state_.get());
    return std::format("{:016x}{:016x}", sum.high64, sum.low64);
  }
  static bool is_text(std::string_view text) {
    return text.size() == 32 &&
           text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
  }

 private:
  const std::unique_ptr<XXH3_state_t, decltype(&XXH3_freeState)> state_{XXH3_createState(),
                                                                        &XXH3_freeState};
};

}  // namespace torc::storage
