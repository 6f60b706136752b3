#include "daemon/node/epochs/bootstrap.h"

#include <utility>

#include "daemon/node/base/messages/frame.h"
#include "daemon/node/epochs/join_check.h"
#include "daemon/node/epochs/next_epoch.h"
#include "placement/claim.h"
#include "placement/policy.h"

namespace torc::node {

pb::TopologyMember self_as_member(const Runtime& runtime, const ClusterState& cluster) {
  pb::TopologyMember member;
  member.set_id(cluster.self.value);
  member.set_name(runtime.config.name);
  member.set_peer(runtime.config.peer.to_bytes());
  member.set_client(runtime.config.client.to_bytes());
  member.set_weight(runtime.config.weight);
  member.set_rack(runtime.config.rack);
  return member;
}

pb::TopologyBody new_cluster(Runtime& runtime, std::vector<pb::TopologyMember> founders,
                             uint32_t version) {
  NewCluster founded;
  while (founded.cluster_id == 0) founded.cluster_id = runtime.env.random();
  founded.hash_seed = runtime.env.random();
  founded.founders = std::move(founders);
  founded.replication = runtime.config.replication;
  founded.partitions = runtime.config.partitions;
  founded.policy = runtime.config.policy;
  founded.out_after_ms = runtime.config.out_after / std::chrono::milliseconds(1);
  founded.version = version;
  return first_body(founded);
}

std::string objection_to_founding(const NodeConfig& config, uint32_t version) {
  const bool follows_slots = placement::version_of(config.policy) >= placement::kSlotsVersion;
  if (follows_slots && version == kOldestVersion)
    return "--policy " + config.policy +
           " needs this release on all machines, and one runs an older one";
  return !follows_slots && config.cluster_port != 0 ? std::string(kNeedsSlotsWords) : "";
}

void bootstrap(Runtime& runtime, const ClusterState& cluster, TopologyKeeper& keeper) {
  const pb::TopologyMember self = self_as_member(runtime, cluster);
  std::string wrong = self.weight() == 0 ? "its first member needs a weight" : check_newcomer(self);
  if (wrong.empty()) wrong = objection_to_founding(runtime.config, runtime.config.newest_version);
  if (wrong.empty()) {
    auto topology = first_epoch(new_cluster(runtime, {self}, runtime.config.newest_version));
    if (topology) {
      runtime.env.log(LogLevel::kInfo,
                      "the data directory has no cluster: creating a new, empty one");
      return keeper.offer(*std::move(topology));
    }
    wrong = topology.error();
  }
  runtime.env.stop(ExitCode::kRefused, "cannot create a cluster: " + wrong);
}

void Bootstrap::start() {
  if (runtime_.config.bootstrap_wait == Duration::zero()) return on_deadline(0);
  runtime_.env.log(LogLevel::kInfo, "listens first whether a cluster knows this address");
  timer_ = runtime_.deadlines.set(runtime_.now.at + runtime_.config.bootstrap_wait, *this, 0);
}

void Bootstrap::on_message(const pb::Envelope& message) {
  // A newcomer has no cluster yet, and a search goes to an address that its sender has left.
  if (message.has_join() || is_twin_search(message.duplicate_identity())) return;
  runtime_.deadlines.cancel(std::exchange(timer_, 0));
  const std::string caller = Address::from_bytes(message.sender()).to_string();
  runtime_.env.stop(
      ExitCode::kRefused,
      "creates no cluster: the data directory has none, but the daemon at " + caller +
          " belongs to one that knows this address. Is the disk mounted, and --data-dir right? If "
          "the data is lost, start with --replace --join " +
          caller + " instead of --bootstrap. A new cluster needs another --peer");
}

void Bootstrap::on_deadline(uint64_t /*cookie*/) {
  timer_ = 0;
  bootstrap(runtime_, cluster_, keeper_);
}

}  // namespace torc::node
