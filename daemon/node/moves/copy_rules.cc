#include "daemon/node/moves/copy_rules.h"

#include <algorithm>

#include "daemon/node/base/state/owners.h"
#include "membership/topology.h"

namespace torc::node {
namespace {

// Sources that are missing for a quorum of the present owners.
size_t missing(const Move& move, NodeId member, std::span<const NodeId> copied_from,
               size_t quorum) {
  size_t held = contains(move.from, member) ? 1 : 0;
  for (const NodeId source : move.from) held += source != member && contains(copied_from, source);
  return quorum - std::min(quorum, held);
}

}  // namespace

bool must_copy(const Move& move, NodeId member) {
  if (!contains(move.to, member)) return false;
  return move.to.size() < move.from.size() || !contains(move.from, member);
}

NodeId replaced_by(const Move& move, NodeId member) {
  if (move.from.size() != move.to.size() || !must_copy(move, member)) return {};
  size_t place = 0;
  for (const NodeId owner : move.to) {
    if (owner == member) break;
    place += !contains(move.from, owner);
  }
  for (const NodeId owner : move.from) {
    if (contains(move.to, owner)) continue;
    if (place-- == 0) return owner;
  }
  return {};
}

size_t sources_needed(size_t owners, size_t staying, size_t replication) {
  if (owners >= replication) return read_quorum(owners);
  return std::max(read_quorum(owners), std::min(membership::majority_of(owners), staying));
}

bool is_copied(const Move& move, NodeId member, std::span<const NodeId> copied_from,
               size_t quorum) {
  if (!must_copy(move, member)) return true;
  const NodeId replaced = replaced_by(move, member);
  return (replaced && contains(copied_from, replaced)) ||
         missing(move, member, copied_from, quorum) == 0;
}

std::vector<NodeId> sources_wanted(const Move& move, NodeId member,
                                   std::span<const NodeId> copied_from,
                                   std::span<const NodeId> living, size_t quorum) {
  if (is_copied(move, member, copied_from, quorum)) return {};
  const NodeId replaced = replaced_by(move, member);
  if (replaced && contains(living, replaced)) return {replaced};
  std::vector<NodeId> wanted;
  const size_t needed = missing(move, member, copied_from, quorum);
  for (const NodeId owner : move.from) {
    if (wanted.size() == needed) break;
    if (owner == member || contains(copied_from, owner) || !contains(living, owner)) continue;
    wanted.push_back(owner);
  }
  return wanted;
}

std::vector<NodeId> sources_left_out(const Move& move, NodeId member,
                                     std::span<const NodeId> copied_from,
                                     std::span<const NodeId> able) {
  std::vector<NodeId> left;
  if (move.to.size() >= move.from.size() || !must_copy(move, member)) return left;
  for (const NodeId owner : move.from) {
    if (owner != member && contains(able, owner) && !contains(copied_from, owner))
      left.push_back(owner);
  }
  return left;
}

}  // namespace torc::node
