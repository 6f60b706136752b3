// Which commands are logged with their user and address: those that change the cluster, the daemon
// or all data. Pure; used by Session.
#pragma once

#include <optional>
#include <string>

#include "daemon/node/base/request.h"
#include "daemon/resp/wire.h"

namespace torc::resp {

// The words of the command as one printable line, if its request is such a change.
std::optional<std::string> audited_words(const Arguments& arguments, const node::Request& request);

}  // namespace torc::resp
