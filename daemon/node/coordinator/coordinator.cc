#include "daemon/node/coordinator/coordinator.h"

#include <algorithm>
#include <cassert>

#include "daemon/node/base/key_hash.h"
#include "daemon/node/coordinator/request_rules.h"
#include "daemon/node/values/steps.h"
#include "storage/fixed_bytes.h"
#include "storage/placed_keys.h"

namespace torc::node {

using Mode = Attempt::Mode;

// Rounds count from a random number on, so that a reply from before a restart matches none.
Coordinator::Coordinator(Runtime& runtime, const ClusterState& cluster, const TimeState& time,
                         const HealthState& health, const DiskState& disk, ClockKeeper& clock,
                         const ExpiryClock& expiry, Links& links, Redialer& redialer,
                         StandIns& stand_ins, TopologyHooks& hooks, MissedWrites& missed)
    : runtime_(runtime),
      cluster_(cluster),
      health_(health),
      hooks_(hooks),
      context_{runtime,
               cluster,
               time,
               disk,
               clock,
               expiry,
               links,
               redialer,
               stand_ins,
               missed,
               [this](uint32_t slot) { settle(slot); },
               runtime.env.random() >> (Attempt::kSlotBits + 1)} {}

void Coordinator::run(Command&& command) {
  if (!admit(command)) return;
  const Mode mode = mode_of(command);
  add(std::move(command), mode);
}

bool Coordinator::serve_requesters() {
  if (context_.finished.empty() && context_.begun.empty()) return false;
  finishing_.swap(context_.finished);
  for (auto& [requester, place, result] : finishing_) {
    auto* const grant = std::get_if<Grant>(&result);
    grant != nullptr ? requester->on_grant(place, *grant)
                     : requester->on_outcome(place, std::get<Outcome>(result));
  }
  finishing_.clear();
  beginning_.swap(context_.begun);
  for (Command& command : beginning_) run(std::move(command));
  beginning_.clear();
  return true;
}

bool Coordinator::admit(Command& command) {
  if (command.deadline == Instant())
    command.deadline = runtime_.now.at + request_timeout(*cluster_.view);
  if (command.level().kind == Level::kLinear) command.set_level({});
  if (auto* const heal = std::get_if<HealRequest>(&command.request)) {
    // They serve no reads, for as long as it takes an operator to decide.
    for (const NodeId doubtful : health_.doubtful_members) {
      if (doubtful != heal->member) heal->left_out.push_back(doubtful);
    }
  }
  auto refusal = refusal_of(command);
  if (!refusal) return true;
  command.requester != nullptr ? context_.pass_on(command, {*std::move(refusal)})
                               : runtime_.answer(command.id, *std::move(refusal));
  return false;
}

Mode Coordinator::mode_of(const Command& command) const {
  if (command.as<GetRequest>() != nullptr || command.as<HealRequest>() != nullptr)
    return command.settling == Command::Settling::kNone ? Mode::kRead : Mode::kWrite;
  if (const auto* const ask = command.as<AskRequest>())
    return ask->lease == Duration() ? Mode::kRead : Mode::kWrite;
  if (command.as<StoreRequest>() != nullptr) return Mode::kStore;
  if (const auto* const atomic = command.as<AtomicRequest>())
    return only_reads(atomic->command) ? Mode::kRead : Mode::kWrite;
  const bool needs_no_record =
      command.is_unconditional() || command.as<CausalPutRequest>() != nullptr;
  return needs_no_record && is_weak(command.level(), *cluster_.view) ? Mode::kWeak : Mode::kWrite;
}

std::optional<ErrorReply> Coordinator::refusal_of(const Command& command) const {
  if (storage::plain_name(command.key()).size() > kKeyBytesMax &&
      !storage::is_page_key(command.key()))
    return long_key_error();
  if (const auto* const put = command.as<PutRequest>(); put && put->value.size() > kValueBytesMax) {
    return ErrorReply{ErrorReply::kTooBig,
                      "a value has at most " + std::to_string(kValueBytesMax) + " bytes"};
  }
  if (const auto lead_ms = context_.time.clock_lead_ms;
      lead_ms && mode_of(command) == Mode::kWeak) {
    return ErrorReply{ErrorReply::kUnavailable,
                      "this daemon's clock runs " + std::to_string(*lead_ms / 1000) +
                          " s ahead of its peers': it takes no writes below a majority"};
  }
  return std::nullopt;
}

// One that waits for more than a majority must not hold up the others.
uint64_t Coordinator::line_of(Command& command) const {
  const bool is_strict = exceeds_majority(command.level(), *cluster_.view);
  if (!is_strict) command.set_level({});
  return KeyHash()(command.key()) << 2 | 2 | uint64_t{is_strict};
}

void Coordinator::add(Command&& command, Mode mode) {
  uint32_t slot = 0;
  // A transaction has a ballot of its own, and waits at the owners.
  if (mode != Mode::kWrite || command.as<AskRequest>() != nullptr) {
    slot = take_slot();
  } else {
    const uint64_t line = line_of(command);
    const auto [at, is_new] = lines_.try_emplace(line);
    const bool joins = !is_new && attempts_[at->second].key() == command.key();
    slot = joins ? at->second : take_slot();
    if (is_new) {
      at->second = slot;
      slots_[slot].line = line;
    }
  }
  attempts_[slot].add(std::move(command), mode);
  settle(slot);
}

uint32_t Coordinator::take_slot() {
  if (free_.empty()) {
    const auto slot = static_cast<uint32_t>(slots_.size());
    assert(slot < 1u << Attempt::kSlotBits);
    free_.push_back(slot);
    slots_.emplace_back();
    attempts_.emplace_back(context_, slot);
  }
  const uint32_t slot = free_.back();
  free_.pop_back();
  slots_[slot].is_used = true;
  return slot;
}

Attempt* Coordinator::attempt_of(RoundId round) {
  const size_t slot = round & ((1u << Attempt::kSlotBits) - 1);
  const bool is_running = round != 0 && slot < slots_.size() && attempts_[slot].round_id() == round;
  return is_running ? &attempts_[slot] : nullptr;
}

void Coordinator::settle(uint32_t slot) {
  look_at(slot);
  if (!context_.need_ballot.empty() || !context_.due_groups.empty()) follow_up();
}

void Coordinator::look_at(uint32_t slot) {
  const Attempt& attempt = attempts_[slot];
  Slot& state = slots_[slot];
  wake_at(state.wake_at = attempt.wake_at());
  if (attempt.is_idle() && state.is_used) {
    if (state.line != 0) lines_.erase(state.line);
    state = {};
    free_.push_back(slot);
  }
}

void Coordinator::follow_up() {
  if (std::exchange(is_following_up_, true)) return;
  while (!context_.need_ballot.empty() || !context_.due_groups.empty()) {
    for (const auto& group : std::exchange(context_.due_groups, {})) advance(*group);
    for (Command& command : std::exchange(context_.need_ballot, {}))
      add(std::move(command), Mode::kWrite);
  }
  is_following_up_ = false;
}

void Coordinator::wake_at(Instant time) {
  if (time >= timer_at_) return;
  runtime_.deadlines.cancel(timer_);
  timer_ = runtime_.deadlines.set(timer_at_ = time, *this, 0);
}

void Coordinator::on_deadline(uint64_t /*cookie*/) {
  const Instant now = timer_at_ = runtime_.now.at;  // so that nothing sets the timer meanwhile
  for (uint32_t slot = 0; slot < slots_.size(); ++slot) {
    if (slots_[slot].wake_at > now) continue;
    attempts_[slot].on_wake();
    settle(slot);
  }
  timer_at_ = kNever;
  const Instant next = std::ranges::min(slots_, {}, &Slot::wake_at).wake_at;
  wake_at(std::max(next, now + std::chrono::milliseconds(1)));
}

void Coordinator::on_reply(const pb::Envelope& message) {
  const pb::BatchReply& reply = message.batch_reply();
  const NodeId from{message.from()};
  if (reply.epoch() > cluster_.newest_view().epoch())
    hooks_.behind(Address::from_bytes(message.sender()), reply.epoch());
  context_.links.on_reply(from, reply);
  for (storage::FixedReader reader(reply.entries()); !reader.rest().empty();) {
    const auto head = reader.take<ReplyHead>();
    const std::string_view record = reader.take(head.kept_bytes);
    if (!reader.is_sound()) continue;
    if (head.status == ReplyHead::kOk) context_.stand_ins.on_stored(head.round, from);
    Attempt* const attempt = attempt_of(head.round);
    if (attempt == nullptr) continue;
    attempt->on_answer(from, head, record, reply);
    settle(head.round & ((1u << Attempt::kSlotBits) - 1));
  }
}

void Coordinator::on_page(std::string_view key, std::string_view bytes) {
  context_.page_cache->offer(storage::generation_of_page(key).id, storage::number_of_page(key),
                             bytes);
}

void Coordinator::on_liveness_changed() {
  context_.links.on_liveness_changed();
  for_each(&Attempt::on_liveness_changed);
}

void Coordinator::on_peer_lost(const Address& peer) {
  context_.links.on_peer_lost(peer);
  for_each([&](Attempt& attempt) { attempt.on_peer_lost(peer); });
}

}  // namespace torc::node
