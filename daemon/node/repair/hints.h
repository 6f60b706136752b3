// Hints: the keys whose newest write a member may have missed, kept on disk until it is back and
// holds them. A hint names a key, not a value: it is replayed by making the key's owners equal, so
// an old one can bring nothing back. Bounded in bytes and age; what does not fit is found by
// comparing copies (Comparer). Driven by its Node.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <unordered_set>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/partition_set.h"
#include "daemon/node/base/state/time_state.h"
#include "daemon/node/base/util/key_hash.h"
#include "daemon/node/base/util/token_bucket.h"
#include "daemon/node/repair/comparer.h"
#include "daemon/node/repair/healer.h"
#include "daemon/node/repair/hints.pb.h"

namespace torc::node {

class Hints {
 public:
  static constexpr std::string_view kIndexName = "hints";
  static constexpr size_t kSegmentBytes = 64 << 10;
  static constexpr Duration kFlushDelay = std::chrono::milliseconds(200);
  static constexpr size_t kLogBytesMax = 64 << 20;  // of one member
  static constexpr Duration kAgeMax = std::chrono::hours(3);
  static constexpr size_t kReplayingMax = 64;             // keys at once
  static constexpr uint64_t kReplayedPerSecond = 20'000;  // keys of one member
  static constexpr Duration kRetry = std::chrono::seconds(1);
  // So long a write may be unanswered before its owner counts as dead.
  static constexpr Duration kUnansweredMax = std::chrono::seconds(30);

  Hints(Runtime& runtime, const ClusterState& cluster, const TimeState& time, Healer& healer,
        Comparer& comparer)
      : runtime_(runtime), cluster_(cluster), time_(time), healer_(healer), comparer_(comparer) {}

  void start() { tasks_.start(run()); }
  void on_view_changed();
  void on_liveness_changed();
  void on_peer_lost(const Address& peer);

  // As MissedWrites tells.
  void missed(NodeId owner, const std::string& key);
  void unanswered(uint32_t partition);

  uint64_t keys() const;
  uint64_t bytes() const;

 private:
  struct Log {
    pb::HintLog stored{};
    // Not stored yet.
    pb::HintSegment open{};
    size_t open_bytes = 0;
    std::unordered_set<std::string, KeyHash> open_keys{};  // each once
    TokenBucket bucket{};
    bool is_replayed = false;  // by this task, which ends with the log
    Task<> replay{};
  };
  using Logs = std::map<NodeId, Log>;

  static std::string segment_name(NodeId member, uint64_t number);
  // Loads the index; then flushes and replays the logs whenever the timer says.
  Task<> run();
  void look_after(Duration delay);
  void flush(NodeId member, Log& log);
  void store(storage::WriteMeta write);
  // Its oldest segment, which is read again later if that fails.
  Task<> replay(NodeId member, Log& log);
  Task<bool> heal(NodeId member, TokenBucket& bucket, const pb::HintSegment& segment);
  void end_segment(NodeId member, Log& log, const pb::HintSegment& segment);
  // Forgets the log; the partitions that it may be about are compared instead.
  void drop(Logs::iterator at);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const TimeState& time_;
  Healer& healer_;
  Comparer& comparer_;
  Logs logs_;
  bool loaded_ = false;
  size_t writing_ = 0;  // requests to the disk; no segment is read before they are done
  // Partitions with unanswered writes, in this span of time and the one before.
  PartitionSet unanswered_;
  PartitionSet unanswered_before_;
  Instant unanswered_since_{};
  Timer timer_{runtime_};
  TaskGroup tasks_{runtime_};
};

}  // namespace torc::node
