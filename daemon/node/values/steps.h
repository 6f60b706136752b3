// What the steps of a command do to the values of their keys, as the commands of Redis do
// it. Pure.
#pragma once

#include <cstddef>
#include <initializer_list>
#include <string_view>

#include "daemon/node/base/proto/steps.pb.h"
#include "daemon/node/values/keyspace.h"

namespace torc::node {

// Adds a step with a command of the daemon's own, which needs no right. Its keys are stored ones.
// REQUIRES: the table has the command.
void add_call(pb::StepList& command, std::initializer_list<std::string_view> words);

bool only_reads(const pb::StepList& command);
// Whether its scripts and calls are too much for the thread of the Node, on collections of so
// many bytes. Of the others only a run tells.
bool takes_long(const pb::StepList& command, size_t value_bytes);
bool has_script(const pb::StepList& command);

// Runs all steps of the command in order. A step that ends in an error changes nothing, unless it
// is a script, and the others still count. But if Redis cannot give that error (aborts.h), or
// beyond kAllWorkMax, all steps end in it, and nothing is changed or published. The values in the
// outcome have at most kOutcomeBytesMax together, or kListingBytesMax.
pb::StepListOutcome apply(const pb::StepList& command, Keyspace& keyspace);

}  // namespace torc::node
