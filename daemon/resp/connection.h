// Connection: the settings of one client connection: protocol, name, levels, user. They
// change only when a command arrives; replies to earlier commands keep the protocol they were
// requested in. Owned by a Session.
#pragma once

#include <cstddef>
#include <functional>

#include "daemon/node/base/request.h"
#include "daemon/resp/client_names.h"
#include "daemon/resp/reply.h"
#include "daemon/resp/session.h"
#include "daemon/resp/transaction.h"
#include "daemon/resp/user.h"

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

  // It has to log in before anything else.
  bool is_stranger() const { return info.needs_user && user == nullptr; }
};

}  // namespace torc::resp
