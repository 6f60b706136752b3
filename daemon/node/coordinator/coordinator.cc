#include "daemon/node/coordinator/coordinator.h"

#include <algorithm>
#include <cassert>
#include <ranges>
#include <set>
#include <type_traits>

#include "daemon/node/base/util/key_hash.h"
#include "daemon/node/coordinator/heal.h"
#include "daemon/node/coordinator/probe.h"
#include "daemon/node/coordinator/read.h"
#include "daemon/node/coordinator/read_transaction.h"
#include "daemon/node/coordinator/weak_write.h"
#include "daemon/node/coordinator/write.h"
#include "daemon/node/coordinator/write_transaction.h"
#include "daemon/node/values/steps.h"
#include "storage/common/fixed_bytes.h"
#include "storage/keys/placed_keys.h"

namespace torc::node {
namespace {

using Mode = Batch::Mode;
using Sharing = Command::Sharing;

constexpr size_t kCommandsMax = 1024;  // A batch on one key gathers at most so many commands.
// These limit the transactions that run together. The more keys they have, the likelier it is that
// one key makes all of them wait. Transactions that would wait for each other anyway may have
// kRelatedKeysMax keys.
constexpr size_t kTransactionsMax = 256;
constexpr size_t kSharedKeysMax = 48;
constexpr size_t kRelatedKeysMax = 1024;
// All transactions together read about so many keys at a time. Each key brings a value of up to
// kSmallBytesMax.
constexpr size_t kTransactionKeysMax = 4 * Rounds::kOpenMax;

bool runs_script(const Batch& batch) {
  return std::ranges::any_of(batch.commands,
                             [](const Command& command) { return has_script(*command.steps()); });
}

// Returns the name of a key's queue, which is never 0. Transactions have queues of their own, and
// so do writes that wait for more than a majority, so that neither delays the other writes.
uint64_t queue_of(std::string_view key, bool is_transaction, bool is_strict) {
  return KeyHash()(key) >> 2 | uint64_t{is_transaction ? 1u : is_strict ? 2u : 3u} << 62;
}

std::unique_ptr<Batch> make_batch(Coordinator& coordinator, std::vector<Command> commands,
                                  Mode mode, Attempts attempts) {
  const auto make = [&]<typename Kind>(std::type_identity<Kind>) -> std::unique_ptr<Batch> {
    return std::make_unique<Kind>(coordinator, std::move(commands), std::move(attempts));
  };
  using std::type_identity;
  const Command& first = commands.front();
  if (mode == Mode::kWeak) return make(type_identity<WeakWrite>());
  if (mode == Mode::kRead) {
    if (first.transaction() != nullptr) return make(type_identity<ReadTransaction>());
    if (first.as<HealRequest>() != nullptr) return make(type_identity<Heal>());
    return make(type_identity<Read>());
  }
  if (first.transaction() != nullptr) return make(type_identity<WriteTransaction>());
  if (first.as<HealRequest>() != nullptr) return make(type_identity<HealingWrite>());
  if (first.as<ProbeRequest>() != nullptr) return make(type_identity<Probe>());
  return make(type_identity<Write>());
}

}  // namespace

Coordinator::Coordinator(Runtime& runtime, const ClusterState& cluster, const TimeState& time,
                         const HealthState& health, const DiskState& disk, ClockKeeper& clock,
                         const ExpiryClock& expiry, Links& links, Redialer& redialer,
                         HandoffSender& handoff_sender, TopologyHooks& hooks, MissedWrites& missed)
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
               handoff_sender,
               missed,
               [this](Command&& command, InnerRequests::Then then) {
                 command.id = runtime_.inner.expect(std::move(then));
                 run(std::move(command));
               }} {}

// ---- From commands to batches

void Coordinator::run(Command&& command) {
  if (!admit(command)) return;
  const Mode mode = mode_of(command);
  std::vector<Command> one;
  one.push_back(std::move(command));
  if (!brake_.holds(one, mode, runtime_.now.at)) enter(std::move(one), mode);
}

