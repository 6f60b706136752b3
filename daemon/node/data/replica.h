// Replica: this daemon's share of the data. It checks the epoch of each request when the request
// enters the storage queue, and replies when storage has finished: a write is acknowledged after it
// is durable, and a refused request has changed nothing. Driven by its Node; the local Coordinator
// calls it directly, without serialization.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "daemon/node/base/cleared_partitions.h"
#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/disk_state.h"
#include "daemon/node/base/purge_fence.h"
#include "daemon/node/base/runtime.h"
#include "daemon/node/base/slot_table.h"
#include "daemon/node/base/time_state.h"
#include "daemon/node/data/key_promises.h"
#include "daemon/node/data/recent_deletions.h"
#include "daemon/node/data/topology_hooks.h"
#include "daemon/node/time/clock_keeper.h"
#include "daemon/node/time/expiry_clock.h"
#include "storage/record.h"

namespace torc::node {

// What the record of an atomic key says of its commands (atomic/atomic_log.h).
constexpr size_t kLogBytesMax = 256 * 1024;
// Causal siblings that a minority of the owners holds beside a plain value. Each coordinator allows
// 1 MiB of them, and some may write at once.
constexpr size_t kStraySiblingBytesMax = 4 * 1024 * 1024;
// The largest value, its header and log, with room for fields of later versions.
constexpr size_t kRecordBytesMax = kValueBytesMax + kLogBytesMax + kStraySiblingBytesMax + 1024;
// While the oldest read of a lane has waited longer for storage, new ones get BUSY: their
// coordinators would have given up when their turn came.
constexpr Duration kReadWaitMax = std::chrono::seconds(1);
// Likewise while so many pages wait. Scans go on without a slow owner, and would fill its queue.
constexpr size_t kWaitingPagesMax = 2048;

// The rate that even a slow network reaches. A message is sent again only after the time that it
// needs at this rate.
constexpr size_t kCarriedBytesPerMs = 8 * 1024;
constexpr Duration carrying_time(size_t bytes) {
  return std::chrono::milliseconds(bytes / kCarriedBytesPerMs);
}

// One replica's reply to a merge or a read, received by message or from the local Replica.
struct MergeOutcome {
  pb::ReplicaStatus status = pb::OK;
  uint64_t epoch = 0;
  // STALE: the newer version; CLOSED, OUTDATED: the fence, as one; PROMISED: the newest ballot
  storage::Version stale{};
  Replaced before{};
  uint64_t expiry_floor = 0;  // as in pb::MergeReply

  static MergeOutcome of(const pb::MergeReply& reply);
  void write_to(pb::MergeReply& reply) const;
};
struct ReadOutcome {
  pb::ReplicaStatus status = pb::OK;
  uint64_t epoch = 0;
  std::string record{};       // empty = absent
  size_t left_out = 0;        // bytes of the value, which are missing at its end: this is a summary
  uint64_t expiry_floor = 0;  // OK: of the replica's ExpiryClock
  uint64_t expiry_time = 0;   // OK: its time; 0: it does not know it
  bool is_time_weak = false;  // OK: it has not found the time
  bool is_atomic = false;     // OK: as in pb::ReadReply
  uint64_t closed = 0;        // OK: of its PurgeFence, before it read
  uint64_t promised = 0;      // PROMISED: as in pb::ReadReply
  Replaced replaced{};        // OK: likewise

  // Whether `whole` is the record that this is a summary of: a version has one value.
  bool is_summary_of(std::string_view whole) const {
    return left_out > 0 && whole.size() == record.size() + left_out && whole.starts_with(record);
  }
};

struct PageOutcome {
  pb::ReplicaStatus status = pb::OK;
  uint64_t epoch = 0;
  storage::ReadPageResult page{};
  uint64_t expiry_floor = 0;  // as in ReadOutcome
};

// Receives the outcomes of local requests, never before the call that made the request has
// returned.
class ReplicaSink {
 public:
  virtual ~ReplicaSink() = default;
  virtual void on_local_merge(uint64_t operation, const MergeOutcome& outcome) = 0;
  virtual void on_local_read(uint64_t operation, ReadOutcome outcome) = 0;
  virtual void on_local_page(uint64_t operation, PageOutcome outcome) = 0;
};

// What is to be read, beside the key; as in pb::ReadRequest.
struct ReadCommand {
  std::string key{};
  uint64_t expires_at = 0;
  uint64_t closed = 0;
  uint64_t ballot = 0;
  bool yields = false;
  bool summary = false;
  size_t bytes_max = 0;
};

// A record that is to be stored, and what it is.
struct MergeCommand {
  pb::MergeRequest::Kind kind = pb::MergeRequest::REPAIR;
  storage::Version version{};  // of the value; zero for a claim
  uint64_t newest_hlc = 0;     // of value and expiry
  uint64_t closed = 0;         // as in pb::MergeRequest
  uint64_t alive_until = 0;    // likewise
  storage::Version ballot{};   // of an atomic key
  bool is_deletion = false;
  bool is_causal = false;
  bool is_claim = false;  // of a key that is to become atomic: the record stays as it was
  std::string key{};
  std::string record{};  // encoded

