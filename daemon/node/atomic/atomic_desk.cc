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
  if (outcome.refused_bytes() > 0) return command.returned_bytes_max() > 0;
  return outcome.is_changed() ? command.is_watched() : outcome.steps_size() == command.steps_size();
}

// More wait for the next bundle. One command is always taken, so a bundle fits a frame (frame.h).
constexpr size_t kBundleBytesMax = kValueBytesMax;
constexpr int kBundleStepsMax = 2048;  // the leader runs them all at once
// What a step counts for. The slowest one is INCRBYFLOAT near 1e308, with its 309 digits.
constexpr size_t kStepBytes = 4 << 10;
// Only its reply tells the limits of the clients that a plain GET, SET or DEL was atomic. For the
// first burst, each takes a turn of kPlainBytes while kCrowdedKeys keys or more have commands.
constexpr size_t kPlainBytes = kSmallBytesMax / 2;
constexpr size_t kPlainBytesMin = 512;  // what it counts for once the records prove to be tiny
constexpr size_t kCrowdedKeys = 1024;
constexpr size_t kHungUpMax = 4096;

enum class Reach { kNone, kBad, kGood };  // of a majority of the owners, by a leader

// Commands whose deadlines are so close wait for their level together.
constexpr Duration kDeadlinesApart = std::chrono::milliseconds(500);

}  // namespace

void AtomicDesk::on_request(AtomicTurn turn) {
  const std::string& key = turn.command.key;
  const size_t bytes = turn.command.held_bytes();
  const size_t held_bytes = bytes + turn.command.key_copy_bytes();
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
  const HeldBytes held = held_ + coordinator_.held();
  if (!held.has_room(held_bytes, runtime_.config.operation_bytes_max)) {
    return answer(command, ErrorReply{ErrorReply::kUnavailable, "this daemon already holds " +
                                                                    std::to_string(held.all()) +
                                                                    " bytes of running requests"});
  }
  if (command.deadline == Instant{}) {
    command.deadline = runtime_.now.at + request_timeout(*cluster_.view);
  }
  command.command = std::move(turn.command.command);
  command.returned_bytes_max = command.command.returned_bytes_max();
  command.bytes = bytes + padding_bytes_max(command.command);
  command.held_bytes = held_bytes;
  command.work_bytes = work_bytes_of(command);
  held_.add(held_bytes);
  auto [at, is_new] = by_key_.try_emplace(key);
  if (is_new) at->second = queues_.insert({.key = key});
  Queue& queue = *queues_.find(at->second);
  const Instant deadline = command.deadline;
  queue.waiting.push_back(std::move(command));
  if (queue.line_bytes != 0)
    turns_.share(queue.line_bytes, queue.place, client_of(queue.waiting.back()));
  if (queue.sent.empty() && queue.line_bytes == 0) {
    go_on(at->second);
  } else if (deadline < queue.wakes_at) {
    wake_at(at->second, deadline);
  }
}

void AtomicDesk::go_on(Queues::Id id, bool is_called) {
  Queue& queue = *queues_.find(id);
  turns_.end(queue.large_bytes);
  queue.large_bytes = 0;
  if (!queue.waiting.empty() && large_bytes_of(queue, queue.waiting.front()) > 0)
    refuse_waiting(queue, kLargeRoundTime);
  if (queue.waiting.empty()) {
    leave_line(queue);
    runtime_.deadlines.cancel(queue.timer);
    by_key_.erase(queue.key);
    queues_.erase(id);
    return;
  }
  if (!take_turn(id, is_called)) return arm(id, kResendMax);
  const auto bundle_id = clock_.mint();
  if (!bundle_id) return arm(id, kSoon);
  fill_bundle(queue);
  pb::AtomicBundle& bundle = *queue.bundle.mutable_atomic_bundle();
  bundle.Clear();
  bundle.set_operation(id);
  bundle.set_id(*bundle_id);
  bundle.set_key(queue.key);
  bundle.set_has_turn(runtime_.large_records.noted_bytes_of(queue.key) > 0);
  for (Command& command : queue.sent) {
    limit_answer(queue, command);
    *bundle.add_commands() = std::move(command.command);
  }
  queue.tries = queue.times_sent = 0;
  queue.without_time.clear();
  send(id);
}

