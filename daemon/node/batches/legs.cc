#include "daemon/node/batches/legs.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "daemon/node/data/operation.h"

namespace torc::node {
namespace {

int64_t microseconds_of(Instant at) {
  return at.time_since_epoch() / std::chrono::microseconds(1);
}

}  // namespace

void Legs::send(Runtime& runtime, const ClusterState& cluster, ReplicaBatches& local,
                pb::Envelope& envelope, pb::Batch& batch) {
  batch.set_sent_us(microseconds_of(runtime.now.at));
  for (; sent_ < legs_.size(); ++sent_) {
    Leg& leg = legs_[sent_];
    if (leg.keys.empty()) continue;
    batch.set_leg(static_cast<uint32_t>(sent_));
    batch.set_entries(std::move(leg.entries));
    leg.is_awaited = true;
    if (leg.member == cluster.self) {
      local.on_own_batch(envelope);
    } else {
      leg.is_awaited = runtime.send(cluster.address_of(leg.member),
                                    runtime.stream_for(leg.largest_entry_bytes), envelope);
    }
  }
}

Leg* Legs::take_answered(NodeId from, const pb::BatchReply& reply) {
  if (reply.leg() >= legs_.size()) return nullptr;
  Leg& leg = legs_[reply.leg()];
  return leg.member == from && std::exchange(leg.is_awaited, false) ? &leg : nullptr;
}

bool Legs::awaits(const Address& peer, const ClusterState& cluster) const {
  return std::ranges::any_of(legs_, [&](const Leg& leg) {
    return leg.is_awaited && cluster.address_of(leg.member) == peer;
  });
}

Duration round_trip_of(const pb::Envelope& message, const pb::BatchReply& reply, Runtime& runtime) {
  // The reply may be for an earlier process, whose clock had another start.
  constexpr int64_t kLongestUs = kRetryDelayMax / std::chrono::microseconds(1) * 5;
  const int64_t now_us = microseconds_of(runtime.now.at);
  const int64_t us = now_us - std::clamp(reply.sent_us(), now_us - kLongestUs, now_us);
  if (!message.sender().empty())
    runtime.metrics.replica_round_trips.add(static_cast<uint64_t>(us), 1);
  return std::chrono::microseconds(us);
}

}  // namespace torc::node
