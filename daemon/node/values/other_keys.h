// Keys that a command finds only while it runs, as a script or MOVE does. Pure.
#pragma once

#include <string>
#include <string_view>

#include "daemon/node/values/call.h"

namespace torc::node {

// Returns the error if the caller may not use the key. Else Keyspace::find() has it afterwards: if
// it was not read, as an absent one. The run is then void, but goes on to name further keys.
std::string reach_key(Database database, std::string_view name, const Caller& caller,
                      Keyspace& keyspace);

}  // namespace torc::node
