#include "daemon/node/data/coordinator.h"

#include <algorithm>
#include <cassert>
#include <span>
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

// For keys up to this size, the limit on the number of requests is enough.
constexpr size_t kShortKeyBytesMax = 256;
// For so long a read of a large record waits for room that answers to clients hold. Clients that
// read take theirs sooner; those that do not must not stop the line.
constexpr Duration kClientPatience = std::chrono::seconds(1);
// Longer while its line finds room at least so often: the clients do read then, and to exceed the
// limit would cost them their connections.
constexpr Duration kMovingPatience = std::chrono::seconds(3);
constexpr Duration kMovingGapMax = std::chrono::milliseconds(500);
// After a read has waited in vain, those of its connection do not while they follow each other so
// closely: else each portion of an MGET would. The largest class does, since it takes much memory.
constexpr Duration kStuckGapMax = std::chrono::milliseconds(200);
// One read of so many bytes runs beyond the limit, so that larger ones cannot stop its line.
constexpr size_t kOverdraftBytes = 128 << 10;
// In one line: what the streams of two replicas take at once. With more, they would read records
// only to drop them (OutgoingLimits::large_bytes_max).
constexpr size_t kFetchingBytesMax = 96 << 20;

bool writes_back(const OperationEntry& entry) {
  using enum OperationEntry::Purpose;
  return entry.purpose == kRewrite || entry.purpose == kStrictRewrite || entry.purpose == kCausal;
}

// For a record of so many bytes or more, the operation takes a turn even if there is room.
size_t turn_bytes_min(const OperationEntry& entry) {
  return writes_back(entry) ? LargeRecords::kNotedBytesMin : LargeRecords::kReadTurnBytesMin;
}

}  // namespace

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

void Coordinator::on_get(RequestId id, GetRequest request) {
  if (is_too_far_ahead(runtime_.large_records.noted_bytes_of(request.key),
                       request.record_bytes_max))
    return runtime_.env.answer(id, no_room_error());
  ++runtime_.metrics.gets;
  OperationEntry entry{.purpose = purpose_of(request, *cluster_.view),
                       .is_prompt = request.is_prompt,
                       .record_bytes_max = request.record_bytes_max};
  if (takes_key(id, request.key)) run<GetOperation>(id, std::move(request), std::move(entry));
}

void Coordinator::on_put(RequestId id, PutRequest request) {
  ++runtime_.metrics.puts;
  const size_t bytes = request.value.size();
  if (takes_key(id, request.key)) on_write(id, std::move(request), bytes);
}

void Coordinator::on_causal_put(RequestId id, CausalPutRequest request) {
  ++runtime_.metrics.puts;
  size_t bytes = request.context.size();
  for (const std::string& value : request.values) bytes += value.size();
  if (bytes > kValueBytesMax) {
    return runtime_.answer(id, large_siblings_error(request.is_oversize ? kOversizeFactor : 1));
  }
  if (takes_key(id, request.key)) on_write(id, std::move(request), bytes);
}

void Coordinator::on_write(RequestId id, Write request, size_t bytes) {
  const auto* const plain = std::get_if<PutRequest>(&request);
  const bool is_rewrite = plain != nullptr && plain->expiry_of;
  OperationEntry entry{
      .bytes = bytes,
      .key_bytes = std::visit([](const auto& put) { return put.key.size(); }, request),
      .purpose = plain != nullptr ? purpose_of(*plain, *cluster_.view) : Purpose::kCausal};
  if (!takes_value(id, bytes, is_rewrite)) return;
  if (is_rewrite && is_large(bytes)) {
    // In the line of its read, which goes by the size of the whole record.
    entry.turn_bytes = std::max(bytes, runtime_.large_records.noted_bytes_of(plain->key));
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
    runtime_.answer(write->id,
                    ErrorReply{ErrorReply::kUnavailable,
                               "nothing was written: earlier large writes took too long"});
  }
}

