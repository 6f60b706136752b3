#include "daemon/node/data/relay_operation.h"

#include <algorithm>
#include <utility>

namespace torc::node {

RelayOperation::RelayOperation(OperationServices& services, RequestId request_id,
                               uint32_t partition, pb::MergeRequest write)
    : Operation(services, request_id, partition) {
  *message_.mutable_handoff() = std::move(write);
  // The view of a daemon that has left stays behind.
  const pb::TopologyBody& newest =
      (cluster().dismissal != nullptr ? *cluster().dismissal : view().topology()).body();
  for (const pb::TopologyMember& member : newest.members()) {
    const NodeId id{member.id()};
    if (id != cluster().self && membership::takes_data(member)) members_.push_back(id);
  }
  if (members_.empty()) return;
  // From a member on that depends on the partition, so that all get their share; the living first.
  std::ranges::rotate(members_, members_.begin() + partition % members_.size());
  std::ranges::stable_partition(members_, [this](NodeId id) { return health().reaches(id); });
  const size_t owners = newest.parameters().replication();
  needed_ = membership::majority_of(std::min(owners, members_.size()));
  wanted_ = needed_;
}

void RelayOperation::advance() {
  if (members_.empty()) return fail(ErrorReply::kUnavailable, "there is no other member");
  if (keepers_.size() >= needed_) {
    answer(PutReply{});
    return finish();
  }
  for (; asked_ < std::min(wanted_, members_.size()); ++asked_) {
    message_.mutable_handoff()->set_operation(id());
    runtime().send(cluster().address_of(members_[asked_]), Channel::kStream, message_);
  }
}

void RelayOperation::on_merge_outcome(NodeId from, const MergeOutcome& outcome) {
  if (outcome.status == pb::OK) {
    keepers_.insert(from);
  } else {
    ++wanted_;
  }
  advance();
}

void RelayOperation::resend() {
  wanted_ = asked_ + needed_ - keepers_.size();
}

void RelayOperation::give_up() {
  fail(ErrorReply::kTimeout, "too few members keep the write");
}

void RelayOperation::answer(Reply reply) {
  services().healed.emplace_back(request(), std::move(reply));
}

}  // namespace torc::node
