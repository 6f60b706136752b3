#include "daemon/shell/memory_plan.h"

#include <algorithm>
#include <cassert>

#include "storage/batch_executor.h"

namespace torc::shell {
namespace {

constexpr size_t kMib = 1 << 20;
constexpr size_t kTableBytes = kMib * 4 / 3;  // assumed for the filter and index of an open table
// What one client or peer may need for one command: a buffer that grows takes twice its contents.
constexpr size_t kCommandBytes = 128 * kMib;
constexpr size_t kFrameBytes = 48 * kMib;

}  // namespace

// The shares are hundredths, at most 94 together: the program, its threads and what malloc keeps
// take the rest. Not all are used at once, since a value goes from one to the next.
size_t plan_memory(size_t bytes, EventLoopConfig& loop, storage::StoreMemory& store) {
  assert(bytes >= kMemoryMibMin * kMib);
  const auto share = [&](size_t hundredths) { return bytes / 100 * hundredths; };
  store.cache_bytes = share(24);
  store.memtable_bytes = share(10);
  store.tables_max = std::min(share(12) / kTableBytes, store.tables_max);

  loop.clients.held_bytes_max = std::max(share(10), kCommandBytes);
  loop.clients.held_bytes_tight = share(4);
  loop.node.operation_bytes_max = share(8);
  loop.node.replica_bytes_max = share(4);

  loop.storage.queue_bytes_max = share(2);  // of each of the five lanes
  // More would not make reads faster, but turns of the loop longer.
  loop.storage.completed_bytes_max = std::min(loop.storage.completed_bytes_max, share(2));

  // Four times: it has a reserve, and moving data has connections of its own.
  loop.peers.queued_bytes_max = share(2);
  loop.peers.unfinished_bytes_max = std::max(share(5), 2 * kFrameBytes);
  loop.peers.stranger_bytes_max = kFrameBytes;
  return std::min(storage::BatchExecutor::kValueBytesMax, share(1));
}

}  // namespace torc::shell
