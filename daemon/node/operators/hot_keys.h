// HotKeys: the keys that clients have asked this daemon for most in the last second. It counts a
// sample of the requests with the few counters of Misra and Gries (1982), so a rate is an estimate,
// and a key with less than a thirtieth of the requests may be missed. A plain value of the Node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "daemon/node/base/interface/request.h"
#include "membership/instant.h"

namespace torc::node {

class HotKeys {
 public:
  static constexpr size_t kShownMax = 10;

  // So many commands have used the key.
  void note(const std::string& key, uint32_t commands, Instant now) {
    if (--until_sample_ == 0 || now >= ends_at_) sample(key, commands, now);
  }
  HotKeysReply reply_to(const HotKeysRequest& request, Instant now);

 private:
  static constexpr size_t kCounters = 32;
  // After so many samples in a second the gap between two doubles.
  static constexpr uint32_t kSamplesPerGap = 512;

  struct Counter {
    std::string key;
    uint64_t count = 0;
    uint32_t samples = 0;
  };

  void sample(const std::string& key, uint32_t commands, Instant now);
  void end_second(Instant now);

  std::vector<Counter> counters_;
  std::vector<Counter> last_;  // of the second before
  Instant ends_at_{};
  uint32_t samples_ = 0;
  uint32_t until_sample_ = 1;
  uint64_t dice_ = 0;
};

}  // namespace torc::node
