// LeasedCopy: keeps this daemon's copy of one reserved key up to date. A copy counts for kLease
// from when it was asked for, so a change need only wait that long to hold at every daemon. Driven
// by its inner requests.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"

namespace torc::node {

class LeasedCopy {
 public:
  static constexpr Duration kLease = std::chrono::seconds(1);
  // With the error, if there was one.
  using Then = std::function<void(const ErrorReply*)>;
  // Whether the last copy goes on counting while the key cannot be read.
  enum class InOutage : uint8_t { kCounts, kExpires };

  bool is_fresh() const { return runtime_.now.at < fresh_until_; }
  // By a read that begins after now.
  void refresh(Then then);

 protected:
  LeasedCopy(Runtime& runtime, std::string key, InOutage in_outage)
      : runtime_(runtime), key_(std::move(key)), in_outage_(in_outage) {}
  ~LeasedCopy() = default;

  // The key has changed. Empty if it is absent.
  virtual void take(std::string_view value) = 0;

  Runtime& runtime_;
  const std::string key_;
  storage::Version version_{};  // of the record that the copy is from; zero: unknown

 private:
  void read();

  const InOutage in_outage_;
  Instant fresh_until_{};
  bool is_reading_ = false;
  std::vector<Then> waiting_;  // for the next read
};

}  // namespace torc::node