void AtomicDesk::send(Queues::Id id) {
  Queue& queue = *queues_.find(id);
  const NodeId former = std::exchange(queue.leader, choose_leader(queue));
  const Duration delay = kResendFirst * (1u << std::min(queue.tries++, 4u));
  arm(id, std::min(delay, kResendMax) + carrying_time(std::max(queue.bytes, queue.large_bytes)));
  const Address to = cluster_.address_of(queue.leader);
  const Duration waited = runtime_.now.at - queue.sent_at;
  if (queue.times_sent > 0 && queue.leader == former && waited >= kResendFirst &&
      may_be_queued(runtime_.backlog(to, value_bytes(queue.bundle)), waited)) {
    return;  // it is still in the queue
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
  refuse_waiting(queue, {});
}

void AtomicDesk::refuse_waiting(Queue& queue, Duration large_needs) {
  std::erase_if(queue.waiting, [&](Command& command) {
    const Duration left = command.deadline - runtime_.now.at;
    const Duration needs = only_reads(command.command) ? large_needs / 2 : large_needs;
    if (left > needs || (left > Duration() && large_bytes_of(queue, command) == 0)) return false;
    const std::string why = disk_.is_doubtful ? kDoubtWords : "earlier commands took too long";
    const char* const outcome = command.may_be_done ? "" : "nothing has happened: ";
    answer(command, ErrorReply{ErrorReply::kUnavailable, outcome + why});
    return true;
  });
}

void AtomicDesk::on_bundle(pb::Envelope& message) {
  pb::AtomicBundle& commands = *message.mutable_atomic_bundle();
  const Address sender = Address::from_bytes(message.sender());
  if (commands.key().size() > kKeyBytesMax || commands.id() == 0 ||
      !runtime_.observe(commands.id())) {
    return;
  }
  const size_t bytes_max = runtime_.config.operation_bytes_max;
  if (coordinator_.running() >= runtime_.config.operations_max ||
      (coordinator_.held_bytes() >= bytes_max &&
       !coordinator_.held().has_reserve(commands.ByteSizeLong(), bytes_max))) {
    pb::Envelope busy;
    busy.mutable_atomic_reply()->set_operation(commands.operation());
    busy.mutable_atomic_reply()->set_id(commands.id());
    busy.mutable_atomic_reply()->set_result(pb::AtomicReply::BUSY);
    runtime_.send(sender, Channel::kStream, busy);
    return;
  }
  leader_.add(
      {.from = NodeId{message.from()}, .reply_to = sender, .commands = std::move(commands)});
}

void AtomicDesk::follow_up() {
  while (true) {
    for (AtomicTurn& turn : coordinator_.take_atomic()) on_request(std::move(turn));
    while (const auto id = turns_.take_next()) {
      queues_.find(*id)->line_bytes = 0;
      go_on(*id, true);
    }
    std::vector<Bundle> done = leader_.take_done();
    if (done.empty()) return;
    for (Bundle& bundle : done) {
      bundle.reply.set_operation(bundle.commands.operation());
      bundle.reply.set_id(bundle.commands.id());
      if (bundle.reply.result() == pb::AtomicReply::DONE) {  // else it may not have seen the record
        bundle.reply.set_large_bytes(runtime_.large_records.noted_bytes_of(bundle.commands.key()));
      }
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
  if (reply.has_large_bytes()) runtime_.large_records.note(queue->key, reply.large_bytes());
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
  note_record(reply.record_bytes());
  std::vector<Command> again;
  std::vector<Decided> decided;
  for (int i = 0; i < commands.size(); ++i) {
    Command& command = queue.sent[static_cast<size_t>(i)];
    if (command.is_answered) continue;
    if (i < count && !needs_turn(command, outcomes[i])) {
      answer_done(queue, command, reply_of(command, now_ms, reply.record_bytes(), outcomes[i]),
                  decided);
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

// ---- How commands with large records, large answers or many steps wait for each other in an
// AtomicDesk.

size_t AtomicDesk::work_bytes_of(const Command& command) const {
  const size_t steps = static_cast<size_t>(command.command.steps_size());
  const size_t bytes = std::max(command.bytes, steps * kStepBytes);
  if (bytes > kSmallBytesMax) return bytes;
  const bool was_plain = command.as == AtomicTurn::As::kGet || command.as == AtomicTurn::As::kPut;
  return was_plain && by_key_.size() >= kCrowdedKeys ? kPlainBytes : 0;
}

size_t AtomicDesk::large_bytes_of(const Queue& queue, const Command& command) const {
  return std::max(runtime_.large_records.noted_bytes_of(queue.key), command.work_bytes);
}

bool AtomicDesk::take_turn(Queues::Id id, bool is_called) {
  Queue& queue = *queues_.find(id);
  const size_t bytes = large_bytes_of(queue, queue.waiting.front());
  if (turns_.line_for(bytes) != turns_.line_for(queue.line_bytes)) leave_line(queue);
  if (queue.line_bytes != 0) return false;
  if (!(is_called ? turns_.has_room(bytes) : turns_.is_free(bytes))) {
    queue.line_bytes = bytes;
    queue.place = turns_.wait(bytes, id, first_client_of(queue));
    return false;
  }
  if (by_key_.size() < kCrowdedKeys) recent_record_bytes_ = kSmallBytesMax;  // unknown again
  const size_t guess = std::max(recent_record_bytes_, queue.waiting.front().bytes);
  queue.large_bytes = bytes == kPlainBytes ? std::clamp(guess, kPlainBytesMin, bytes) : bytes;
  turns_.begin(queue.large_bytes);
  return true;
}

void AtomicDesk::note_record(size_t bytes) {
  recent_record_bytes_ = std::max(std::min(bytes, kSmallBytesMax), recent_record_bytes_ * 63 / 64);
}

void AtomicDesk::leave_line(Queue& queue) {
  const size_t bytes = std::exchange(queue.line_bytes, 0);
  if (bytes != 0) turns_.leave(bytes, queue.place);
}

Client AtomicDesk::client_of(const Command& command) const {
  const uint32_t connection = connection_of(command.request);
  return hung_up_.contains(connection) ? Client() : connection;
}

Client AtomicDesk::first_client_of(const Queue& queue) const {
  return client_of(*std::ranges::min_element(queue.waiting, {}, [&](const Command& command) {
    return turns_.round_for(queue.line_bytes, client_of(command));
  }));
}

void AtomicDesk::on_hang_up(uint32_t connection) {
  if (running_ == 0 || hung_up_.size() >= kHungUpMax) hung_up_.clear();
  hung_up_.insert(connection);
  turns_.hang_up(connection, [&](Queues::Id id) {
    const Queue& queue = *queues_.find(id);
    turns_.share(queue.line_bytes, queue.place, first_client_of(queue));
  });
}

void AtomicDesk::fill_bundle(Queue& queue) const {
  auto end = queue.waiting.begin();
  const auto last =
      end + static_cast<std::ptrdiff_t>(std::min(queue.waiting.size(), queue.commands_max));
  queue.bytes = 0;
  int steps = 0;
  const auto fits = [&](const Command& command) {
    return queue.bytes + command.bytes <= kBundleBytesMax &&
           steps + command.command.steps_size() <= kBundleStepsMax &&
           turns_.line_for(command.work_bytes) <= turns_.line_for(queue.large_bytes);
  };
  do {
    queue.bytes += end->bytes;
    steps += end->command.steps_size();
  } while (++end != last && fits(*end));
  queue.sent.assign(std::make_move_iterator(queue.waiting.begin()), std::make_move_iterator(end));
  queue.waiting.erase(queue.waiting.begin(), end);
}

// A transaction can return a small value a thousand times. Its leader refuses it if that is more
// than was counted for it here; then it comes again, with a turn.
void AtomicDesk::limit_answer(const Queue& queue, Command& command) {
  const auto values = std::ranges::count_if(command.command.steps(), returns_value);
  if (values < 2) return;
  size_t limit = command.returned_bytes_max;
  // It may have grown since. No answer has more than kValueBytesMax, whatever it asks for.
  if (const size_t counted = std::max({kSmallBytesMax, command.bytes, 2 * queue.large_bytes});
      counted < kValueBytesMax && (limit == 0 || counted < limit)) {
    limit = counted;
  }
  command.command.set_returned_bytes_max(limit);
}

bool AtomicDesk::needs_turn(Command& command, const pb::AtomicOutcome& outcome) {
  const size_t bytes = outcome.refused_bytes();
  const bool is_too_much = command.returned_bytes_max != 0 && bytes > command.returned_bytes_max;
  if (bytes == 0 || is_too_much) return false;
  command.work_bytes = std::max(command.work_bytes, std::min(bytes, kValueBytesMax));
  return true;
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
  const bool avoids_bad_links =
      queue.tries > 0 ||
      runtime_.stream_for(std::max(queue.bytes, queue.large_bytes)) != Channel::kStream;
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
    const bool is_slow =
        reach == Reach::kBad || (has_told && told->second.pace != DiskPace::kSound);
    reachable.insert(is_slow ? reachable.end() : reachable.begin() + quick++, owner);
  }
  // Nobody can lead the key. This daemon alone knows for certain that it has done nothing.
  if (living.size() < membership::majority_of(owners.size())) return cluster_.self;
  // It may reach the owners that do not reach each other.
  const bool may_lead = reachable.empty() || (!disk_.is_doubtful && !time_.has_no_time);
  if (quick == 0 && may_lead && reach_by(cluster_.self) > worst) return cluster_.self;
  const bool can_wait = queue.sent.front().deadline - runtime_.now.at > kLargeRoundTime;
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

Reply AtomicDesk::reply_of(const Command& command, int64_t now_ms, size_t record_bytes,
                           pb::AtomicOutcome& outcome) const {
  switch (command.as) {
    case AtomicTurn::As::kAtomic:
      return AtomicReply{std::move(outcome), now_ms, record_bytes};
    case AtomicTurn::As::kHeal:
      return IntegerReply{1};
    case AtomicTurn::As::kGet: {
      pb::StepOutcome& step = *outcome.mutable_steps(0);
      GetReply reply;
      reply.found = step.existed();
      reply.is_atomic = reply.is_of_leader = true;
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
      return PutReply{.existed = outcome.steps(0).existed(), .is_of_leader = true};
  }
}

void AtomicDesk::answer_done(const Queue& queue, Command& command, Reply reply,
                             std::vector<Decided>& decided) {
  const auto* const atomic = std::get_if<AtomicReply>(&reply);
  const bool is_refused = atomic != nullptr && atomic->outcome.refused_bytes() > 0;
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
  held_.remove(command.held_bytes);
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
