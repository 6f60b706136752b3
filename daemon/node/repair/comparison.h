// Comparison: what the owners of one partition have told of their copies, and what follows from it.
// Pure; owned by the Comparer.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "daemon/node/base/proto/peer.pb.h"
#include "membership/node_id.h"
#include "storage/records/garbage.h"

namespace torc::node {

class Comparison {
 public:
  void add(NodeId owner, const pb::DigestReply& reply) { replies_[owner] = reply; }
  void clear() { replies_.clear(); }
  bool has(NodeId owner) const { return replies_.contains(owner); }
  size_t size() const { return replies_.size(); }

  // REQUIRES for the rest: there is a reply.
  // The leaves that are not the same everywhere; all of them when the replies have different ones.
  std::vector<uint32_t> differing_leaves() const;
  uint64_t garbage_records() const;
  // The copies differ at most in records above the mark's version, as while writes are on their
  // way.
  bool is_old_equal() const;
  // When the first record on any owner is deleted or expired; UINT64_MAX: never.
  uint64_t first_expiry_ms() const;
  // The highest mark by which an owner has swept the partition, and whether all have.
  storage::PurgeMark swept_max() const;
  bool is_swept_alike() const;
  uint64_t waste_bytes_max() const;
  uint64_t records_max() const;
  uint64_t bytes_max() const;
  // The highest time up to which an owner was closed.
  uint64_t closed_max() const;

 private:
  std::map<NodeId, pb::DigestReply> replies_;
};

// What all comparisons of one round have shown together.
struct Findings {
  void add(const Comparison& told);

  bool has_differed = false;
  bool has_garbage = false;
  // The rest is as in Comparison.
  bool is_swept_alike = true;
  storage::PurgeMark swept_max{};
  uint64_t first_expiry_ms = UINT64_MAX;
  uint64_t closed_max = 0;
};

}  // namespace torc::node
