// What every request to the owners of a key goes by: its time, and how many of them it needs. Pure.
#pragma once

#include <cstdint>
#include <expected>
#include <string>

#include "daemon/node/base/interface/request.h"
#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

// After its start, or after learning of a new member, a daemon waits this long for a sign of life
// before it reports the member as missing.
constexpr Duration kFirstWordMax = std::chrono::seconds(2);

// A lock lapses after four usual rounds, within these limits. Slow work renews it for the longer.
constexpr Duration kLeaseMin = std::chrono::milliseconds(20);
constexpr Duration kLeaseMax = std::chrono::seconds(1);

constexpr uint16_t lease_ms_of(Duration lease) {
  return static_cast<uint16_t>(lease / std::chrono::milliseconds(1));
}

// At a rate that even a slow network reaches.
constexpr Duration carrying_time(size_t bytes) {
  return std::chrono::milliseconds(bytes / 8192);
}

// How many of so many owners a level needs; the error says why it cannot be.
std::expected<uint32_t, std::string> replicas_needed(Level level, uint32_t owners);
// UNAVAILABLE. `missing`: the names of those that are down.
ErrorReply too_few_replicas_error(uint32_t needed, uint32_t owners, const std::string& missing);
// The member has not been heard from yet, but this daemon has known it for a short time only.
bool may_yet_be_heard(const Runtime& runtime, const ClusterState& cluster, NodeId member);

// Why a level above a majority cannot be met for the key now, if it cannot.
std::optional<ErrorReply> refusal_of_level(const Runtime& runtime, const ClusterState& cluster,
                                           const std::string& key, Level level);
// Whatever has become of a step before the last, the request has not happened.
ErrorReply as_refusal(ErrorReply error);
// Such a request can wait for an owner that those at quorum do without.
bool exceeds_majority(Level level, const ClusterView& view);
// A write at this level may do without promises.
bool is_weak(Level level, const ClusterView& view);

}  // namespace torc::node
