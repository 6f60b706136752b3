// User: who a connection speaks for, with the rights and the keys that the operator gave it. A
// plain value that many sessions share; a change of the rights is another User, and so is the same
// name with its second password.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "daemon/node/base/interface/request.h"
#include "daemon/node/base/util/glob.h"

namespace torc::resp {

struct User {
  std::string name;
  std::string password;  // the hash of the one that it has logged in with; not looked at here
  bool may_read = false;
  bool may_write = false;
  bool may_flush = false;
  bool is_admin = false;         // may change the cluster
  std::vector<node::Glob> keys;  // a key must match one of them

  bool may_use_all() const { return std::ranges::count(keys, node::Glob("*")) > 0; }
  // Channels go by the patterns of the keys. That of the members tells no more than TORC.STATUS.
  bool may_use(std::string_view channel) const {
    uint64_t steps = 0;
    return channel == node::kMembersChannel || node::any_matches(keys, channel, steps);
  }
  // Every user has to find a daemon. A keyspace notification goes by its key.
  bool may_receive(const pb::Publication& message) const {
    if (message.is_for_monitors()) return is_admin && may_read && may_use_all();
    if (uint64_t steps = 0; message.has_key())
      return may_read && node::any_matches(keys, message.key(), steps);
    const std::string_view channel = message.channel();
    return node::is_sentinel_channel(channel) || (may_read && may_use(channel));
  }
  // Patterns are compared as they are written.
  bool has_rights_of(const User& other) const {
    const auto is_kept = [&](const node::Glob& glob) { return std::ranges::count(keys, glob) > 0; };
    return may_read >= other.may_read && may_write >= other.may_write &&
           may_flush >= other.may_flush && is_admin >= other.is_admin &&
           std::ranges::all_of(other.keys, is_kept);
  }
  bool operator==(const User&) const = default;
};
using UserPtr = std::shared_ptr<const User>;

// Returns the patterns of the keys and channels that this user may see, or null for all.
inline node::VisibleKeys keys_of(const UserPtr& user) {
  return user && !user->may_use_all() ? node::VisibleKeys(user, &user->keys) : nullptr;
}

}  // namespace torc::resp