void Coordinator::run_pipeline(std::vector<Command> commands) {
  std::erase_if(commands, [this](Command& command) { return !admit(command); });
  if (commands.empty()) return;
  const size_t size = count_alike(commands);
  for (Command& command : std::span(commands).subspan(size)) {
    on_answered(command);
    runtime_.reply(command.id, returned(command));
  }
  commands.erase(commands.begin() + static_cast<std::ptrdiff_t>(size), commands.end());
  const Command& first = commands.front();
  const Mode mode = mode_of(first);
  if (first.transaction() != nullptr ||
      (!is_weak(first.level(), *cluster_.view) && runtime_.keeps(Rule::kHoldAll))) {
    for (uint32_t place = 0; place < size; ++place) commands[place].place = place;
    if (!brake_.holds(commands, mode, runtime_.now.at)) enter(std::move(commands), mode);
    return;
  }
  for (Command& command : commands) {
    --commands_;
    run(std::move(command));
  }
}

size_t Coordinator::count_alike(std::span<const Command> commands) const {
  const Command& first = commands.front();
  const Level level = first.level();
  const bool only_reads = mode_of(first) == Mode::kRead;
  // At a level below a majority, only the commands on one key keep their order.
  const bool is_unordered = is_weak(level, *cluster_.view) || !runtime_.keeps(Rule::kHoldAll);
  std::set<std::string_view> keys;
  size_t named = 0;
  const auto is_alike = [&](const Command& command) {
    if (command.level() != level || (only_reads && mode_of(command) != Mode::kRead)) return false;
    const TransactionRequest* const request = command.transaction();
    if (request == nullptr) return only_reads || !is_unordered || keys.insert(command.key()).second;
    named += request->keys.size();
    return &command == &first || (std::min(first.sharing, command.sharing) != Sharing::kNone &&
                                  named <= kRelatedKeysMax && &command < &first + kTransactionsMax);
  };
  return static_cast<size_t>(std::ranges::find_if_not(commands, is_alike) - commands.begin());
}

bool Coordinator::admit(Command& command) {
  if (command.deadline == Instant())
    command.deadline = runtime_.now.at + request_timeout(*cluster_.view);
  if (command.level().kind == Level::kLinear) command.set_level({});
  if (auto refusal = refusal_of(command)) {
    runtime_.answer(command.id, *std::move(refusal));
    return false;
  }
  if (auto* const heal = std::get_if<HealRequest>(&command.request)) {
    // A heal leaves out the members whose disk is in doubt, since they serve no reads until an
    // operator has decided.
    for (const NodeId doubtful : health_.doubtful_members) {
      if (doubtful != heal->member) heal->left_out.push_back(doubtful);
    }
    return true;
  }
  if (const TransactionRequest* const request = command.transaction()) {
    size_t bytes = 0;
    for (const pb::Step& step : request->command.steps()) bytes += step.value().size();
    const size_t keys = request->keys.size();
    command.deadline += 4 * carrying_time(bytes) +
                        TransactionBatch::kTimePerKey * (keys >= Rounds::kOpenMax ? keys : 0);
    const bool is_small = keys <= kSharedKeysMax && bytes <= kSmallBytesMax;
    command.sharing = is_small && command.level() == Level() ? Sharing::kAny : Sharing::kNone;
  }
  ++commands_;
  return true;
}

Mode Coordinator::mode_of(const Command& command) const {
  if (command.as<RecordRequest>() != nullptr || command.as<HealRequest>() != nullptr)
    return command.rewrite == Command::Rewrite::kNone ? Mode::kRead : Mode::kWrite;
  if (const TransactionRequest* const request = command.transaction()) {
    const auto is_watched = [](const auto& key) { return key.watch.is_watched(); };
    const bool writes =
        !only_reads(request->command) || std::ranges::any_of(request->keys, is_watched);
    return writes && (!request->keys.empty() || has_script(request->command)) ? Mode::kWrite
                                                                              : Mode::kRead;
  }
  if (command.steps() != nullptr) return only_reads(*command.steps()) ? Mode::kRead : Mode::kWrite;
  const bool needs_no_record =
      command.is_unconditional() || command.as<CausalPutRequest>() != nullptr;
  return needs_no_record && is_weak(command.level(), *cluster_.view) ? Mode::kWeak : Mode::kWrite;
}

