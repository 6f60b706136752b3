#include "daemon/node/batches/read_batches.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "daemon/node/data/get_operation.h"

namespace torc::node {
namespace {

// Timers are no more exact than this.
constexpr Duration kAskAllAfterMin = std::chrono::milliseconds(2);
// Then this daemon is ranked like the others.
constexpr Duration kOwnReadsSlowFrom = std::chrono::milliseconds(10);

}  // namespace

bool ReadBatches::takes(const GetRequest& request) const {
  // With a permit it is known to be large.
  return (request.level.kind == Level::kQuorum || request.level.kind == Level::kOne) &&
         request.wanted != ValueKind::kCausal && !runtime_.is_large(request.bytes_max) &&
         !runtime_.is_large(request.key.size());
}

void ReadBatches::add(RequestId id, GetRequest&& request) {
  if (open_ == 0) {
    open_ = batches_.insert({.began = runtime_.now.at});
    batches_.find(open_)->keys.reserve(last_size_);
    arm(open_, *batches_.find(open_), {});
  }
  Batch& batch = *batches_.find(open_);
  uint8_t& place = index_.place_of(request.key);
  if (place < batch.keys.size()) {
    const Key& other = batch.keys[place];
    if (other.request.key == request.key && other.request.level == request.level &&
        other.request.wanted == request.wanted && other.request.bytes_max == request.bytes_max) {
      return runtime_.share_answer(other.id, id);
    }
  }
  place = static_cast<uint8_t>(batch.keys.size());
  batch.key_bytes += request.key.size();
  batch.keys.emplace_back(id, std::move(request));
  ++batch.open_keys;
  ++running_;
  if (batch.keys.size() == kBatchKeysMax || batch.key_bytes >= kBatchBytesMax) open_ = 0;
}

void ReadBatches::on_deadline(uint64_t cookie) {
  const Batches::Id id = batches_.id_at(cookie);
  Batch& batch = *batches_.find(id);
  batch.timer = 0;
  switch (batch.stage) {
    case Batch::Stage::kOpen:
      begin(id, batch);
      break;
    case Batch::Stage::kAsked:
      ask_all(id, batch);
      break;
    case Batch::Stage::kAskedAll:
      for (Key& key : batch.keys) hand_over(batch, key);
  }
  end_if_done(id);
}

void ReadBatches::begin(Batches::Id id, Batch& batch) {
  if (open_ == id) open_ = 0;
  last_size_ = batch.keys.size();
  const ClusterView& view = *cluster_.view;
  batch.stage = Batch::Stage::kAsked;
  batch.epoch = view.epoch();
  for (size_t place = 0; place < batch.keys.size(); ++place) {
    Key& key = batch.keys[place];
    key.partition = view.partition_of(key.request.key);
    const size_t owners = view.owners(key.partition).size();
    key.missing = static_cast<uint32_t>(
        key.request.level.kind == Level::kOne ? 1 : membership::majority_of(owners));
    if (!view.is_settled(key.partition) || !ask(batch, place, key.missing)) hand_over(batch, key);
  }
  arm(id, batch, std::clamp(send(id, batch), kAskAllAfterMin, kRetryDelayFirst));
}

void ReadBatches::ask_all(Batches::Id id, Batch& batch) {
  const Instant now = runtime_.now.at;
  // Else a member that is silent would keep its rank.
  for (const Leg& leg : batch.legs) {
    if (leg.is_awaited) round_trips_.note(leg.member, now - batch.began, now);
  }
  batch.stage = Batch::Stage::kAskedAll;
  for (size_t place = 0; place < batch.keys.size(); ++place) {
    while (batch.keys[place].is_open && ask(batch, place, 1)) continue;
  }
  arm(id, batch, std::clamp(2 * send(id, batch), kRetryDelayFirst, kRetryDelayMax));
}

Duration ReadBatches::rank_of(NodeId member) const {
  const Duration limit = round_trips_.limit(member, runtime_.now.at);
  if (member == cluster_.self) return limit < kOwnReadsSlowFrom ? Duration::min() : limit;
  const bool is_last_resort = health_.stalling.contains(member) || runtime_.has_just_lost(member) ||
                              health_.doubtful_members.contains(member) ||
                              health_.without_streams.contains(member);
  return is_last_resort ? Duration::max() : limit;
}

bool ReadBatches::ask(Batch& batch, size_t place, uint32_t count) {
  Key& key = batch.keys[place];
  const auto owners = cluster_.view->owners(key.partition);
  struct Choice {
    Duration rank;
    uint32_t owner;
    uint32_t leg;
  };
  std::array<Choice, kOwnersMax> choices;  // the best first
  size_t found = 0;
  for (uint32_t owner = 0; owner < owners.size(); ++owner) {
    if ((key.asked >> owner & 1) != 0) continue;
    const size_t leg = batch.legs.draft_for(
        owners[owner], cluster_, [&](Leg& added) { added.rank = rank_of(added.member); });
    if (!batch.legs[leg].is_live) continue;
    const Choice choice{batch.legs[leg].rank, owner, static_cast<uint32_t>(leg)};
    size_t at = found++;
    for (; at > 0 && choices[at - 1].rank > choice.rank; --at) choices[at] = choices[at - 1];
    choices[at] = choice;
  }
  if (found < count) return false;
  for (size_t i = 0; i < count; ++i) {
    Leg& leg = batch.legs[choices[i].leg];
    if (leg.keys.empty()) {
      leg.keys.reserve(batch.open_keys);
      leg.entries.reserve(batch.key_bytes + 2 * batch.open_keys);
    }
    key.asked |= 1u << choices[i].owner;
    leg.keys.push_back(static_cast<uint8_t>(place));
    append_number(leg.entries, i == 0);
    append_bytes(leg.entries, key.request.key);
    leg.largest_entry_bytes = std::max(leg.largest_entry_bytes, key.request.key.size());
  }
  return true;
}

Duration ReadBatches::send(Batches::Id id, Batch& batch) {
  pb::Batch& message = *ask_.mutable_read_batch();
  message.set_id(id);
  message.set_epoch(batch.epoch);
  batch.legs.send(runtime_, cluster_, local_, ask_, message);
  Duration usual{};
  for (const Leg& leg : batch.legs) {
    if (leg.is_awaited) usual = std::max(usual, round_trips_.limit(leg.member, runtime_.now.at));
  }
  return usual;
}

void ReadBatches::on_reply(pb::Envelope& message) {
  pb::BatchReply& reply = *message.mutable_read_batch_reply();
  const NodeId from{message.from()};
  const Duration took = round_trip_of(message, reply, runtime_);
  const bool is_refused = reply.status() != pb::OK;
  if (cluster_.named_in_topology(from) != nullptr)
    round_trips_.note(from, is_refused ? std::max(took, kRetryDelayRefused) : took,
                      runtime_.now.at);
  Batch* const batch = batches_.find(reply.id());
  const Leg* const leg = batch != nullptr ? batch->legs.take_answered(from, reply) : nullptr;
  if (leg == nullptr) return;
  EntryReader entries(is_refused
                          ? std::string_view()
                          : batch->answers.emplace_front(std::move(*reply.mutable_entries())));
  for (const uint8_t place : leg->keys) take_answer(*batch, batch->keys[place], entries);
  end_if_done(reply.id());
}

void ReadBatches::take_answer(Batch& batch, Key& key, EntryReader& entries) {
  const auto found = static_cast<Found>(std::min<size_t>(entries.number(), UINT8_MAX));
  const size_t bytes = entries.number();
  const std::string_view record = entries.bytes();
  if (!key.is_open) return;
  if (entries.is_sound() && found == Found::kLarge && key.request.bytes_max != 0)
    return answer(batch, key, LargeReply{std::min(bytes, kRecordBytesMax)});
  if (!entries.is_sound() || found > Found::kExpired) return hand_over(batch, key);
  // A version has one value, so the heads tell.
  const size_t common = std::min(record.size(), key.record.size());
  const bool is_first = key.found == Found::kUnusual;
  if (!is_first && (found != key.found || bytes != key.bytes ||
                    record.substr(0, common) != key.record.substr(0, common))) {
    return hand_over(batch, key);
  }
  key.found = found;
  key.bytes = bytes;
  if (record.size() > common) key.record = record;
  if (key.missing > 0) --key.missing;
  if (key.missing > 0 || key.record.size() != bytes) return;

  const auto read = storage::RecordView::parse(key.record);
  if (!read || (time_.is_searching && read->expires_at() != 0)) return hand_over(batch, key);
  GetReply reply = reply_to_read(*read, runtime_, expiry_);
  reply.found &= found == Found::kCurrent;
  if (reply.found) reply.value_offset = bytes - read->value.size();
  reply.record = key.record;
  answer(batch, key, std::move(reply));
}

void ReadBatches::answer(Batch& batch, Key& key, Reply reply) {
  key.is_open = false;
  --batch.open_keys;
  --running_;
  ++runtime_.metrics.batched;
  runtime_.answer(key.id, std::move(reply));
}

void ReadBatches::hand_over(Batch& batch, Key& key) {
  if (!std::exchange(key.is_open, false)) return;
  --batch.open_keys;
  --running_;
  coordinator_.take_over(key.id, std::move(key.request), batch.began);
}

template <typename IsVoid>
void ReadBatches::hand_over_if(IsVoid is_void) {
  for (size_t slot = 0; slot < batches_.slots(); ++slot) {
    Batch* const batch = batches_.at(slot);
    if (batch == nullptr || batch->stage == Batch::Stage::kOpen) continue;
    for (Key& key : batch->keys) {
      if (is_void(*batch, key)) hand_over(*batch, key);
    }
    end_if_done(batches_.id_at(slot));
  }
}

void ReadBatches::on_view_changed() {
  hand_over_if([this](const Batch& batch, const Key& key) {
    return cluster_.view->changed_at(key.partition) > batch.epoch;
  });
}

void ReadBatches::on_doubt_changed() {
  hand_over_if([](const Batch&, const Key&) { return true; });
}

void ReadBatches::on_peer_lost(const Address& peer) {
  for (size_t slot = 0; slot < batches_.slots(); ++slot) {
    Batch* const batch = batches_.at(slot);
    if (batch != nullptr && batch->legs.awaits(peer, cluster_))
      arm(batches_.id_at(slot), *batch, {});
  }
}

void ReadBatches::arm(Batches::Id id, Batch& batch, Duration delay) {
  runtime_.deadlines.cancel(batch.timer);
  batch.timer = runtime_.deadlines.set(runtime_.now.at + delay, *this, Batches::slot_of(id));
}

void ReadBatches::end_if_done(Batches::Id id) {
  if (batches_.find(id)->open_keys == 0) runtime_.deadlines.cancel(batches_.erase(id).timer);
}

}  // namespace torc::node
