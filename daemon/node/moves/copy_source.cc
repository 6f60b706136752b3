#include "daemon/node/moves/copy_source.h"

#include <algorithm>
#include <utility>

#include "daemon/node/base/owners.h"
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

  auto at = sessions_.find(receiver);
  if (at != sessions_.end() && at->second.number > request.session()) return;  // an old one
  if (at != sessions_.end()) at->second.used_at = runtime_.now.at;
  if (runtime_.parcels.is_on_offer(address, pb::Envelope::kCopyReply, request.session())) return;
  if (at != sessions_.end() && at->second.number < request.session()) {
    close(at);
    at = sessions_.end();
  }
  if (at == sessions_.end()) {
    if (sessions_.size() >= kSessionsMax) return reply(address, request, pb::CopyReply::NOT_YET);
    return open(receiver, address, request);
  }
  Session& session = at->second;
  if (session.reading) return;  // it was asked again, and the answer is on its way
  session.request = request;
  read(session);
}

void CopySource::open(NodeId receiver, const Address& address, const pb::CopyRequest& request) {
  Session& session = sessions_[receiver];
  session.number = request.session();
  session.id = ++last_id_;
  session.receiver = address;
  session.request = request;
  session.used_at = runtime_.now.at;
  session.timer = runtime_.deadlines.set(runtime_.now.at + kIdleMax, *this, session.id);
  if (runtime_.keeps(Rule::kSnapshotInOrder)) {
    runtime_.submit(*this, session.id, storage::OpenSnapshot{});
  } else {
    session.is_open = true;  // reads the present state, past the writes that wait
    read(session);
  }
}

void CopySource::close(Sessions::iterator at) {
  const Session& session = at->second;
  if (session.snapshot != 0) {
    runtime_.submit(*this, 0, storage::CloseSnapshot{session.snapshot});
  }
  runtime_.deadlines.cancel(session.timer);
  sessions_.erase(at);
}

void CopySource::read(Session& session) {
  if (!session.is_open || session.reading || !session.request) return;
  if (session.bucket.free_at() > runtime_.now.at) {
    runtime_.deadlines.cancel(session.timer);
    session.timer = runtime_.deadlines.set(session.bucket.free_at(), *this, session.id);
    return;
  }
  session.reading = true;
  storage::ReadBlock block = block_of(*session.request, runtime_.config.copy_block_bytes);
  block.snapshot = session.snapshot;
  block.skips_damage = disk_.skips_damage && session.request->takes_rest();
  runtime_.submit(*this, session.id, std::move(block));
}

void CopySource::on_storage_done(uint64_t cookie, storage::StorageResult& result) {
  const auto at = find(cookie);
  if (const auto* opened = std::get_if<storage::OpenSnapshotResult>(&result.value)) {
    if (at == sessions_.end()) {  // closed meanwhile
      runtime_.submit(*this, 0, storage::CloseSnapshot{opened->snapshot});
      return;
    }
    at->second.snapshot = opened->snapshot;
    at->second.is_open = true;
    return read(at->second);
  }
  if (at == sessions_.end()) return;
  // Should the answer get lost, the next request begins anew.
  if (!on_read(at->second, result)) close(at);
}

bool CopySource::on_read(Session& session, storage::StorageResult& result) {
  session.reading = false;
  const pb::CopyRequest request = *std::exchange(session.request, std::nullopt);
  const bool is_known = disk_.unreadable.contains(request.partitions(0));
  disk_.note_read(request.partitions(0), result.status, false);
  pb::Envelope message;
  pb::CopyReply& reply = *message.mutable_copy_reply() = reply_to(request, result);
  if (!result.status.ok() && result.status.code() != StatusCode::kBusy && !is_known) {
    runtime_.env.log(LogLevel::kError,
                     "data that moves away cannot be read: " + result.status.message());
  }
  if (!result.status.ok()) {
    runtime_.send(session.receiver, Channel::kStream, message);
    return session.snapshot != 0;
  }
  throttle_.take(session.bucket, reply.block().size());
  runtime_.metrics.served_bytes += reply.block().size();
  // With gaps the receiver does not have all that lives below the purge, and must not say so.
  if (disk_.skips_damage && request.takes_rest()) reply.clear_purged();
  reply.set_expiry_floor(expiry_.floor());
  runtime_.send(session.receiver, Channel::kBulk, message);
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
    const auto here = at++;
    if (cluster_.view->transition_id() == 0 || cluster_.named_in_topology(here->first) == nullptr) {
      close(here);
    } else if (is_new_rate) {
      here->second.bucket = {};  // nothing waits for a turn that was given at the old rate
      read(here->second);
    }
  }
}

void CopySource::on_deadline(uint64_t cookie) {
  const auto at = find(cookie);
  if (at == sessions_.end()) return;
  Session& session = at->second;
  const Instant idle_at = session.used_at + kIdleMax;
  if (idle_at <= runtime_.now.at && !session.request) return close(at);
  session.timer =
      runtime_.deadlines.set(std::max(idle_at, runtime_.now.at + kIdleMax / 2), *this, session.id);
  read(session);
}

CopySource::Sessions::iterator CopySource::find(uint64_t id) {
  return std::ranges::find_if(sessions_, [id](const auto& entry) { return entry.second.id == id; });
}

}  // namespace torc::node
