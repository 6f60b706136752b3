#include "daemon/node/atomic/atomic_desk.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "daemon/node/atomic/reach.h"
#include "daemon/node/base/owners.h"
#include "daemon/node/values/steps.h"

namespace torc::node {
namespace {

// Between two sendings; each delay is twice as long as the one before.
constexpr Duration kResendFirst = std::chrono::milliseconds(250);
constexpr Duration kResendMax = std::chrono::seconds(1);
// When the leader is busy, or this daemon's clock.
constexpr Duration kSoon = std::chrono::milliseconds(20);

// Whether it can have come of the command.
bool is_outcome_of(const pb::AtomicOutcome& outcome, const pb::AtomicCommand& command) {
  if (!outcome.lock().empty() && !only_reads(command)) return true;
  if (outcome.refused_bytes() > 0) return command.returned_bytes_max() > 0;
  return outcome.is_changed() ? command.is_watched() : outcome.steps_size() == command.steps_size();
}

// More wait for the next bundle. One command is always taken, so a bundle fits a frame (frame.h).
constexpr size_t kBundleBytesMax = kValueBytesMax;
constexpr int kBundleStepsMax = 2048;  // the leader runs them all at once

enum class Reach { kNone, kBad, kGood };  // of a majority of the owners, by a leader

// Commands whose deadlines are so close wait for their level together.
constexpr Duration kDeadlinesApart = std::chrono::milliseconds(500);

}  // namespace

void AtomicDesk::on_request(AtomicTurn turn) {
  const std::string& key = turn.command.key;
  Command command{.as = turn.as,
                  .request = turn.request,
                  .level = turn.command.level,
                  .deadline = turn.deadline,
                  .may_be_done = turn.command.command.sent_as_size() > 0};
  ++running_;
  if (key.size() > kKeyBytesMax) return answer(command, long_key_error());
  if (LevelOperation::is_needed(*cluster_.view, key, command.level)) {
    auto refusal = LevelOperation::refusal_of(runtime_, cluster_, key, command.level);
    if (refusal) return answer(command, *std::move(refusal));
  }
  if (command.deadline == Instant{}) {
    command.deadline = runtime_.now.at + request_timeout(*cluster_.view);
  }
  command.command = std::move(turn.command.command);
  command.bytes = command.command.ByteSizeLong() + padding_bytes_max(command.command);
  auto [at, is_new] = by_key_.try_emplace(key);
  if (is_new) at->second = queues_.insert({.key = key});
  Queue& queue = *queues_.find(at->second);
  const Instant deadline = command.deadline;
  queue.waiting.push_back(std::move(command));
  if (queue.sent.empty()) {
    go_on(at->second);
  } else if (deadline < queue.wakes_at) {
    wake_at(at->second, deadline);
  }
}

void AtomicDesk::finish(const AtomicTurn& turn, Reply reply) {
  Command command{.as = turn.as,
                  .request = turn.request,
                  .deadline = turn.deadline,
                  .may_be_done = turn.command.command.sent_as_size() > 0};
  ++running_;
  answer(command, std::move(reply));
}

void AtomicDesk::go_on(Queues::Id id) {
  Queue& queue = *queues_.find(id);
  if (queue.waiting.empty()) {
    runtime_.deadlines.cancel(queue.timer);
    by_key_.erase(queue.key);
    queues_.erase(id);
    return;
  }
  const auto bundle_id = clock_.mint();
  if (!bundle_id) return arm(id, kSoon);
  fill_bundle(queue);
  pb::AtomicBundle& bundle = *queue.bundle.mutable_atomic_bundle();
  bundle.Clear();
  bundle.set_operation(id);
  bundle.set_id(*bundle_id);
  bundle.set_key(queue.key);
  for (Command& command : queue.sent) *bundle.add_commands() = std::move(command.command);
  queue.tries = queue.times_sent = 0;
  queue.without_time.clear();
  send(id);
}

void AtomicDesk::send(Queues::Id id) {
  Queue& queue = *queues_.find(id);
  const NodeId former = std::exchange(queue.leader, choose_leader(queue));
  const Duration delay = kResendFirst * (1u << std::min(queue.tries++, 4u));
  arm(id, std::min(delay, kResendMax) + carrying_time(queue.bytes));
  const Address to = cluster_.address_of(queue.leader);
  const Duration waited = runtime_.now.at - queue.sent_at;
  if (queue.times_sent > 0 && queue.leader == former && !queue.has_reply &&
      !runtime_.has_just_lost(former) &&
      (waited < std::min(round_trips_.limit(former, runtime_.now.at), kLastResortTime) ||
       runtime_.parcels.moved_at(to, queue.bundle.atomic_bundle().id()))) {
    return;  // it is on its way, or its answer
  }
  queue.sent_at = runtime_.now.at;
  queue.has_reply = false;
  queue.bundle.mutable_atomic_bundle()->set_is_repeated(queue.times_sent++ > 0);
  if (queue.leader == cluster_.self) {
    leader_.add({.from = cluster_.self, .commands = queue.bundle.atomic_bundle()});
  } else {
    runtime_.send(to, Channel::kStream, queue.bundle);
  }
}

void AtomicDesk::arm(Queues::Id id, Duration delay) {
  Queue& queue = *queues_.find(id);
  Instant at = runtime_.now.at + delay;
  for (const auto* commands : {&queue.sent, &queue.waiting}) {
    for (const Command& command : *commands) {
      if (!command.is_answered) at = std::min(at, command.deadline);
    }
  }
  wake_at(id, at);
}

void AtomicDesk::wake_at(Queues::Id id, Instant at) {
  Queue& queue = *queues_.find(id);
  runtime_.deadlines.cancel(queue.timer);
  queue.timer = runtime_.deadlines.set(at, *this, Queues::slot_of(id));
  queue.wakes_at = at;
}

void AtomicDesk::on_deadline(uint64_t cookie) {
  const Queues::Id id = queues_.id_at(cookie);
  Queue& queue = *queues_.find(id);
  queue.timer = 0;
  expire(queue);
  if (std::ranges::all_of(queue.sent, &Command::is_answered)) {
    queue.sent.clear();  // should it be carried out yet, nobody hears of it
    return go_on(id);
  }
  if (queue.leader == cluster_.self && !queue.has_reply) return arm(id, kResendMax);  // one comes
  send(id);
}

void AtomicDesk::expire(Queue& queue) {
  const Instant now = runtime_.now.at;
  for (Command& command : queue.sent) {
    if (command.is_answered || now < command.deadline) continue;
    answer(command, ErrorReply{ErrorReply::kTimeout,
                               "outcome unknown: " + cluster_.name_of(queue.leader) +
                                   " leads the key, and it or other owners did not answer"});
  }
  std::erase_if(queue.waiting, [&](Command& command) {
    if (now < command.deadline) return false;
    const std::string why = disk_.is_doubtful ? kDoubtWords : "earlier commands took too long";
    const char* const outcome = command.may_be_done ? "" : "nothing has happened: ";
    answer(command, ErrorReply{ErrorReply::kUnavailable, outcome + why});
    return true;
  });
}

void AtomicDesk::on_bundle(pb::Envelope& message, Permit permit) {
  pb::AtomicBundle& commands = *message.mutable_atomic_bundle();
  const Address sender = Address::from_bytes(message.sender());
  if (commands.key().size() > kKeyBytesMax || commands.id() == 0 ||
      !runtime_.observe(commands.id())) {
    return;
  }
  if (coordinator_.running() >= runtime_.config.operations_max ||
      coordinator_.held_bytes() >= runtime_.config.replica_bytes_max) {
    pb::Envelope busy;
    busy.mutable_atomic_reply()->set_operation(commands.operation());
    busy.mutable_atomic_reply()->set_id(commands.id());
    busy.mutable_atomic_reply()->set_result(pb::AtomicReply::BUSY);
    runtime_.send(sender, Channel::kStream, busy);
    return;
  }
  leader_.add({.from = NodeId{message.from()},
               .reply_to = sender,
               .commands = std::move(commands),
               .permit = std::move(permit)});
}

void AtomicDesk::follow_up() {
  while (true) {
    for (AtomicTurn& turn : coordinator_.take_atomic()) on_request(std::move(turn));
    std::vector<Bundle> done = leader_.take_done();
    if (done.empty()) return;
    for (Bundle& bundle : done) {
      bundle.reply.set_operation(bundle.commands.operation());
      bundle.reply.set_id(bundle.commands.id());
      if (bundle.from == cluster_.self) {
        on_reply(cluster_.self, bundle.reply);
      } else {
        pb::Envelope message;
        *message.mutable_atomic_reply() = std::move(bundle.reply);
        runtime_.send(bundle.reply_to, Channel::kStream, message);
      }
    }
  }
}

void AtomicDesk::on_reply(NodeId from, pb::AtomicReply& reply) {
  const Queues::Id id = reply.operation();
  Queue* const queue = queues_.find(id);
  if (queue == nullptr || queue->sent.empty() || queue->bundle.atomic_bundle().id() != reply.id()) {
    return;  // of an earlier bundle
  }
  if (reply.lacks_time() && pass_on(id, from)) return;
  queue->has_reply = true;
  round_trips_.note(from, runtime_.now.at - queue->sent_at, runtime_.now.at);
  // What an earlier sending has found may not be what a later one does.
  const bool is_only_one = queue->times_sent == 1;
  if (reply.result() == pb::AtomicReply::DONE && !is_only_one && !reply.is_final()) return;
  // Outcomes that were too large for the log may be on their way: small replies overtake large
  // ones.
  const bool is_cut = reply.result() == pb::AtomicReply::UNKNOWN && reply.is_final();
  if (is_cut && !is_only_one && queue->tries <= kTriesMax + 1) return;
  switch (reply.result()) {
    case pb::AtomicReply::BUSY:
      return arm(id, kSoon + carrying_time(queue->bytes));
    case pb::AtomicReply::DONE:
      take_outcomes(*queue, reply);
      break;
    case pb::AtomicReply::WRONG_TYPE:
      if (is_only_one) answer_all(queue->sent, ErrorReply::kWrongType, reply.why());
      break;
    case pb::AtomicReply::UNAVAILABLE:
      if (is_only_one) answer_all(queue->sent, ErrorReply::kUnavailable, reply.why());
      break;
    case pb::AtomicReply::DISK_FULL:  // the client takes it as an unknown outcome
      answer_all(queue->sent, ErrorReply::kDiskFull, reply.why());
      break;
    default:
      break;
  }
  answer_all(queue->sent, ErrorReply::kTimeout, "outcome unknown: " + reply.why());
  queue->sent.clear();
  go_on(id);
}

void AtomicDesk::take_outcomes(Queue& queue, pb::AtomicReply& reply) {
  auto& outcomes = *reply.mutable_outcomes();
  auto& commands = *queue.bundle.mutable_atomic_bundle()->mutable_commands();
  const int count = outcomes.size();
  if (count == 0 || count > commands.size() ||
      !std::equal(outcomes.begin(), outcomes.end(), commands.begin(), is_outcome_of)) {
    return;
  }
  const auto now_ms = static_cast<int64_t>(
      std::min<uint64_t>(expiry_.begin_ms().value_or(reply.now_ms()), INT64_MAX));
  const size_t twice = std::min(2 * static_cast<size_t>(count), kBundleCommandsMax);
  queue.commands_max = count < commands.size() ? twice : std::max(queue.commands_max, twice);
  std::vector<Command> again;
  std::vector<Decided> decided;
  for (int i = 0; i < commands.size(); ++i) {
    Command& command = queue.sent[static_cast<size_t>(i)];
    if (command.is_answered) continue;
    if (i < count && !outcomes[i].lock().empty()) {
      release(command);
      Locked& locked = locked_.emplace_back();
      locked.lock = outcomes[i].lock();
      if (only_reads(commands[i])) locked.unless_committed = reply_of(command, now_ms, outcomes[i]);
      locked.turn = {command.as,
                     command.request,
                     {queue.key, std::move(commands[i]), command.level},
                     command.deadline};
    } else if (i < count) {
      answer_done(queue, command, reply_of(command, now_ms, outcomes[i]), decided);
    } else {
      command.command = std::move(commands[i]);
      again.push_back(std::move(command));
    }
  }
  for (Decided& group : decided) await_level(queue, std::move(group));
  queue.sent.clear();
  queue.waiting.insert(queue.waiting.begin(), std::make_move_iterator(again.begin()),
                       std::make_move_iterator(again.end()));
}

void AtomicDesk::on_clock_ready() {
  for (size_t slot = 0; slot < queues_.slots(); ++slot) {
    if (queues_.at(slot) != nullptr && queues_.at(slot)->sent.empty()) go_on(queues_.id_at(slot));
  }
}

void AtomicDesk::on_peer_lost(const Address& peer) {
  std::erase_if(runtime_.streams_lost_at,
                [this](const auto& entry) { return !runtime_.has_just_lost(entry.first); });
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (cluster_.address_of(id) != peer) continue;
    if (!runtime_.streams_lost_at.insert_or_assign(id, runtime_.now.at).second)
      return;  // no other owner could be asked
    for (size_t slot = 0; slot < queues_.slots(); ++slot) {
      const Queue* const queue = queues_.at(slot);
      if (queue != nullptr && !queue->sent.empty() && queue->leader == id) {
        send(queues_.id_at(slot));
      }
    }
  }
}

