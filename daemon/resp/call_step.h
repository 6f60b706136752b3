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
pb::Step& add_call_step(pb::StepList& command, const node::Caller& caller, std::string words,
                        bool is_read_only);

// In place of a read whose value only the Node can work on: with the words of its command.
node::StepsRequest step_for_read(const node::RecordRequest& get, node::Caller caller,
                                 std::string words);
// The same for GET or for one key of MGET, and then PEXPIRETIME if it is `with_expiry`.
node::StepsRequest steps_for_get(const node::RecordRequest& get, node::Protocol protocol,
                                 bool with_expiry);

}  // namespace torc::resp
