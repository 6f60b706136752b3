// TopologyKeeper: adopts new epochs: verifies each record, syncs it to disk, and only then
// publishes it as the Node's view. It pulls records it has missed. Epochs only increase, and each
// descends from the one before. Two different records for one epoch (a fork) stop the agreement on
// new epochs, with an alarm, for as long as both are heard of, while data is still served. Driven
// by its Node.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/epochs/farewell.h"
#include "membership/topology.h"

namespace torc::node {

class TopologyKeeper final : public Part {
 public:
  static constexpr Duration kPullTimeout = std::chrono::milliseconds(500);
  static constexpr Duration kStoreRetry = std::chrono::seconds(1);
  // After the last word of the other topology. Dead members are called every 30 s at least.
  static constexpr Duration kForkLasts = std::chrono::seconds(45);

  TopologyKeeper(Runtime& runtime, ClusterState& cluster)
      : runtime_(runtime), cluster_(cluster), farewell_(runtime, cluster) {}

  // Makes the stored record the view. Stops the daemon if the record is damaged or does not name
  // it.
  void resume(const pb::TopologyRecord& record);

  // A new epoch that was decided; published once it is durable.
  void offer(std::shared_ptr<const membership::Topology> topology);
  // A new epoch in a message. A daemon that is not a member yet accepts only an epoch that names
  // it.
  void on_record(const pb::Envelope& message);
  // A peer asks for a newer epoch than its own.
  void on_pull(const pb::Envelope& message);
  // Sends the view's record. REQUIRES: the view is set.
  void tell(const Address& to);
  // Likewise, with the addresses of the members, which may have moved since.
  void tell_with_addresses(const Address& to);
  // Sends the new view to the members that it no longer names. Three members do this; a removed
  // member that misses it learns of the epoch with its next request.
  void tell_removed(const ClusterView& before);
  // Another member holds this epoch.
  void on_epoch_heard(const Address& sender, uint64_t epoch, uint64_t digest);
  // A removed member holds this epoch.
  void on_epoch_of_removed(const Address& sender, const pb::RemovedMember& member, uint64_t epoch,
                           uint64_t digest);
  // The daemon at this address has a newer epoch; pulls it.
  void behind(const Address& who_is_ahead, uint64_t epoch);

  // Once after each change of the view: the previous view, null for the first.
  std::optional<std::shared_ptr<const ClusterView>> take_view_change() {
    return std::exchange(view_change_, std::nullopt);
  }

  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;
  void on_deadline(uint64_t cookie) override;

  // A dismissed daemon has drained, and has nothing else to do for the others: it stops once enough
  // of them hold the epoch. To be called until then, after every input.
  void finish();
  bool is_storing() const { return storing_ != nullptr; }
  // Two different records for one epoch were seen lately.
  bool forked() const { return cluster_.is_forked; }

 private:
  enum Timer : uint64_t { kPullTimer, kStoreTimer, kForkTimer };

  uint64_t newest_epoch() const;  // known here, published or not
  bool names_self(const membership::Topology& topology) const;
  void store_next();
  void store();
  // Stops this daemon, which the epoch does not name.
  void dismiss(const membership::Topology& topology);
  // Of a topology that does not name this daemon: the member that has its name; null: none.
  const pb::TopologyMember* heir_in(const membership::Topology& topology) const;
  // The heir was admitted at this daemon's address, and nobody has told that it has moved.
  bool has_address_of(const pb::TopologyMember& heir) const;
  bool is_old_copy(const membership::Topology& topology) const;
  void publish(std::shared_ptr<const ClusterView> view);
  void warn_of_ignored_weight() const;
  // Raises an alarm while the view is an epoch that was forced.
  void show_force();
  // Whether the topology has another history than this daemon; says so if it has.
  bool notice_fork(const membership::Topology& topology);
  // `other` is a daemon with the other topology, if one is known.
  void fork(uint64_t epoch, const Address& other = {});
  void pull(const Address& from);

  Runtime& runtime_;
  ClusterState& cluster_;
  std::optional<std::shared_ptr<const ClusterView>> view_change_;
  Farewell farewell_;

  std::shared_ptr<const ClusterView> storing_;           // verified; one at a time
  std::shared_ptr<const membership::Topology> waiting_;  // the newest record received meanwhile

  Deadlines::Handle fork_timer_ = 0;
  Deadlines::Handle pull_timer_ = 0;  // one pull at a time
  Address next_teller_;               // has a newer epoch; pulled from next
  uint64_t next_epoch_ = 0;
};

}  // namespace torc::node