  // Sets what the record itself tells.
  void describe(const storage::RecordView& view);
};

class Replica final : public Part {
 public:
  Replica(Runtime& runtime, const ClusterState& cluster, const TimeState& time, DiskState& disk,
          ClockKeeper& clock, ExpiryClock& expiry, PurgeFence& fence, TopologyHooks& hooks)
      : runtime_(runtime),
        cluster_(cluster),
        time_(time),
        disk_(disk),
        clock_(clock),
        expiry_(expiry),
        fence_(fence),
        hooks_(hooks) {}

  // What the disk holds of ClearedPartitions and of the ClockKeeper.
  void start(uint64_t cleared, uint64_t ceiling) {
    cleared_.start(cleared);
    promises_.start(ceiling);
  }
  // REQUIRES: called before any request of this view.
  void on_view_changed() { cleared_.on_view_changed(); }

  // REQUIRES: called before the first local request.
  void attach(ReplicaSink& sink) { sink_ = &sink; }

  // A peer's MergeRequest, ReadRequest or PageRequest; its key and record are moved out of the
  // message. `permit`: under which a large one has come.
  void on_merge(pb::Envelope& message, Permit permit = {});
  void on_read(pb::Envelope& message);
  void on_page(const pb::Envelope& message);

  // The local Coordinator's requests, stamped with `epoch`. OK: accepted, and the outcome comes
  // through the sink. Anything else is a refusal, and no outcome follows. REQUIRES: the view is
  // set, `partition` is the key's.
  pb::ReplicaStatus merge_local(uint64_t operation, uint64_t epoch, uint32_t partition,
                                MergeCommand command);
  pb::ReplicaStatus read_local(uint64_t operation, uint64_t epoch, uint32_t partition,
                               ReadCommand command);
  // When a request for a promise was refused: as in pb::ReadReply.
  uint64_t promised() const { return std::max(promises_.newest(), fence_.refused()); }
  // Nothing is promised or written under such a ballot any more.
  bool is_closed_to(const storage::Version& ballot) const { return ballot.hlc <= fence_.refused(); }
  pb::ReplicaStatus read_page_local(const pb::PageRequest& request);

  // DiskState::space has changed. New values are refused while less than its reserve is free.
  void on_disk_space();
  bool is_disk_low() const { return disk_.is_disk_low; }

  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;
  // An attempt to raise the expiry clock's floor has ended.
  void on_expiry_clock();

  // ---- The same rules for the keys of a batch (batches/replica_batches.h)

  // Whether a request stamped with `epoch` may enter the partition's queue: OK, or the reason
  // against it.
  pb::ReplicaStatus check_stamp(uint64_t epoch, uint32_t partition) const;
  bool can_read() const { return !disk_.is_doubtful && cleared_.may_read(); }
  // OK, or what keeps it out: the fence, the disk, or a promise.
  pb::ReplicaStatus check_write(const std::string& key, const MergeCommand& command);
  MergeOutcome refused_merge(pb::ReplicaStatus status) const;
  // For a write that check_write() has just let pass. end_merge() must follow.
  storage::MergeRecord begin_merge(uint32_t partition, MergeCommand command);
  MergeOutcome end_merge(uint32_t partition, const storage::Version& version, bool is_of_client,
                         const Result<storage::MergeRecordResult>& result);
  // A request that came then has ended in storage.
  void watch_disk(Instant since, bool is_merge, const Status& status);
  // As KeyPromises::has_accepted().
  bool has_accepted(const std::string& key, uint64_t closed) const {
    return promises_.has_accepted(key, closed);
  }

  // Requests that wait for storage.
  size_t pending() const { return pending_.size(); }
  // Changes when a write enters the partition's queue, and when it is done.
  uint32_t writes_of(uint32_t partition) const { return writes_[partition % writes_.size()]; }

 private:
  // A request that waits for a permit, or in the storage queue.
  struct Pending {
    bool is_merge = false;
    bool is_of_client = false;  // a write, and no repair
    bool local = false;
    bool summary = false;  // may leave out the value
    bool yields = false;   // of a read with a ballot
    storage::Lane lane{};  // kScans for a page; else by the size of the record, if known
    Instant since{};
    uint64_t operation = 0;
    uint32_t partition = 0;
    uint64_t epoch = 0;
    Duration waited{};                     // how long the sender of a read has waited
    size_t bytes = 0;                      // of key and record
    storage::Version version{};            // of the merge
    uint64_t sender_closed = 0;            // likewise, as MergeCommand::closed
    uint64_t closed = 0;                   // of the fence, when it came
    uint64_t expires_at = 0;               // of the read: to be judged, too
    storage::Version ballot{};             // of the read
    size_t bytes_max = 0;                  // likewise, as in pb::ReadRequest
    size_t seen_bytes = 0;                 // of the large answer that it has a permit for
    Address reply_to{};                    // of a peer's request
    Permit permit{};                       // for the memory of a large record
    Permit disk_permit{};                  // for its place in the queue of writes
    std::unique_ptr<MergeCommand> held{};  // while it waits for that

