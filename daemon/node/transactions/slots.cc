#include "daemon/node/transactions/slots.h"

#include <algorithm>
#include <utility>

namespace torc::node {

AtomicRequest decide_request(uint32_t slot, const std::string& lock, pb::Decide::Verb verb) {
  AtomicRequest request{.key = slot_key(slot), .command = {}};
  pb::AtomicStep& step = *request.command.add_steps();
  step.set_kind(pb::AtomicStep::DECIDE);
  step.set_is_read_only(verb == pb::Decide::ASK);
  step.mutable_decide()->set_verb(verb);
  step.mutable_decide()->mutable_decision()->set_lock(lock);
  return request;
}

std::optional<pb::Decision> decision_in(const Reply& reply) {
  const auto* const done = std::get_if<AtomicReply>(&reply);
  pb::Decision decision;
  if (done == nullptr || !done->outcome.steps(0).error().empty() ||
      !decision.ParseFromString(done->outcome.steps(0).value())) {
    return std::nullopt;
  }
  return decision;
}

AtomicRequest unlock_request(const std::string& lock, pb::Decision::Key key) {
  AtomicRequest request{.key = std::move(*key.mutable_name()), .command = {}};
  pb::Unlock& unlock = *request.command.mutable_unlock();
  unlock.set_lock(lock);
  if (key.has_written()) *unlock.mutable_written() = std::move(*key.mutable_written());
  return request;
}

Slots::Slot Slots::take() {
  const ClusterView& view = *cluster_.view;
  const auto owners_of = [&view](const Slot& slot) {
    return view.owners(view.partition_of(slot_key(slot.number)));
  };
  if (epoch_ == 0) {
    // Daemons that are the first owner of none begin at different ones.
    const uint64_t first = runtime_.env.random() % kSlots;
    for (uint32_t i = 0; i < kSlots; ++i)
      slots_.push_back({static_cast<uint32_t>((first + i) % kSlots)});
  }
  if (std::exchange(epoch_, view.epoch()) != view.epoch()) {
    std::ranges::stable_partition(slots_, [&](const Slot& slot) {
      const auto owners = owners_of(slot);
      return !owners.empty() && owners.front() == cluster_.self;
    });
  }
  auto chosen = std::ranges::find_if(slots_, [&](const Slot& slot) {
    const auto owners = owners_of(slot);
    const auto living =
        std::ranges::count_if(owners, [this](NodeId owner) { return cluster_.is_live(owner); });
    return static_cast<size_t>(living) >= membership::majority_of(owners.size());
  });
  if (chosen == slots_.end()) chosen = slots_.begin();
  Slot slot = std::move(*chosen);
  slots_.erase(chosen);
  return slot;
}

void Slots::give_back(Slot slot, bool is_free) {
  slots_.insert(is_free ? slots_.begin() : slots_.end(), std::move(slot));
}

}  // namespace torc::node
