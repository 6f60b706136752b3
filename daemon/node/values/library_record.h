// The libraries of functions that a cluster keeps: how FUNCTION changes them, and what it tells of
// them. Pure.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "daemon/node/values/keyspace.h"

namespace torc::node {

// Returns the change that FUNCTION LOAD, RESTORE, DELETE or FLUSH asks for, or the error for its
// client. It runs Lua, and can take seconds.
std::expected<pb::LibraryChange, std::string> library_change_of(const ScriptRequest& request,
                                                                uint64_t& work);

// Applies a serialized pb::LibraryChange to the key. The value of the outcome is the client's
// reply.
pb::StepOutcome change_libraries(const std::string& serialized, Key& key);

// Returns the reply to FUNCTION LIST, DUMP or STATS.
std::string report_libraries(const pb::Libraries& libraries, const ScriptRequest& request);

}  // namespace torc::node
