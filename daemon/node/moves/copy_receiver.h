// CopyReceiver: copies the partitions that move to this daemon, from the sources that the copy
// rules name, and tells the voters what it durably holds. It pulls, at the rate it is allowed, and
// goes on where it stopped after a crash of either side: the place is stored with each block.
// Driven by its Node.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/disk_state.h"
#include "daemon/node/base/health_state.h"
#include "daemon/node/base/partition_set.h"
#include "daemon/node/base/purge_fence.h"
#include "daemon/node/base/runtime.h"
#include "daemon/node/base/throttle.h"
#include "daemon/node/base/token_bucket.h"
#include "daemon/node/moves/copy_rules.h"
#include "daemon/node/moves/copy_stream.h"
#include "daemon/node/moves/cutover.h"
#include "daemon/node/moves/flow_rate.h"
#include "daemon/node/time/expiry_clock.h"

namespace torc::node {

class CopyReceiver final : public Part {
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

  // As Settler::settle (repair/settler.h).
  using Settle = std::function<void(uint32_t partition, std::function<void()> then)>;

  // `restarts` is the durable counter, which keeps the sessions of this life apart from earlier
  // ones.
  CopyReceiver(Runtime& runtime, const ClusterState& cluster, const HealthState& health,
               DiskState& disk, ExpiryClock& expiry, PurgeFence& fence, Cutover& cutover,
               Throttle& throttle, Settle settle)
      : runtime_(runtime),
        cluster_(cluster),
        health_(health),
        disk_(disk),
        expiry_(expiry),
        fence_(fence),
        cutover_(cutover),
        throttle_(throttle),
        settle_(std::move(settle)) {}
  void start(uint64_t restarts) {
    last_session_ = restarts << 32;
    hears_all_at_ = runtime_.now.at + kHearsAllAfter;
  }

  void on_view_changed();
  void on_liveness_changed() { look(); }
  void on_reply(pb::Envelope& message);
  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;
  void on_deadline(uint64_t cookie) override;

  // Fills in what this member has to copy, and how far it is.
  void describe(pb::StatusReply& reply) const;
  uint64_t bytes_per_second() const {
    return transition_ != 0 ? rate_.per_second(runtime_.now.at) : 0;
  }

 private:
  struct Source;

  // Cookies of the disk and of timers; those of streams have the source's number added. The
  // transition stands above them, so that what was begun in an earlier one changes nothing.
  enum Task : uint64_t { kLoad, kConfirm, kTell, kLook, kStream };
  static constexpr int kTaskBits = 13;
  uint64_t cookie(uint64_t task) const { return transition_ << kTaskBits | task; }
  uint64_t cookie(const Source& source) const;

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
  };
  struct Source {
    NodeId id;
    Place stored{};
    std::optional<CopyStream> stream{};  // while a session runs
    std::optional<Block> storing{};  // one at a time, so that the stored place has no gap before it
    std::optional<Block> next{};     // received meanwhile
    bool asked = false;              // and not answered
    Duration ask_again = kAskAgain;
    Duration not_yet = kNotYet;
    PartitionSet failed;          // that it could not read
    bool is_last_resort = false;  // the session asks for those again
    TokenBucket bucket{};
    Deadlines::Handle timer = 0;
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

  void load();
  void on_loaded(const storage::StorageResult& result);
  bool is_paused() const;
  // Keeps some of the disk free: RocksDB aborts the process on a full one. An alarm tells.
  bool has_disk_space();
  // Finds copies that are whole, as after a restart or when a leaving source has died, and goes on.
  void look();
  void look_at(Instant time);  // looks again then whether a session can begin
  void begin_streams();
  // Those to copy a partition from next. One that could not read it is asked again only when the
  // others are not enough.
  std::vector<NodeId> sources_of(uint32_t partition, std::span<const Source* const> living) const;
  void begin(Source& source, std::vector<uint32_t> partitions);
  void end(Source& source);
  // Asks for the next block, when the disk and the rate allow it.
  void ask(Source& source);
  void ask_later(Source& source, Duration delay);
  void wait(Source& source);  // ever longer, until a block is stored
  void on_failed(Source& source);
  Block receive(Source& source, pb::CopyReply& reply);
  void store(Source& source, Block block);
  void on_stored(Source& source, const storage::StorageResult& result);
  void confirm_soon(Duration delay);
  void confirm();
  void on_confirmed(const storage::StorageResult& result);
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
  const Settle settle_;
  uint64_t last_session_ = 0;
  Instant hears_all_at_{};
  uint64_t transition_ = 0;  // 0: nothing moves
  bool loaded_ = false;
  std::vector<Source> sources_;  // the present owners of what this daemon has to copy
  PartitionSet wanted_;          // partitions to copy
  PartitionSet merged_;          // with records of another source than the one that is replaced
  PartitionSet settling_;        // of those: the Settler has been asked
  PartitionSet copied_;          // whole, from all sources they need
  PartitionSet confirmed_;       // and durable
  uint64_t source_floor_ = 0;    // the highest expiry floor that came with a copy
  std::optional<PartitionSet> confirming_;
  Deadlines::Handle confirm_timer_ = 0;
  Deadlines::Handle tell_timer_ = 0;
  Deadlines::Handle look_timer_ = 0;
  uint64_t bytes_ = 0;  // copied in this transition
  FlowRate rate_{};
  uint64_t rate_max_ = 0;  // bytes/s of each stream
};

}  // namespace torc::node
