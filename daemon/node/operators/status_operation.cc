#include "daemon/node/operators/status_operation.h"

#include <algorithm>

#include "daemon/node/operators/cluster_keys.h"

namespace torc::node {

void StatusOperation::start(pb::StatusRequest question, bool needs_only_counts) {
  question.set_operation(operation_);
  pb::Envelope message;
  *message.mutable_status() = question;
  asked_ = 1;
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    const NodeId id{member.id()};
    const membership::Liveness liveness = cluster_.liveness_of(id);
    if (id == cluster_.self || liveness == membership::Liveness::kDead ||
        liveness == membership::Liveness::kLeft) {
      continue;
    }
    ++asked_;
    runtime_.send(cluster_.address_of(id), Channel::kStream, message);
  }
  lacks_counts_ = needs_only_counts;
  began_ = runtime_.now.at;
  ends_at_ = began_ + kTimeout + std::chrono::milliseconds(lacks_counts_ ? question.count_ms() : 0);
  timer_ = runtime_.deadlines.set(ends_at_, owner_, operation_);
}

bool StatusOperation::on_reply(NodeId from, const pb::StatusReply& reply) {
  if (cluster_.named_in_topology(from) == nullptr) return false;
  replies_.insert_or_assign(from, reply);
  if (replies_.size() >= asked_) {
    runtime_.deadlines.cancel(timer_);
    sink_(replies_);
    return true;
  }
  if (lacks_counts_ && has_enough_counts(*cluster_.view, replies_)) {
    lacks_counts_ = false;
    const Instant now = runtime_.now.at;
    runtime_.deadlines.cancel(timer_);
    timer_ = runtime_.deadlines.set(std::min(ends_at_, now + (now - began_) + kGrace), owner_,
                                    operation_);
  }
  return false;
}

void StatusOperation::on_deadline() {
  sink_(replies_);
}

}  // namespace torc::node
