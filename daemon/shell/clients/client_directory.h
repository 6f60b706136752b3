// ClientDirectory: the connections of this daemon and their users, for CLIENT TRACKING REDIRECT.
// For all threads.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>

namespace torc::shell {

class ClientDirectory {
 public:
  void set(uint32_t id, std::string_view user) {
    const std::lock_guard lock(mutex_);
    users_[id] = user;
  }
  void erase(uint32_t id) {
    const std::lock_guard lock(mutex_);
    users_.erase(id);
  }
  bool has(uint32_t id, std::string_view user) const {
    const std::lock_guard lock(mutex_);
    const auto found = users_.find(id);
    return found != users_.end() && found->second == user;
  }

 private:
  mutable std::mutex mutex_;
  std::map<uint32_t, std::string> users_;
};

}  // namespace torc::shell
