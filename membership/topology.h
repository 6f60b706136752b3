// Topology: the record of one epoch, decoded and verified. The digest covers the exact bytes of its
// proposer, and each record contains the digest of its predecessor, so two records are equal if
// their epoch and digest are. Immutable; shared freely.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "membership/address.h"
#include "membership/node_id.h"
#include "membership/topology.pb.h"

namespace torc::membership {

// The most removed members that a topology lists; the oldest go, first those that never had data.
constexpr int kRemovedMax = 1024;
// The most earlier epochs whose digests a topology lists; the oldest go.
constexpr int kAncestorsMax = 256;

class Topology {
 public:
  // Checks the digest, the encoding and what every reader relies on: a cluster id, an epoch of at
  // least 1, partitions a power of two up to 65536, replication 1..16, members ordered by id with
  // unique ids and names (but for one that takes over from another), at least one of them a voter,
  // at most kRemovedMax removed members and none of them a member. The error says which failed.
  static std::expected<std::shared_ptr<const Topology>, std::string> decode(
      const pb::TopologyRecord& record);

  // Seals a body: serializes it once and hashes the bytes.
  static std::expected<std::shared_ptr<const Topology>, std::string> seal(
      const pb::TopologyBody& body);

  uint64_t cluster_id() const { return body_.cluster_id(); }
  uint64_t epoch() const { return body_.epoch(); }
  uint64_t digest() const { return record_.digest(); }
  const pb::TopologyBody& body() const { return body_; }
  const pb::TopologyRecord& record() const { return record_; }
  const pb::TopologyMember* find(NodeId id) const;
  // Of two, while one takes over the other's name, the new one.
  const pb::TopologyMember* find(std::string_view name) const;
  // Null if no removed member with this id is listed.
  const pb::RemovedMember* find_removed(NodeId id) const;

  // Whether this is, or descends from, an epoch of this number with another digest: a fork. False
  // for later epochs, and for those that are too old to be listed.
  bool contradicts(uint64_t epoch, uint64_t digest) const;

  // The body of the next epoch, to be changed and sealed: epoch + 1, earlier digests filled in.
  pb::TopologyBody next_body() const;

 private:
  Topology() = default;
  pb::TopologyRecord record_;
  pb::TopologyBody body_;
};

// Active members may vote, and leaving ones that could before, unless they are out. Each of them
// can propose an epoch, and has to agree to a forced one.
bool may_vote(const pb::TopologyMember& member);
// It may vote, and is no standby. A majority of these decides the next epoch.
bool is_voter(const pb::TopologyMember& member);
// It is out, and not on its way back.
bool is_out(const pb::TopologyMember& member);
bool is_dataless(const pb::TopologyMember& member);
// It can be given data: it neither leaves, nor is out, nor is a member without data.
bool takes_data(const pb::TopologyMember& member);
// The weight by which it gets partitions: none while it is out or leaves.
uint32_t share_of(const pb::TopologyMember& member);
// The smallest majority of `count`.
constexpr size_t majority_of(size_t count) {
  return count / 2 + 1;
}
// Ordered by id.
std::vector<NodeId> voters(const Topology& topology);
bool holds_for_most_voters(const Topology& topology, const std::function<bool(NodeId)>& holds);
// The voters and the standbys, ordered by id.
std::vector<NodeId> electorate(const Topology& topology);
// Those of `members` that `after` still names.
std::vector<NodeId> survivors(const std::vector<NodeId>& members, const Topology& after);

}  // namespace torc::membership
