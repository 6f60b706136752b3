// HandshakeBudget: the time that TLS handshakes of clients may take in one turn of a loop. Each
// costs a signature, and anybody can ask for one. Used only on that loop's thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace torc::shell {

class HandshakeBudget {
 public:
  static constexpr uint64_t kTurnNsMax = 5'000'000;

  // `waiting` counts, among others, those that were put off in the last turn.
  explicit HandshakeBudget(std::atomic<size_t>& waiting) : waiting_(waiting) {}

  // False: the client's bytes are to stay in its socket until a later turn.
  bool admit() {
    if (spent_ns_ < kTurnNsMax) return true;
    ++put_off_;
    return false;
  }
  void spend(uint64_t ns) { spent_ns_ += ns; }
  void end_turn() {
    if (put_off_ != counted_) waiting_ += put_off_ - std::exchange(counted_, put_off_);
    spent_ns_ = put_off_ = 0;
  }

 private:
  std::atomic<size_t>& waiting_;
  uint64_t spent_ns_ = 0;
  size_t put_off_ = 0;
  size_t counted_ = 0;  // in `waiting_`
};

}  // namespace torc::shell
