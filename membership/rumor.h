// Rumor: a statement about one member, the unit of gossip. Rumors about one member are totally
// ordered and the greatest wins, so all daemons end with the same one, in whatever order rumors
// arrive. Plain values and pure functions.
#pragma once

#include <cstddef>
#include <optional>

#include "membership/gossip.h"
#include "membership/gossip.pb.h"

namespace torc::membership {

// Longer names are malformed, and so are longer versions.
constexpr size_t kNameBytesMax = 255;
constexpr size_t kVersionBytesMax = 64;
// Higher incarnations are malformed: there must always be room above for a refutation.
constexpr uint64_t kIncarnationMax = uint64_t{1} << 62;

struct Rumor {
  MemberInfo member;            // `since` is not used here
  NodeId accuser;               // the member that reported suspect or dead; else zero
  bool port_is_closed = false;  // as the accuser has found (port_checks.h)
};

// True if `rumor` replaces `known`, both about one member. The higher incarnation wins, then the
// later of alive < suspect < dead < left; so a member that left is not reported dead for its
// silence. If only other fields differ, which no correct member causes, the greater bytes win, so
// that all daemons still agree.
bool supersedes(const MemberInfo& rumor, const MemberInfo& known);

void encode(const Rumor& rumor, pb::MemberState* state);
// Nullopt if the id is zero, the name or version is too long, the address is unusable, the liveness
// is unknown, the tags are invalid, or the incarnation is out of range (it starts at 1).
std::optional<Rumor> decode(const pb::MemberState& state);

}  // namespace torc::membership
