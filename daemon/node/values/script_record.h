// Which scripts a cluster keeps (storage/types/stored_scripts.h), and their digests. Pure.
#pragma once

#include <string>
#include <string_view>

#include "daemon/node/values/keyspace.h"

namespace torc::node {

constexpr size_t kScriptBytesMax = 1 << 20;
constexpr size_t kAllScriptsBytesMax = 8 << 20;
// Of those that came by EVAL alone, the newest so many are kept: a program may make up a script for
// each call.
constexpr size_t kEvaluatedScriptsMax = 500;
// Of all libraries. These have the limits of scripts on bytes, too.
constexpr size_t kFunctionsMax = 10'000;
constexpr const char* kTooManyFunctions =
    "TOOBIG there can be 10000 functions, and a library's names and descriptions can have 1 MiB";

// The step KEEP_SCRIPT.
pb::StepOutcome keep_script(const pb::Step& step, Key& key);

// SHA-1, in 40 small letters and digits.
std::string sha_of(std::string_view text);

}  // namespace torc::node