template <typename Kind, typename Request>
void Coordinator::run(RequestId request_id, Request request, OperationEntry entry) {
  entry.key_bytes = request.key.size();
  const uint32_t partition = cluster_.view->partition_of(request.key);
  entry.operation = std::make_unique<Kind>(services_, request_id, partition, std::move(request));
  start(std::move(entry));
}

void Coordinator::read_page(RequestId id, uint32_t partition, PageQuery query) {
  start({std::make_unique<PageOperation>(services_, id, partition, query)});
}

void Coordinator::heal(RequestId id, HealRequest request) {
  const uint32_t partition = cluster_.view->partition_of(request.key);
  start({.operation = std::make_unique<HealOperation>(services_, id, partition, std::move(request)),
         .purpose = Purpose::kHeal});
}

void Coordinator::hand_off(RequestId id, PutRequest request) {
  const size_t bytes = request.value.size();
  run<PutOperation>(id, std::move(request), {.bytes = bytes});
}

void Coordinator::relay(RequestId id, pb::MergeRequest write) {
  const uint32_t partition = cluster_.view->partition_of(write.key());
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
  const auto others = services_.shared_repairs.on_reply(from, reply.operation(), runtime_.now.at);
  on_merge_outcome(from, reply.operation(), outcome);
  for (const OperationId other : others) on_merge_outcome(from, other, outcome);
}

