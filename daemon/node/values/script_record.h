// Which scripts a cluster keeps (storage/types/stored_scripts.h), and their digests. Pure.
#pragma once

#include <string>
#include <string_view>

#include "daemon/node/values/keyspace.h"

namespace torc::node {

constexpr size_t kScriptBytesMax = 1 << 20;
constexpr size_t kAllScriptsBytesMax = 8 << 20;
// Of the scripts that came only by EVAL, the newest so many are kept, since a program may make up a
// new script for each call.
constexpr size_t kEvaluatedScriptsMax = 500;
// All libraries together may have so many functions. The limits on the bytes of scripts apply to
// libraries too.
constexpr size_t kFunctionsMax = 10'000;
constexpr const char* kTooManyFunctions =
    "TOOBIG there can be 10000 functions, and a library's names and descriptions can have 1 MiB";

// Runs a step of the kind KEEP_SCRIPT.
pb::StepOutcome keep_script(const pb::Step& step, Key& key);

// Returns the SHA-1 digest as 40 lower-case hexadecimal digits.
std::string sha_of(std::string_view text);

}  // namespace torc::node
