// Turns: large pieces of work wait for each other, because all at once none might be done in time.
// There is one line for each class of sizes, so a piece waits only for those of about its own size.
#pragma once

#include <algorithm>
#include <array>
#include <cassert>
#include <cstddef>
#include <deque>
#include <optional>
#include <utility>

namespace torc::node {

// Classes with larger sizes have larger numbers; 0 is for work that needs no turn.
constexpr size_t kSizeClasses = 4;
constexpr size_t size_class(size_t bytes) {
  return bytes == 0 ? 0 : bytes <= (128 << 10) ? 1 : bytes <= (1 << 20) ? 2 : 3;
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
  bool has_room(size_t bytes) const { return fits_beside(line_of(bytes).running_bytes, bytes); }
  // Likewise, and it would overtake nobody.
  bool is_free(size_t bytes) const { return line_of(bytes).waiting.empty() && has_room(bytes); }

  void begin(size_t bytes) { line_of(bytes).running_bytes += bytes; }
  // With the bytes that it began with.
  void end(size_t bytes) {
    assert(bytes <= line_of(bytes).running_bytes);
    line_of(bytes).running_bytes -= bytes;
  }

  // REQUIRES: not is_free(bytes).
  void wait(size_t bytes, Waiter waiter) {
    line_of(bytes).waiting.push_back({bytes, std::move(waiter)});
  }
  void leave(size_t bytes, const Waiter& waiter) {
    auto& waiting = line_of(bytes).waiting;
    waiting.erase(std::ranges::find(waiting, waiter, &Piece::waiter));
  }
  // Takes the first of the line for this size, whether there is room for it or not.
  std::optional<Waiter> take_first(size_t bytes) {
    auto& waiting = line_of(bytes).waiting;
    if (waiting.empty()) return std::nullopt;
    Waiter first = std::move(waiting.front().waiter);
    waiting.pop_front();
    return first;
  }
  // Takes one whose turn has come. It has not begun yet.
  std::optional<Waiter> take_next() {
    for (const Line& line : lines_) {
      if (line.waiting.empty()) continue;
      if (const size_t bytes = line.waiting.front().bytes; has_room(bytes))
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
    std::deque<Piece> waiting{};
  };
  Line& line_of(size_t bytes) { return lines_[size_class(bytes)]; }
  const Line& line_of(size_t bytes) const { return lines_[size_class(bytes)]; }

  std::array<Line, kSizeClasses> lines_{};
};

}  // namespace torc::node
