// The step SCRIPT: runs a Lua script or function on the keys that it has declared. As in Redis,
// what it wrote before an error stays. At a limit (sandbox.h) or another error that Redis cannot
// give (aborts.h) it ends at once, and its outcome aborts: the caller has to undo it. Pure.
#pragma once

#include <array>
#include <expected>
#include <string>
#include <string_view>

#include "daemon/node/values/keyspace.h"

namespace torc::node {

constexpr const char* kNoScript = "NOSCRIPT No matching script.";

pb::StepOutcome run_script(const pb::Step& step, Keyspace& keyspace);

// The error for the client; empty if the script compiles.
std::string flaw_of_script(std::string_view script);

// Finds out which functions it has, and adds to `work`. Else the error for the client.
std::expected<pb::Library, std::string> load_library(std::string_view code, uint64_t& work);

// The others than the first are about states that a daemon is never in. Their order is stored.
constexpr std::array<std::string_view, 5> kScriptFlags = {"no-writes", "allow-oom", "allow-stale",
                                                          "no-cluster", "allow-cross-slot-keys"};

}  // namespace torc::node
