#include "daemon/node/operators/owners_reply.h"

#include "daemon/node/base/text.h"

namespace torc::node {

OwnersReply owners_reply(const NodeContext& context, std::string_view key) {
  OwnersReply reply;
  reply.partition = context.view->partition_of(key);
  const auto describe = [&context](std::span<const NodeId> owners) {
    std::vector<OwnersReply::Owner> described;
    for (const NodeId owner : owners) {
      described.push_back({context.name_of(owner), owner.to_string(), client_text(context, owner),
                           membership::to_string(context.liveness_of(owner))});
    }
    return described;
  };
  reply.owners = describe(context.view->owners(reply.partition));
  reply.next_owners = describe(context.view->next_owners(reply.partition));
  return reply;
}

std::string client_text(const NodeContext& context, NodeId id) {
  const Address client = context.client_address_of(id);
  return client ? client.to_string() : "";
}

std::string client_host_of(const NodeContext& context, NodeId id) {
  if (id == context.self) return context.config.client_host;
  const membership::MemberInfo* const heard = context.heard_of(id);
  return heard != nullptr && is_printable(heard->client_host) ? heard->client_host : "";
}

}  // namespace torc::node
