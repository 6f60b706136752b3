#include "daemon/node/operators/status_operation.h"

#include <vector>

namespace torc::node {

void StatusOperation::start() {
  pb::Envelope question;
  question.mutable_status()->set_operation(operation_);
  asked_ = 1;
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    const NodeId id{member.id()};
    const membership::Liveness liveness = cluster_.liveness_of(id);
    if (id == cluster_.self || liveness == membership::Liveness::kDead ||
        liveness == membership::Liveness::kLeft) {
      continue;
    }
    ++asked_;
    runtime_.send(cluster_.address_of(id), Channel::kStream, question);
  }
  timer_ = runtime_.deadlines.set(runtime_.now.at + kTimeout, owner_, operation_);
}

bool StatusOperation::on_reply(NodeId from, const pb::StatusReply& reply) {
  if (cluster_.named_in_topology(from) == nullptr) return false;
  replies_.insert_or_assign(from, reply);
  if (replies_.size() < asked_) return false;
  runtime_.deadlines.cancel(timer_);
  sink_(replies_);
  return true;
}

void StatusOperation::on_deadline() {
  sink_(replies_);
}

std::optional<uint64_t> cluster_keys(const ClusterView& view,
                                     const StatusOperation::Replies& replies) {
  const auto owned = view.owned_counts();
  uint64_t owned_answered = 0;
  uint64_t held = 0;
  for (const auto& [id, reply] : replies) {
    const auto count = owned.find(id);
    if (count == owned.end()) continue;
    owned_answered += count->second;
    held += reply.keys();
  }
  if (owned_answered == 0) return std::nullopt;
  // `held` counts each key once per answering owner, of whom a partition has
  // owned_answered / partitions on average; rounded to the nearest.
  return (held * view.partitions() + owned_answered / 2) / owned_answered;
}

}  // namespace torc::node
