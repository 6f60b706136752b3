#include "daemon/shell/memory_plan.h"

#include <algorithm>
#include <cassert>

#include "storage/executor/batch_executor.h"

namespace torc::shell {
namespace {

constexpr size_t kMib = 1 << 20;
constexpr size_t kBufferBytes = 128 * kMib;
// What the buffers may hold beside the longest backlog.
constexpr size_t kSpareBytes = 16 * kMib;
constexpr size_t kThreadBytes = 384 * kMib;
constexpr size_t kTransactionKeyBytes = 2000;  // at its coordinator
constexpr size_t kFrameBytes = 48 * kMib;

}  // namespace

// The shares are hundredths. Not all are used at once, since a value goes from one to the next:
// that leaves room for the program, its threads and what malloc keeps.
size_t plan_memory(size_t bytes, EventLoopConfig& loop, storage::StoreMemory& store) {
  assert(bytes >= kMemoryMibMin * kMib);
  const auto share = [&](size_t hundredths) { return bytes / 100 * hundredths; };
  store.cache_bytes = share(24);
  store.memtable_bytes = share(10);
  store.index_bytes = share(12);
  store.pins_old_indexes = false;

  // Each thread can take one command, one value and one listing beyond its share.
  loop.clients.threads =
      std::min(loop.clients.threads, static_cast<unsigned>(bytes / kThreadBytes));
  resp::BudgetLimits& clients = loop.clients.budget;
  clients.buffer_bytes = std::max(share(8), kBufferBytes);
  // Unread messages may take twice the buffers. In a small plan, backlogs use that same room.
  clients.input_bytes = std::max(clients.buffer_bytes, clients.backlog_bytes + kSpareBytes);
  clients.running_max = std::min(clients.running_max, share(4) / node::kSmallBytesMax);
  // More of these would only make each large value slower.
  clients.command_bytes = std::min(clients.command_bytes, share(3));
  clients.answer_bytes = std::min(clients.answer_bytes, share(4));
  clients.listing_bytes = std::min(clients.listing_bytes, share(14));
  loop.node.permit_bytes = std::min(loop.node.permit_bytes, share(2));
  loop.node.run_bytes_max = std::min(loop.node.run_bytes_max, share(50));
  loop.node.offered_bytes_max = std::min(loop.node.offered_bytes_max, share(13));
  loop.node.replica_bytes_max = share(4);
  loop.node.transaction_keys_max =
      std::min<size_t>(loop.node.transaction_keys_max, share(20) / kTransactionKeyBytes);
  loop.node.page_cache_bytes = share(4);
  loop.node.tracking_bytes_max = share(2);
  loop.node.eviction_bytes = share(3);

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
