#include "daemon/node/data/coordinator.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "daemon/node/data/causal_put_operation.h"
#include "daemon/node/data/get_operation.h"
#include "daemon/node/data/heal_operation.h"
#include "daemon/node/data/put_operation.h"
#include "daemon/node/data/relay_operation.h"

namespace torc::node {
namespace {

OperationEntry::Purpose purpose_of(const GetRequest& request, const ClusterView& view) {
  using enum OperationEntry::Purpose;
  if (exceeds_majority(request.level, view)) return request.is_rewrite ? kStrictRewrite : kStrict;
  return request.is_rewrite ? kRewrite : kOrdinary;
}

OperationEntry::Purpose purpose_of(const PutRequest& request, const ClusterView& view) {
  using enum OperationEntry::Purpose;
  if (!request.expiry_of) return kOrdinary;
  return exceeds_majority(request.read_level, view) ? kStrictRewrite : kRewrite;
}

bool is_too_far_ahead(size_t record_bytes, size_t record_bytes_max) {
  return record_bytes > record_bytes_max && record_bytes >= LargeRecords::kReadTurnBytesMin;
}

}  // namespace

// Ids start at a random generation, so that a reply to a request from before a restart matches no
// new operation.
Coordinator::Coordinator(NodeContext& context, ClockKeeper& clock, const ExpiryClock& expiry,
                         Replica& replica, TopologyHooks& hooks, MissedWrites& missed,
                         Redialer& redialer)
    : services_{context, clock, expiry, replica, hooks, missed, redialer, *this, table_},
      table_(context.env.random()) {
  replica.attach(*this);
}

Coordinator::~Coordinator() = default;

void Coordinator::on_get(RequestId id, GetRequest request) {
  NodeContext& context = services_.context;
  if (is_too_far_ahead(context.large_records.noted_bytes_of(request.key), request.record_bytes_max))
    return context.env.answer(id, no_room_error());
  ++context.metrics.gets;
  OperationEntry entry{.purpose = purpose_of(request, *context.view),
                       .is_prompt = request.is_prompt,
                       .record_bytes_max = request.record_bytes_max};
  if (takes_key(id, request.key)) run<GetOperation>(id, std::move(request), std::move(entry));
}

void Coordinator::on_put(RequestId id, PutRequest request) {
  ++services_.context.metrics.puts;
  const size_t bytes = request.value.size();
  if (takes_key(id, request.key)) on_write(id, std::move(request), bytes);
}

void Coordinator::on_causal_put(RequestId id, CausalPutRequest request) {
  ++services_.context.metrics.puts;
  size_t bytes = request.context.size();
  for (const std::string& value : request.values) bytes += value.size();
  if (bytes > kValueBytesMax) {
    return services_.context.answer(
        id, large_siblings_error(request.is_oversize ? kOversizeFactor : 1));
  }
  if (takes_key(id, request.key)) on_write(id, std::move(request), bytes);
}

void Coordinator::on_write(RequestId id, Write request, size_t bytes) {
  const auto* const plain = std::get_if<PutRequest>(&request);
  const bool is_rewrite = plain != nullptr && plain->expiry_of;
  OperationEntry entry{
      .bytes = bytes,
      .key_bytes = std::visit([](const auto& put) { return put.key.size(); }, request),
      .purpose = plain != nullptr ? purpose_of(*plain, *services_.context.view) : Purpose::kCausal};
  if (!takes_value(id, bytes, is_rewrite)) return;
  if (is_rewrite && is_large(bytes)) {
    // In the line of its read, which goes by the size of the whole record.
    entry.turn_bytes = std::max(bytes, services_.context.large_records.noted_bytes_of(plain->key));
    line_of(entry).turn_bytes += entry.turn_bytes;
  }
  entry.value_bytes =
      std::max(is_large(bytes) ? bytes : 0, entry.key_bytes > kSmallBytesMax ? entry.key_bytes : 0);
  const size_t turn = entry.value_bytes;
  if (turn == 0 || writes_.is_free(turn)) {
    return run_write(id, std::move(request), std::move(entry));
  }
  held_.add(bytes);
  key_bytes_ += entry.key_bytes;
  writes_.wait(turn, {id, std::move(request), std::move(entry)}, connection_of(id));
}

void Coordinator::run_write(RequestId id, Write request, OperationEntry entry) {
  if (auto* const put = std::get_if<PutRequest>(&request)) {
    run<PutOperation>(id, std::move(*put), std::move(entry));
  } else {
    run<CausalPutOperation>(id, std::get<CausalPutRequest>(std::move(request)), std::move(entry));
  }
}

void Coordinator::follow_up() {
  move_lines();
  while (auto next = writes_.take_next()) {
    end_wait(*next);
    run_write(next->id, std::move(next->request), std::move(next->entry));
  }
}

void Coordinator::end_wait(const Waiting& write) {
  held_.remove(write.entry.bytes);
  key_bytes_ -= write.entry.key_bytes;
}

void Coordinator::refuse_waiting(size_t bytes) {
  while (auto write = writes_.take_first(bytes)) {
    end_wait(*write);
    end_turn(write->entry);
    services_.context.answer(write->id,
                             ErrorReply{ErrorReply::kUnavailable,
                                        "nothing was written: earlier large writes took too long"});
  }
}

template <typename Kind, typename Request>
void Coordinator::run(RequestId request_id, Request request, OperationEntry entry) {
  entry.key_bytes = request.key.size();
  const uint32_t partition = services_.context.view->partition_of(request.key);
  entry.operation = std::make_unique<Kind>(services_, request_id, partition, std::move(request));
  start(std::move(entry));
}

void Coordinator::read_page(RequestId id, uint32_t partition, PageQuery query) {
  start({std::make_unique<PageOperation>(services_, id, partition, query)});
}

void Coordinator::heal(RequestId id, HealRequest request) {
  const uint32_t partition = services_.context.view->partition_of(request.key);
  start({.operation = std::make_unique<HealOperation>(services_, id, partition, std::move(request)),
         .purpose = Purpose::kHeal});
}

void Coordinator::hand_off(RequestId id, PutRequest request) {
  const size_t bytes = request.value.size();
  run<PutOperation>(id, std::move(request), {.bytes = bytes});
}

void Coordinator::relay(RequestId id, pb::MergeRequest write) {
  const uint32_t partition = services_.context.view->partition_of(write.key());
  const size_t bytes = write.record().size();
  start({.operation = std::make_unique<RelayOperation>(services_, id, partition, std::move(write)),
         .bytes = bytes});
}

void Coordinator::start(OperationEntry entry) {
  if (is_large(entry.bytes)) entry.value_bytes = std::max(entry.value_bytes, entry.bytes);
  key_bytes_ += entry.key_bytes;
  held_.add(entry.bytes);
  writes_.begin(entry.value_bytes);
  ++running_;
  Operation& started = *entry.operation;
  const OperationId id = table_.insert(std::move(entry));
  take_turn_if_large(OperationTable::slot_of(id));
  started.start(id);
  settle(OperationTable::slot_of(id));
}

void Coordinator::on_merge_reply(pb::Envelope& message) {
  const pb::MergeReply& reply = message.merge_reply();
  const NodeId from{message.from()};
  const MergeOutcome outcome{
      .status = reply.status(),
      .epoch = reply.epoch(),
      .stale = {reply.stale_hlc(), NodeId{reply.stale_node()}},
      .before = {.existed = reply.existed(),
                 .version = {reply.before_hlc(), NodeId{reply.before_node()}},
                 .expiry = reply.before_expiry(),
                 .expires_at = reply.before_expires_at()},
      .expiry_floor = reply.expiry_floor()};
  const auto others =
      services_.shared_repairs.on_reply(from, reply.operation(), services_.context.now.at);
  on_merge_outcome(from, reply.operation(), outcome);
  for (const OperationId other : others) on_merge_outcome(from, other, outcome);
}

void Coordinator::note_arrival(NodeId from, const pb::ReadReply& reply) {
  const Instant now = services_.context.now.at;
  const size_t bytes = reply.record().size();
  std::erase_if(services_.sending_until, [&](const auto& one) { return one.second <= now; });
  Instant& until = services_.sending_until[from];
  until = std::max(until, now + carrying_time(bytes));
  if (!is_huge(bytes)) return;
  services_.fetches.on_arrival(now, bytes);
  const OperationEntry* const entry = table_.find(reply.operation());
  const Duration took = entry != nullptr ? entry->operation->wait_for(from) : Duration();
  if (took > Duration()) services_.fetches.on_fetched(now, took);
}

void Coordinator::on_read_reply(pb::Envelope& message) {
  pb::ReadReply& reply = *message.mutable_read_reply();
  if (reply.record().size() >= storage::kLargeRecordBytes) note_arrival({message.from()}, reply);
  on_read_outcome(NodeId{message.from()}, reply.operation(),
                  {.status = reply.status(),
                   .epoch = reply.epoch(),
                   .record = std::move(*reply.mutable_record()),
                   .left_out = reply.left_out(),
                   .expiry_floor = reply.expiry_floor(),
                   .expiry_time = reply.expiry_time(),
                   .is_time_weak = reply.is_time_weak(),
                   .is_atomic = reply.is_atomic(),
                   .closed = reply.closed(),
                   .promised = reply.promised(),
                   .replaced = {.existed = reply.replaced_value(),
                                .version = {reply.replaced_hlc(), NodeId{reply.replaced_node()}},
                                .expiry = reply.replaced_expiry()}});
}

void Coordinator::on_page_reply(pb::Envelope& message) {
  pb::PageReply& reply = *message.mutable_page_reply();
  PageOutcome outcome{.status = reply.status(), .epoch = reply.epoch()};
  outcome.expiry_floor = reply.expiry_floor();
  outcome.page.next = reply.next();
  outcome.page.is_cut = reply.is_cut() && !reply.keys().empty();
  outcome.page.keys.reserve(static_cast<size_t>(reply.keys_size()));
  for (pb::PageReply::Key& key : *reply.mutable_keys()) {
    outcome.page.keys.push_back({std::move(*key.mutable_key()), std::move(*key.mutable_record())});
  }
  on_page_outcome(NodeId{message.from()}, reply.operation(), std::move(outcome));
}

void Coordinator::on_local_page(uint64_t operation_id, PageOutcome outcome) {
  on_page_outcome(services_.context.self, operation_id, std::move(outcome));
}

void Coordinator::on_page_outcome(NodeId from, OperationId id, PageOutcome outcome) {
  OperationEntry* entry = table_.find(id);
  if (entry == nullptr) return;
  entry->operation->on_page_outcome(from, std::move(outcome));
  settle(OperationTable::slot_of(id));
}

void Coordinator::on_local_merge(uint64_t operation_id, const MergeOutcome& outcome) {
  on_merge_outcome(services_.context.self, operation_id, outcome);
}

void Coordinator::on_merge_outcome(NodeId from, OperationId id, const MergeOutcome& outcome) {
  OperationEntry* entry = table_.find(id);
  if (entry == nullptr) return;
  entry->operation->on_merge_outcome(from, outcome);
  settle(OperationTable::slot_of(id));
}

void Coordinator::on_local_read(uint64_t operation_id, ReadOutcome outcome) {
  on_read_outcome(services_.context.self, operation_id, std::move(outcome));
}

void Coordinator::on_read_outcome(NodeId from, OperationId id, ReadOutcome outcome) {
  OperationEntry* entry = table_.find(id);
  if (entry == nullptr) return;
  note_size(*entry, outcome);
  if (entry->running &&
      is_too_far_ahead(outcome.record.size() + outcome.left_out, entry->record_bytes_max)) {
    entry->operation->put_off();
    return settle(OperationTable::slot_of(id));
  }
  // The size may be known by now. A record that is read without a turn is likely to be read twice.
  // But one that holds a record must not wait for the room that it takes.
  if ((outcome.left_out > 0 || outcome.status == pb::BUSY) && entry->bytes <= kSmallBytesMax)
    take_turn_if_large(OperationTable::slot_of(id));
  if (outcome.record.size() > kRecordBytesMax) {  // no replica can have stored it
    outcome = {.status = pb::STORAGE_ERROR, .epoch = outcome.epoch};
  } else if (entry->running && !takes_record(OperationTable::slot_of(id), outcome)) {
    outcome = {.status = pb::BUSY, .epoch = outcome.epoch, .no_room = true};
  }
  entry->operation->on_read_outcome(from, std::move(outcome));
  settle(OperationTable::slot_of(id));
}

void Coordinator::on_deadline(uint64_t cookie) {
  // Finished operations cancel their timer, so the slot is in use.
  assert(table_.at(cookie) != nullptr);
  const OperationEntry& entry = *table_.at(cookie);
  entry.operation->on_timer();
  if (entry.is_remote() && entry.turn_bytes != 0 && entry.place == 0 && !entry.has_record &&
      entry.operation->finished()) {
    services_.fetches.on_failed(services_.context.now.at, entry.record_bytes(),
                                entry.operation->age());
  }
  // Else each of them would use up its whole time, one after the other.
  if (entry.value_bytes > 0 && entry.operation->finished()) refuse_waiting(entry.value_bytes);
  settle(cookie);
}

void Coordinator::on_view_changed() {
  for_each([](Operation& operation) { operation.on_view_changed(); });
}

void Coordinator::on_clock_ready() {
  for_each([](Operation& operation) { operation.on_clock_ready(); });
}

void Coordinator::on_doubt_changed() {
  for_each([](Operation& operation) { operation.on_doubt_changed(); });
}

void Coordinator::on_peer_lost(const Address& peer) {
  services_.shared_repairs.on_peer_lost(services_.context, peer);
  for_each([&](Operation& operation) { operation.on_peer_lost(peer); });
}

void Coordinator::on_liveness_changed() {
  for_each([](Operation& operation) { operation.on_liveness_changed(); });
}

void Coordinator::settle(size_t slot) {
  OperationEntry& entry = *table_.at(slot);
  const bool is_heal = entry.purpose == Purpose::kHeal;
  if (const size_t wanted = is_heal ? entry.operation->take_wanted_bytes() : 0) {
    if (entry.turn_bytes == 0) take_turn(slot, wanted);
    if (entry.place == 0) entry.operation->on_room();
  }
  const bool finished = entry.operation->finished();
  if (entry.running && (finished || entry.operation->in_background())) {
    entry.running = false;
    hold(entry, 0);
    writes_.end(std::exchange(entry.value_bytes, 0));
    end_turn(entry);
    --running_;
  }
  // An operation that redials sends nothing, so the next one gets its turn. If the owner answers,
  // it goes on without one.
  const bool is_idle = entry.operation->is_redialling();
  if (is_idle && entry.turn_bytes != 0 && entry.place == 0 && entry.operation->key_to_read()) {
    hold(entry, entry.value_bytes);
    end_turn(entry);
  }
  if (entry.value_bytes > 0 && (is_idle || entry.operation->is_on_majority())) {
    writes_.end(std::exchange(entry.value_bytes, 0));
    if (entry.purpose == Purpose::kRewrite || entry.purpose == Purpose::kStrictRewrite)
      end_turn(entry);
  }
  if (entry.turn_bytes != 0 && entry.place == 0)
    set_fetching(entry, entry.operation->is_fetching());
  if (!finished) return;
  key_bytes_ -= entry.key_bytes;
  table_.erase(table_.id_at(slot));
}

template <typename Event>
void Coordinator::for_each(Event event) {
  for (size_t slot = 0; slot < table_.slots(); ++slot) {
    OperationEntry* entry = table_.at(slot);
    if (entry == nullptr) continue;
    event(*entry->operation);
    settle(slot);
  }
}

}  // namespace torc::node
