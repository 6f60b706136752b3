// Which commands are logged with their user and address: those that change the cluster, the daemon
// or all data. Pure; used by Session.
#pragma once

#include <string>

#include "daemon/node/base/interface/request.h"
#include "daemon/resp/wire.h"

namespace torc::resp {

bool is_audited(const node::Request& request);
// The words of the command as one printable line.
std::string audited_words(const Arguments& arguments);

}  // namespace torc::resp
