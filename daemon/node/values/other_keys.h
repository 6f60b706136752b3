// Keys that a command finds only while it runs, as a script or MOVE does. Pure.
#pragma once

#include <string>
#include <string_view>

#include "daemon/node/values/call.h"

namespace torc::node {

// Makes a key available to Keyspace::find(), or returns the error if the caller may not use it. A
// key that was not read is guessed, or taken as absent. The run is then void, but it goes on, to
// name further keys.
std::string reach_key(Database database, std::string_view name, const Caller& caller,
                      Keyspace& keyspace);

}  // namespace torc::node
