#include "daemon/shell/memory_plan.h"

#include <doctest/doctest.h>

namespace torc::shell::memory_plan_test {
namespace {

TEST_CASE("memory plan: the shares leave room for the program, and each is enough for a command") {
  for (const size_t mib : {kMemoryMibMin, size_t{4096}, size_t{65536}}) {
    CAPTURE(mib);
    EventLoopConfig loop;
    loop.clients.threads = 64;
    storage::StoreMemory store;
    const size_t values = plan_memory(mib << 20, loop, store);
    CHECK(store.tables_max == storage::StoreMemory().tables_max);
    const resp::BudgetLimits& clients = loop.clients.budget;
    // A large value is counted where it enters: by its client's permit, or by one of the Node.
    const size_t all = store.cache_bytes + store.index_bytes + store.memtable_bytes +
                       clients.buffer_bytes + clients.running_max * node::kSmallBytesMax +
                       clients.command_bytes + clients.answer_bytes + clients.report_bytes +
                       clients.scan_bytes + 5 * loop.node.permit_bytes +
                       loop.node.offered_bytes_max + loop.storage.completed_bytes_max + values;
    CHECK(loop.clients.threads * resp::SessionLimits().command_bytes_max <= (mib << 20) / 4);
    CHECK(all <= (mib << 20) / 100 * 97);
    CHECK(all >= (mib << 20) / 5 * 2);
    // The largest command, and the largest value between daemons.
    CHECK(clients.buffer_bytes >= 2 * resp::SessionLimits().command_bytes_max);
    // The longest backlog fits, and takes little more than unread messages may.
    CHECK(clients.backlog_bytes == 256 << 20);
    CHECK(clients.input_bytes > clients.backlog_bytes);
    CHECK(clients.input_bytes <= 2 * clients.buffer_bytes + (mib << 20) / 50);
    CHECK(loop.peers.stranger_bytes_max >= 2 * node::kValueBytesMax);
  }
}

}  // namespace
}  // namespace torc::shell::memory_plan_test
