#include "daemon/shell/memory_plan.h"

#include <doctest/doctest.h>

namespace torc::shell::memory_plan_test {
namespace {

TEST_CASE("memory plan: the shares leave room for the program, and each is enough for a command") {
  for (const size_t mib : {kMemoryMibMin, size_t{4096}, size_t{65536}}) {
    CAPTURE(mib);
    EventLoopConfig loop;
    storage::StoreMemory store;
    const size_t values = plan_memory(mib << 20, loop, store);
    const size_t tables = store.tables_max * 4 / 3 << 20;
    const size_t all = store.cache_bytes + store.memtable_bytes + tables +
                       loop.clients.held_bytes_max + loop.node.operation_bytes_max +
                       loop.node.replica_bytes_max + 3 * loop.storage.queue_bytes_max +
                       loop.storage.completed_bytes_max + 4 * loop.peers.queued_bytes_max +
                       loop.peers.unfinished_bytes_max + values;
    CHECK(all <= (mib << 20) / 100 * 97);
    CHECK(all >= (mib << 20) / 2);
    // The largest command, and the largest value between daemons.
    CHECK(loop.clients.held_bytes_max >= 2 * resp::SessionLimits().command_bytes_max);
    CHECK(loop.peers.stranger_bytes_max >= 2 * node::kValueBytesMax);
  }
}

}  // namespace
}  // namespace torc::shell::memory_plan_test
