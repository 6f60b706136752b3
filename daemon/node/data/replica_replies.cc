// How a Replica answers other daemons.
#include <utility>

#include "daemon/node/data/replica.h"
#include "daemon/node/data/request_rules.h"

namespace torc::node {

bool Replica::is_on_its_way(const Pending& request, size_t bytes) const {
  if (request.waited == Duration(0)) return false;
  return request.waited < carrying_time(bytes) ||
         may_be_queued(context_.backlog(request.reply_to, bytes), request.waited);
}

bool Replica::is_too_late(const Pending& request, size_t bytes) const {
  if (request.local || bytes == 0) return false;
  return !comes_in_time(context_.backlog(request.reply_to, bytes), bytes,
                        request_timeout(*context_.view) - request.age);
}

void Replica::reply_merge(const Address& to, uint64_t operation, const MergeOutcome& outcome) {
  if (!to) return;
  pb::MergeReply& reply = *reply_.mutable_merge_reply();
  reply.set_operation(operation);
  reply.set_status(outcome.status);
  reply.set_epoch(outcome.epoch);
  reply.set_stale_hlc(outcome.stale.hlc);
  reply.set_stale_node(outcome.stale.node.value);
  reply.set_existed(outcome.existed);
  reply.set_before_expiry(outcome.before_expiry);
  reply.set_before_expires_at(outcome.before_expires_at);
  reply.set_before_hlc(outcome.before.hlc);
  reply.set_before_node(outcome.before.node.value);
  context_.send(to, Channel::kStream, reply_);
}

void Replica::reply_read(const Address& to, uint64_t operation, ReadOutcome outcome) {
  if (!to) return;
  pb::ReadReply& reply = *reply_.mutable_read_reply();
  reply.set_operation(operation);
  reply.set_status(outcome.status);
  reply.set_epoch(outcome.epoch);
  reply.set_record(std::move(outcome.record));
  reply.set_left_out(static_cast<uint32_t>(outcome.left_out));
  reply.set_expiry_floor(outcome.expiry_floor);
  reply.set_expiry_time(outcome.expiry_time);
  reply.set_is_atomic(outcome.is_atomic);
  reply.set_closed(outcome.closed);
  reply.set_promised(outcome.promised);
  const bool is_large = reply.record().size() > context_.config.summary_bytes_min;
  if (!context_.send(to, Channel::kStream, reply_)) {
    reply.set_status(pb::BUSY);  // else the reader would wait for it
    reply.clear_record();
    context_.send(to, Channel::kStream, reply_);
  }
  if (is_large) reply_.clear_message();  // and its memory
}

void Replica::reply_page(const Address& to, uint64_t operation, PageOutcome outcome) {
  if (!to) return;
  pb::PageReply& reply = *reply_.mutable_page_reply();
  reply.Clear();
  reply.set_operation(operation);
  reply.set_status(outcome.status);
  reply.set_epoch(outcome.epoch);
  reply.set_next(outcome.page.next);
  reply.set_is_cut(outcome.page.is_cut);
  for (auto& [key, record] : outcome.page.keys) {
    pb::PageReply::Key& added = *reply.add_keys();
    added.set_key(std::move(key));
    added.set_record(std::move(record));
  }
  context_.send(to, Channel::kStream, reply_);
  reply_.clear_message();
}

}  // namespace torc::node
