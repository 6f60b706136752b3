// Connection: the settings of one client connection: protocol, name, levels, user. They
// change only when a command arrives; replies to earlier commands keep the protocol they were
// requested in. Owned by a Session.
#pragma once

#include <cstddef>
#include <functional>
#include <vector>

#include "daemon/node/base/request.h"
#include "daemon/resp/client_names.h"
#include "daemon/resp/session.h"
#include "daemon/resp/transaction.h"
#include "daemon/resp/user.h"
#include "daemon/resp/wire.h"

namespace torc::resp {

// What CLIENT INFO shows beside the settings.
struct Usage {
  SocketFacts socket;
  size_t input_bytes = 0;
  size_t input_capacity = 0;
  size_t output_bytes = 0;
  size_t output_capacity = 0;
  size_t waiting_answer_bytes = 0;  // behind commands that still run
  size_t held_bytes = 0;
};

struct Connection {
  SessionInfo info;
  std::function<Usage()> usage;
  Protocol protocol = Protocol::kResp2;
  ClientNames names;
  node::Level read_level;
  node::Level write_level;
  Transaction transaction;
  UserPtr user;  // null before AUTH, and where there are no users
  size_t subscriptions = 0;
  uint64_t random = 0;            // the state of node::next_random(); 0: not yet seeded
  std::vector<size_t> scripts{};  // hashes of the last ones that it has sent

  // In RESP2 a reply could not be told from a message, so few commands are taken.
  bool is_listening() const { return subscriptions > 0 && protocol == Protocol::kResp2; }
  // It has to log in before anything else.
  bool is_stranger() const { return info.needs_user && user == nullptr; }
};

}  // namespace torc::resp
