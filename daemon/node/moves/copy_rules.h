// The copy rules: which members must copy a partition that moves, and from which of its present
// owners. A member that takes the place of another copies from that one alone; everything else is
// merged from a read quorum, so that what was acknowledged before is found whoever is missing.
// Pure.
#pragma once

#include <span>
#include <vector>

#include "membership/node_id.h"

namespace torc::node {

// The owners of one partition before and after.
struct Move {
  std::span<const NodeId> from;
  std::span<const NodeId> to;
};

// With fewer owners every one of them merges; else only those that are new.
bool must_copy(const Move& move, NodeId member);

// Whose place the member takes; zero when it takes none: the number of owners changes, or it must
// not copy. The new owners are paired with those that go, in order.
NodeId replaced_by(const Move& move, NodeId member);

// From how many of a partition's owners a copy is merged: a read quorum. A partition with fewer
// owners than the replication may have lost one by force, and then only half of the rest hold a
// write. It needs a majority, as a client's read does, but no more than the `staying` owners: the
// others are dead, and leave.
size_t sources_needed(size_t owners, size_t staying, size_t replication);

// Whether the member holds all that it needs once it has copied from these sources. Its own data
// counts when it is an owner already.
bool is_copied(const Move& move, NodeId member, std::span<const NodeId> copied_from, size_t quorum);

// The sources to copy from next, given those that live: the replaced member, or where it is dead or
// there is none, enough others for a read quorum. Empty when nothing is left to do, or too few
// live.
std::vector<NodeId> sources_wanted(const Move& move, NodeId member,
                                   std::span<const NodeId> copied_from,
                                   std::span<const NodeId> living, size_t quorum);

// Where the owners become fewer: those of `able` that the member has not copied from. A quorum is
// not enough then, since after an accepted loss any owner may be the last one with a write.
std::vector<NodeId> sources_left_out(const Move& move, NodeId member,
                                     std::span<const NodeId> copied_from,
                                     std::span<const NodeId> able);

}  // namespace torc::node
