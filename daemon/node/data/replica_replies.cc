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

pb::ReplicaStatus Replica::refusal_of(const Status& status) {
  return status.code() == StatusCode::kBusy ? pb::BUSY : pb::STORAGE_ERROR;
}

void Replica::finish_merge(const Pending& request, const storage::StorageResult& result) {
  MergeOutcome outcome{.status = refusal_of(result.status), .epoch = own_epoch()};
  if (result.status.ok()) {
    const auto& merged = std::get<storage::MergeRecordResult>(result.value);
    if (merged.key) context_.large_records.note(*merged.key, merged.record_bytes);
    outcome.before = {merged.existed, merged.before, merged.before_expiry,
                      merged.before_expires_at};
    if (merged.before && merged.before != merged.stored) {
      deletions_.add(merged.stored, outcome.before);
    } else if (merged.before && merged.before == request.version && request.is_of_client) {
      outcome.before = deletions_.find(request.version);
    }
    if (merged.before) outcome.expiry_floor = expiry_.floor();
    // A record with only an expiry has no value version, so it cannot be STALE.
    const bool stale = request.version && merged.stored > request.version;
    outcome.status = merged.wrong_type ? pb::WRONG_TYPE : stale ? pb::STALE : pb::OK;
    if (stale) outcome.stale = merged.stored;
    if (merged.refused) {
      outcome = {.status = pb::OUTDATED, .epoch = own_epoch(), .stale = {fence_.closed(), {}}};
    }
    if (merged.outvoted) outcome = refused_merge(pb::PROMISED);
  }
  tell_merge(request, outcome);
}

MergeOutcome Replica::refused_merge(pb::ReplicaStatus status) const {
  const uint64_t above = status == pb::CLOSED     ? fence_.refused()
                         : status == pb::PROMISED ? promised()
                                                  : 0;
  return {.status = status, .epoch = own_epoch(), .stale = {above, {}}};
}

void Replica::tell_merge(const Pending& request, const MergeOutcome& outcome) {
  if (request.local) {
    sink_->on_local_merge(request.operation, outcome);
  } else {
    reply_merge(request.reply_to, request.operation, outcome);
  }
}

void Replica::reply_merge(const Address& to, uint64_t operation, const MergeOutcome& outcome) {
  if (!to) return;
  pb::MergeReply& reply = *reply_.mutable_merge_reply();
  reply.set_operation(operation);
  reply.set_status(outcome.status);
  reply.set_epoch(outcome.epoch);
  reply.set_stale_hlc(outcome.stale.hlc);
  reply.set_stale_node(outcome.stale.node.value);
  reply.set_existed(outcome.before.existed);
  reply.set_before_expiry(outcome.before.expiry);
  reply.set_before_expires_at(outcome.before.expires_at);
  reply.set_expiry_floor(outcome.expiry_floor);
  reply.set_before_hlc(outcome.before.version.hlc);
  reply.set_before_node(outcome.before.version.node.value);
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
  reply.set_is_time_weak(outcome.is_time_weak);
  reply.set_is_atomic(outcome.is_atomic);
  reply.set_closed(outcome.closed);
  reply.set_promised(outcome.promised);
  reply.set_replaced_hlc(outcome.replaced.version.hlc);
  reply.set_replaced_node(outcome.replaced.version.node.value);
  reply.set_replaced_value(outcome.replaced.existed);
  reply.set_replaced_expiry(outcome.replaced.expiry);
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
  reply.set_expiry_floor(outcome.expiry_floor);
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
