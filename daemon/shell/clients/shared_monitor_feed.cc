#include "daemon/shell/clients/shared_monitor_feed.h"

#include <chrono>
#include <format>
#include <iterator>
#include <utility>

namespace torc::shell {

void SharedMonitorFeed::add(std::string_view line) {
  const std::lock_guard lock(mutex_);
  if (lines_.empty()) wake();
  if (lines_.size() < kBytesMax) return append(line);
  ++dropped_;
}

void SharedMonitorFeed::append(std::string_view line) {
  const int64_t us = std::chrono::duration_cast<std::chrono::microseconds>(
                         std::chrono::system_clock::now().time_since_epoch())
                         .count();
  std::format_to(std::back_inserter(lines_), "{}+{}.{:06} ", lines_.empty() ? "" : "\r\n",
                 us / 1'000'000, us % 1'000'000);
  lines_ += line;
}

void SharedMonitorFeed::set_watched(bool is_watched) {
  if (is_watched == is_watched_) return;
  take();
  is_watched_ = is_watched;
}

std::string SharedMonitorFeed::take() {
  const std::lock_guard lock(mutex_);
  // In the form of a command, since libraries parse each line.
  if (dropped_ > 0)
    append(std::format("[0 0.0.0.0:0] \"... ({} more commands)\"", std::exchange(dropped_, 0)));
  return std::exchange(lines_, {});
}

}  // namespace torc::shell
