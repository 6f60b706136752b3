// FlowRate: how many bytes a second have passed lately, for people to read. The figure is of the
// last whole window, or of the time since when nothing has ended one. Pure; one per flow.
#pragma once

#include <cstdint>

#include "membership/instant.h"

namespace torc::node {

class FlowRate {
 public:
  static constexpr Duration kWindow = std::chrono::seconds(1);
  // A window that nothing has ended for so long tells no rate, and so no time that is left.
  static constexpr Duration kStalled = std::chrono::seconds(5);

  // The first call begins the first window.
  void add(uint64_t bytes, Instant now) {
    if (begun_ != Instant{}) bytes_ += bytes;
    if (now - begun_ < kWindow) return;
    last_ = mean(now);
    begun_ = now;
    bytes_ = 0;
  }
  uint64_t per_second(Instant now) const {
    if (now - begun_ > kStalled) return 0;
    return now - begun_ < kWindow ? last_ : mean(now);
  }

 private:
  uint64_t mean(Instant now) const {
    return static_cast<uint64_t>(static_cast<double>(bytes_) * 1e6 /
                                 static_cast<double>((now - begun_).count()));
  }

  Instant begun_{};
  uint64_t bytes_ = 0;  // since then
  uint64_t last_ = 0;
};

}  // namespace torc::node
