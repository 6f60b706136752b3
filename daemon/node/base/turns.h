// Turns: large pieces of work wait for each other, because all at once none might be done in time.
// There is one line for each class of sizes, so a piece waits only for those of about its own size.
#pragma once

#include <array>
#include <cassert>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "daemon/node/base/fair_queue.h"
#include "daemon/node/base/node_config.h"

namespace torc::node {

// Classes with larger sizes have larger numbers; 0 is for work that needs no turn.
constexpr size_t kSizeClasses = 4;
constexpr size_t size_class(size_t bytes) {
  constexpr size_t kHeadBytes = 1024;  // so that a value of just 1 MiB is not among the huge ones
  return bytes == 0 ? 0 : bytes <= (128 << 10) ? 1 : bytes <= (1 << 20) + kHeadBytes ? 2 : 3;
}
constexpr bool is_huge(size_t bytes) {
  return size_class(bytes) == kSizeClasses - 1;
}

// Whether a piece fits beside so many bytes of its class that run. One piece always does.
constexpr bool fits_beside(size_t running_bytes, size_t bytes) {
  constexpr std::array<size_t, kSizeClasses> kRunningBytesMax{0, 4 << 20, 8 << 20, 16 << 20};
  return running_bytes == 0 || running_bytes + bytes <= kRunningBytesMax[size_class(bytes)];
}

// `Waiter` stands for a piece while it is in a line. Work of 0 bytes needs no turn.
template <typename Waiter>
class Turns {
 public:
  // As size_class(), with one more line for small pieces: thousands of them can wait.
  static constexpr size_t line_for(size_t bytes) {
    return size_class(bytes) + (bytes > kSmallBytesMax ? 1 : 0);
  }

  bool has_room(size_t bytes) const { return fits_beside(line_of(bytes).running_bytes, bytes); }
  // Likewise, and it would overtake nobody.
  bool is_free(size_t bytes) const { return line_of(bytes).waiting.empty() && has_room(bytes); }

  void begin(size_t bytes) { line_of(bytes).running_bytes += bytes; }
  // With the bytes that it began with.
  void end(size_t bytes) {
    assert(bytes <= line_of(bytes).running_bytes);
    line_of(bytes).running_bytes -= bytes;
  }

  // As in FairQueue, in the line for this size.
  uint64_t round_for(size_t bytes, Client client) const {
    return line_of(bytes).waiting.round_for(client);
  }
  // Never 0. REQUIRES: not is_free(bytes).
  Place wait(size_t bytes, Waiter waiter, Client client) {
    line_of(bytes).waiting.push(++last_place_, {bytes, std::move(waiter)}, client);
    return last_place_;
  }
  void leave(size_t bytes, Place place) { line_of(bytes).waiting.remove(place); }
  void share(size_t bytes, Place place, Client client) {
    line_of(bytes).waiting.share(place, client);
  }
  // Calls `visit` with each that has waited for this connection. It must take none out of its line.
  void hang_up(uint32_t connection, const auto& visit) {
    for (Line& line : lines_) {
      for (const Place place : line.waiting.hang_up(connection))
        visit(line.waiting.at(place).waiter);
    }
  }
  // Takes the first of the line for this size, whether there is room for it or not.
  std::optional<Waiter> take_first(size_t bytes) {
    FairQueue<Piece>& waiting = line_of(bytes).waiting;
    return waiting.empty() ? std::nullopt : std::optional(waiting.pop().waiter);
  }
  // Takes one whose turn has come. It has not begun yet.
  std::optional<Waiter> take_next() {
    for (const Line& line : lines_) {
      if (line.waiting.empty()) continue;
      if (const size_t bytes = line.waiting.at(line.waiting.next()).bytes; has_room(bytes))
        return take_first(bytes);
    }
    return std::nullopt;
  }

  size_t waiting() const {
    size_t count = 0;
    for (const Line& line : lines_) count += line.waiting.size();
    return count;
  }

 private:
  struct Piece {
    size_t bytes;
    Waiter waiter;
  };
  struct Line {
    size_t running_bytes = 0;
    FairQueue<Piece> waiting{};
  };
  Line& line_of(size_t bytes) { return lines_[line_for(bytes)]; }
  const Line& line_of(size_t bytes) const { return lines_[line_for(bytes)]; }

  std::array<Line, kSizeClasses + 1> lines_{};
  Place last_place_ = 0;
};

}  // namespace torc::node