void AtomicDesk::on_liveness_changed() {
  for (size_t slot = 0; slot < queues_.slots(); ++slot) {
    const Queue* const queue = queues_.at(slot);
    if (queue != nullptr && !queue->sent.empty() && !cluster_.is_live(queue->leader)) {
      send(queues_.id_at(slot));
    }
  }
}

void AtomicDesk::fill_bundle(Queue& queue) {
  auto end = queue.waiting.begin();
  const auto last =
      end + static_cast<std::ptrdiff_t>(std::min(queue.waiting.size(), queue.commands_max));
  queue.bytes = 0;
  int steps = 0;
  const auto fits = [&](const Command& command) {
    return queue.bytes + command.bytes <= kBundleBytesMax &&
           steps + command.command.steps_size() <= kBundleStepsMax;
  };
  do {
    queue.bytes += end->bytes;
    steps += end->command.steps_size();
  } while (++end != last && fits(*end));
  queue.sent.assign(std::make_move_iterator(queue.waiting.begin()), std::make_move_iterator(end));
  queue.waiting.erase(queue.waiting.begin(), end);
}

// ---- Which member an AtomicDesk asks to lead a key.

NodeId AtomicDesk::choose_leader(const Queue& queue) const {
  std::vector<NodeId> living;
  std::vector<NodeId> reachable;
  ptrdiff_t quick = 0;  // so many of these have sound disks and links; the others are a last resort
  Reach worst = Reach::kGood;
  const uint32_t partition = cluster_.view->partition_of(queue.key);
  const auto owners = cluster_.view->owners(partition);
  // Small commands pass a bad link, and two leaders hinder each other.
  const bool avoids_bad_links = queue.tries > 0 || queue.bytes > kTinyBytesMax;
  const auto reach_by = [&](NodeId member) {
    if (is_cut_off(cluster_, health_, member, partition)) return Reach::kNone;
    return avoids_bad_links && needs_bad_link(cluster_, health_, member, partition) ? Reach::kBad
                                                                                    : Reach::kGood;
  };
  for (const NodeId owner : owners) {
    const membership::Liveness liveness = cluster_.liveness_of(owner);
    if (!membership::is_live(liveness)) continue;
    living.push_back(owner);
    const Reach reach = reach_by(owner);
    worst = std::min(worst, reach);
    if (reach == Reach::kNone) continue;
    if (health_.doubtful_members.contains(owner)) continue;  // it mints no ballot
    // A suspect one is asked once: others may not suspect it, and two leaders hinder each other.
    const bool is_doubtful = queue.tries > 0 && liveness != membership::Liveness::kAlive;
    if (runtime_.has_just_lost(owner) || is_doubtful || health_.without_streams.contains(owner))
      continue;
    if (lacks_time(queue, owner)) continue;
    const auto told = health_.refusals.find(owner);
    const bool has_told = told != health_.refusals.end();
    const bool is_slow = reach == Reach::kBad || health_.stalling.contains(owner) ||
                         (has_told && told->second.pace != DiskPace::kSound);
    reachable.insert(is_slow ? reachable.end() : reachable.begin() + quick++, owner);
  }
  // Nobody can lead the key. This daemon alone knows for certain that it has done nothing.
  if (living.size() < membership::majority_of(owners.size())) return cluster_.self;
  // It may reach the owners that do not reach each other.
  const bool may_lead = reachable.empty() || (!disk_.is_doubtful && !time_.has_no_time);
  if (quick == 0 && may_lead && reach_by(cluster_.self) > worst) return cluster_.self;
  const bool can_wait = queue.sent.front().deadline - runtime_.now.at > kLastResortTime;
  if (quick > 0 && can_wait) reachable.resize(static_cast<size_t>(quick));
  const std::vector<NodeId>& leaders = reachable.empty() ? living : reachable;
  return leaders[queue.tries / kTriesMax % leaders.size()];
}

