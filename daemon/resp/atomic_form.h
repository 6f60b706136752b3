// The atomic form of what a command does to one key: a step of an AtomicRequest that does the same.
// Transactions consist of such steps, and the level `linear` runs each read and write as one. Pure.
#pragma once

#include <optional>

#include "daemon/node/base/request.h"
#include "daemon/resp/pipeline.h"

namespace torc::resp {

// Without a result there is none: the request is of another kind, or counts as made earlier.
std::optional<node::AtomicRequest> atomic_form(node::Request request);
node::AtomicRequest atomic_form(Pipeline::ReadThenWrite command, Rendering rendering);

// In its atomic form if its level is `linear`, else as it is.
node::Request as_its_level_wants(node::Request request);

}  // namespace torc::resp
