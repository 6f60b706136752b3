#include "daemon/node/epochs/bootstrap.h"

#include <utility>

#include "daemon/node/epochs/join_check.h"
#include "daemon/node/epochs/next_epoch.h"

namespace torc::node {

pb::TopologyMember self_as_member(const NodeContext& context) {
  pb::TopologyMember member;
  member.set_id(context.self.value);
  member.set_name(context.config.name);
  member.set_peer(context.config.peer.to_bytes());
  member.set_client(context.config.client.to_bytes());
  member.set_weight(context.config.weight);
  member.set_rack(context.config.rack);
  return member;
}

void bootstrap(NodeContext& context, TopologyKeeper& keeper) {
  NewCluster cluster;
  while (cluster.cluster_id == 0) cluster.cluster_id = context.env.random();
  cluster.hash_seed = context.env.random();
  cluster.founder = self_as_member(context);
  cluster.replication = context.config.replication;
  cluster.partitions = context.config.partitions;
  cluster.policy = context.config.policy;
  cluster.feature_level = context.config.feature_level;

  std::string wrong = check_newcomer(cluster.founder);
  if (wrong.empty()) {
    auto topology = first_epoch(cluster);
    if (topology) {
      context.env.log(LogLevel::kInfo,
                      "the data directory has no cluster: creating a new, empty one");
      return keeper.offer(*std::move(topology));
    }
    wrong = topology.error();
  }
  context.env.stop(ExitCode::kRefused, "cannot create a cluster: " + wrong);
}

}  // namespace torc::node