bool AtomicDesk::lacks_time(const Queue& queue, NodeId member) const {
  const auto told = health_.refusals.find(member);
  return contains(queue.without_time, member) ||
         (told != health_.refusals.end() && told->second.time == Refusals::Time::kUnknown);
}

bool AtomicDesk::pass_on(Queues::Id id, NodeId from) {
  Queue& queue = *queues_.find(id);
  if (cluster_.named_in_topology(from) == nullptr) return false;
  if (!contains(queue.without_time, from)) queue.without_time.push_back(from);
  if (from != queue.leader) return true;  // another one has been asked since
  if (lacks_time(queue, choose_leader(queue))) return false;
  send(id);
  return true;
}

// ---- How an AtomicDesk answers its commands.

Reply AtomicDesk::reply_of(const Command& command, int64_t now_ms,
                           pb::AtomicOutcome& outcome) const {
  if (outcome.refused_bytes() > 0) return LargeReply{outcome.refused_bytes()};
  switch (command.as) {
    case AtomicTurn::As::kAtomic:
      return AtomicReply{std::move(outcome), now_ms};
    case AtomicTurn::As::kHeal:
      return IntegerReply{1};
    case AtomicTurn::As::kGet: {
      pb::StepOutcome& step = *outcome.mutable_steps(0);
      GetReply reply;
      reply.found = step.existed();
      reply.is_atomic = true;
      reply.type = static_cast<ValueType>(step.type());
      reply.record = std::move(*step.mutable_value());
      reply.expires_at_ms = step.expires_at_ms();
      reply.now_ms = now_ms;
      reply.version = {outcome.hlc(), NodeId{outcome.node()}};
      if (!reply.version) reply.read_at = runtime_.clock();
      return reply;
    }
    default:
      // Only a change of the expiry can be left undone: the value has ended since it was read.
      if (!outcome.steps(0).is_done() && !outcome.steps(0).existed()) return GetReply{};
      return PutReply{.existed = outcome.steps(0).existed()};
  }
}

