// ServiceWatch: keeps the gauges of what the cluster can serve, and an alarm while copies are
// missing, or this daemon waits for its disk. A member that is only restarted raises none. Another
// alarm stands while daemons of another cluster call this one, as when it was a member there and
// has founded a new cluster on an empty disk. Driven by its Node.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/base/state/health_state.h"
#include "daemon/node/base/state/time_state.h"
#include "daemon/node/health/availability.h"

namespace torc::node {

class ServiceWatch final : public Part {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(1);
  static constexpr Duration kPatience = std::chrono::seconds(5);
  // A suspect that runs has said so by then. A member that hears nobody accuses all others.
  static constexpr Duration kRefutation = std::chrono::milliseconds(600);
  // A member that has heard nobody at so many ticks in a row counts all others as down. Gossip
  // takes over 10 s to, since it then doubts itself, and clients would stay for as long. Ticks,
  // unlike the time, do not pass while this daemon is paused.
  static constexpr uint32_t kSilentTicks = 3;
  // Without a further call. Members call a dead one at least so often.
  static constexpr Duration kForeignMax = std::chrono::minutes(2);
  static constexpr Duration kStartMax = std::chrono::minutes(1);  // see is_misplaced()
  // Gossip uses a stream when a probe has failed. So often in a row, in different intervals, that
  // is no bad luck.
  static constexpr uint32_t kDetoursMax = 8;
  // A look takes time for each member, and when many start or fail, each of them causes some. So
  // beyond a few members the looks keep a distance.
  static constexpr int kFewMembers = 16;
  static constexpr Duration kRestPerMember = std::chrono::milliseconds(2);

  ServiceWatch(Runtime& runtime, const ClusterState& cluster, const TimeState& time,
               HealthState& health, const DiskState& disk)
      : runtime_(runtime), cluster_(cluster), time_(time), health_(health), disk_(disk) {}

  // REQUIRES, as the next: the view is set.
  void start() {
    started_at_ = runtime_.now.at;
    on_deadline(kTick);
  }
  // The view, or who lives, has changed. In a large cluster, looks that follow each other closely
  // become one.
  void look();
  // Of any other member.
  void on_heard() {
    if (std::exchange(silent_ticks_, 0) >= kSilentTicks) look();
  }
  // What another member refuses, as in Refusals; `partitions` are PartitionSet::bytes().
  void on_gossip(const pb::Envelope& message);
  void on_damage(NodeId member, const std::string& partitions);
  // Whether its disk is in doubt, so that it serves nothing. Each of its messages tells. True: that
  // has changed.
  bool on_doubt(NodeId member, bool is_doubtful);
  // A daemon that has lost the store of this member asks to take its place.
  void on_heir(NodeId member);
  void on_foreign_call(const Address& caller);
  // The daemon at this address has refused a stream, since it is of another cluster.
  void on_foreign_peer(const Address& peer);
  // It is stray, and the calls began with its start: it runs in the place of their member.
  bool is_misplaced() const { return health_.is_stray() && is_called_from_start_; }
  void on_deadline(uint64_t cookie) override;

 private:
  enum Timer : uint64_t { kTick, kAgain };

  void look_now();
  void look_again_at(Instant time);
  // What the cluster cannot serve, once that has lasted.
  void show_service(const Availability& found);
  // A member runs again, and the move waits for a daemon that was taking its place.
  void show_returned();
  // Daemons that have lost their stores are not let in.
  void show_heirs();
  // This daemon advertises an address of another member.
  void show_shared_address();
  // Members that are alive by their streams alone.
  void show_lost_datagrams();
  void show_stray();

  Runtime& runtime_;
  const ClusterState& cluster_;
  const TimeState& time_;
  HealthState& health_;
  const DiskState& disk_;
  std::map<NodeId, Refusals> refusals_;  // of the others
  Instant doubted_at_;                   // when the last of them became doubtful
  Deadlines::Handle again_ = 0;          // until a suspect counts as down, or `rests_until_`
  Instant rests_until_{};
  std::optional<uint32_t> silent_ticks_;  // none: it has heard nobody yet, and serves nothing
  std::optional<Instant> missing_since_;
  Instant foreign_at_;  // the last call of another cluster
  Instant started_at_;
  bool is_called_from_start_ = false;
  Duration returned_for_{};
  Duration shared_for_{};
  struct Heir {
    Instant first_at;  // of its requests
    Instant last_at;
  };
  std::map<NodeId, Heir> heirs_;
  struct Detours {
    uint32_t count = 0;
    Instant last_at{};
  };
  std::map<NodeId, Detours> detours_;  // since the last datagram of each
};

}  // namespace torc::node
