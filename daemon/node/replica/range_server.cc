#include "daemon/node/replica/range_server.h"

#include <algorithm>
#include <utility>

namespace torc::node {

void RangeServer::on_request(const pb::Envelope& message) {
  // These limits bound the cost of one range, whatever the request asks for.
  constexpr uint32_t kKeysMax = 1000;
  constexpr uint32_t kBytesMax = 64 * 1024;
  const pb::RangeRequest& range = message.range();
  const Pending request{
      {{message.from()}, Address::from_bytes(message.sender()), range.epoch()},
      range.operation(),
      range.partition(),
      runtime_.now.at,
      range.has_database() ? std::optional(range.database() % storage::kDatabases) : std::nullopt};
  const Asker& asker = request.asker;
  if (asker.epoch > cluster_.view->epoch()) hooks_.behind(asker.address, asker.epoch);
  const auto is_same = [&](const auto& other) {
    return other.second.operation == request.operation && other.second.asker.id == asker.id;
  };
  if (range.is_repeated() &&
      (runtime_.parcels.is_on_offer(asker.address, pb::Envelope::kRangeReply, request.operation) ||
       std::ranges::any_of(pending_, is_same))) {
    return;
  }
  const bool is_late =
      !pending_.empty() && request.since - pending_.begin()->second.since > kWaitMax;
  if (!ownership_.may_read(asker.epoch, request.partition,
                           cluster_.view->last_flush(request.database)) ||
      is_late || pending_.size() >= kWaitingMax) {
    return reply(request, pb::BUSY);
  }
  ++runtime_.metrics.replica_reads;
  storage::ReadRange read{range.partition(), range.from(), std::min(range.count(), kKeysMax),
                          kBytesMax};
  read.now_ms = range.now_ms();
  read.database = request.database;
  if (range.has_after()) read.after = range.after().substr(0, kStoredKeyBytesMax);
  pending_.emplace(++last_cookie_, request);
  runtime_.submit(*this, last_cookie_, std::move(read));
}

void RangeServer::on_storage_done(uint64_t cookie, storage::StorageResult& result) {
  const Pending request = pending_.extract(cookie).mapped();
  guard_.watch(request.since, false, result.status);
  disk_.note_read(request.partition, result.status, false);
  if (request.asker.epoch < cluster_.view->last_flush(request.database))
    return reply(request, pb::BUSY);
  if (result.status.ok())
    return reply(request, pb::OK, std::get<storage::ReadRangeResult>(std::move(result.value)));
  reply(request, result.status.code() == StatusCode::kBusy ? pb::BUSY : pb::STORAGE_ERROR);
}

void RangeServer::reply(const Pending& request, pb::ReplicaStatus status,
                        storage::ReadRangeResult range) {
  pb::Envelope message;
  pb::RangeReply& reply = *message.mutable_range_reply();
  reply.set_operation(request.operation);
  reply.set_status(status);
  reply.set_epoch(cluster_.view->epoch());
  reply.set_expiry_floor(expiry_.floor());
  reply.set_next(range.next);
  reply.set_is_cut(range.is_cut);
  reply.set_keys(range.keys.take_bytes());
  runtime_.send_to(request.asker.id, request.asker.address, Channel::kStream, message);
}

}  // namespace torc::node
