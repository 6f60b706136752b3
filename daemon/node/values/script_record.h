// The scripts of a cluster, all in the value of one reserved key: a list, the oldest first, whose
// elements are a letter that says for how long the script is kept, and its text. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/values/keyspace.h"

namespace torc::node {

constexpr size_t kScriptBytesMax = 1 << 20;
constexpr size_t kAllScriptsBytesMax = 8 << 20;
// Of those that came by EVAL alone, the newest so many are kept: a program may make up a script for
// each call.
constexpr size_t kEvaluatedScriptsMax = 500;

// The step KEEP_SCRIPT.
pb::StepOutcome keep_script(const pb::AtomicStep& step, Key& key);
std::vector<std::string_view> scripts_in(std::string_view value);

// SHA-1, in 40 small letters and digits.
std::string sha_of(std::string_view text);

}  // namespace torc::node
