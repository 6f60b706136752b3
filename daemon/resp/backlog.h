// Backlog: bytes that a client has sent far ahead of the command that runs. They are kept in
// chunks, so that hundreds of megabytes are never copied at once, and their memory goes back as
// they are taken. Owned by a Session.
#pragma once

#include <cstddef>
#include <list>
#include <string>
#include <string_view>
#include <utility>

namespace torc::resp {

class Backlog {
 public:
  bool empty() const { return chunks_.empty(); }
  size_t bytes() const { return bytes_; }
  size_t held_bytes() const { return chunks_.size() * kChunkBytes; }

  void append(std::string_view bytes) {
    bytes_ += bytes.size();
    while (!bytes.empty()) {
      if (empty() || chunks_.back().size() == kChunkBytes)
        chunks_.emplace_back().reserve(kChunkBytes);
      const std::string_view part = bytes.substr(0, kChunkBytes - chunks_.back().size());
      chunks_.back().append(part);
      bytes.remove_prefix(part.size());
    }
  }

  // The oldest bytes. REQUIRES: !empty().
  std::string take_chunk() {
    std::string chunk = std::move(chunks_.front());
    chunks_.pop_front();
    bytes_ -= chunk.size();
    return chunk;
  }

 private:
  // With the zero behind it, a string of this size fills a size class of malloc.
  static constexpr size_t kChunkBytes = 64 * 1024 - 1;

  std::list<std::string> chunks_;
  size_t bytes_ = 0;
};

}  // namespace torc::resp
