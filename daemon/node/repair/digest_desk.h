// DigestDesk: tells other owners what this daemon's copy of a partition holds, as a digest, and
// purges what they have agreed on. A digest is remembered until the partition's next write, so an
// idle partition is read once in a scrub interval. Driven by its Node; the local Comparer asks it
// like everyone else.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/disk_state.h"
#include "daemon/node/base/purge_fence.h"
#include "daemon/node/base/runtime.h"
#include "daemon/node/base/topology_hooks.h"
#include "daemon/node/repair/leftover_collector.h"
#include "daemon/node/repair/shedder.h"
#include "daemon/node/replica/replica.h"
#include "daemon/node/time/expiry_clock.h"

namespace torc::node {

class DigestDesk final : public Part {
 public:
  static constexpr size_t kTasksMax = 32;  // more are told to ask again
  // Purging is behind when a partition has so many times more garbage than other records, and all
  // partitions would have so much. With short lifetimes, a pass then takes twice the purge age.
  static constexpr uint64_t kOverdueFactor = 2;
  static constexpr uint64_t kOverdueRecordsMin = 1'000'000;

  DigestDesk(Runtime& runtime, const ClusterState& cluster, DiskState& disk, ExpiryClock& expiry,
             PurgeFence& fence, const Replica& replica, LeftoverCollector& leftovers,
             TopologyHooks& hooks)
      : runtime_(runtime),
        cluster_(cluster),
        disk_(disk),
        expiry_(expiry),
        fence_(fence),
        replica_(replica),
        leftovers_(leftovers),
        hooks_(hooks),
        shedder_(runtime, cluster, disk, expiry) {}

  // A DigestRequest or a PurgeRequest, from a peer or this daemon itself.
  void on_request(const pb::Envelope& message);
  // Answers to this daemon.
  std::vector<pb::Envelope> take_replies() { return std::exchange(replies_, {}); }

  void on_view_changed();
  void forget() { remembered_.assign(remembered_.size(), {}); }
  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;

 private:
  struct Task {
    Address sender{};  // none: this daemon
    uint64_t cookie = 0;
    uint64_t round = 0;
    uint64_t epoch = 0;
    uint32_t partition = 0;
    storage::PurgeMark mark{};
    storage::PurgeMark swept_elsewhere{};
    bool purges = false;
    uint32_t writes = 0;  // of the partition, when it began
    storage::PartitionDigest digest{};
    storage::PurgeMark swept{};
    bool has_old = true;           // the digest was read under this mark
    uint64_t purged_to = 0;        // the position behind the piece that is being purged
    uint64_t purged_records = 0;   // in that piece
    uint64_t expired_records = 0;  // of these
  };
  // Of one leaf.
  struct Remembered {
    bool is_valid = false;
    uint32_t writes = 0;
    storage::PurgeMark mark{};
    storage::PartitionDigest digest{};
    storage::PurgeMark swept{};
    Instant read_at{};
  };

  // OK when a task may begin.
  pb::DigestReply::Status check(const Address& sender, uint64_t epoch, uint32_t partition) const;
  bool is_closed(const storage::PurgeMark& mark, uint64_t close);
  bool owns(uint64_t epoch, uint32_t partition) const;
  const Remembered* remembered(const Task& task, uint32_t leaves) const;
  void begin(Task task, uint32_t leaves);
  void read_on(Task& task, uint64_t from);
  void find_garbage(Task& task, uint64_t from);
  void note_garbage(const Task& task);
  void on_digest(Task& task, const storage::ReadDigestResult& read);
  void purge(Task& task, storage::PurgeRecords found);
  void on_purged(Task& task);
  void finish(const Task& task, pb::DigestReply::Status status);
  void reply(const Task& task, pb::DigestReply::Status status);

  Runtime& runtime_;
  const ClusterState& cluster_;
  DiskState& disk_;
  ExpiryClock& expiry_;
  PurgeFence& fence_;
  const Replica& replica_;
  LeftoverCollector& leftovers_;
  TopologyHooks& hooks_;
  Shedder shedder_;
  std::deque<Task> tasks_;  // the first one of each partition runs
  uint64_t last_cookie_ = 0;
  std::vector<Remembered> remembered_;  // by partition
  // What the last digest has seen of it, so that a purge need not read the partition again.
  std::map<uint32_t, storage::PurgeRecords> garbage_;
  std::vector<pb::Envelope> replies_;
};

}  // namespace torc::node
