// What an EventLoop does once a second: it looks at its disk, and publishes its figures.
#include <spdlog/spdlog.h>
#include <sys/statvfs.h>

#include <algorithm>

#include "daemon/node/base/disk_state.h"
#include "daemon/shell/event_loop.h"
#include "storage/rocks/data_dir.h"

namespace torc::shell {
namespace {

// With fewer a disk is full, whatever bytes it has left. Some file systems count none.
constexpr uint64_t kInodesMin = 64;
constexpr const char* kFullWords = "too many clients are connected: new ones are refused";

const char* log_alarm(const storage::EngineFigures& engine) {
  if (engine.has_unsaved_writes)
    return "the writes of a damaged log are only in memory: do not stop this daemon until its disk "
           "has taken them";
  return engine.needs_restart ? "the damaged store takes no writes since its disk was full: "
                                "restart this daemon, after torc export if no other has its data"
                              : "";
}

std::string rights_alarm(const std::string& dir) {
  const std::string denied = storage::find_denied(dir);
  return denied.empty() ? ""
                        : "this daemon may not open " + denied + ", so its next start may fail";
}

}  // namespace

void EventLoop::tell_disk_space(MetricsSnapshot& snapshot) {
  struct statvfs disk{};
  const bool is_read_only = storage::is_read_only(config_.data_dir);
  if (statvfs(config_.data_dir.c_str(), &disk) != 0) {
    if (running_ && is_read_only)
      node_->on_disk_space({.total = disk_bytes_, .is_read_only = true}, now());
    return;
  }
  const uint64_t available = snapshot.disk_free_bytes = disk.f_bavail * disk.f_frsize;
  const uint64_t total = snapshot.disk_total_bytes = disk_bytes_ = disk.f_blocks * disk.f_frsize;
  // Only near the reserve do the logs matter, and it takes time to look at them. They hold less
  // than the machine's memory, since what is in no table is there as well.
  uint64_t for_tables = 0;
  if (available < 2 * node::DiskSpace::kReserveMax + uv_get_total_memory()) {
    for_tables = std::min<uint64_t>(storage::log_bytes(config_.data_dir), available);
  }
  const uint64_t free = available - for_tables;
  const bool lacks_inodes = !storage::has_inodes(config_.data_dir, kInodesMin);
  node::DiskSpace space{lacks_inodes || is_read_only ? 0 : free, total, lacks_inodes, is_read_only};
  if (running_ && snapshot.storage.engine.needs_reopening &&
      space.free >= node::DiskSpace::floor_of(space.reserve()) &&
      storage::check_room_to_open(config_.data_dir).ok()) {
    reopens_ = true;
    node_->shutdown(now());
    stop(node::ExitCode::kStopped, "the disk has room again; the store is closed and opened anew");
  }
  space.take_backlog(snapshot.storage.engine.pending_bytes);
  if (running_) node_->on_disk_space(space, now());
  lost_store_.expire_old(free, total, now().at);
  // As a member again it can get all its data from the others.
  if (running_ && node_->epoch() != 0) lost_store_.make_room(free, total);
}

// After a failure, as on a full disk, the next tick tries again. The other members turn an older
// program away meanwhile.
void EventLoop::raise_format(uint64_t feature_level) {
  if (feature_level > 0 && !is_format_raised_)
    is_format_raised_ = storage::raise_format(config_.data_dir).ok();
}

void EventLoop::check_data_dir() {
  // The first file that a new store lacks: RocksDB may have written others since.
  if (const auto format = storage::read_format(config_.data_dir); format && !*format) {
    // RocksDB would go on writing to files that nobody finds again.
    stop(node::ExitCode::kDataLost,
         "the files of data directory " + config_.data_dir +
             " were deleted or moved while it was in use: FORMAT is missing (if they were only "
             "moved, start the daemon on them)");
  }
  if (storage::lock_inode(config_.data_dir).value_or(lock_inode_) != lock_inode_) {
    stop(node::ExitCode::kFailed,
         "data directory " + config_.data_dir +
             " was replaced while it was in use, or its file LOCK deleted");
  }
}

void EventLoop::on_tick() {
  check_data_dir();
  if (running_) node_->restate_alarm(rights_alarm_, rights_alarm(config_.data_dir), now());
  if (config_.cluster_key.refresh()) use_cluster_key();
  if (running_ && config_.start_alarm)
    node_->restate_alarm(start_alarm_, config_.start_alarm(), now());
  const node::DiskPace pace = disk_watch_.pace();
  disk_watch_.on_tick(storage_->counters());
  if (running_ && disk_watch_.pace() != pace) node_->on_disk_pace(disk_watch_.pace(), now());
  for (const auto& [former, present] : seed_names_.take_changes()) {
    if (running_) node_->on_seed_moved(former, present, now());
  }
  publish();
}

void EventLoop::publish() {
  MetricsSnapshot snapshot;
  snapshot.version = config_.node.version;
  snapshot.storage = storage_->counters();
  tell_disk_space(snapshot);
  if (snapshot.storage.engine.damaged_logs > damaged_logs_) {
    damaged_logs_ = snapshot.storage.engine.damaged_logs;
    spdlog::warn(
        "a write-ahead log (*.log) in {} does not read back as written; its writes are being saved "
        "from memory. Check the disk, and that nothing else changes these files",
        config_.data_dir);
  }
  if (running_) node_->restate_alarm(log_alarm_, log_alarm(snapshot.storage.engine), now());
  snapshot.node = node_->metrics();
  was_ready_ |= snapshot.node.ready;
  if (running_) raise_format(snapshot.node.feature_level);
  if (running_) node_->restate_alarm(place_alarm_, lost_store_.keep_place(node_->place()), now());
  if (running_ && snapshot.node.has_its_data) lost_store_.retire();
  if (!snapshot.node.ready || snapshot.node.members_dead > 0) seed_names_.look_up(now().at);
  snapshot.peers = peers_->stats();
  snapshot.gossip = gossip_->stats();
  snapshot.clients = clients_->stats();
  snapshot.clients.wrong_passwords += http_->wrong_passwords();
  const bool is_full = snapshot.clients.connected >= config_.clients.clients_max;
  if (snapshot.node.ready && is_full) {
    snapshot.node.ready = false;
    snapshot.node.unready = kFullWords;
  }
  if (running_) node_->restate_alarm(clients_alarm_, is_full ? kFullWords : "", now());
  if (running_ && config_.access.tls) {
    const int64_t cluster_ms = now().wall_ms - snapshot.node.clock_ahead_ms;
    node_->restate_alarm(tls_alarm_, config_.access.tls->alarm(cluster_ms / 1000), now());
  }
  board_.publish(snapshot);
}

}  // namespace torc::shell