std::optional<ErrorReply> Coordinator::refusal_of(const Command& command) const {
  if (const TransactionRequest* const request = command.transaction()) {
    for (const TransactionRequest::Key& key : request->keys) {
      if (auto refusal = refusal_of_level(runtime_, cluster_, key.name, request->level))
        return refusal;
    }
  }
  if (const std::string& key = command.key(); key.size() > kKeyBytesMax &&
                                              storage::plain_name(key).size() > kKeyBytesMax &&
                                              !storage::is_page_key(key)) {
    return long_key_error();
  }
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

void Coordinator::on_answered(Command& command) {
  command.is_answered = true;
  commands_ -= command.as<HealRequest>() == nullptr ? 1 : 0;
}

// ---- Queues

void Coordinator::enter(std::vector<Command> commands, Mode mode, Attempts attempts,
                        const Batch* ahead) {
  Batch& batch =
      *batches_.emplace_back(make_batch(*this, std::move(commands), mode, std::move(attempts)));
  batch.index = batches_.size() - 1;
  heals_ += batch.heal() != nullptr ? 1 : 0;
  if (batch.waits_in_queues()) enter_queues(batch, ahead);
  if (batch.behind == 0) {
    make_ready(batch);
  } else {
    batch.wait();
  }
}

void Coordinator::enter_queues(Batch& batch, const Batch* ahead) {
  std::vector<Command>& commands = batch.commands;
  batch.queues.reserve(commands.size());
  if (batch.is_transaction()) {
    for (const Command& command : commands) {
      for (const auto& key : command.transaction()->keys)
        stand_in_queue(batch, queue_of(key.name, true, false), ahead);
    }
    return;
  }
  const Level level = commands.front().level();
  const bool is_strict = exceeds_majority(level, *cluster_.view);
  std::vector<uint32_t> firsts;  // This has the index of each row's first command.
  firsts.reserve(commands.size());
  for (uint32_t i = 0; i < commands.size(); ++i) {
    Command& command = commands[i];
    if (!is_strict && level != Level()) command.set_level({});
    const uint64_t name = queue_of(command.key(), false, is_strict);
    // A pipeline may wait only for its first key. If it has to, it is cut before its next key.
    const auto queue = i == 0 ? queues_.end() : queues_.find(name);
    if (i == 0 || (queue == queues_.end() && batch.behind == 0)) {
      command.row = static_cast<uint32_t>(firsts.size());
      firsts.push_back(i);
      stand_in_queue(batch, name, ahead);
      continue;
    }
    command.row = queue != queues_.end() && queue->second.first == &batch ? queue->second.row : 0;
    if (commands[firsts[command.row]].key() != command.key()) return batch.cut(i);
  }
}

void Coordinator::stand_in_queue(Batch& batch, uint64_t name, const Batch* ahead) {
  const auto row = static_cast<uint32_t>(batch.queues.size());
  const auto [at, is_new] = queues_.try_emplace(name, &batch, row);
  if (!is_new) {
    std::list<Batch*>& waiting = at->second.waiting;
    const bool is_next = at->second.first == ahead;
    if (at->second.first == &batch ||
        (!waiting.empty() && (is_next ? waiting.front() : waiting.back()) == &batch)) {
      return;
    }
    waiting.insert(is_next ? waiting.begin() : waiting.end(), &batch);
    ++batch.behind;
  }
  batch.queues.push_back(name);
}

void Coordinator::leave_queue(Batch& batch, size_t index) {
  const auto at = queues_.find(std::exchange(batch.queues[index], 0));
  if (at == queues_.end()) return;
  Queue& queue = at->second;
  if (queue.first != &batch) {
    queue.waiting.erase(std::ranges::find(queue.waiting, &batch));
  } else if (queue.waiting.empty()) {
    queues_.erase(at);
  } else {
    // The commands that have waited behind a long run get more time, or they would have none left
    // for their own turn.
    if (const Instant until = batch.runs_long_until(); until > runtime_.now.at) {
      for (Batch* const waiting : queue.waiting) {
        for (Command& command : waiting->commands)
          command.deadline = std::max(command.deadline, until);
      }
    }
    queue.first = queue.waiting.front();
    queue.waiting.pop_front();
    if (--queue.first->behind == 0) make_ready(*queue.first);
  }
}

void Coordinator::leave_queues(Batch& batch, size_t from) {
  for (; batch.queues.size() > from; batch.queues.pop_back()) {
    if (batch.queues.back() != 0) leave_queue(batch, batch.queues.size() - 1);
  }
}

Instant Coordinator::runs_long_before(const Batch& batch) const {
  Instant until{};
  std::set<RequestId> seen{batch.commands.front().id};
  for (std::vector<const Batch*> open{&batch}; !open.empty();) {
    const Batch& waiting = *open.back();
    open.pop_back();
    // A batch that waits although it is the first in its queues was deferred, and large
    // transactions are the cause.
    if (waiting.behind == 0 && context_.transaction_keys != 0)
      return runtime_.now.at + request_timeout(*context_.cluster.view);
    for (const uint64_t name : waiting.queues) {
      const Batch* const first = name != 0 ? queues_.at(name).first : &batch;
      if (first == &batch) continue;
      until = std::max(until, first->runs_long_until());
      if (!first->has_begun() && seen.insert(first->commands.front().id).second)
        open.push_back(first);
    }
  }
  return until;
}

void Coordinator::gather(Batch& batch) {
  if (batch.attempts.is_bound() || (!batch.is_transaction() && batch.queues.size() != 1)) return;
  // NOLINTNEXTLINE(modernize-loop-convert): those that it takes bring more queues.
  for (size_t i = 0; i < batch.queues.size(); ++i) {
    const std::list<Batch*>& waiting = queues_.at(batch.queues[i]).waiting;
    while (!waiting.empty() && take_over(batch, *waiting.front())) {
    }
  }
}

// Moves the commands of `other` into `batch`. Returns false if the two cannot run together.
bool Coordinator::take_over(Batch& batch, Batch& other) {
  const Command& first = batch.commands.front();
  const Command& next = other.commands.front();
  const size_t size = batch.commands.size() + other.commands.size();
  const Sharing sharing = std::min(first.sharing, next.sharing);
  if (sharing == Sharing::kNone || other.attempts.is_bound() || first.level() != next.level())
    return false;
  if (batch.is_transaction()) {
    const size_t keys = batch.queues.size() + other.queues.size() - other.behind;
    const auto is_next_in = [&](uint64_t name) {
      const Queue& queue = queues_.at(name);
      return queue.first == &other || (queue.first == &batch && queue.waiting.front() == &other);
    };
    const bool is_stranger = batch.has_strangers || other.behind == 0;
    const bool has_same_keys = keys == batch.queues.size() && keys == other.queues.size();
    // A script shares no batch with unrelated transactions, so that a slow one delays only its own
    // keys.
    if (size > kTransactionsMax || keys > (is_stranger ? kSharedKeysMax : kRelatedKeysMax) ||
        (sharing == Sharing::kSameKeys && !has_same_keys) ||
        !std::ranges::all_of(other.queues, is_next_in) ||
        (is_stranger && (runs_script(other) || runs_script(batch)))) {
      return false;
    }
    batch.has_strangers = is_stranger;
    for (uint64_t& name : other.queues) {
      Queue& queue = queues_.at(name);
      if (queue.first != &other) continue;
      queue.first = &batch;
      batch.queues.push_back(std::exchange(name, 0));
    }
  } else if (size > kCommandsMax || first.key() != next.key()) {
    return false;
  }
  batch.count_key_wait();
  other.count_key_wait();
  batch.commands.append_range(other.commands | std::views::as_rvalue);
  other.give_up_commands();
  return true;
}

// ---- Turns

void Coordinator::make_ready(Batch& batch) {
  ready_.push_back(&batch);
  start_soon();
}

// Batches start at the end of the event loop's turn, so that all commands of the turn can join
// them.
void Coordinator::start_soon() {
  if (!ready_.empty() && !std::exchange(is_start_due_, true))
    runtime_.deadlines.set(runtime_.now.at, *this, 0);
}

void Coordinator::on_deadline(uint64_t /*cookie*/) {
  is_start_due_ = false;
  const std::vector<Batch*> ready = std::exchange(ready_, {});
  for (size_t i = 0; i < ready.size(); ++i) {
    Batch& batch = *ready[i];
    if (batch.has_begun()) continue;
    if (batch.is_transaction() && transaction_keys_ >= kTransactionKeysMax) {
      batch.wait();
      deferred_.push_back(&batch);
      continue;
    }
    gather(batch);
    if (batch.is_transaction()) {
      // Small transactions that are ready together share one batch, and so one decision.
      for (Batch* const other :
           std::span(ready).subspan(i + 1) | std::views::take(kSharedKeysMax)) {
        if (!batch.queues.empty() && other->is_transaction() && !other->queues.empty() &&
            !other->has_begun()) {
          take_over(batch, *other);
        }
      }
      for (const Command& command : batch.commands)
        batch.counted_keys += command.transaction()->keys.size();
      if (!batch.queues.empty()) batch.counted_keys = batch.queues.size();
      transaction_keys_ += batch.counted_keys = std::min(batch.counted_keys, Rounds::kOpenMax);
    }
    batch.start();
  }
}

void Coordinator::on_ended(Batch& batch) {
  assert(batch.commands.empty() && batch.queues.empty());
  ended_.push_back(&batch);
  if (batch.counted_keys == 0) return;
  transaction_keys_ -= batch.counted_keys;
  ready_.insert_range(ready_.begin(), std::exchange(deferred_, {}));
  start_soon();
}

bool Coordinator::is_crowded() const {
  return transaction_keys_ >= kTransactionKeysMax / 2;
}

bool Coordinator::follow_up() {
  while (!brake_.is_empty()) {
    std::optional<WriteBrake::Held> held = brake_.release(runtime_.now.at);
    if (!held) break;
    enter(std::move(held->commands), held->mode);
  }
  const bool has_run = context_.scheduler.run();
  if (ended_.empty()) return has_run;
  // A batch may have ended before it was started, and so may still be in these lists.
  for (auto* const list : {&ready_, &deferred_})
    std::erase_if(*list, std::mem_fn(&Batch::has_begun));
  for (Batch* const batch : ended_) {
    heals_ -= batch->heal() != nullptr ? 1 : 0;
    batches_.back()->index = batch->index;
    std::swap(batches_[batch->index], batches_.back());
    batches_.pop_back();
  }
  ended_.clear();
  return true;
}

// ---- Events

void Coordinator::on_reply(const pb::Envelope& message) {
  const pb::BatchReply& reply = message.batch_reply();
  const NodeId from{message.from()};
  if (reply.epoch() > cluster_.newest_view().epoch())
    hooks_.behind(Address::from_bytes(message.sender()), reply.epoch());
  context_.links.on_reply(from, reply);
  for (storage::FixedReader reader(reply.entries()); !reader.rest().empty();) {
    const auto head = reader.take<ReplyHead>();
    const std::string_view record = reader.take(head.kept_bytes);
    if (!reader.is_sound()) break;
    if (const auto* const open = context_.open_rows.find(head.round)) {
      open->rounds->on_answer(*open->row, from, head, record, reply);
    } else if (head.status == ReplyHead::kOk) {
      context_.handoff_sender.on_stored(head.round, from);
    }
  }
  follow_up();
}

void Coordinator::on_page(std::string_view key, std::string_view bytes) {
  context_.page_cache->offer(storage::generation_of_page(key).id, storage::number_of_page(key),
                             bytes);
}

void Coordinator::on_doubt_changed() {
  ++context_.doubts;
  on_view_changed();
}

void Coordinator::on_liveness_changed() {
  context_.links.on_liveness_changed();
  for_each_row(&Rounds::on_liveness_changed);
}

void Coordinator::on_peer_lost(const Address& peer) {
  context_.links.on_peer_lost(peer);
  for_each_row([&](Rounds& rounds, Row& row) { rounds.on_peer_lost(row, peer); });
}

}  // namespace torc::node
