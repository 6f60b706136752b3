// The errors that torc gives where Redis gives none. Scripts and transactions are not written to
// expect them, so each of these errors aborts all steps of its request (steps.h). Pure.
#pragma once

#include <string_view>

namespace torc::node {

constexpr const char* kReservedKey = "ERR keys that begin so are reserved for torc itself";
constexpr const char* kUnnamedKey = "ERR the command uses a key that it has not named";
constexpr const char* kOnlyMemoryUsage = "ERR torc has MEMORY USAGE only";
constexpr const char* kOverwritesCausalKey =
    "WRONGTYPE the key is causal: use TORC.GETV, TORC.SETV and TORC.DELV, or delete it first";

// Returns true if this error of a command aborts its request. It is not meant for an error that a
// script has raised, which can have any text.
bool aborts(std::string_view error);

// Returns true if Valkey lets scripts call this command, whose case is ignored. REQUIRES: torc's
// scripts cannot call it.
bool is_in_scripts_of_redis(std::string_view command);

}  // namespace torc::node
