// Which scripts a cluster keeps (storage/stored_scripts.h), and their digests. Pure.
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

// The step KEEP_SCRIPT.
pb::StepOutcome keep_script(const pb::AtomicStep& step, Key& key);

// SHA-1, in 40 small letters and digits.
std::string sha_of(std::string_view text);

}  // namespace torc::node
