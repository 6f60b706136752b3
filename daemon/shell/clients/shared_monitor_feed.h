// SharedMonitorFeed: the resp::MonitorFeed of a daemon. It holds the lines until the loop takes
// them; beyond its limit it only counts them, so no client waits for a monitor. Lines are added on
// any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>

#include "daemon/resp/monitor_feed.h"

namespace torc::shell {

class SharedMonitorFeed final : public resp::MonitorFeed {
 public:
  static constexpr size_t kBytesMax = 4 << 20;

  void add(std::string_view line) override;
  void set_watched(bool is_watched);
  // The lines since the last call, as simple strings of RESP, without the end of the last.
  std::string take();

  std::function<void()> wake;  // is called when there are lines again

 private:
  void append(std::string_view line);

  std::mutex mutex_;  // of what follows
  std::string lines_;
  uint64_t dropped_ = 0;
};

}  // namespace torc::shell
