// SCRIPT and FUNCTION as steps of a transaction, on the reserved key that holds the scripts or the
// libraries. So they happen with its other commands, or not at all. Pure.
#pragma once

#include <map>
#include <string>

#include "daemon/node/values/keyspace.h"

namespace torc::node {

// The reserved key that it is about.
std::string key_of(const ScriptRequest& request);
// With one step SCRIPT_REQUEST.
StepsRequest as_step(ScriptRequest request);
bool flushes_scripts(const pb::Step& step);

pb::StepOutcome run_script_request(const pb::Step& step, Key& key, Keyspace& keyspace);
// An FCALL behind a change of the libraries, which finds its code in their key.
pb::StepOutcome run_function_in(const pb::Step& step, const Key& key, Keyspace& keyspace);

// The reply to SCRIPT, after its change if it is one. `scripts` are by digest.
std::string script_reply(const std::map<std::string, std::string>& scripts,
                         const ScriptRequest& request);

}  // namespace torc::node
