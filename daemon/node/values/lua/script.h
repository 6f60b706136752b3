// The step SCRIPT: runs a Lua script or function on its keys. As in Redis, what it has written
// before an error stays. At a limit (sandbox.h), or at another error that Redis cannot give
// (aborts.h), it ends at once with an outcome that aborts, and the caller has to undo its writes.
// Pure.
#pragma once

#include <array>
#include <expected>
#include <string>
#include <string_view>

#include "daemon/node/values/keyspace.h"

namespace torc::node {

constexpr const char* kNoScript = "NOSCRIPT No matching script.";

pb::StepOutcome run_script(const pb::Step& step, Keyspace& keyspace);

// Returns the error for the client, or an empty text if the script compiles.
std::string flaw_of_script(std::string_view script);

// Returns the library with the functions that it registers, or the error for the client. It adds to
// `work`.
std::expected<pb::Library, std::string> load_library(std::string_view code, uint64_t& work);

// All flags but the first concern states that a daemon is never in. Their order is stored, and must
// not change.
constexpr std::array<std::string_view, 5> kScriptFlags = {"no-writes", "allow-oom", "allow-stale",
                                                          "no-cluster", "allow-cross-slot-keys"};

}  // namespace torc::node
