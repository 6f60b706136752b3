#include "daemon/shell/clients/shared_slow_log.h"

#include <uv.h>

#include <algorithm>
#include <ctime>
#include <functional>
#include <utility>

namespace torc::shell {

uint64_t SharedSlowLog::now_us() const {
  return uv_hrtime() / 1000;
}

void SharedSlowLog::configure(const resp::SlowLogSettings& settings) {
  const std::lock_guard lock(mutex_);
  threshold_ = settings.threshold;
  max_len_ = settings.max_len;
  if (commands_.size() > settings.max_len) commands_.resize(settings.max_len);
}

void SharedSlowLog::add(resp::SlowCommand command) {
  const std::lock_guard lock(mutex_);
  command.id = next_id_++;
  command.unix_seconds = std::time(nullptr);
  commands_.push_front(std::move(command));
  if (commands_.size() > max_len_) commands_.pop_back();
}

std::vector<resp::SlowCommand> SharedSlowLog::newest(size_t count) const {
  const std::lock_guard lock(mutex_);
  const auto taken = static_cast<std::ptrdiff_t>(std::min(count, commands_.size()));
  return {commands_.begin(), commands_.begin() + taken};
}

std::vector<resp::SlowCommand> SharedSlowLog::largest(size_t count) const {
  const std::lock_guard lock(mutex_);
  std::vector<resp::SlowCommand> found(std::min(count, commands_.size()));
  std::ranges::partial_sort_copy(commands_, found, std::greater(), &resp::SlowCommand::amount,
                                 &resp::SlowCommand::amount);
  return found;
}

size_t SharedSlowLog::size() const {
  const std::lock_guard lock(mutex_);
  return commands_.size();
}

void SharedSlowLog::clear() {
  const std::lock_guard lock(mutex_);
  commands_.clear();
}

}  // namespace torc::shell
