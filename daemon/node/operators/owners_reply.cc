#include "daemon/node/operators/owners_reply.h"

namespace torc::node {

OwnersReply owners_reply(const NodeContext& context, std::string_view key) {
  OwnersReply reply;
  reply.partition = context.view->partition_of(key);
  const auto describe = [&context](std::span<const NodeId> owners) {
    std::vector<OwnersReply::Owner> described;
    for (const NodeId owner : owners) {
      const Address client = context.client_address_of(owner);  // unknown after a move
      described.push_back({context.name_of(owner), owner.to_string(),
                           client ? client.to_string() : "",
                           membership::to_string(context.liveness_of(owner))});
    }
    return described;
  };
  reply.owners = describe(context.view->owners(reply.partition));
  reply.next_owners = describe(context.view->next_owners(reply.partition));
  return reply;
}

}  // namespace torc::node
