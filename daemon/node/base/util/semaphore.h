// Semaphore: shares out a number of bytes, as Permits that give them back when they end. Those that
// do not fit wait, and connections take turns. A connection gets half of the bytes at most, so one
// that stalls does not stop the others. One item can always run, however large it is. Used from one
// thread; it must outlive its permits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>

namespace torc::node {

class Semaphore;

// Bytes of a Semaphore, or a place in its line, or both while it waits to grow. Move-only.
class Permit {
 public:
  size_t bytes() const { return claim_ ? claim_->bytes : 0; }
  bool is_waiting() const { return claim_ && claim_->wanted != 0; }
  // Others wait for bytes of its semaphore, and not just for their own half.
  bool is_contended() const;
  // At once, also beyond the limit: for what is in memory already. REQUIRES: it has bytes, and does
  // not wait.
  void resize(size_t bytes);

 private:
  friend class Semaphore;
  using Place = std::pair<uint64_t, uint64_t>;  // the round, and the order within it

  struct Claim {
    explicit Claim(Semaphore& of) : semaphore(of) {}
    Claim(const Claim&) = delete;
    Claim& operator=(const Claim&) = delete;
    ~Claim();

    Semaphore& semaphore;
    size_t bytes = 0;
    size_t wanted = 0;   // in all; 0: it does not wait
    size_t counted = 0;  // in the Share of its connection
    bool is_parked = false;
    uint32_t connection = 0;
    Place place{};
    std::function<void()> on_grant{};
  };
  std::unique_ptr<Claim> claim_;
};

class Semaphore {
 public:
  explicit Semaphore(size_t limit) : limit_(limit) {}
  Semaphore(const Semaphore&) = delete;
  Semaphore& operator=(const Semaphore&) = delete;

  // Has `permit` cover so many bytes. False: it waits, and grant() calls `on_grant` when it has
  // them. One that grows goes first, so those that hold a part never wait for each other.
  // One of another semaphore ends first. REQUIRES: `permit` does not wait.
  bool acquire(Permit& permit, size_t bytes, uint32_t connection, std::function<void()> on_grant);
  // Whether a new permit of this size would not wait.
  bool has_room(size_t bytes, uint32_t connection) const {
    return line_.empty() && fits(0, bytes) && is_within_share(bytes, connection);
  }
  // Serves those that fit by now; false if there were none. The end of a permit calls nobody, so
  // the owner calls this when it is ready for them.
  bool grant() { return !line_.empty() && serve_line(); }

  size_t limit() const { return limit_; }
  size_t held() const { return held_; }
  bool has_waiters() const { return !line_.empty(); }

 private:
  friend class Permit;
  using Claim = Permit::Claim;
  using Line = std::map<Permit::Place, Claim*>;

  // Of one connection.
  struct Share {
    size_t bytes = 0;  // that it holds, or wants in the line
    uint64_t last_round = 0;
    Line parked;  // beyond its half: not in the line yet
  };

  // Whether a holder of `own` bytes that is not in the line may have `wanted`.
  bool fits(size_t own, size_t wanted) const {
    return held_ - own + wanted <= limit_ || held_ == waiters_hold_ + own;
  }
  bool is_within_share(size_t bytes, uint32_t connection) const;
  bool serve_line();
  void enter_line(Claim& claim, Permit::Place place);
  void leave_line(Claim& claim);
  // After any change of the claim. Parked ones of its connection may enter the line.
  void recount(Claim& claim);

  const size_t limit_;
  size_t held_ = 0;
  size_t waiters_hold_ = 0;  // of held_
  Line line_;
  std::map<uint32_t, Share> shares_;  // of the connections with claims
  uint64_t round_ = 0;                // the latest that was served
  uint64_t arrivals_ = 0;
};

}  // namespace torc::node
