// Turns: large pieces of work wait for each other, because all at once none might be done in time.
// There is one line for each class of sizes, so a piece waits only for those of about its own size.
#pragma once

#include <algorithm>
#include <array>
#include <cassert>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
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

// Round robin for a line that is sorted by round: each connection has one piece in a round, so a
// burst of one delays others by one piece only. The pieces of a connection keep their order.
class Rounds {
 public:
  uint64_t next_of(uint32_t connection) const {
    const auto last = last_.find(connection);
    return std::max(present_, last == last_.end() ? 0 : last->second) + 1;
  }
  // The round of a new piece.
  uint64_t enter(uint32_t connection) { return last_[connection] = next_of(connection); }
  // For each piece, with or without its turn.
  void leave(uint32_t connection, uint64_t round) {
    const auto last = last_.find(connection);
    if (last != last_.end() && last->second == round) last_.erase(last);
  }
  // A piece of this round has its turn.
  void reach(uint64_t round) { present_ = std::max(present_, round); }

 private:
  uint64_t present_ = 0;
  std::map<uint32_t, uint64_t> last_;  // of the connections that wait
};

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

  // In which round a piece of this connection would have its turn.
  uint64_t round_for(size_t bytes, uint32_t connection) const {
    return line_of(bytes).rounds.next_of(connection);
  }
  // REQUIRES: not is_free(bytes).
  void wait(size_t bytes, Waiter waiter, uint32_t connection = 0) {
    Line& line = line_of(bytes);
    const uint64_t round = line.rounds.enter(connection);
    line.waiting.insert(std::ranges::upper_bound(line.waiting, round, {}, &Piece::round),
                        {bytes, std::move(waiter), connection, round});
  }
  void leave(size_t bytes, const Waiter& waiter) {
    Line& line = line_of(bytes);
    const auto piece = std::ranges::find(line.waiting, waiter, &Piece::waiter);
    line.rounds.leave(piece->connection, piece->round);
    line.waiting.erase(piece);
  }
  // Another connection waits for this piece too. It moves up, if that one has an earlier round.
  void share(size_t bytes, const Waiter& waiter, uint32_t connection) {
    const Line& line = line_of(bytes);
    const auto piece = std::ranges::find(line.waiting, waiter, &Piece::waiter);
    if (piece->round <= round_for(bytes, connection)) return;
    leave(bytes, waiter);
    wait(bytes, waiter, connection);
  }
  // Takes the first of the line for this size, whether there is room for it or not.
  std::optional<Waiter> take_first(size_t bytes) {
    Line& line = line_of(bytes);
    if (line.waiting.empty()) return std::nullopt;
    Piece first = std::move(line.waiting.front());
    line.waiting.pop_front();
    line.rounds.leave(first.connection, first.round);
    line.rounds.reach(first.round);
    return std::move(first.waiter);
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
    uint32_t connection;
    uint64_t round;
  };
  struct Line {
    size_t running_bytes = 0;
    Rounds rounds{};
    std::deque<Piece> waiting{};  // by round
  };
  Line& line_of(size_t bytes) { return lines_[size_class(bytes)]; }
  const Line& line_of(size_t bytes) const { return lines_[size_class(bytes)]; }

  std::array<Line, kSizeClasses> lines_{};
};

}  // namespace torc::node
