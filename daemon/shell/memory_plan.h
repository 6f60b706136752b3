// MemoryPlan: shares out the memory that a daemon may use among everything that holds some: caches,
// memtables, and what runs for clients and peers. Each share is one of the limits that
// README.md lists. Pure.
#pragma once

#include <cstddef>

#include "daemon/shell/event_loop.h"
#include "storage/rocks/rocks_engine.h"

namespace torc::shell {

// The least that a daemon can work with: values are up to 16 MiB, and some of them are read,
// written and sent at once.
constexpr size_t kMemoryMibMin = 1024;

// Sets the limits in `loop` and `store`, and returns BatchExecutor's value_bytes_max.
// REQUIRES: bytes >= kMemoryMibMin MiB.
size_t plan_memory(size_t bytes, EventLoopConfig& loop, storage::StoreMemory& store);

}  // namespace torc::shell
