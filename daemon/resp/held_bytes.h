// How much memory a request or a reply holds beside its own size, for the limits of a session.
// Pure.
#pragma once

#include <cstddef>

#include "daemon/node/base/request.h"

namespace torc::resp {

size_t bytes_of(const node::Request& request);
// 0 for errors and other short replies.
size_t bytes_of(const node::Reply& reply);

}  // namespace torc::resp
