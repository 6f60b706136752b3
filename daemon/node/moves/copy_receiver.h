// CopyReceiver: copies the partitions that move to this daemon, from the sources that the copy
// rules name, and tells the voters what it durably holds. It pulls, at the rate it is allowed, and
// goes on where it stopped after a crash of either side: the place is stored with each block.
// Driven by its Node.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/base/runtime/await.h"
#include "daemon/node/base/shared/purge_fence.h"
#include "daemon/node/base/shared/throttle.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/base/state/health_state.h"
#include "daemon/node/base/state/partition_set.h"
#include "daemon/node/base/util/token_bucket.h"
#include "daemon/node/moves/copy_rules.h"
#include "daemon/node/moves/copy_stream.h"
#include "daemon/node/moves/cutover.h"
#include "daemon/node/moves/flow_rate.h"
#include "daemon/node/time/expiry_clock.h"

namespace torc::node {

class CopyReceiver {
 public:
  static constexpr size_t kStreamsMax = 2;  // at once, each from another source; and stalled ones
  // A longer list of partitions takes several sessions, each with a snapshot of its own.
  static constexpr size_t kSessionPartitionsMax = 1024;
  // A request without an answer is sent again, at first after this long, then after twice as long.
  // An answer is only lost with its connection; on a busy machine it takes a while.
  static constexpr Duration kAskAgain = std::chrono::seconds(2);
  static constexpr Duration kAskAgainMax = std::chrono::seconds(4);
  // A source that is not ready, or a full storage queue, is tried again after so long, at first.
  static constexpr Duration kNotYet = std::chrono::milliseconds(20);
  // What was copied is made durable and told no more often than this.
  static constexpr Duration kConfirmInterval = std::chrono::milliseconds(200);
  static constexpr Duration kTellInterval = std::chrono::seconds(1);
  // Progress goes to so many voters, those that would propose the next cutover.
  static constexpr size_t kListenersMax = 3;
  // So long after its start a daemon waits for members that it has not heard of. To take them for
  // dead would mean to copy their data from several others.
  static constexpr Duration kHearsAllAfter = std::chrono::seconds(3);

  // As MergeHealer::heal (repair/merge_healer.h).
  using Heal = std::function<void(uint32_t partition, std::function<void()> then)>;

  // `restarts` is the durable counter, which keeps the sessions of this life apart from earlier
  // ones.
  CopyReceiver(Runtime& runtime, const ClusterState& cluster, const HealthState& health,
               DiskState& disk, ExpiryClock& expiry, PurgeFence& fence, Cutover& cutover,
               Throttle& throttle, Heal heal)
      : runtime_(runtime),
        cluster_(cluster),
        health_(health),
        disk_(disk),
        expiry_(expiry),
        fence_(fence),
        cutover_(cutover),
        throttle_(throttle),
        heal_(std::move(heal)) {}
  void start(uint64_t restarts) {
    last_session_ = restarts << 32;
    hears_all_at_ = runtime_.now.at + kHearsAllAfter;
  }

  void on_view_changed();
  void on_liveness_changed() { look(); }
  void on_reply(pb::Envelope& message);

  // Fills in what this member has to copy, and how far it is.
  void describe(pb::StatusReply& reply) const;
  uint64_t bytes_per_second() const {
    return transition_ != 0 ? rate_.per_second(runtime_.now.at) : 0;
  }

 private:
  // A place in the source's data: partitions that are whole, and one that is there up to a key.
  struct Place {
    PartitionSet copied{};
    std::optional<uint32_t> begun{};
    std::optional<std::string> after{};
  };
  struct Block {
    std::string bytes;
    storage::BlockSummary summary;
    std::vector<storage::PurgedRange> purged;
    std::vector<uint32_t> finished;  // partitions
    Place end;                       // of what is stored with it
    bool is_last;                    // of its session
  };
  struct Session {
    Session(Runtime& runtime, CopyStream begun)
        : stream(std::move(begun)), timer(runtime), has_stored(runtime.scheduler) {}

