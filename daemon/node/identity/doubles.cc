#include "daemon/node/identity/doubles.h"

#include <algorithm>
#include <map>

#include "placement/claim.h"

namespace torc::node {
namespace {

constexpr size_t kIdDigits = 8;  // of a name that is made up

std::string suffix_of(NodeId member) {
  return "-" + member.to_string().substr(0, kIdDigits);
}

std::string made_up_name(const std::string& name, NodeId member) {
  const std::string suffix = suffix_of(member);
  return name.substr(0, placement::kNameBytesMax - suffix.size()) + suffix;
}

}  // namespace

void rename_doubles(pb::TopologyBody& body, const std::set<NodeId>& down) {
  std::map<std::string, pb::TopologyMember*> named;
  for (pb::TopologyMember& member : *body.mutable_members()) {
    if (member.role() == pb::JOINING) continue;
    const auto [other, is_new] = named.emplace(member.name(), &member);
    if (is_new) continue;
    // The one that came later leaves later, if at all; of two alike the smaller id keeps the name.
    const bool is_down = down.contains({member.id()});
    const bool yields =
        is_down != down.contains({other->second->id()}) ? is_down : member.role() == pb::LEAVING;
    pb::TopologyMember* renamed = yields ? &member : other->second;
    if (renamed == other->second) other->second = &member;
    renamed->set_name(made_up_name(renamed->name(), {renamed->id()}));
  }
}

bool has_made_up_name(const pb::TopologyMember& member) {
  return member.name().ends_with(suffix_of({member.id()}));
}

const pb::TopologyMember* find_renamed(const pb::TopologyBody& body, const std::string& name) {
  for (const pb::TopologyMember& member : body.members()) {
    if (member.name() == made_up_name(name, {member.id()})) return &member;
  }
  return nullptr;
}

bool are_doubles(const pb::TopologyMember& one, const pb::TopologyMember& other) {
  return one.id() != other.id() &&
         (one.name() == other.name() || one.name() == made_up_name(other.name(), {one.id()}) ||
          other.name() == made_up_name(one.name(), {other.id()}));
}

bool is_heir(const pb::TopologyBody& body, const pb::TopologyMember& member) {
  return member.role() == pb::JOINING &&
         std::ranges::any_of(body.members(),
                             [&](const auto& other) { return are_doubles(member, other); });
}

}  // namespace torc::node
