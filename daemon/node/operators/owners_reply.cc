#include "daemon/node/operators/owners_reply.h"

#include "daemon/node/base/util/text.h"

namespace torc::node {

OwnersReply owners_reply(const ClusterState& cluster, std::string_view key) {
  OwnersReply reply;
  reply.partition = cluster.view->partition_of(key);
  const auto describe = [&](std::span<const NodeId> owners) {
    std::vector<OwnersReply::Owner> described;
    for (const NodeId owner : owners) {
      described.push_back({cluster.name_of(owner), owner.to_string(), client_text(cluster, owner),
                           membership::to_string(cluster.liveness_of(owner))});
    }
    return described;
  };
  reply.owners = describe(cluster.view->owners(reply.partition));
  reply.next_owners = describe(cluster.view->next_owners(reply.partition));
  return reply;
}

const char* state_of(const pb::TopologyMember& member) {
  switch (member.role()) {
    case pb::JOINING:
      return "joining";
    case pb::ACTIVE:
      return member.out() ? "out" : "active";
    case pb::LEAVING:
      return "leaving";
    case pb::DATALESS:
      return "dataless";
    default:
      return "removed";
  }
}

std::string client_text(const ClusterState& cluster, NodeId id) {
  const Address client = cluster.client_address_of(id);
  return client ? client.to_string() : "";
}

std::string client_host_of(const Runtime& runtime, const ClusterState& cluster, NodeId id) {
  if (id == cluster.self) return runtime.config.client_host;
  const membership::MemberInfo* const heard = cluster.heard_of(id);
  return heard != nullptr && is_printable(heard->client_host) ? heard->client_host : "";
}

}  // namespace torc::node
