#include "daemon/node/data/coordinator.h"

#include <cassert>
#include <utility>

#include "daemon/node/data/causal_put_operation.h"
#include "daemon/node/data/get_operation.h"
#include "daemon/node/data/heal_operation.h"
#include "daemon/node/data/relay_operation.h"

namespace torc::node {

// Ids start at a random generation, so that a reply to a request from before a restart matches no
// new operation.
Coordinator::Coordinator(Runtime& runtime, const ClusterState& cluster, const TimeState& time,
                         const HealthState& health, const DiskState& disk, ClockKeeper& clock,
                         const ExpiryClock& expiry, Replica& replica, TopologyHooks& hooks,
                         MissedWrites& missed, Redialer& redialer)
    : runtime_(runtime),
      cluster_(cluster),
      services_{runtime, cluster, time,   health,   disk,  clock, expiry,
                replica, hooks,   missed, redialer, *this, table_},
      table_(runtime.env.random()) {
  replica.attach(*this);
}

Coordinator::~Coordinator() = default;

template <typename Kind, typename Request>
std::unique_ptr<Kind> Coordinator::make(RequestId id, Request request) {
  const uint32_t partition = cluster_.view->partition_of(request.key);
  return std::make_unique<Kind>(services_, id, partition, std::move(request));
}

bool Coordinator::takes_key(RequestId id, const std::string& key) {
  if (key.size() > kKeyBytesMax) runtime_.answer(id, long_key_error());
  return key.size() <= kKeyBytesMax;
}

void Coordinator::take_over(RequestId id, GetRequest request, Instant began) {
  if (takes_key(id, request.key)) start(make<GetOperation>(id, std::move(request)), 0, began);
}

OperationId Coordinator::take_over(RequestId id, PutRequest request, const SentWrite& sent) {
  const size_t bytes = request.value.size();
  auto operation = make<PutOperation>(id, std::move(request));
  operation->take_over(sent);
  return start(std::move(operation), bytes, sent.at);
}

void Coordinator::on_put(RequestId id, PutRequest request) {
  const size_t bytes = request.value.size();
  if (bytes > kValueBytesMax) {
    const std::string most = std::to_string(kValueBytesMax);
    return runtime_.answer(
        id, ErrorReply{ErrorReply::kTooBig, "a value has at most " + most + " bytes"});
  }
  if (takes_key(id, request.key)) start(make<PutOperation>(id, std::move(request)), bytes, now());
}

void Coordinator::on_causal_put(RequestId id, CausalPutRequest request) {
  size_t bytes = request.context.size();
  for (const std::string& value : request.values) bytes += value.size();
  if (bytes > kValueBytesMax) {
    return runtime_.answer(id, large_siblings_error(request.is_oversize ? kOversizeFactor : 1));
  }
  if (takes_key(id, request.key))
    start(make<CausalPutOperation>(id, std::move(request)), bytes, now());
}

void Coordinator::read_page(RequestId id, uint32_t partition, PageQuery query) {
  start(std::make_unique<PageOperation>(services_, id, partition, std::move(query)), 0, now());
}

void Coordinator::heal(RequestId id, HealRequest request) {
  start(make<HealOperation>(id, std::move(request)), 0, now());
}

void Coordinator::hand_off(RequestId id, PutRequest request) {
  const size_t bytes = request.value.size();
  start(make<PutOperation>(id, std::move(request)), bytes, now());
}

void Coordinator::relay(RequestId id, pb::MergeRequest write) {
  const uint32_t partition = cluster_.view->partition_of(write.key());
  const size_t bytes = write.record().size();
  start(std::make_unique<RelayOperation>(services_, id, partition, std::move(write)), bytes, now());
}

OperationId Coordinator::start(std::unique_ptr<Operation> operation, size_t bytes, Instant began) {
  held_bytes_ += bytes;
  ++running_;
  Operation& started = *operation;
  const OperationId id = table_.insert({std::move(operation), bytes});
  started.start(id, began);
  const OperationId attempt = started.finished() ? 0 : started.id();
  settle(OperationTable::slot_of(id));
  return attempt;
}

void Coordinator::on_merge_reply(pb::Envelope& message) {
  const pb::MergeReply& reply = message.merge_reply();
  on_merge_outcome({message.from()}, reply.operation(), MergeOutcome::of(reply));
}

void Coordinator::on_read_reply(pb::Envelope& message) {
  pb::ReadReply& reply = *message.mutable_read_reply();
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
  on_page_outcome(cluster_.self, operation_id, std::move(outcome));
}

void Coordinator::on_page_outcome(NodeId from, OperationId id, PageOutcome outcome) {
  OperationEntry* entry = table_.find(id);
  if (entry == nullptr) return;
  entry->operation->on_page_outcome(from, std::move(outcome));
  settle(OperationTable::slot_of(id));
}

void Coordinator::on_local_merge(uint64_t operation_id, const MergeOutcome& outcome) {
  on_merge_outcome(cluster_.self, operation_id, outcome);
}

void Coordinator::on_merge_outcome(NodeId from, OperationId id, const MergeOutcome& outcome) {
  OperationEntry* entry = table_.find(id);
  if (entry == nullptr) return;
  entry->operation->on_merge_outcome(from, outcome);
  settle(OperationTable::slot_of(id));
}

void Coordinator::on_local_read(uint64_t operation_id, ReadOutcome outcome) {
  on_read_outcome(cluster_.self, operation_id, std::move(outcome));
}

void Coordinator::on_read_outcome(NodeId from, OperationId id, ReadOutcome outcome) {
  OperationEntry* entry = table_.find(id);
  if (entry == nullptr) return;
  Operation& operation = *entry->operation;
  // An older version sends a record whatever its size. It is dropped, and asked for again.
  const size_t bytes = outcome.record.size();
  if (bytes + outcome.left_out > kRecordBytesMax) {  // no replica can have stored it
    outcome = {.status = pb::STORAGE_ERROR, .epoch = outcome.epoch};
  } else if (outcome.status == pb::LARGE || bytes > operation.record_bytes_max()) {
    operation.on_large(outcome.status == pb::LARGE ? outcome.left_out : bytes);
    outcome = {.status = pb::BUSY, .epoch = outcome.epoch};
  }
  if (!operation.finished()) operation.on_read_outcome(from, std::move(outcome));
  settle(OperationTable::slot_of(id));
}

void Coordinator::on_deadline(uint64_t cookie) {
  // Finished operations cancel their timer, so the slot is in use.
  assert(table_.at(cookie) != nullptr);
  table_.at(cookie)->operation->on_timer();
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
  for_each([&](Operation& operation) { operation.on_peer_lost(peer); });
}

void Coordinator::on_liveness_changed() {
  for_each([](Operation& operation) { operation.on_liveness_changed(); });
}

void Coordinator::settle(size_t slot) {
  OperationEntry& entry = *table_.at(slot);
  const bool finished = entry.operation->finished();
  if (entry.running && (finished || entry.operation->in_background())) {
    entry.running = false;
    held_bytes_ -= entry.bytes;
    --running_;
  }
  if (finished) table_.erase(table_.id_at(slot));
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
