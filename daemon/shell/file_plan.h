// FilePlan: shares out the file descriptors that the process may open. Without a free one the store
// cannot begin a log, and the daemon ends; so clients get only what nothing else may need. Pure.
#pragma once

#include <cstddef>

#include "daemon/shell/event_loop.h"
#include "storage/rocks/rocks_engine.h"

namespace torc::shell {

// The least that a daemon with so many client threads can work with.
size_t files_min(size_t client_threads);

// Lowers the limits in `loop` and `store` until together they fit. Tables get what is left over.
// REQUIRES: files >= files_min(loop.clients.threads).
void plan_files(size_t files, EventLoopConfig& loop, storage::StoreMemory& store);

}  // namespace torc::shell
