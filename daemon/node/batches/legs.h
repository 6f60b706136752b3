// Legs: the messages of one batch, each with the keys that it has for one owner. A plain value of
// the batch.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/runtime.h"
#include "daemon/node/batches/replica_batches.h"

namespace torc::node {

struct Leg {
  NodeId member{};
  bool is_live = false;
  bool is_awaited = false;
  Duration rank{};              // of a read: the lowest are asked first
  std::vector<uint8_t> keys{};  // by their places in the batch, in the order of the entries
  std::string entries{};        // until it is sent
  size_t largest_entry_bytes = 0;
};

class Legs {
 public:
  // The number of the leg to this member that has not been sent yet. `on_new` gets a new one.
  template <typename OnNew>
  size_t draft_for(NodeId member, const ClusterState& cluster, OnNew on_new) {
    for (size_t i = sent_; i < legs_.size(); ++i) {
      if (legs_[i].member == member) return i;
    }
    on_new(legs_.emplace_back(Leg{.member = member, .is_live = cluster.is_live(member)}));
    return legs_.size() - 1;
  }
  // Sends those with keys, as `batch` of this envelope. One that the stream refuses is not awaited.
  void send(Runtime& runtime, const ClusterState& cluster, ReplicaBatches& local,
            pb::Envelope& envelope, pb::Batch& batch);
  // The leg that this message answers; null unless it was awaited, which it is no longer.
  Leg* take_answered(NodeId from, const pb::BatchReply& reply);
  bool awaits(const Address& peer, const ClusterState& cluster) const;

  Leg& operator[](size_t number) { return legs_[number]; }
  auto begin() { return legs_.begin(); }
  auto end() { return legs_.end(); }

 private:
  std::vector<Leg> legs_;
  size_t sent_ = 0;
};

// Of the batch that this reply answers, by the time that it brings back. Counted in the metrics.
Duration round_trip_of(const pb::Envelope& message, const pb::BatchReply& reply, Runtime& runtime);

}  // namespace torc::node
