// What a Pipeline has to know of a request: the permit that it needs, and which others it can
// stand for. Pure.
#pragma once

#include <cstddef>
#include <string>

#include "daemon/node/base/interface/request.h"
#include "daemon/resp/budget.h"

namespace torc::resp {

// Its answer holds a value, which may turn out to be large.
bool returns_value(const node::Request& request);

// The permit that a request needs before it begins.
struct Need {
  node::Semaphore* of = nullptr;  // none
  size_t bytes = 0;
};
// Of a report, a plan or a scan: the size that its answer seldom exceeds.
Need need_of(const node::Request& request, Budget& budget);

// Whether one request, sent after both have come, can stand for this one and the next.
bool may_share(const node::Request& first, const node::Request& next);

// The memory of a reply beside its own size; 0 for errors and other short ones.
size_t bytes_of(const node::Reply& reply);

}  // namespace torc::resp
