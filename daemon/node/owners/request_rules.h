// The rules that all requests to the owners of a key share: how long their steps may take, and how
// many owners a consistency level needs. Pure.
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

// A lock lapses after four times the usual duration of a round, clamped to these limits. Slow work
// renews its locks for kLeaseMax.
constexpr Duration kLeaseMin = std::chrono::milliseconds(20);
constexpr Duration kLeaseMax = std::chrono::seconds(1);

constexpr uint16_t lease_ms_of(Duration lease) {
  return static_cast<uint16_t>(lease / std::chrono::milliseconds(1));
}

// Returns the time that so many bytes need at 8 MB/s, a rate that even a slow network reaches.
constexpr Duration carrying_time(size_t bytes) {
  return std::chrono::milliseconds(bytes / 8192);
}

// Returns how many of so many owners the level needs, or the reason why the level is impossible.
std::expected<uint32_t, std::string> replicas_needed(Level level, uint32_t owners);
// Returns an UNAVAILABLE error. `missing` has the names of the owners that are down.
ErrorReply too_few_replicas_error(uint32_t needed, uint32_t owners, const std::string& missing);
// Returns true if this daemon has not heard from the member yet, but has known of it only for a
// short time.
bool may_yet_be_heard(const Runtime& runtime, const ClusterState& cluster, NodeId member);

// Returns an error if the level is `all` or a number, and the key has too few living owners for it.
std::optional<ErrorReply> refusal_of_level(const Runtime& runtime, const ClusterState& cluster,
                                           const std::string& key, Level level);
// Turns a timeout into an error that says that nothing has happened. It is for the steps before a
// request's last one, since the request has no effect whatever has become of these.
ErrorReply as_refusal(ErrorReply error);
// Returns true if the level needs more than a majority. Such a request may wait for an owner that
// requests at `quorum` do without.
bool exceeds_majority(Level level, const ClusterView& view);
// Returns true if a write at this level may do without promises.
bool is_weak(Level level, const ClusterView& view);

}  // namespace torc::node
