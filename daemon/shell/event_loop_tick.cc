// What an EventLoop does once a second: it looks at its disk, and publishes its figures.
#include <sys/statvfs.h>

#include <algorithm>
#include <filesystem>

#include "daemon/node/data/replica.h"
#include "daemon/shell/event_loop.h"
#include "storage/data_dir.h"

namespace torc::shell {
namespace {

// Then a disk is full, whatever bytes it has left. Some file systems count none.
bool lacks_inodes(const std::string& dir) {
  constexpr fsfilcnt_t kInodesMin = 64;
  struct statvfs disk{};
  return statvfs(dir.c_str(), &disk) == 0 && disk.f_files != 0 && disk.f_favail < kInodesMin;
}

}  // namespace

void EventLoop::tell_disk_space(MetricsSnapshot& snapshot) {
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(config_.data_dir, error);
  if (error) return;
  snapshot.disk_free_bytes = space.available;
  snapshot.disk_total_bytes = space.capacity;
  // Only near the reserve do the logs matter, and it takes time to look at them. They hold less
  // than the machine's memory, since what is in no table is there as well.
  uint64_t for_tables = 0;
  if (space.available < 2 * node::Replica::kDiskReserveMax + uv_get_total_memory()) {
    for_tables = std::min<uint64_t>(storage::log_bytes(config_.data_dir), space.available);
  }
  const uint64_t free = space.available - for_tables;
  if (running_)
    node_->on_disk_space(lacks_inodes(config_.data_dir) ? 0 : free, space.capacity, now());
  // As a member again it can get all its data from the others.
  if (running_ && node_->epoch() != 0) lost_store_.make_room(free, space.capacity);
}

void EventLoop::on_tick() {
  // The first file that a new store lacks: RocksDB may have written others since.
  if (const auto format = storage::read_format(config_.data_dir); format && !*format) {
    // RocksDB would go on writing to files that nobody finds again.
    stop(node::ExitCode::kDataLost, "the files of data directory " + config_.data_dir +
                                        " were deleted or moved while it was in use");
  }
  if (storage::lock_inode(config_.data_dir).value_or(lock_inode_) != lock_inode_) {
    stop(node::ExitCode::kFailed,
         "data directory " + config_.data_dir +
             " was replaced while it was in use, or its file LOCK deleted");
  }
  if (config_.cluster_key.refresh()) use_cluster_key();
  const bool was_stuck = disk_watch_.is_stuck();
  disk_watch_.on_tick(storage_->counters());
  if (running_ && disk_watch_.is_stuck() != was_stuck) node_->on_disk_stuck(!was_stuck, now());
  publish();
}

void EventLoop::publish() {
  MetricsSnapshot snapshot;
  snapshot.version = config_.node.version;
  tell_disk_space(snapshot);
  snapshot.storage = storage_->counters();
  snapshot.node = node_->metrics();
  was_ready_ |= snapshot.node.ready;
  if (running_) lost_store_.set_place(node_->place());
  if (running_ && snapshot.node.has_its_data) lost_store_.discard();
  snapshot.peers = peers_->stats();
  snapshot.gossip = gossip_->stats();
  snapshot.clients = clients_->stats();
  if (snapshot.node.ready && snapshot.clients.connected >= config_.clients.clients_max) {
    snapshot.node.ready = false;
    snapshot.node.unready = "too many clients are connected: new ones are refused";
  }
  board_.publish(snapshot);
}

}  // namespace torc::shell