void Coordinator::note_arrival(NodeId from, const pb::ReadReply& reply) {
  const Instant now = runtime_.now.at;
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
    services_.fetches.on_failed(runtime_.now.at, entry.record_bytes(), entry.operation->age());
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
  services_.shared_repairs.on_peer_lost(runtime_, cluster_, peer);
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

// ---- How a Coordinator shares its memory: what it refuses, and the lines for large records.

bool Coordinator::takes_key(RequestId id, const std::string& key) {
  if (key.size() > kKeyBytesMax) {
    runtime_.answer(id, long_key_error());
    return false;
  }
  if (key.size() <= kShortKeyBytesMax || key_bytes_ < runtime_.config.operation_bytes_max)
    return true;
  runtime_.answer(id, ErrorReply{ErrorReply::kUnavailable,
                                 "this daemon already holds " + std::to_string(key_bytes_) +
                                     " bytes of keys of running requests"});
  return false;
}

bool Coordinator::takes_value(RequestId id, size_t bytes, bool was_read) {
  if (bytes > kValueBytesMax) {
    runtime_.answer(id,
                    ErrorReply{ErrorReply::kTooBig,
                               "a value has at most " + std::to_string(kValueBytesMax) + " bytes"});
    return false;
  }
  const size_t bytes_max = runtime_.config.operation_bytes_max * (was_read ? 2 : 1);
  // Else writes would take all the room that becomes free, and the line would stand still.
  size_t kept = 0;
  size_t with_turns = 0;
  for (const Line& line : lines_) {
    with_turns += line.turn_bytes;
    if (!is_large(bytes) || line.slots.empty()) continue;
    const size_t awaited = next_in(line).turn_bytes;
    kept = std::max(kept, awaited + runtime_.client_bytes.all);
  }
  kept = std::min(kept, runtime_.config.operation_bytes_max / 2);
  // The first of each line may exceed the half that the lines have. Writes keep a quarter even so.
  const bool has_reserve = held_bytes() + bytes <= with_turns + bytes_max / 4;
  if (!has_reserve && !held_.has_room(bytes, bytes_max - kept)) {
    runtime_.answer(id, ErrorReply{ErrorReply::kUnavailable, "this daemon already holds " +
                                                                 std::to_string(held_bytes()) +
                                                                 " bytes of running requests"});
    return false;
  }
  return true;
}

void Coordinator::hold(OperationEntry& entry, size_t bytes) {
  held_.remove(std::exchange(entry.bytes, bytes));
  held_.add(bytes);
}

void Coordinator::note_size(const OperationEntry& entry, const ReadOutcome& outcome) {
  const size_t bytes = outcome.record.size() + outcome.left_out;
  if (outcome.status != pb::OK || (bytes < LargeRecords::kNotedBytesMin && entry.turn_bytes == 0))
    return;
  const std::string* const key = entry.operation->key_to_read();
  if (key != nullptr) runtime_.large_records.note(*key, std::min(bytes, kRecordBytesMax));
}

bool Coordinator::takes_record(size_t slot, const ReadOutcome& outcome) {
  OperationEntry& entry = *table_.at(slot);
  const size_t bytes = std::max(outcome.record.size(),
                                outcome.status == pb::OK ? entry.operation->bytes_to_build() : 0);
  const bool is_first = !entry.has_record || bytes > outcome.record.size();
  const bool fits = has_room_for(entry, bytes);
  const bool needs_turn = bytes >= turn_bytes_min(entry) || (!fits && bytes > kSmallBytesMax);
  if (needs_turn && entry.place != 0) return false;
  if (needs_turn && is_first && bytes > 2 * entry.turn_bytes) {
    // It has had no turn, or one for a much smaller record.
    if (entry.turn_bytes != 0) hold(entry, 0);
    end_turn(entry);
    if (!take_turn(slot, bytes)) return false;
  } else if (bytes > entry.bytes) {
    if (!fits) return false;
    hold(entry, bytes);
  } else {
    return true;
  }
  entry.has_record |= outcome.left_out == 0;
  return true;
}

// An operation keeps one of the records it gets. Only the first record has to find room: if the
// later ones had to, operations that hold all the memory would wait for each other.
bool Coordinator::has_room_for(const OperationEntry& entry, size_t bytes) const {
  const bool has_begun = entry.has_record || entry.turn_bytes != 0;
  HeldBytes others = held_;
  others.remove(entry.bytes);
  return others.has_room(bytes, runtime_.config.operation_bytes_max * (has_begun ? 2 : 1));
}

bool Coordinator::take_turn(size_t slot, size_t record_bytes) {
  OperationEntry& entry = *table_.at(slot);
  writes_.end(std::exchange(entry.value_bytes, 0));  // other writes do not wait for this line
  entry.copies = entry.operation->copies_of_record();
  entry.turn_bytes = record_bytes * entry.copies;
  if (is_huge(record_bytes) && entry.copies == 1 && !entry.operation->is_at_owner()) {
    if (entry.purpose == Purpose::kOrdinary) entry.purpose = Purpose::kRemote;
    if (entry.purpose == Purpose::kStrict) entry.purpose = Purpose::kStrictRemote;
  }
  Line& line = line_of(entry);
  if (line.slots.empty() && reserve(entry)) return true;
  entry.place = ++last_place_;
  are_lines_empty_ = false;
  line.slots.push(entry.place, slot, connection_of(entry.operation->request()));
  if (entry.is_prompt) line.prompt.insert(entry.place);
  entry.operation->wait_for_room();
  return false;
}

void Coordinator::take_turn_if_large(size_t slot) {
  const OperationEntry& entry = *table_.at(slot);
  const std::string* const key = entry.operation->key_to_read();
  if (key == nullptr || !entry.running || entry.turn_bytes != 0) return;
  const size_t bytes = runtime_.large_records.noted_bytes_of(*key);
  if (bytes >= turn_bytes_min(entry)) take_turn(slot, bytes);
}

void Coordinator::on_hang_up(uint32_t connection) {
  // No client waits for a heal.
  constexpr size_t kClientLines = kSizeClasses * std::to_underlying(Purpose::kHeal);
  for (Line& line : std::span(lines_).first<kClientLines>()) line.slots.hang_up(connection);
  writes_.hang_up(connection, [](const Waiting&) {});
}

size_t Coordinator::room_awaited() {
  size_t bytes = 0;
  for (const Line& line : lines_) {
    if (line.turn_bytes != 0 || line.slots.empty()) continue;
    bytes += next_in(line).turn_bytes;
  }
  return bytes;
}

bool Coordinator::keeps_pace(const OperationEntry& entry) {
  if (entry.is_remote()) {
    // Not only those that are fetching: one that an owner has refused asks the next.
    const size_t begun = line_of(entry).turn_bytes;
    return begun == 0 || services_.fetches.carries(runtime_.now.at, begun + entry.turn_bytes);
  }
  if (!writes_back(entry) && entry.purpose != Purpose::kHeal &&
      entry.purpose != Purpose::kPacedAtomic)
    return true;
  return fits_beside(line_of(entry).turn_bytes / entry.copies, entry.record_bytes());
}

bool Coordinator::is_late(const OperationEntry& entry) {
  // While it has to wait for the link, the next record may show that this is faster.
  const bool is_next = entry.is_remote() && keeps_pace(entry);
  return entry.operation->is_late(
      is_next ? services_.fetches.time_for(runtime_.now.at, entry.turn_bytes) : Duration());
}

bool Coordinator::has_prompt_room(const OperationEntry& entry) const {
  if (!entry.is_prompt) return false;
  size_t others = runtime_.client_bytes.prompt;
  for (const Line& line : lines_) others += line.prompt_bytes;
  return others == 0 || others + entry.turn_bytes <= runtime_.config.operation_bytes_max / 8;
}

// A few dozen slow readers of huge values take all the room, or a few hundred of smaller ones.
// Prompt readers then have an eighth more, which only they can fill; and so have smaller answers.
size_t Coordinator::client_bytes_before(const OperationEntry& entry) const {
  if (has_prompt_room(entry)) return runtime_.client_bytes.prompt;
  if (is_huge(entry.record_bytes())) return runtime_.client_bytes.all;
  const size_t smaller = runtime_.client_bytes.all - runtime_.client_bytes.huge;
  size_t with_turns = smaller + entry.turn_bytes;
  for (size_t i = 0; i < kLines; ++i) {
    if (i % kSizeClasses != kSizeClasses - 1) with_turns += lines_[i].turn_bytes;
  }
  return with_turns <= runtime_.config.operation_bytes_max / 8 ? smaller
                                                               : runtime_.client_bytes.all;
}

bool Coordinator::reserve(OperationEntry& entry) {
  const size_t bytes_max = runtime_.config.operation_bytes_max;
  const size_t more = entry.turn_bytes - std::min(entry.turn_bytes, entry.bytes);
  Line& line = line_of(entry);
  const bool has_own_room = has_prompt_room(entry);
  if (!keeps_pace(entry) || (line.fetching_bytes >= kFetchingBytesMax && !has_own_room))
    return false;
  const size_t kept = line.turn_bytes == 0 ? 0 : room_awaited();
  const size_t client_bytes = client_bytes_before(entry);
  const bool fits = held_bytes() + client_bytes + kept + more <= bytes_max;
  HeldBytes others = held_;
  others.remove(entry.bytes);
  const bool fits_without_clients = others.large() == 0 || held_bytes() + more <= bytes_max;
  // It can be next although others have waited longer.
  const OperationEntry* const first =
      line.slots.empty() ? &entry : table_.at(line.slots.at(line.slots.oldest()));
  assert(first != nullptr);
  const Duration waited = std::max(entry.operation->age(), first->operation->age());
  const bool may_return_record =
      entry.purpose != Purpose::kAtomic && entry.purpose != Purpose::kPacedAtomic &&
      entry.purpose != Purpose::kHeal && entry.purpose != Purpose::kCausal;
  const uint32_t connection = connection_of(entry.operation->request());
  Stuck& stuck = stuck_[connection % stuck_.size()];
  const bool is_stuck = !is_huge(entry.record_bytes()) && stuck.connection == connection &&
                        runtime_.now.at < stuck.until;
  const Duration patience = runtime_.now.at < line.moves_until ? kMovingPatience
                            : is_stuck                         ? Duration()
                                                               : kClientPatience;
  const bool has_waited = !may_return_record || client_bytes == 0 || waited >= patience;
  const bool may_be_first = (fits_without_clients && has_waited) || more <= kOverdraftBytes;
  // The other half is for writes and small records.
  size_t with_turns = entry.turn_bytes;
  for (const Line& one : lines_) with_turns += one.turn_bytes;
  // Prompt ones that keep passing must not stop the others.
  const bool is_first = line.turn_bytes == (entry.is_prompt ? 0 : line.prompt_bytes) &&
                        (line.turn_bytes == 0 || with_turns <= bytes_max / 2);
  const bool may_begin = is_first ? fits || may_be_first : fits && with_turns <= bytes_max / 2;
  if (!may_begin) return false;
  // Only room that clients have given back shows that they read.
  if (fits && entry.place != 0 && !has_own_room) line.moves_until = runtime_.now.at + kMovingGapMax;
  if (!fits && has_waited && may_return_record && !is_huge(entry.record_bytes()))
    stuck = {connection, runtime_.now.at + kStuckGapMax};
  hold(entry, entry.bytes + more);
  line.turn_bytes += entry.turn_bytes;
  if (entry.is_prompt) line.prompt_bytes += entry.turn_bytes;
  return true;
}

// The one whose first has waited longer goes first.
void Coordinator::move_lines() {
  are_lines_empty_ = are_lines_empty_ || std::ranges::all_of(lines_, [](const Line& line) {
                       return line.slots.empty();
                     });
  if (are_lines_empty_) return;
  std::array<Line*, kLines> order{};
  std::ranges::transform(lines_, order.begin(), [](Line& line) { return &line; });
  std::ranges::sort(order, {}, [](const Line* line) {
    return line->slots.empty() ? UINT64_MAX : line->slots.oldest();
  });
  for (Line* const line : order) move_line(*line);
}

void Coordinator::move_line(Line& line) {
  while (const auto slot = admit_one(line)) {
    OperationEntry& entry = *table_.at(*slot);
    entry.place = 0;
    entry.operation->on_room();
    settle(*slot);
  }
}

// Among readers that are all alike, those that were served first must not stay ahead for good.
bool Coordinator::may_pass(const OperationEntry& entry, const OperationEntry& next) const {
  const size_t of_slower = runtime_.client_bytes.all - runtime_.client_bytes.prompt;
  const bool has_reason = of_slower >= runtime_.config.operation_bytes_max / 2 ||
                          2 * entry.record_bytes() < next.record_bytes();
  return has_reason && has_prompt_room(entry);
}

std::optional<size_t> Coordinator::admit_one(Line& line) {
  for (const Place place : line.prompt) {
    OperationEntry& prompt = *table_.at(line.slots.at(place));
    if (is_late(prompt)) continue;
    if (may_pass(prompt, next_in(line)) && reserve(prompt)) return line.take_out(place);
    break;
  }
  // Else in a long line each would begin at its deadline, and none would end.
  while (!line.slots.empty() && is_late(next_in(line))) line.take_out(next_in(line).place);
  if (line.slots.empty() || !reserve(next_in(line))) return std::nullopt;
  line.prompt.erase(line.slots.next());
  return line.slots.pop();
}

void Coordinator::set_fetching(OperationEntry& entry, bool is_fetching) {
  if (std::exchange(entry.is_fetching, is_fetching))
    line_of(entry).fetching_bytes -= entry.turn_bytes;
  if (is_fetching) line_of(entry).fetching_bytes += entry.turn_bytes;
}

void Coordinator::end_turn(OperationEntry& entry) {
  set_fetching(entry, false);
  if (entry.place == 0) {
    line_of(entry).turn_bytes -= entry.turn_bytes;
    if (entry.is_prompt) line_of(entry).prompt_bytes -= entry.turn_bytes;
  } else {
    line_of(entry).take_out(entry.place);
  }
  entry.turn_bytes = entry.place = 0;
}

}  // namespace torc::node
