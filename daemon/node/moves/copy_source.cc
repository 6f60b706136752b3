#include "daemon/node/moves/copy_source.h"

#include <algorithm>
#include <utility>

#include "daemon/node/base/state/owners.h"
#include "daemon/node/moves/copy_stream.h"

namespace torc::node {

bool CopySource::can_serve(const pb::CopyRequest& request) const {
  const ClusterView& view = *cluster_.view;
  if (!runtime_.keeps(Rule::kSourceAdopts)) return true;
  if (request.transition() == 0 || request.transition() != view.transition_id()) return false;
  return std::ranges::all_of(request.partitions(), [&](uint32_t partition) {
    if (partition >= view.partitions()) return false;
    return view.is_settled(partition) || contains(view.owners(partition), cluster_.self);
  });
}

void CopySource::on_request(const pb::Envelope& message) {
  const pb::CopyRequest& request = message.copy_request();
  const NodeId receiver{message.from()};
  const Address address = Address::from_bytes(message.sender());
  if (cluster_.named_in_topology(receiver) == nullptr || request.partitions().empty()) return;
  if (request.epoch() > cluster_.view->epoch()) keeper_.behind(address, request.epoch());
  if (disk_.is_doubtful || !can_serve(request)) {
    return reply(address, request, pb::CopyReply::NOT_YET);
  }

  const auto at = sessions_.find(receiver);
  std::shared_ptr<Session> session = at != sessions_.end() ? at->second : nullptr;
  if (session && session->number > request.session()) return;  // an old one
  if (session) session->used_at = runtime_.now.at;
  if (runtime_.parcels.is_on_offer(address, pb::Envelope::kCopyReply, request.session())) return;
  if (session && session->number == request.session()) {
    session->request = request;
    return session->timer.wake();
  }
  if (session) close(*session);
  if (sessions_.size() >= kSessionsMax) return reply(address, request, pb::CopyReply::NOT_YET);
  session = sessions_[receiver] = std::make_shared<Session>(runtime_);
  session->receiver = receiver;
  session->address = address;
  session->number = request.session();
  session->request = request;
  session->used_at = runtime_.now.at;
  serving_.start(serve(std::move(session)));
}

Task<> CopySource::serve(std::shared_ptr<Session> session) {
  // Without the rule it reads the present state, past the writes that wait.
  if (runtime_.keeps(Rule::kSnapshotInOrder)) {
    storage::StorageResult result = co_await result_of(runtime_, storage::OpenSnapshot{});
    if (result.status.ok()) {
      session->snapshot = std::get<storage::OpenSnapshotResult>(result.value).snapshot;
    } else if (!session->is_closed) {
      answer(*session, *session->request, result);
      close(*session);
    }
  }
  while (!session->is_closed) {
    const Instant due = session->request ? session->bucket.free_at() : session->used_at + kIdleMax;
    if (runtime_.now.at < due) {
      co_await session->timer.wait(due);
      continue;
    }
    if (!session->request) break;
    const pb::CopyRequest request = *session->request;
    storage::ReadBlock block = block_of(request, runtime_.config.copy_block_bytes);
    block.snapshot = session->snapshot;
    block.skips_damage = disk_.skips_damage && request.takes_rest();
    storage::StorageResult result = co_await result_of(runtime_, std::move(block));
    session->request.reset();  // also if it was asked again meanwhile
    // Should the last answer get lost, the next request begins anew.
    if (session->is_closed || !answer(*session, request, result)) break;
  }
  close(*session);
}

void CopySource::close(Session& session) {
  if (session.snapshot != 0)
    runtime_.submit(storage::CloseSnapshot{std::exchange(session.snapshot, 0)});
  session.timer.wake();
  if (!std::exchange(session.is_closed, true)) sessions_.erase(session.receiver);
}

bool CopySource::answer(Session& session, const pb::CopyRequest& request,
                        storage::StorageResult& result) {
  const bool is_known = disk_.unreadable.contains(request.partitions(0));
  disk_.note_read(request.partitions(0), result.status, false);
  pb::Envelope message;
  pb::CopyReply& reply = *message.mutable_copy_reply() = reply_to(request, result);
  if (!result.status.ok() && result.status.code() != StatusCode::kBusy && !is_known) {
    runtime_.env.log(LogLevel::kError,
                     "data that moves away cannot be read: " + result.status.message());
  }
  if (!result.status.ok()) {
    runtime_.send(session.address, Channel::kStream, message);
    return session.snapshot != 0;
  }
  throttle_.take(session.bucket, reply.block().size());
  runtime_.metrics.served_bytes += reply.block().size();
  // With gaps the receiver does not have all that lives below the purge, and must not say so.
  if (disk_.skips_damage && request.takes_rest()) reply.clear_purged();
  reply.set_expiry_floor(expiry_.floor());
  runtime_.send(session.address, Channel::kBulk, message);
  return reply.finished() < static_cast<size_t>(request.partitions_size());
}

void CopySource::reply(const Address& to, const pb::CopyRequest& request,
                       pb::CopyReply::Status status) {
  pb::Envelope message;
  *message.mutable_copy_reply() = reply_to(request, status);
  runtime_.send(to, Channel::kStream, message);
}

void CopySource::on_view_changed() {
  const uint64_t rate_max = cluster_.view->migration_rate();
  const bool is_new_rate = std::exchange(rate_max_, rate_max) != rate_max;
  for (auto at = sessions_.begin(); at != sessions_.end();) {
    Session& session = *(at++)->second;
    if (cluster_.view->transition_id() == 0 ||
        cluster_.named_in_topology(session.receiver) == nullptr) {
      close(session);
    } else if (is_new_rate) {
      session.bucket = {};  // nothing waits for a turn that was given at the old rate
      session.timer.wake();
    }
  }
}

}  // namespace torc::node
