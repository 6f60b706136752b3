// AddressBook: where a daemon that has moved last met the members. The topology keeps their
// addresses as of the last join. When a whole cluster was moved or cloned, daemons with the same
// ids may run there; if the two sides met, each would take the other's disks for newer ones. So a
// daemon that has served at another address no longer calls those. It keeps its own former
// addresses for the Twin. Driven by its Node.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/identity/identity.pb.h"
#include "daemon/node/identity/twin.h"

namespace torc::node {

class AddressBook final : public Part {
 public:
  static constexpr std::string_view kName = "addresses";  // pb::Addresses
  static constexpr Duration kInterval = std::chrono::milliseconds(250);
  static constexpr size_t kFormerMax = 8;
  // A daemon that has just moved, and has met no majority by then, calls the seeds that members
  // have left: they may be back there. Just before the SeedCaller's fifth call.
  static constexpr Duration kLeftAfter = std::chrono::seconds(7);

  // In `config` it moves the addresses that members have left from `join` to `left`.
  AddressBook(Runtime& runtime, ClusterState& cluster, const DiskState& disk, Twin& twin,
              NodeConfig& config)
      : runtime_(runtime), cluster_(cluster), disk_(disk), twin_(twin), config_(config) {}

  // Sets ClusterState::last_met from what was stored last, unless this daemon is at its address in
  // the topology. REQUIRES: the view is set.
  void start(const std::string& stored);
  void on_deadline(uint64_t cookie) override;

 private:
  enum Timer : uint64_t { kNote, kLeft };

  // Tells the Twin where the only member has run before, and notes where it runs now.
  // REQUIRES: ClusterState::last_met is set.
  void note_own();
  // Likewise for one of several members.
  void note_move();
  void store();
  // Those of `before` and of the topology, unless a member was last met there.
  void drop_seeds(const std::map<NodeId, Address>& before);
  void restore_seeds();

  Runtime& runtime_;
  ClusterState& cluster_;
  const DiskState& disk_;
  Twin& twin_;
  NodeConfig& config_;
  pb::Addresses book_;
  bool has_failed_ = false;  // the last write
};

}  // namespace torc::node