void AtomicDesk::answer_done(const Queue& queue, Command& command, Reply reply,
                             std::vector<Decided>& decided) {
  const auto* const atomic = std::get_if<AtomicReply>(&reply);
  const bool is_refused = std::holds_alternative<LargeReply>(reply);
  if (is_refused || !LevelOperation::is_needed(*cluster_.view, queue.key, command.level))
    return answer(command, std::move(reply));
  release(command);
  auto group = std::ranges::find_if(decided, [&](const Decided& other) {
    return other.level.kind == command.level.kind && other.level.count == command.level.count &&
           other.deadline <= command.deadline &&
           command.deadline < other.deadline + kDeadlinesApart;
  });
  if (group == decided.end()) group = decided.insert(group, {command.level, command.deadline});
  group->bytes += sizeof(reply) + (atomic != nullptr ? atomic->outcome.ByteSizeLong() : 0);
  group->answers.emplace_back(command.request, std::move(reply));
}

void AtomicDesk::await_level(const Queue& queue, Decided decided) {
  const size_t bytes = queue.key.size() + decided.bytes;
  coordinator_.run(
      [&](OperationServices& services) {
        return std::make_unique<LevelOperation>(services, queue.key, std::move(decided));
      },
      bytes);
}

void AtomicDesk::release(Command& command) {
  command.is_answered = true;
  --running_;
}

void AtomicDesk::answer(Command& command, Reply reply) {
  release(command);
  const bool is_repair =
      command.as == AtomicTurn::As::kHandoff || command.as == AtomicTurn::As::kHeal;
  if (is_repair) return coordinator_.add_healed(command.request, std::move(reply));
  auto* const error = std::get_if<ErrorReply>(&reply);
  // Both tell a client that nothing was written.
  if (error != nullptr && command.may_be_done &&
      (error->code == ErrorReply::kUnavailable || error->code == ErrorReply::kWrongType)) {
    const bool has_raced = error->code == ErrorReply::kWrongType;
    const std::string race = has_raced ? "the write met an atomic command on its key, and " : "";
    *error = {ErrorReply::kTimeout, "outcome unknown: " + race + error->message};
  }
  runtime_.answer(command.request, std::move(reply), command.deadline);
}

void AtomicDesk::answer_all(std::vector<Command>& commands, ErrorReply::Code code,
                            const std::string& why) {
  for (Command& command : commands) {
    if (!command.is_answered) answer(command, ErrorReply{code, why});
  }
}

}  // namespace torc::node
