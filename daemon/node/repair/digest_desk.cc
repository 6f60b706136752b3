#include "daemon/node/repair/digest_desk.h"

#include <algorithm>

#include "daemon/node/base/owners.h"
#include "storage/key_codec.h"

namespace torc::node {

void DigestDesk::on_view_changed() {
  // Moving data changes partitions without the Replica.
  if (cluster_.view->transition_id() != 0) remembered_.clear();
  remembered_.resize(cluster_.view->partitions());
}

pb::DigestReply::Status DigestDesk::check(const Address& sender, uint64_t epoch,
                                          uint32_t partition) const {
  const ClusterView& view = *cluster_.view;
  if (epoch > view.epoch()) {
    hooks_.behind(sender, epoch);
    return pb::DigestReply::NOT_YET;
  }
  const bool is_owner = partition < view.partitions() && view.is_settled(partition) &&
                        epoch >= view.changed_at(partition) &&
                        contains(view.owners(partition), cluster_.self);
  if (!is_owner) return pb::DigestReply::REFUSED;
  return tasks_.size() < kTasksMax && !disk_.is_doubtful ? pb::DigestReply::OK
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
  const pb::PurgeRequest& order = message.purge_request();
  Task task{.sender = NodeId{message.from()} == cluster_.self
                          ? Address{}
                          : Address::from_bytes(message.sender()),
            .round = purges ? order.round() : question.round(),
            .partition = purges ? order.partition() : question.partition(),
            .mark = {purges ? order.purge_hlc() : question.purge_hlc(),
                     purges ? order.purge_expired_ms() : question.purge_expired_ms()},
            .purges = purges};
  const bool runs = std::ranges::any_of(tasks_, [&](const Task& other) {
    return other.round == task.round && other.sender == task.sender && other.purges == purges;
  });
  if (runs) return;  // it was asked again
  pb::DigestReply::Status status =
      check(task.sender, purges ? order.epoch() : question.epoch(), task.partition);
  if (status == pb::DigestReply::OK &&
      !is_closed(task.mark, purges ? order.close() : question.purge_hlc())) {
    status = pb::DigestReply::NOT_YET;
  }
  if (status != pb::DigestReply::OK) return reply(task, status);
  task.writes = replica_.writes_of(task.partition);
  begin(std::move(task),
        purges ? kPurgeLeaves : std::clamp(question.leaves(), 1u, storage::kLeavesMax));
}

const storage::PartitionDigest* DigestDesk::remembered(const Task& task, uint32_t leaves) const {
  const Remembered& known = remembered_[task.partition];
  if (leaves != 1 || !known.is_valid || known.writes != task.writes) return nullptr;
  if (runtime_.now.at - known.read_at >= runtime_.config.repair.scrub_interval) return nullptr;
  const bool is_timeless = known.digest.garbage == 0 && known.digest.passing == 0;
  return is_timeless || known.mark == task.mark ? &known.digest : nullptr;
}

void DigestDesk::begin(Task task, uint32_t leaves) {
  if (const storage::PartitionDigest* known = task.purges ? nullptr : remembered(task, leaves)) {
    task.digest = *known;
    return reply(task, pb::DigestReply::OK);
  }
  task.digest.leaves.resize(leaves);
  tasks_.push_back(std::move(task));
  if (tasks_.size() == 1) read_on(0);
}

void DigestDesk::read_on(uint64_t from) {
  const Task& task = tasks_.front();
  runtime_.submit(*this, 0,
                  storage::ReadDigest{.partition = task.partition,
                                      .from = from,
                                      .leaves = static_cast<uint32_t>(task.digest.leaves.size()),
                                      .mark = task.mark});
}

void DigestDesk::purge_on(uint64_t from) {
  Task& task = tasks_.front();
  const size_t leaves = task.digest.leaves.size();
  if (from >= storage::leaf_begin(task.leaf + 1, leaves)) ++task.leaf;
  while (task.leaf < leaves && task.digest.leaves[task.leaf].garbage == 0) ++task.leaf;
  if (task.leaf == leaves) return finish(pb::DigestReply::PURGED);
  fence_.note_purge(task.partition);
  runtime_.submit(
      *this, 0,
      storage::PurgeRecords{.partition = task.partition,
                            .from = std::max(from, storage::leaf_begin(task.leaf, leaves)),
                            .end = storage::leaf_begin(task.leaf + 1, leaves),
                            .mark = task.mark,
                            .is_disk_low = disk_.is_disk_low});
}

void DigestDesk::on_storage_done(uint64_t /*cookie*/, storage::StorageResult& result) {
  Task& task = tasks_.front();
  const auto* const digest = std::get_if<storage::ReadDigestResult>(&result.value);
  const bool is_end = digest != nullptr && digest->next >= storage::kPositionsEnd;
  disk_.note_read(task.partition, result.status, is_end);
  if (!result.status.ok()) {
    const bool is_busy = result.status.code() == StatusCode::kBusy;
    return finish(is_busy ? pb::DigestReply::NOT_YET : pb::DigestReply::REFUSED);
  }
  if (const auto* purged = std::get_if<storage::PurgeRecordsResult>(&result.value)) {
    runtime_.metrics.purged_records += purged->records;
    remembered_[task.partition].is_valid = false;
    return purge_on(purged->next);
  }
  const auto& read = std::get<storage::ReadDigestResult>(result.value);
  task.digest.add(read.digest);
  for (const auto& [key, bytes] : read.large) runtime_.large_records.note(key, bytes);
  runtime_.metrics.compared_bytes += read.digest.bytes;
  if (read.next < storage::kPositionsEnd) return read_on(read.next);
  if (task.purges) return purge_on(0);
  if (task.digest.leaves.size() == 1) {
    remembered_[task.partition] = {true, task.writes, task.mark, task.digest, runtime_.now.at};
  }
  finish(pb::DigestReply::OK);
}

void DigestDesk::finish(pb::DigestReply::Status status) {
  reply(tasks_.front(), status);
  tasks_.pop_front();
  if (!tasks_.empty()) read_on(0);
}

void DigestDesk::reply(const Task& task, pb::DigestReply::Status status) {
  pb::Envelope message;
  pb::DigestReply& reply = *message.mutable_digest_reply();
  reply.set_round(task.round);
  reply.set_status(status);
  reply.set_partition(task.partition);
  if (status == pb::DigestReply::OK) {
    for (const auto& leaf : task.digest.leaves) {
      reply.add_live(leaf.live);
      reply.add_garbage(leaf.garbage);
    }
    reply.set_records(task.digest.records);
    reply.set_garbage_records(task.digest.garbage);
    reply.set_passing_records(task.digest.passing);
    reply.set_bytes(task.digest.bytes);
    reply.set_closed(fence_.closed());
  }
  if (task.sender) {
    runtime_.send(task.sender, Channel::kStream, message);
  } else {
    message.set_from(cluster_.self.value);
    replies_.push_back(std::move(message));
  }
}

}  // namespace torc::node
