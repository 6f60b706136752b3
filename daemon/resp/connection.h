// Connection: the settings of one client connection: protocol, name, database, levels, user. They
// change only when a command arrives; replies to earlier commands keep the protocol they were
// requested in. Owned by a Session.
#pragma once

#include <cstddef>
#include <functional>
#include <string_view>
#include <vector>

#include "daemon/node/base/interface/request.h"
#include "daemon/resp/client_names.h"
#include "daemon/resp/session_env.h"
#include "daemon/resp/transaction.h"
#include "daemon/resp/user.h"
#include "daemon/resp/wire.h"

namespace torc::resp {

// Of AUTH with a password alone. Where there are no users it has any password, as in Redis.
constexpr std::string_view kDefaultUser = "default";

// What CLIENT LIST shows beside the settings.
struct Usage {
  SocketFacts socket;
  size_t input_bytes = 0;
  size_t input_capacity = 0;
  size_t output_bytes = 0;
  size_t output_capacity = 0;
  size_t waiting_answer_bytes = 0;  // behind commands that still run, and of messages
  size_t held_bytes = 0;
  size_t messages = 0;
  CommandNumber last_command = 0;
};

// CLIENT REPLY
enum class Replies : uint8_t { kOn, kOff, kSkipNext, kSkipThis };

struct Connection {
  SessionInfo info;
  std::function<Usage()> usage;
  Protocol protocol = Protocol::kResp2;
  ClientNames names;
  node::Level read_level;
  node::Level write_level;
  Transaction transaction;
  UserPtr user;  // null before AUTH, and where there are no users
  node::SubscriptionCounts subscriptions{};
  std::string_view client_verb{};  // of its last CLIENT command; a literal
  uint64_t random = 0;             // the state of node::next_random(); 0: not yet seeded
  node::Database database = 0;
  bool has_used_levels = false;       // by TORC.CONSISTENCY
  uint8_t fewest_copies = UINT8_MAX;  // that a level for writes has asked for, for WAIT
  Replies replies = Replies::kOn;
  Tracking tracking{};

  // As the queued commands will leave it.
  Tracking& next_tracking() { return transaction.tracking ? *transaction.tracking : tracking; }
  std::string stored_key(std::string_view name) const {
    return storage::stored_key(database, name);
  }
  // In RESP2 a reply could not be told from a message, so few commands are taken.
  bool is_listening() const {
    return subscriptions.of_pubsub() > 0 && protocol == Protocol::kResp2;
  }
  // It has to log in before anything else.
  bool is_stranger() const { return info.needs_user && user == nullptr; }
  std::string_view user_name() const { return user == nullptr ? kDefaultUser : user->name; }
};

}  // namespace torc::resp
