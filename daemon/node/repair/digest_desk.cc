#include "daemon/node/repair/digest_desk.h"

#include <algorithm>

#include "daemon/node/base/state/owners.h"
#include "storage/keys/key_codec.h"

namespace torc::node {
namespace {

pb::DigestReply::Status refusal_for(const Status& failed) {
  return failed.code() == StatusCode::kBusy ? pb::DigestReply::NOT_YET : pb::DigestReply::REFUSED;
}

}  // namespace

void DigestDesk::on_view_changed() {
  // Moving data changes partitions without the Replica.
  if (cluster_.view->transition_id() != 0) forget();
  garbage_.clear();
  remembered_.resize(cluster_.view->partitions());
  shedder_.start();
}

void DigestDesk::forget() {
  remembered_.assign(remembered_.size(), {});
  for (Order& order : orders_) order.is_outdated = true;
  for (auto& [partition, sum] : sums_) sum.whole.is_outdated = true;
}

bool DigestDesk::owns(uint64_t epoch, uint32_t partition) const {
  const ClusterView& view = *cluster_.view;
  return partition < view.partitions() && view.is_settled(partition) &&
         epoch >= view.changed_at(partition) && contains(view.owners(partition), cluster_.self);
}

pb::DigestReply::Status DigestDesk::check(const Address& sender, uint64_t epoch,
                                          uint32_t partition) const {
  if (epoch > cluster_.view->epoch()) {
    hooks_.behind(sender, epoch);
    return pb::DigestReply::NOT_YET;
  }
  if (!owns(epoch, partition)) return pb::DigestReply::REFUSED;
  return orders_.size() < kOrdersMax && !disk_.is_doubtful ? pb::DigestReply::OK
                                                           : pb::DigestReply::NOT_YET;
}

bool DigestDesk::is_closed(const storage::PurgeMark& mark, uint64_t close) {
  const bool is_closed = fence_.close(close) || !runtime_.keeps(Rule::kCloseFirst);
  expiry_.judge(mark.expired_ms);  // by this daemon's time: that of the other may be wrong
  return is_closed && expiry_.floor() >= mark.expired_ms;
}

void DigestDesk::on_request(const pb::Envelope& message) {
  const bool purges = message.has_purge_request();
  const pb::DigestRequest& question = message.digest_request();
  const pb::PurgeRequest& purge = message.purge_request();
  Order order{.sender = NodeId{message.from()} == cluster_.self
                            ? Address{}
                            : Address::from_bytes(message.sender()),
              .round = purges ? purge.round() : question.round(),
              .epoch = purges ? purge.epoch() : question.epoch(),
              .partition = purges ? purge.partition() : question.partition(),
              .slice = {question.slice(), std::max(question.slices(), 1u)},
              .mark = {purges ? purge.purge_hlc() : question.purge_hlc(),
                       purges ? purge.purge_expired_ms() : question.purge_expired_ms()},
              .swept_elsewhere = {question.swept_hlc(), question.swept_expired_ms()},
              .purges = purges};
  const bool runs = std::ranges::any_of(orders_, [&](const Order& other) {
    return other.round == order.round && other.sender == order.sender && other.purges == purges;
  });
  if (runs) return;  // it was asked again
  if (!order.slice.is_valid()) return reply(order, pb::DigestReply::REFUSED);
  pb::DigestReply::Status status = check(order.sender, order.epoch, order.partition);
  if (status == pb::DigestReply::OK &&
      !is_closed(order.mark, purges ? purge.close() : question.purge_hlc())) {
    status = pb::DigestReply::NOT_YET;
  }
  if (status != pb::DigestReply::OK) return reply(order, status);
  order.writes = replica_.writes_of(order.partition);
  const uint32_t leaves = std::clamp(question.leaves(), 1u, storage::kLeavesMax);
  if (const Remembered* const known = remembered(order, leaves)) {
    order.digest = known->digest;
    order.swept = known->swept;
    order.has_old = known->mark == order.mark;
    return reply(order, pb::DigestReply::OK);
  }
  if (question.is_from_memory()) return reply(order, pb::DigestReply::REFUSED);
  order.digest.leaves.resize(leaves);
  const bool waits = std::ranges::contains(orders_, order.partition, &Order::partition);
  orders_.push_back(std::move(order));
  if (!waits) workers_.start(work_off(orders_.back().partition));
}

const DigestDesk::Remembered* DigestDesk::remembered(const Order& order, uint32_t leaves) const {
  const Remembered& known = remembered_[order.partition];
  if (leaves != 1 || order.slice.count != 1) return nullptr;
  if (!known.is_valid || known.writes != order.writes) return nullptr;
  if (order.purges || order.swept_elsewhere.hlc != 0) return nullptr;
  if (runtime_.now.at - known.read_at >= runtime_.config.repair.scrub_interval) return nullptr;
  const bool is_unexpired = known.digest.first_expiry_ms >
                            std::max<uint64_t>({expiry_.past_ms(), order.mark.expired_ms, 1});
  return is_unexpired || (known.mark == order.mark && order.mark.hlc != 0) ? &known : nullptr;
}

Task<> DigestDesk::work_off(uint32_t partition) {
  const auto first = [&] { return std::ranges::find(orders_, partition, &Order::partition); };
  for (auto order = first(); order != orders_.end(); order = first()) {
    auto work = order->purges ? purge(*order) : read_digest(*order);
    reply(*order, co_await work);
    orders_.erase(order);
  }
}

Task<pb::DigestReply::Status> DigestDesk::read_digest(Order& order) {
  storage::ReadDigest piece{.partition = order.partition,
                            .from = order.slice.begin(),
                            .leaves = static_cast<uint32_t>(order.digest.leaves.size()),
                            .mark = order.mark,
                            .swept = order.swept_elsewhere,
                            .slice = order.slice};
  while (piece.from < order.slice.end()) {
    piece.now_ms = expiry_.past_ms();
    const storage::StorageResult result = co_await result_of(runtime_, piece);
    const auto* const read = std::get_if<storage::ReadDigestResult>(&result.value);
    disk_.note_read(order.partition, result.status, false);
    if (!result.status.ok() || read == nullptr) co_return refusal_for(result.status);
    order.digest.add(read->digest);
    order.swept = read->swept;
    runtime_.metrics.compared_bytes += read->digest.bytes;
    piece.from = read->next;
  }
  if (order.slice.count == 1) {
    note_whole(order);
  } else if (piece.leaves == 1) {
    add_slice(order);
  }
  co_return pb::DigestReply::OK;
}

void DigestDesk::add_slice(const Order& order) {
  auto sum = sums_.find(order.partition);
  if (order.slice.index == 0) {
    sum = sums_.insert_or_assign(order.partition, Sum{.whole = order}).first;
  } else if (sum != sums_.end() && sum->second.next == order.slice &&
             sum->second.whole.mark == order.mark) {
    Order& whole = sum->second.whole;
    whole.digest.add(order.digest);
    whole.is_outdated |= order.swept != whole.swept || order.swept_elsewhere.hlc != 0;
  } else {
    return;  // it was asked for again, or by another owner
  }
  sum->second.next = {order.slice.index + 1, order.slice.count};
  if (order.slice.is_last()) note_whole(sums_.extract(sum).mapped().whole);
}

void DigestDesk::note_whole(Order& order) {
  disk_.note_read(order.partition, {}, true);
  leftovers_.note(order.partition, std::exchange(order.digest.leftovers, {}));
  if (order.digest.leaves.size() == 1 && order.swept_elsewhere.hlc == 0 && !order.is_outdated) {
    remembered_[order.partition] = {true,         order.writes, order.mark,
                                    order.digest, order.swept,  runtime_.now.at};
  }
  note_garbage(order);
  shedder_.note(order.partition, order.digest.expired_bytes);
}

void DigestDesk::note_garbage(const Order& order) {
  const storage::PartitionDigest& digest = order.digest;
  garbage_.erase(order.partition);
  if (digest.garbage == 0) return;
  const bool is_overdue = digest.garbage > kOverdueFactor * (digest.records - digest.garbage) &&
                          digest.garbage * cluster_.view->partitions() >= kOverdueRecordsMin;
  garbage_[order.partition] = {.partition = order.partition,
                               .mark = order.mark,
                               .next = storage::kPositionsEnd,
                               .records = digest.garbage,
                               .expired = digest.expired_garbage,
                               .bytes = digest.garbage_bytes,
                               .is_overdue = is_overdue};
}

Task<pb::DigestReply::Status> DigestDesk::purge(const Order& order) {
  storage::FindGarbage piece{.partition = order.partition, .mark = order.mark};
  while (piece.from < storage::kPositionsEnd) {
    storage::PurgeRecords found;
    if (auto seen = garbage_.extract(order.partition); seen && seen.mapped().mark == order.mark) {
      found = seen.mapped();
    } else {
      const storage::StorageResult read = co_await result_of(runtime_, piece);
      disk_.note_read(order.partition, read.status, false);
      if (!read.status.ok()) co_return refusal_for(read.status);
      found = std::get<storage::PurgeRecords>(read.value);
    }
    // A snapshot for a copy would lose the garbage, and not tell that it was purged.
    if (!owns(order.epoch, order.partition)) co_return pb::DigestReply::REFUSED;
    found.is_disk_low = disk_.is_disk_low;
    fence_.note_purge(order.partition);
    const storage::StorageResult purged = co_await result_of(runtime_, found);
    disk_.note_read(order.partition, purged.status, false);
    if (!purged.status.ok()) co_return refusal_for(purged.status);
    runtime_.metrics.purged_records += found.records;
    runtime_.metrics.expired_records += found.expired;
    remembered_[order.partition].is_valid = false;
    piece.from = found.next;
  }
  co_return pb::DigestReply::PURGED;
}

void DigestDesk::reply(const Order& order, pb::DigestReply::Status status) {
  pb::Envelope message;
  pb::DigestReply& reply = *message.mutable_digest_reply();
  reply.set_round(order.round);
  reply.set_status(status);
  reply.set_partition(order.partition);
  if (status == pb::DigestReply::OK) {
    for (const auto& leaf : order.digest.leaves) {
      reply.add_live(leaf.live);
      reply.add_garbage(leaf.garbage);
    }
    reply.set_records(order.digest.records);
    reply.set_garbage_records(order.digest.garbage);
    reply.set_bytes(order.digest.bytes);
    reply.set_closed(fence_.closed());
    if (order.has_old) reply.set_old(order.digest.old);
    reply.set_first_expiry_ms(order.digest.first_expiry_ms);
    reply.set_waste_bytes(order.mark.hlc != 0 ? order.digest.dead_bytes
                                              : order.digest.expired_bytes);
    reply.set_swept_hlc(order.swept.hlc);
    reply.set_swept_expired_ms(order.swept.expired_ms);
  }
  if (order.sender) {
    runtime_.send(order.sender, Channel::kStream, message);
  } else {
    message.set_from(cluster_.self.value);
    replies_.push_back(std::move(message));
  }
}

}  // namespace torc::node
