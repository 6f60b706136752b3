// The step SCRIPT: runs a Lua script on the keys that it has declared. As in Redis, what it wrote
// before an error stays. At a limit (sandbox.h) or another error that Redis cannot give (aborts.h)
// it ends at once, and its outcome aborts: the caller has to undo it. Pure.
#pragma once

#include <string>
#include <string_view>

#include "daemon/node/values/keyspace.h"

namespace torc::node {

constexpr const char* kNoScript = "NOSCRIPT No matching script.";

pb::StepOutcome run_script(const pb::AtomicStep& step, Keyspace& keyspace);

// The error for the client; empty if the script compiles.
std::string flaw_of_script(std::string_view script);

}  // namespace torc::node
