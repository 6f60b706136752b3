// The libraries of functions that a cluster keeps: how FUNCTION changes them, and what it tells of
// them. Pure.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "daemon/node/values/keyspace.h"

namespace torc::node {

// What a request of FUNCTION LOAD, RESTORE, DELETE or FLUSH asks for, or the error for its client.
// It runs Lua, and can take seconds.
std::expected<pb::LibraryChange, std::string> library_change_of(const ScriptRequest& request);

// The step CHANGE_LIBRARIES. The value of its outcome is kOnlyAdded, or empty.
pb::StepOutcome change_libraries(const pb::AtomicStep& step, Key& key);
constexpr std::string_view kOnlyAdded = "only added";

// The reply to FUNCTION LIST, DUMP or STATS.
std::string report_libraries(const pb::Libraries& libraries, const ScriptRequest& request);

}  // namespace torc::node
