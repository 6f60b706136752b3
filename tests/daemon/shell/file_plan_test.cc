#include "daemon/shell/file_plan.h"

#include <doctest/doctest.h>

namespace torc::shell::file_plan_test {
namespace {

TEST_CASE("file plan: clients, peers and tables together leave files for the rest") {
  for (const uint32_t threads : {0, 2, 64}) {
    for (const size_t files : {files_min(threads), size_t{1024}, size_t{4096}, size_t{12'048}}) {
      CAPTURE(threads);
      CAPTURE(files);
      EventLoopConfig loop;
      loop.clients.threads = threads;
      storage::StoreMemory store;
      plan_files(files, loop, store);
      const size_t shared = loop.clients.clients_max + loop.peers.links_in_max +
                            loop.peers.links_out_max + store.tables_max;
      CHECK(shared + 6 * threads + 150 <= files);
      CHECK(store.tables_max >= 20);
      CHECK(loop.peers.links_in_max >= 20);
      CHECK(loop.clients.clients_max >= 64);
    }
  }
}

TEST_CASE("file plan: 14,000 files are enough for all clients and tables") {
  EventLoopConfig loop;
  loop.clients.threads = 64;
  storage::StoreMemory store;
  plan_files(14'000, loop, store);
  CHECK(loop.clients.clients_max == EventLoopConfig().clients.clients_max);
  CHECK(store.tables_max >= storage::StoreMemory().tables_max);
}

TEST_CASE("file plan: tables get the files that nothing else needs") {
  EventLoopConfig loop;
  storage::StoreMemory store;
  plan_files(65'536, loop, store);
  CHECK(store.tables_max > 45'000);
  CHECK(store.tables_max + loop.clients.clients_max < 65'536);
}

}  // namespace
}  // namespace torc::shell::file_plan_test
