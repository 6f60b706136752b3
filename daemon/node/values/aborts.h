// The errors that Redis cannot give where torc does. No script or transaction is written for them,
// so each aborts all steps of its request (steps.h). Pure.
#pragma once

#include <string_view>

namespace torc::node {

constexpr const char* kReservedKey = "ERR keys that begin so are reserved for torc itself";
constexpr const char* kUnnamedKey = "ERR the command uses a key that it has not named";
constexpr const char* kOnlyMemoryUsage = "ERR torc has MEMORY USAGE only";
constexpr const char* kOverwritesCausalKey =
    "WRONGTYPE the key is causal: use TORC.GETV, TORC.SETV and TORC.DELV, or delete it first";

// Of the error of a command. Not of one that a script has raised, which can have any words.
bool aborts(std::string_view error);

// Whether Valkey lets scripts call this command. Ignores case. REQUIRES: torc's scripts lack it.
bool is_in_scripts_of_redis(std::string_view command);

}  // namespace torc::node
