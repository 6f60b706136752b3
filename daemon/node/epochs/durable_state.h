// DurableState: what the data directory holds about the daemon itself: node id, name, cluster,
// restart counter, topology, vote, and how far its clocks have come. The node id and the
// incremented restart counter are durable before the daemon sends its first message. Read once,
// when its Node starts.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "membership/topology.pb.h"

namespace torc::node {

class DurableState {
 public:
  static constexpr std::string_view kIdentityName = "identity";
  static constexpr std::string_view kRestartsName = "restarts";    // a durable_counter
  static constexpr std::string_view kTopologyName = "topology";    // TopologyRecord
  static constexpr std::string_view kAgreementName = "agreement";  // AcceptorState
  static constexpr std::string_view kTagsName = "tags";            // StoredTags
  static constexpr std::string_view kBackupName = "last_backup";   // a durable_counter

  explicit DurableState(Runtime& runtime) : runtime_(runtime) {}

  // Of the values without which a daemon cannot start.
  static std::vector<std::string> names();
  // The bytes stored under kIdentityName.
  static std::string encode_identity(NodeId id, uint64_t cluster_id, const std::string& name);
  // An error of the store about this state, in words for the operator.
  static Status explain(const Status& error);

  // Reads the state, creates a node id if the directory is empty, and counts this start.
  void start();
  // True once, when everything is durable and the daemon may send messages. If storage fails, the
  // daemon stops.
  bool take_ready() { return std::exchange(ready_, false); }
  // REQUIRES: this daemon has never been told of an epoch that names it.
  NodeId renew_id();

  // REQUIRES for the rest: take_ready() was true.
  NodeId id() const { return id_; }
  const std::string& name() const { return name_; }
  // How often a daemon has started on this directory, including this time.
  uint64_t restarts() const { return restarts_; }
  uint32_t format() const { return format_; }  // of the store
  uint64_t hlc_ceiling() const { return hlc_ceiling_; }
  uint64_t expiry_floor() const { return expiry_floor_; }
  uint64_t majority_floor() const { return majority_floor_; }
  uint64_t closed() const { return closed_; }
  // As ClearedPartitions stored it.
  uint64_t ready_transition() const { return ready_transition_; }
  // What AgreementLink stored; empty if nothing.
  const std::string& agreement() const { return agreement_; }
  // Likewise of the AddressBook, or of the Joiner.
  const std::string& addresses() const { return addresses_; }
  // Likewise of the TagDesk.
  const std::string& tags() const { return tags_; }
  // Likewise of the BackupDesk.
  const std::string& last_backup() const { return last_backup_; }
  // Likewise of the LoginGuard.
  const std::string& members_with_users() const { return members_with_users_; }
  // Nullopt when this daemon is not a member yet.
  const std::optional<pb::TopologyRecord>& topology() const { return topology_; }

 private:
  // Else the daemon stops.
  bool is_ok(const Status& status);
  void on_read(const storage::StorageResult& result);
  // Returns what is wrong with the directory, or nothing.
  std::string take(const storage::ReadMetaResult& stored);

  Runtime& runtime_;
  bool ready_ = false;
  NodeId id_;
  std::string name_;
  uint64_t cluster_id_ = 0;
  uint64_t restarts_ = 0;
  uint32_t format_ = 0;
  uint64_t hlc_ceiling_ = 0;
  uint64_t expiry_floor_ = 0;
  uint64_t majority_floor_ = 0;
  uint64_t closed_ = 0;
  uint64_t ready_transition_ = 0;
  std::string agreement_;
  std::string addresses_;
  std::string tags_;
  std::string last_backup_;
  std::string members_with_users_;
  std::optional<pb::TopologyRecord> topology_;
};

}  // namespace torc::node
