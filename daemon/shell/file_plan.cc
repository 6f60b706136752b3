#include "daemon/shell/file_plan.h"

#include <algorithm>
#include <cassert>

namespace torc::shell {
namespace {

// The main loop, the listeners, and what the store has open beside its tables.
constexpr size_t kOwnFiles = 64;
constexpr size_t kHttpFiles = 112;          // HttpServer's connections, and its own files
constexpr size_t kThreadFiles = 6;          // the event loop of a client thread
constexpr size_t kSharedMin = 160;          // leaves RocksDB the 20 files that it takes at least
constexpr size_t kOpenTablesMax = 1 << 20;  // where the process has no limit

size_t fixed_files(size_t client_threads) {
  return kOwnFiles + kHttpFiles + kThreadFiles * client_threads;
}

}  // namespace

size_t files_min(size_t client_threads) {
  return fixed_files(client_threads) + kSharedMin;
}

void plan_files(size_t files, EventLoopConfig& loop, storage::StoreMemory& store) {
  assert(files >= files_min(loop.clients.threads));
  size_t left = files - fixed_files(loop.clients.threads);
  const auto take = [&left](size_t& limit, size_t share) {
    limit = std::min(limit, share);
    left -= limit;
  };
  const size_t for_links = std::min(files / 16, left / 8);
  take(loop.peers.links_in_max, for_links);
  take(loop.peers.links_out_max, for_links);
  take(store.tables_max, left / 3);
  take(loop.clients.clients_max, left);
  // To open a table is to read its whole index and filter, so all tables should stay open.
  store.tables_max = std::min(store.tables_max + left, kOpenTablesMax);
}

}  // namespace torc::shell
