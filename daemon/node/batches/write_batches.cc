#include "daemon/node/batches/write_batches.h"

#include <algorithm>
#include <array>
#include <utility>

#include "storage/record.h"

namespace torc::node {
namespace {

constexpr size_t kHeadBytesMax = 72;  // of a record with an expiry

}  // namespace

bool WriteBatches::takes(const PutRequest& request) const {
  return request.level.kind != Level::kSloppy && !request.written_at_ms && !request.expiry_of &&
         !request.kept_under &&
         !runtime_.is_large(request.key.size() + request.value.size() + kHeadBytesMax);
}

void WriteBatches::add(RequestId id, PutRequest&& request) {
  if (open_ == 0) {
    open_ = batches_.insert({});
    batches_.find(open_)->keys.reserve(last_size_);
    arm(open_, *batches_.find(open_), {});
  }
  Batch& batch = *batches_.find(open_);
  batch.bytes += request.key.size() + request.value.size();
  uint8_t& place = index_.place_of(request.key);
  Key* const other = place < batch.keys.size() ? &batch.keys[place] : nullptr;
  if (other != nullptr && other->request.collapses_into(request)) {
    other->request = std::move(request);
    runtime_.share_answer(id, std::exchange(other->id, id));
  } else {
    place = static_cast<uint8_t>(batch.keys.size());
    batch.keys.emplace_back(id, std::move(request));
    ++batch.open_keys;
    ++running_;
  }
  if (batch.keys.size() == kBatchKeysMax || batch.bytes >= kBatchBytesMax) open_ = 0;
}

void WriteBatches::on_deadline(uint64_t cookie) {
  const Batches::Id id = batches_.id_at(cookie);
  Batch& batch = *batches_.find(id);
  batch.timer = 0;
  if (!batch.is_sent) {
    send(id, batch);
  } else {
    for (Key& key : batch.keys) hand_over(batch, key);
    arm(id, batch, kRetryDelayFirst);
  }
  end_if_done(id);
}

void WriteBatches::send(Batches::Id id, Batch& batch) {
  if (open_ == id) open_ = 0;
  last_size_ = batch.keys.size();
  batch.is_sent = true;
  batch.epoch = cluster_.view->epoch();
  for (size_t place = 0; place < batch.keys.size(); ++place) {
    if (prepare(batch, place)) continue;
    Key& key = batch.keys[place];
    close(batch, key);
    coordinator_.on_put(key.id, std::move(key.request));
  }
  pb::Batch& message = *message_.mutable_write_batch();
  message.set_id(id);
  message.set_epoch(batch.epoch);
  batch.legs.send(runtime_, cluster_, local_, message_, message);
  Duration usual{};
  for (const Leg& leg : batch.legs) {
    if (leg.is_awaited) {
      usual = std::max(usual, coordinator_.round_trips().limit(leg.member, runtime_.now.at));
      continue;
    }
    for (const uint8_t place : leg.keys) {
      Key& key = batch.keys[place];
      const auto owners = cluster_.view->owners(key.partition);
      key.sent.owners &= ~(1u << (std::ranges::find(owners, leg.member) - owners.begin()));
    }
  }
  arm(id, batch, std::clamp(2 * usual, kRetryDelayFirst, kRetryDelayMax));
}

bool WriteBatches::prepare(Batch& batch, size_t place) {
  Key& key = batch.keys[place];
  const PutRequest& request = key.request;
  const ClusterView& view = *cluster_.view;
  key.partition = view.partition_of(request.key);
  if (!view.is_settled(key.partition) || time_.clock_lead_ms || clock_.may_lag()) return false;
  const auto owners = view.owners(key.partition);
  std::array<size_t, kOwnersMax> legs;
  size_t living = 0;
  for (size_t owner = 0; owner < owners.size(); ++owner) {
    const size_t leg = batch.legs.draft_for(owners[owner], cluster_, [](Leg&) {});
    if (!batch.legs[leg].is_live) continue;
    legs[living++] = leg;
    key.sent.owners |= 1u << owner;
  }
  const auto needed = replicas_needed(request.level, static_cast<uint32_t>(owners.size()));
  if (!needed || living < *needed) return false;
  key.missing = *needed;
  if (request.expires_in_ms > 0) {
    const std::optional<uint64_t> now_ms = expiry_.begin_ms();
    if (!now_ms || time_.refuses_lifetimes()) return false;
    key.sent.counted_from = *now_ms;
  }
  const std::optional<uint64_t> hlc = clock_.mint();
  if (!hlc) return false;
  key.sent.version = {*hlc, cluster_.self};
  key.sent.at = runtime_.now.at;

  entry_.clear();
  append_bytes(entry_, request.key);
  append_record(key, entry_);
  for (size_t i = 0; i < living; ++i) {
    Leg& leg = batch.legs[legs[i]];
    if (leg.keys.empty()) {
      leg.keys.reserve(batch.open_keys);
      leg.entries.reserve(batch.bytes + batch.open_keys * (storage::kBareHeadBytes + 4));
    }
    leg.keys.push_back(static_cast<uint8_t>(place));
    leg.entries += entry_;
    leg.largest_entry_bytes =
        std::max(leg.largest_entry_bytes, request.key.size() + request.value.size());
  }
  return true;
}

void WriteBatches::append_record(const Key& key, std::string& entry) const {
  const PutRequest& request = key.request;
  const uint64_t expires_at = request.expires_in_ms
                                  ? expiry_in(*request.expires_in_ms, key.sent.counted_from)
                              : request.expires_at_ms ? expiry_at(*request.expires_at_ms)
                                                      : 0;
  if (expires_at != 0 || request.tombstone) {
    return append_bytes(entry, storage::encode(plain_record(key.sent.version, request.tombstone,
                                                            request.value, expires_at)));
  }
  append_number(entry, storage::kBareHeadBytes + request.value.size());
  storage::append_bare_value(entry, key.sent.version, request.value);
}

void WriteBatches::on_reply(const pb::Envelope& message) {
  const pb::BatchReply& reply = message.write_batch_reply();
  const NodeId from{message.from()};
  const Duration took = round_trip_of(message, reply, runtime_);
  if (cluster_.named_in_topology(from) != nullptr)
    coordinator_.round_trips().note(from, took, runtime_.now.at);
  Batch* const batch = batches_.find(reply.id());
  const Leg* const leg = batch != nullptr ? batch->legs.take_answered(from, reply) : nullptr;
  if (leg == nullptr) return;
  std::vector<const pb::MergeReply*> exceptions(reply.exceptions().empty() ? 0 : leg->keys.size());
  for (const pb::MergeReply& exception : reply.exceptions()) {
    if (exception.operation() < exceptions.size()) exceptions[exception.operation()] = &exception;
  }
  for (size_t position = 0; position < leg->keys.size(); ++position) {
    Key& key = batch->keys[leg->keys[position]];
    const pb::MergeReply* const exception = exceptions.empty() ? nullptr : exceptions[position];
    if (exception != nullptr || reply.status() != pb::OK) hand_over(*batch, key);
    if (key.is_open) {
      on_stored(*batch, key, from);
    } else if (key.attempt != 0) {
      coordinator_.on_merge_outcome(
          from, key.attempt,
          exception != nullptr ? MergeOutcome::of(*exception)
                               : MergeOutcome{.status = reply.status(), .epoch = reply.epoch()});
    }
  }
  end_if_done(reply.id());
}

void WriteBatches::on_stored(Batch& batch, Key& key, NodeId member) {
  const auto owners = cluster_.view->owners(key.partition);
  key.stored |= 1u << (std::ranges::find(owners, member) - owners.begin());
  if (--key.missing > 0) return;
  for (size_t owner = 0; owner < owners.size(); ++owner) {
    if ((key.sent.owners >> owner & 1) == 0) missed_.missed(owners[owner], key.request.key);
  }
  if (key.stored != key.sent.owners) missed_.unanswered(key.partition);
  close(batch, key);
  ++runtime_.metrics.batched;
  runtime_.answer(key.id, PutReply{.version = key.sent.version});
}

void WriteBatches::close(Batch& batch, Key& key) {
  key.is_open = false;
  --batch.open_keys;
  --running_;
}

void WriteBatches::hand_over(Batch& batch, Key& key, bool is_void) {
  if (!key.is_open) return;
  close(batch, key);
  if (is_void) key.sent.owners = 0;
  const OperationId attempt = coordinator_.take_over(key.id, std::move(key.request), key.sent);
  if (is_void) return;
  key.attempt = attempt;
  batch.has_attempts = true;
  const auto owners = cluster_.view->owners(key.partition);
  for (size_t owner = 0; owner < owners.size(); ++owner) {
    if ((key.stored >> owner & 1) != 0)
      coordinator_.on_merge_outcome(owners[owner], attempt, {.epoch = batch.epoch});
  }
}

template <typename Visit>
void WriteBatches::for_each(Visit visit) {
  for (size_t slot = 0; slot < batches_.slots(); ++slot) {
    Batch* const batch = batches_.at(slot);
    if (batch == nullptr || !batch->is_sent) continue;
    for (Key& key : batch->keys) visit(*batch, key);
    end_if_done(batches_.id_at(slot));
  }
}

void WriteBatches::on_view_changed() {
  for_each([this](Batch& batch, Key& key) {
    if (cluster_.view->changed_at(key.partition) > batch.epoch) hand_over(batch, key, true);
  });
}

void WriteBatches::on_doubt_changed() {
  for_each([this](Batch& batch, Key& key) { hand_over(batch, key, true); });
}

void WriteBatches::on_peer_lost(const Address& peer) {
  for_each([&](Batch& batch, Key& key) {
    if (batch.legs.awaits(peer, cluster_)) hand_over(batch, key);
  });
}

void WriteBatches::arm(Batches::Id id, Batch& batch, Duration delay) {
  batch.timer = runtime_.deadlines.set(runtime_.now.at + delay, *this, Batches::slot_of(id));
}

void WriteBatches::end_if_done(Batches::Id id) {
  const Batch& batch = *batches_.find(id);
  const auto needs_replies = [this](const Key& key) {
    return coordinator_.is_running(key.attempt);
  };
  if (batch.open_keys > 0 || (batch.has_attempts && std::ranges::any_of(batch.keys, needs_replies)))
    return;
  runtime_.deadlines.cancel(batches_.erase(id).timer);
}

}  // namespace torc::node