    // It counts in read_since_. A large read is limited by its permit instead.
    bool is_timed() const { return !is_merge && !ballot && seen_bytes == 0; }
    uint32_t sender() const { return static_cast<uint32_t>(std::hash<Address>()(reply_to)); }
  };
  // A record that has expired, and may be shown as such once the floor has risen.
  struct Expired {
    Pending request;
    std::string key;
    uint64_t expires_at;
    ReadOutcome outcome;
  };

  uint64_t own_epoch() const { return cluster_.view ? cluster_.view->epoch() : 0; }
  pb::ReplicaStatus check_room(bool is_write, size_t bytes = 0) const;
  pb::ReplicaStatus check_page_room() const;
  bool is_late(storage::Lane lane) const;  // see kReadWaitMax
  // OK, or why a peer's request does not enter the queue; tells the hooks of a newer epoch.
  pb::ReplicaStatus check_peer(const Address& sender, uint64_t epoch, uint32_t partition,
                               const std::string& key);
  static uint64_t key_of(const Pending& request);
  // The cookie for the storage queue.
  uint64_t admit(Pending request);
  Pending release(uint64_t cookie);
  // Closes as far as another replica, and promises the key to the ballot; OK, or why not now.
  pb::ReplicaStatus prepare_read(const std::string& key, uint64_t closed,
                                 const storage::Version& ballot, bool yields);
  bool has_disk_room(const MergeCommand& command) const;
  // A write takes so many bytes, of which the shell tells the Node a while later.
  void take_disk_room(size_t bytes);
  void judge_disk_space();
  pb::ReplicaStatus check_promise(const std::string& key, const MergeCommand& command);
  // It may have been purged here since it was read elsewhere.
  bool may_be_purged(uint32_t partition, const MergeCommand& command) const;
  // OK: it waits for a permit, or for storage.
  pb::ReplicaStatus take_merge(Pending request, MergeCommand command);
  // The merge takes so many bytes of the queue of writes, and is checked when it has them.
  void wait_for_disk(uint64_t cookie, MergeCommand command, size_t bytes);
  pb::ReplicaStatus check_resumed(const Pending& request);  // it has waited for a permit
  void resume_merge(uint64_t cookie);
  void submit_read(uint64_t cookie, std::string key);
  // Its head has shown that the answer has so many bytes: it is read again, with a permit for them.
  void read_large(Pending request, std::string key, size_t bytes);
  void resume_read(uint64_t cookie, std::string key);
  void submit_page(uint64_t cookie, const pb::PageRequest& request);

  // BUSY: the storage queue was full and has done nothing, so the request can be sent again.
  static pb::ReplicaStatus refusal_of(const Status& status);
  void tell_merge(const Pending& request, const MergeOutcome& outcome);
  void finish_read(Pending request, storage::StorageResult& result);
  void finish_page(const Pending& request, storage::StorageResult& result);
  // What the expiries say of which the record or the reader tells.
  ExpiryClock::Verdict judge(const Pending& request, uint64_t expires_at);
  void tell_read(Pending& request, const std::string& key, ReadOutcome outcome);
  // Whether an earlier answer of this kind, with so many bytes, may still be on its way.
  bool is_on_its_way(const Pending& request, pb::Envelope::MessageCase kind, size_t bytes) const;
  void reply_merge(const Address& to, uint64_t operation, const MergeOutcome& outcome);
  void reply_read(const Address& to, uint64_t operation, ReadOutcome outcome, Permit permit = {});
  void reply_page(const Address& to, uint64_t operation, PageOutcome outcome);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const TimeState& time_;
  DiskState& disk_;
  ClockKeeper& clock_;
  ExpiryClock& expiry_;
  PurgeFence& fence_;
  TopologyHooks& hooks_;
  ClearedPartitions cleared_{runtime_, cluster_};
  KeyPromises promises_;
  RecentDeletions deletions_;
  ReplicaSink* sink_ = nullptr;
  SlotTable<Pending, 32, Runtime::kCookieBits> pending_;  // by cookie
  size_t pending_bytes_ = 0;                              // and those of expired_
  std::vector<Expired> expired_;
  // Peers' requests among them, by key_of(): one that is sent again meanwhile is not run again.
  std::unordered_set<uint64_t> asked_;
  // When the reads among them came, by Pending::lane. Each answer takes out the oldest, so the
  // wait seems shorter while some overtake others: those from the cache, and those sent back.
  std::array<std::deque<Instant>, storage::kLanes> read_since_;
  std::array<uint32_t, 4096> writes_{};  // partitions beyond that share a counter
  Instant failed_at_;
  pb::Envelope reply_;  // reused
};

}  // namespace torc::node
