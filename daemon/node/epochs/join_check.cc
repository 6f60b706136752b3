#include "daemon/node/epochs/join_check.h"

#include <utility>

#include "daemon/node/base/util/text.h"
#include "membership/address.h"

namespace torc::node {

std::string check_newcomer(const pb::TopologyMember& member) {
  if (member.id() == 0) return "a member needs a node id";
  if (member.name().empty() || member.name().size() > kNameBytesMax) {
    return "a name has 1 to " + std::to_string(kNameBytesMax) + " bytes";
  }
  if (!is_printable(member.name())) return "a name has printable ASCII characters only";
  for (const auto& [kind, bytes] :
       {std::pair("peer", &member.peer()), {"client", &member.client()}}) {
    const Address address = Address::from_bytes(*bytes);
    if (!address) return "the " + std::string(kind) + " address is missing";
    if (address.is_unspecified()) {
      return "no member can be reached at the " + std::string(kind) + " address " +
             address.to_string();
    }
  }
  if (member.weight() > kWeightMax) return "a weight is at most " + std::to_string(kWeightMax);
  return check_rack(member.rack());
}

std::string check_rack(std::string_view rack) {
  if (rack.size() <= kRackBytesMax && is_printable(rack)) return {};
  return "a rack has at most " + std::to_string(kRackBytesMax) +
         " bytes, printable ASCII characters only";
}

}  // namespace torc::node
