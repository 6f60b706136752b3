// How much memory a request or a reply holds beside its own size, for the limits of a session.
// Pure.
#pragma once

#include <cstddef>

#include "daemon/node/base/request.h"

namespace torc::resp {

size_t bytes_of(const node::Request& request);
// 0 for errors and other short replies.
size_t bytes_of(const node::Reply& reply);
// What each replica has sent for it. At most kSmallBytesMax, since only one sends a larger record;
// also so much if a record was read and the reply does not tell its size. Siblings count more.
size_t replica_bytes_of(const node::Reply& reply);

}  // namespace torc::resp
