// ChangeFeed: the names of the keys that were written at one Redis or in a cluster of daemons, by
// CLIENT TRACKING BCAST. It names each key that has changed since it was opened, but not the
// database, or else says that any key may have. Of consumer groups and the last ids of streams it
// only knows that some may have changed, and of other changes only the command: it counts the calls
// of all commands of a Redis. One thread.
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
#include "daemon/ctl/transfer/key_reader.h"
#include "daemon/ctl/transfer/redis_commands.h"

namespace torc::ctl {

class ChangeFeed {
 public:
  // It listens on a connection of its own. `server` must outlive it.
  static std::expected<ChangeFeed, std::string> open(Client& server, Server kind);

  // Takes what has arrived. A Redis closes the connection of a listener that lets too much wait.
  Outcome poll();
  // Waits until it knows of all writes that the server has announced before the call. A Redis
  // announces a write as it answers it.
  Outcome catch_up();
  // Waits until it knows of all writes that were answered before the call.
  Outcome catch_up_fully();

  // As if the key had changed.
  void add(std::string_view key);
  // The oldest ones. Each is named again when it changes again.
  Words take(size_t count_max);
  size_t size() const { return order_.size(); }
  // Why any key may have changed; empty if it knows which.
  const std::string& loss() const { return loss_; }
  // Whether groups or last ids may have changed between the last call and the last catch_up().
  bool take_group_changes() { return std::exchange(may_change_groups_, kind_ == Server::kTorc); }
  // Those that were called until the last catch_up(), and may have changed any key.
  const std::set<std::string>& unknown_commands() const { return unknown_commands_; }
  Client& server() const { return *server_; }

 private:
  ChangeFeed(Client& server, Server kind, Client listener)
      : server_(&server), kind_(kind), listener_(std::move(listener)) {}
  // False if no message has come within `wait`.
  std::expected<bool, std::string> receive(std::chrono::milliseconds wait);
  void note_calls(CommandCalls calls);

  Client* server_;
  Server kind_;
  Client listener_;
  bool awaits_pong_ = false;
  std::unordered_set<std::string> keys_;
  std::deque<const std::string*> order_;
  size_t bytes_ = 0;  // of both
  RedisCommands commands_;
  CommandCalls calls_;
  bool may_change_groups_ = kind_ == Server::kTorc;
  std::set<std::string> unknown_commands_;
  std::string loss_;
};

}  // namespace torc::ctl
