// SCRIPT and FUNCTION as steps of a transaction, on the reserved key that stores the scripts or the
// libraries. So they take effect together with its other commands, or not at all. Pure.
#pragma once

#include <map>
#include <string>

#include "daemon/node/values/keyspace.h"

namespace torc::node {

// Returns the reserved key that the request reads or changes.
std::string key_of(const ScriptRequest& request);
// Returns a request with one step of the kind SCRIPT_REQUEST.
StepsRequest as_step(ScriptRequest request);
bool flushes_scripts(const pb::Step& step);

pb::StepOutcome run_script_request(const pb::Step& step, Key& key, Keyspace& keyspace);
// Runs an FCALL that follows a change of the libraries, and therefore takes its code from their
// key.
pb::StepOutcome run_function_in(const pb::Step& step, const Key& key, Keyspace& keyspace);

// Returns the reply to SCRIPT. `scripts` are keyed by digest, and already include the request's
// change.
std::string script_reply(const std::map<std::string, std::string>& scripts,
                         const ScriptRequest& request);

}  // namespace torc::node
