// ChangeFeed: the names of the keys that were written at one Redis, by CLIENT TRACKING BCAST. It
// names each key that has changed or expired since it was opened, but not the database, or else
// says that any key may have. Of consumer groups and the last ids of streams it only knows that
// some may have changed, and of other changes only the command: it counts the calls of all
// commands. One thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <expected>
#include <set>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>

#include "daemon/ctl/client.h"
#include "daemon/ctl/transfer/key_piece.h"
#include "daemon/ctl/transfer/redis_commands.h"

namespace torc::ctl {

class ChangeFeed {
 public:
  using Clock = std::chrono::steady_clock;

  // It listens on a connection of its own. `server` must outlive it.
  static std::expected<ChangeFeed, std::string> open(Client& server);

  // Takes what has arrived. A Redis closes the connection of a listener that lets too much wait.
  Outcome poll();
  // Waits until it knows of all writes that were answered before the call.
  Outcome catch_up();

  // As if the key had changed.
  void add(std::string_view key);
  // The oldest ones. Each is named again when it changes again.
  Words take(size_t count_max);
  size_t size() const { return order_.size(); }
  // For how long the oldest has been waiting.
  Clock::duration age() const;
  // Why any key may have changed; empty if it knows which.
  const std::string& loss() const { return loss_; }
  // Whether groups or last ids may have changed between the last call and the last catch_up().
  bool take_group_changes() { return std::exchange(may_change_groups_, false); }
  // Those that were called until the last catch_up(), and may have changed any key.
  const std::set<std::string>& unknown_commands() const { return unknown_commands_; }
  Client& server() const { return *server_; }

 private:
  struct Change {
    const std::string* key;  // in `keys_`
    Clock::time_point seen_at;
  };

  ChangeFeed(Client& server, Client listener, RedisCommands commands, CommandCalls calls)
      : server_(&server),
        listener_(std::move(listener)),
        commands_(std::move(commands)),
        calls_(std::move(calls)) {}
  // False if no message has come within `wait`.
  std::expected<bool, std::string> receive(std::chrono::milliseconds wait);
  void note_calls(CommandCalls calls);

  Client* server_;
  Client listener_;
  bool awaits_pong_ = false;
  std::unordered_set<std::string> keys_;
  std::deque<Change> order_;
  size_t bytes_ = 0;  // of both
  RedisCommands commands_;
  CommandCalls calls_;
  bool may_change_groups_ = false;
  std::set<std::string> unknown_commands_;
  std::string loss_;
};

}  // namespace torc::ctl
