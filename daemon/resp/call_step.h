// The steps by which the Node runs a client's command or script. Pure, but for the connection's
// random numbers.
#pragma once

#include <cstdint>
#include <string>

#include "daemon/node/values/call.h"

namespace torc::resp {

struct Connection;

uint64_t next_seed(Connection& connection);
// With the next seed.
node::Caller caller_of(Connection& connection);

// Adds a step that has these packed words. The inverse of node::Caller::of().
pb::AtomicStep& add_call_step(pb::AtomicCommand& command, const node::Caller& caller,
                              std::string words, bool is_read_only);

}  // namespace torc::resp
