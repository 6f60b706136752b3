// MonitorFeed: where sessions put their commands while a client of the cluster runs MONITOR. All
// sessions share it, from any thread. The shell implements it, since that takes a clock and a lock.
#pragma once

#include <atomic>
#include <string>
#include <string_view>

#include "daemon/resp/parser.h"

namespace torc::resp {

class MonitorFeed {
 public:
  virtual ~MonitorFeed() = default;

  bool is_watched() const { return is_watched_; }
  // Puts the time before it.
  virtual void add(std::string_view line) = 0;

 protected:
  std::atomic<bool> is_watched_ = false;
};

// As in Redis, without the time: [0 127.0.0.1:50000] "SET" "k" "v". Printable ASCII; what would
// make it longer than about 64 KiB is only counted.
std::string monitor_line(int database, std::string_view remote, const Arguments& arguments);

}  // namespace torc::resp
