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

AtomicRequest unlock_request(const std::string& lock, std::string key,
                             std::optional<pb::Written> written) {
  AtomicRequest request{.key = std::move(key), .command = {}};
  pb::Unlock& unlock = *request.command.mutable_unlock();
  unlock.set_lock(lock);
  if (written) *unlock.mutable_written() = *std::move(written);
  return request;
}

PutRequest staging_request(std::string key, std::optional<std::string> value) {
  PutRequest request;
  request.key = std::move(key);
  request.tombstone = !value;
  if (value) request.value = *std::move(value);
  return request;
}

void unlock_as_decided(Runtime& runtime, const std::string& lock, pb::Decision::Key key,
                       const std::function<void(bool)>& then) {
  if (key.has_written() && !key.staged_at().empty()) {
    GetRequest read{std::move(*key.mutable_staged_at()), {}};
    key.clear_staged_at();
    return runtime.inner.ask(std::move(read), {},
                             [&runtime, lock, key, then](Reply& reply) mutable {
                               const auto* const staged = std::get_if<GetReply>(&reply);
                               // It is deleted only after the last lock.
                               if (staged == nullptr || !staged->found)
                                 return then(staged != nullptr);
                               key.mutable_written()->set_value(std::string(staged->value()));
                               unlock_as_decided(runtime, lock, std::move(key), then);
                             });
  }
  std::optional<pb::Written> written;
  if (key.has_written()) written = std::move(*key.mutable_written());
  runtime.inner.ask(unlock_request(lock, key.name(), std::move(written)), {}, [then](Reply& reply) {
    // A causal key has no lock.
    const auto* const error = std::get_if<ErrorReply>(&reply);
    then(error == nullptr || error->code == ErrorReply::kWrongType);
  });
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
