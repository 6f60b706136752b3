// What CLIENT LIST, INFO, KILL and UNBLOCK make of one connection. Nothing is changed. Called
// on the thread of that connection.
#pragma once

#include <string>

#include "daemon/node/base/interface/request.h"
#include "daemon/resp/connection.h"

namespace torc::resp {

// Whether it passes all filters of the order.
bool is_selected(const Connection& connection, const pb::ClientsOrder& order);

// One line with the fields of Redis 7.0 in their order, and the two of CLIENT SETINFO.
std::string client_line(const Connection& connection);

}  // namespace torc::resp
