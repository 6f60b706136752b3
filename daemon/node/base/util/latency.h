// Latency: how long requests took, counted in buckets of which each ends about 1.5 times higher
// than the one before, from 50 us to 7 s. Plain value.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

namespace torc::node {

class Latency {
 public:
  // Upper ends, in microseconds.
  static constexpr std::array<uint64_t, 32> kEnds = {
      50,      70,      100,      150,       200,       300,       500,       700,
      1'000,   1'500,   2'000,    3'000,     5'000,     7'000,     10'000,    15'000,
      20'000,  30'000,  50'000,   70'000,    100'000,   150'000,   200'000,   300'000,
      500'000, 700'000, 1000'000, 1'500'000, 2'000'000, 3'000'000, 5'000'000, 7'000'000};

  // `count` requests took so long.
  void add(uint64_t us, uint64_t count) {
    counts_.at(static_cast<size_t>(std::ranges::lower_bound(kEnds, us) - kEnds.begin())) += count;
    sum_us_ += us * count;
  }

  void add(const Latency& other);

  // By bucket; the last one has no end.
  const std::array<uint64_t, kEnds.size() + 1>& counts() const { return counts_; }
  uint64_t sum_us() const { return sum_us_; }
  uint64_t count() const;
  // Of those that took longer. REQUIRES: `us` is one of kEnds.
  uint64_t count_above(uint64_t us) const;
  // "50=3,100=1,inf=2": the buckets that are not empty, by their upper ends in microseconds.
  std::string to_string() const;
  // What came since `earlier`, an older state of this.
  Latency since(const Latency& earlier) const;
  // The end of the bucket in which this share of the requests (0..1) was over; 0 without requests.
  uint64_t quantile_us(double share) const;

 private:
  std::array<uint64_t, kEnds.size() + 1> counts_{};
  uint64_t sum_us_ = 0;
};

}  // namespace torc::node
