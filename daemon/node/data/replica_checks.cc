// Which requests a Replica takes, and what it answers to the others.
#include <algorithm>
#include <utility>

#include "daemon/node/base/owners.h"
#include "daemon/node/data/replica.h"
#include "daemon/node/data/request_rules.h"
#include "storage/reconcile.h"
#include "storage/record.h"

namespace torc::node {
namespace {

// A compaction takes the room of 16 tables, which have 4 MiB on a small disk
// (storage/rocks/rocks_options.cc), unless their records are larger.
uint64_t room_to_compact(size_t record_bytes) {
  return record_bytes > (4 << 20) ? 16 * record_bytes : 0;
}

const char* low_disk_words(const DiskSpace& disk) {
  if (disk.is_read_only) return "the data directory is not writable: writes are refused";
  if (disk.lacks_inodes) return "the disk has too few free inodes: writes are refused";
  return "the disk is nearly full: new values are refused";
}

}  // namespace

void MergeCommand::describe(const storage::RecordView& view) {
  version = view.version;
  newest_hlc = storage::newest_hlc(view);
  is_deletion = !storage::is_key(view);
  ballot = view.ballot;
  is_causal = !view.causal.empty();
}

void Replica::on_disk_space() {
  take_disk_room(pending_bytes_);  // the disk does not show these yet
  judge_disk_space();
}

void Replica::judge_disk_space() {
  const uint64_t reserve = context_.disk->reserve();
  const uint64_t needed = low_disk_.empty() ? reserve : DiskSpace::alarm_end(reserve);
  context_.is_disk_low = context_.disk->free < needed;
  context_.restate(low_disk_, context_.is_disk_low ? low_disk_words(*context_.disk) : "");
}

void Replica::take_disk_room(size_t bytes) {
  if (!context_.disk) return;
  context_.disk->take(bytes);
  if (!is_disk_low() && context_.disk->free < context_.disk->reserve()) judge_disk_space();
}

pb::ReplicaStatus Replica::check_stamp(uint64_t epoch, uint32_t partition) const {
  if (epoch > own_epoch()) return pb::AHEAD;
  // Since then neither the partition's owners nor their roles have changed: the sender addresses
  // the same ones as this daemon would.
  const bool is_old = epoch < context_.view->changed_at(partition);
  if (epoch == 0 || (is_old && context_.keeps(Rule::kStamp))) return pb::BEHIND;
  const ClusterView& view = *context_.view;
  const bool owns = contains(view.owners(partition), context_.self) ||
                    contains(view.next_owners(partition), context_.self);
  return owns ? pb::OK : pb::NOT_OWNER;
}

pb::ReplicaStatus Replica::check_room(bool is_write, size_t read_bytes) const {
  const bool has_room = pending_.size() < context_.config.replica_requests_max &&
                        pending_bytes_ < context_.config.replica_bytes_max;
  if (!has_room) return pb::BUSY;
  return is_write || (!is_late(storage::read_lane(read_bytes)) && can_read()) ? pb::OK : pb::BUSY;
}

pb::ReplicaStatus Replica::check_page_room() const {
  constexpr storage::Lane kLane = storage::Lane::kScans;
  const bool is_full = read_since_[std::to_underlying(kLane)].size() >= kWaitingPagesMax;
  return is_full || is_late(kLane) ? pb::BUSY : check_room(false);
}

bool Replica::is_late(storage::Lane lane) const {
  const std::deque<Instant>& since = read_since_[std::to_underlying(lane)];
  return !since.empty() && context_.now.at - since.front() > kReadWaitMax;
}

pb::ReplicaStatus Replica::check_peer(const Address& sender, uint64_t epoch, uint32_t partition,
                                      const std::string& key, bool is_write) {
  if (epoch > own_epoch()) {
    hooks_.behind(sender, epoch);
    return pb::AHEAD;
  }
  // Without a view the own epoch is 0, and so is that of a request which gets here.
  if (!context_.view || !sender || partition >= context_.view->partitions() ||
      key.size() > kKeyBytesMax || context_.view->partition_of(key) != partition) {
    ++context_.metrics.replica_refusals;
    return pb::STORAGE_ERROR;
  }
  const pb::ReplicaStatus status = check_stamp(epoch, partition);
  return status == pb::OK ? check_room(is_write, is_write ? 0 : seen_bytes(key)) : status;
}

pb::ReplicaStatus Replica::prepare_read(const std::string& key, uint64_t closed,
                                        const storage::Version& ballot, bool yields) {
  if (!fence_.close(closed)) return pb::BUSY;
  if (!ballot) return pb::OK;
  if (is_closed_to(ballot)) return pb::PROMISED;
  if (!clock_.covers(ballot.hlc)) return pb::BUSY;
  return promises_.promise(key, ballot, yields) ? pb::OK : pb::PROMISED;
}

pb::ReplicaStatus Replica::check_write(const std::string& key, const MergeCommand& command) {
  const bool is_repair = command.kind == pb::MergeRequest::REPAIR;
  // A disk that has gone back in time would take what is older than the writes that it has lost.
  // And it would join causal values with older ones whose deletion it has lost.
  if ((!is_repair || command.is_causal) && context_.is_doubtful) return pb::BUSY;
  if (!is_repair && !command.is_claim && command.newest_hlc <= fence_.refused()) return pb::CLOSED;
  return has_disk_room(command) ? check_promise(key, command) : pb::DISK_FULL;
}

bool Replica::has_disk_room(const MergeCommand& command) const {
  if (!context_.disk) return true;
  const uint64_t free = context_.disk->free;
  const uint64_t reserve =
      std::max(context_.disk->reserve(), room_to_compact(command.record.size()));
  const uint64_t floor = DiskSpace::floor_of(reserve);
  // The tombstone of an absent key takes room, too. A claim writes the whole record again.
  if (command.is_deletion && !command.is_claim) return free >= floor;
  // On a small disk, one value can be larger than the reserve.
  if (free < floor + DiskSpace::kTimesWritten * command.record.size()) return false;
  if (!is_disk_low() && free >= reserve) return true;
  // What clients may no longer write here, others would bring as repairs. These have a quarter of
  // the reserve, for reads that must write back. The compactions that they cause need half.
  return command.kind == pb::MergeRequest::REPAIR && free >= reserve / 4 * 3;
}

pb::ReplicaStatus Replica::check_promise(const std::string& key, const MergeCommand& command) {
  // Before it knows its own disk, a replica does not know either what it has promised.
  if (command.ballot && !can_read()) return pb::BUSY;
  bool may_store = false;
  if (command.kind == pb::MergeRequest::ATOMIC) {
    // What has purged the key since may have let plain writes in.
    if (is_closed_to(command.ballot)) return pb::CLOSED;
    const bool is_alive = command.alive_until == 0 || command.alive_until > expiry_.floor();
    const Instant round_ends = context_.now.at + request_timeout(*context_.view);
    may_store = (is_alive && promises_.accept(key, command.ballot, command.version, round_ends)) ||
                !context_.keeps(Rule::kPromiseAccepts);
  } else {
    const bool is_repair = command.kind == pb::MergeRequest::REPAIR;
    if (!context_.keeps(is_repair ? Rule::kPromiseRepairs : Rule::kPromiseWrites)) return pb::OK;
    // A record that is only an expiry has no version of a value.
    const auto version =
        command.version ? command.version : storage::Version{command.newest_hlc, {}};
    may_store = command.is_causal && !command.ballot
                    ? promises_.give_way(key, is_repair, context_.now.at, fence_.refused())
                : is_repair ? promises_.pass_on(key, command.ballot, version)
                            : promises_.let_pass(key, version);
  }
  return may_store ? pb::OK : pb::PROMISED;
}

bool Replica::may_be_purged(uint32_t partition, const MergeCommand& command) const {
  // A causal write contains what it has read; an older version does not say how far that is closed.
  const bool builds_on_others = command.is_causal && command.closed != 0;
  if ((command.kind == pb::MergeRequest::WRITE && !builds_on_others) ||
      (command.kind == pb::MergeRequest::ATOMIC && !command.is_claim)) {
    return false;  // check_write() let it pass
  }
  // Anything else could change the garbage after it was compared.
  const bool is_of_owners =
      command.kind == pb::MergeRequest::REPAIR && command.closed != 0 && !command.is_causal;
  const uint64_t fence = is_of_owners ? fence_.purged_under(partition) : fence_.closed();
  if (command.closed >= fence || !context_.keeps(Rule::kFenceRepairs)) return false;
  const auto record = storage::RecordView::parse(command.record);
  return record && storage::oldest_hlc(*record) <= fence_.closed();
}

}  // namespace torc::node
