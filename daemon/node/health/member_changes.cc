#include "daemon/node/health/member_changes.h"

#include <algorithm>

#include "daemon/node/identity/doubles.h"
#include "membership/address.h"

namespace torc::node {

std::vector<std::string> member_changes(const membership::Topology& before,
                                        const membership::Topology& after,
                                        const std::function<bool(NodeId)>& is_live) {
  const auto is_replaced = [&](const pb::TopologyMember& member) {
    return std::ranges::any_of(after.body().members(), [&](const pb::TopologyMember& other) {
      return other.id() != member.id() && are_doubles(member, other);
    });
  };
  std::vector<std::string> lines;
  for (const pb::TopologyMember& member : after.body().members()) {
    const pb::TopologyMember* const was = before.find(NodeId{member.id()});
    if (was == nullptr) {
      lines.push_back(member.name() + " has joined the cluster, at " +
                      Address::from_bytes(member.peer()).to_string());
    } else if (member.role() == pb::LEAVING && was->role() != pb::LEAVING) {
      lines.push_back(member.name() + (is_replaced(member)      ? " is being replaced"
                                       : is_live({member.id()}) ? " is leaving the cluster"
                                                                : " is being removed"));
    } else if (membership::is_out(member) != membership::is_out(*was)) {
      lines.push_back(member.name() + (membership::is_out(member)
                                           ? " is out: the others take over its share"
                                           : " is back in, and gets its share"));
    }
  }
  for (const pb::TopologyMember& member : before.body().members()) {
    const NodeId id{member.id()};
    if (after.find(id) != nullptr) continue;
    const pb::RemovedMember* const removed = after.find_removed(id);
    const char* what = is_live(id) ? " has left the cluster" : " was removed from the cluster";
    if (member.role() == pb::JOINING) what = " was dropped before it had its data";
    if (member.role() != pb::JOINING && is_replaced(member)) what = " was replaced";
    if (removed != nullptr && removed->by_force()) what = " was removed from the cluster by force";
    lines.push_back(member.name() + what);
  }
  return lines;
}

}  // namespace torc::node