    CopyStream stream;
    bool asked = false;  // and not answered
    std::optional<pb::CopyReply> reply;
    Timer timer;
    Signal has_stored;
    Task<> task;
  };
  struct Source {
    NodeId id;
    Place stored{};
    // Where the block ends that is being stored. One at a time, so that `stored` has no gap.
    std::optional<Place> storing{};
    Duration not_yet = kNotYet;
    PartitionSet failed;          // that it could not read
    bool is_last_resort = false;  // the session asks for those again
    TokenBucket bucket{};
    std::unique_ptr<Session> session{};  // never ended by its own task
  };

  Move move_of(uint32_t partition) const;
  size_t quorum_of(const Move& move) const;
  bool has_copied(uint32_t partition) const;
  // The living sources are too few for some partition.
  bool needs_dead() const;
  void note_source(const Source& source, uint32_t partition);
  void note_if_copied(uint32_t partition);
  std::vector<NodeId> copied_from(uint32_t partition) const;

  bool is_live(const Source& source) const { return cluster_.is_live(source.id); }
  // Or has not been heard of, because this daemon has just started.
  bool may_live(NodeId member) const;
  // Its disk hangs, or no stream reaches it. Its session stays, since it may only be slow, but
  // others are asked for the same data.
  bool is_stalled(const Source& source) const;

  // Loads what was copied, and then looks whenever the timer says.
  Task<> run();
  // Finds what is to be copied from whom. Returns the names under which the progress is stored.
  std::vector<std::string> plan();
  void take_progress(const storage::ReadMetaResult& read);
  bool is_paused() const;
  // Keeps some of the disk free: RocksDB aborts the process on a full one. An alarm tells.
  bool has_disk_space();
  // Finds copies that are whole, as after a restart or when a leaving source has died, and goes on.
  void look();
  void begin_streams();
  // Those to copy a partition from next. One that could not read it is asked again only when the
  // others are not enough.
  std::vector<NodeId> sources_of(uint32_t partition, std::span<const Source* const> living) const;
  // The key behind which the source goes on with the partition: where it has stopped, or else where
  // the member has that this one replaces. Null: at the beginning.
  const std::string* resumed_behind(const Source& source, uint32_t partition) const;
  void begin(Source& source, std::vector<uint32_t> partitions);
  Task<> pull(Source& source);
  // For the next block, when the disk and the rate allow it, until it is answered.
  Task<pb::CopyReply> ask(Source& source);
  // Or until the source answers, or the rate changes.
  Task<> wait(Source& source, Instant until);
  Instant back_off(Source& source) const;  // ever longer, until a block is stored
  Block receive(Source& source, pb::CopyReply& reply);
  Task<> store(Source& source, Block block);
  void confirm_soon(Duration delay);
  Task<> confirm(Duration delay);
  Task<> keep_telling();
  void tell();

  static constexpr std::string_view kConfirmedName = "copied";
  static std::string name_of(NodeId source);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const HealthState& health_;
  DiskState& disk_;
  ExpiryClock& expiry_;
  PurgeFence& fence_;
  Cutover& cutover_;
  Throttle& throttle_;
  const Heal heal_;
  uint64_t last_session_ = 0;
  Instant hears_all_at_{};
  uint64_t transition_ = 0;  // 0: nothing moves
  bool loaded_ = false;
  std::vector<Source> sources_;  // the present owners of what this daemon has to copy
  PartitionSet wanted_;          // partitions to copy
  PartitionSet merged_;          // with records of another source than the one that is replaced
  PartitionSet healing_;         // of those: the MergeHealer has been asked
  PartitionSet copied_;          // whole, from all sources they need
  PartitionSet confirmed_;       // and durable
  uint64_t source_floor_ = 0;    // the highest expiry floor that came with a copy
  uint64_t bytes_ = 0;           // copied in this transition
  FlowRate rate_{};
  uint64_t rate_max_ = 0;  // bytes/s of each stream
  Timer timer_{runtime_};
  // These end with the transition, before its sources.
  TaskGroup confirming_{runtime_};
  TaskGroup tasks_{runtime_};
};

}  // namespace torc::node
