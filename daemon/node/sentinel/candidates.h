// Candidates: the members as a Sentinel sees them, and which of them a client is to use. Daemons
// that know the same give a client the same answer. Plain values and pure functions.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

// A suspect that runs has refuted by then.
constexpr Duration kSuspectPatience = std::chrono::seconds(1);

struct Candidate {
  NodeId id{};
  std::string name{};
  std::string host{};  // as clients call it: a name, or an IP address without brackets
  uint16_t port = 0;
  uint16_t sentinel_port = 0;  // 0: it has none, or that is unknown
  bool serves = false;         // it is live, and says that it is ready
  // One of these is chosen only if no other serves. It keeps the clients that it has.
  bool is_silent = false;    // a suspect for kSuspectPatience
  bool is_marginal = false;  // it joins, leaves, is out, or has weight 0
  bool is_private = false;   // only its own machine reaches it
};

// Nullopt if it is no member, or its address for clients is unknown.
std::optional<Candidate> candidate_of(const ClusterState& cluster, NodeId member, Instant now);
// REQUIRES: the view is set.
std::vector<Candidate> candidates_of(const ClusterState& cluster, Instant now);

// The best first, for any client at this IP address. Equals are ordered by rendezvous hashing
// (Thaler and Ravishankar, 1998), so a member that comes or goes changes the first for its own
// share of the clients only.
void rank_for(const Address& client, std::span<Candidate> candidates);
// The first of that order; null unless it serves.
const Candidate* choose_for(const Address& client, std::span<const Candidate> candidates);
// The same for all clients of the numbered master, such as 1 for `torc-1`.
const Candidate* choose_for_number(uint32_t number, std::span<const Candidate> candidates);

}  // namespace torc::node
