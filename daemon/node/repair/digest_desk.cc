#include "daemon/node/repair/digest_desk.h"

#include <algorithm>

#include "daemon/node/base/owners.h"
#include "storage/key_codec.h"

namespace torc::node {

void DigestDesk::on_view_changed() {
  // Moving data changes partitions without the Replica.
  if (cluster_.view->transition_id() != 0) remembered_.clear();
  garbage_.clear();
  remembered_.resize(cluster_.view->partitions());
  shedder_.start();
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
            .epoch = purges ? order.epoch() : question.epoch(),
            .partition = purges ? order.partition() : question.partition(),
            .mark = {purges ? order.purge_hlc() : question.purge_hlc(),
                     purges ? order.purge_expired_ms() : question.purge_expired_ms()},
            .swept_elsewhere = {question.swept_hlc(), question.swept_expired_ms()},
            .purges = purges};
  const bool runs = std::ranges::any_of(tasks_, [&](const Task& other) {
    return other.round == task.round && other.sender == task.sender && other.purges == purges;
  });
  if (runs) return;  // it was asked again
  pb::DigestReply::Status status = check(task.sender, task.epoch, task.partition);
  if (status == pb::DigestReply::OK &&
      !is_closed(task.mark, purges ? order.close() : question.purge_hlc())) {
    status = pb::DigestReply::NOT_YET;
  }
  if (status != pb::DigestReply::OK) return reply(task, status);
  task.writes = replica_.writes_of(task.partition);
  begin(std::move(task), std::clamp(question.leaves(), 1u, storage::kLeavesMax));
}

const DigestDesk::Remembered* DigestDesk::remembered(const Task& task, uint32_t leaves) const {
  const Remembered& known = remembered_[task.partition];
  if (leaves != 1 || !known.is_valid || known.writes != task.writes) return nullptr;
  if (task.purges || task.swept_elsewhere.hlc != 0) return nullptr;
  if (runtime_.now.at - known.read_at >= runtime_.config.repair.scrub_interval) return nullptr;
  const bool is_unexpired = known.digest.first_expiry_ms >
                            std::max<uint64_t>({expiry_.past_ms(), task.mark.expired_ms, 1});
  return is_unexpired || (known.mark == task.mark && task.mark.hlc != 0) ? &known : nullptr;
}

void DigestDesk::begin(Task task, uint32_t leaves) {
  if (const Remembered* const known = remembered(task, leaves)) {
    task.digest = known->digest;
    task.swept = known->swept;
    task.has_old = known->mark == task.mark;
    return reply(task, pb::DigestReply::OK);
  }
  task.digest.leaves.resize(leaves);
  task.cookie = ++last_cookie_;
  const bool waits = std::ranges::find(tasks_, task.partition, &Task::partition) != tasks_.end();
  tasks_.push_back(std::move(task));
  if (!waits) read_on(tasks_.back(), 0);
}

void DigestDesk::note_garbage(const Task& task) {
  const storage::PartitionDigest& digest = task.digest;
  garbage_.erase(task.partition);
  if (digest.garbage == 0) return;
  const bool is_overdue = digest.garbage > kOverdueFactor * (digest.records - digest.garbage) &&
                          digest.garbage * cluster_.view->partitions() >= kOverdueRecordsMin;
  garbage_[task.partition] = {.partition = task.partition,
                              .mark = task.mark,
                              .next = storage::kPositionsEnd,
                              .records = digest.garbage,
                              .expired = digest.expired_garbage,
                              .bytes = digest.garbage_bytes,
                              .is_overdue = is_overdue};
}

void DigestDesk::find_garbage(Task& task, uint64_t from) {
  if (auto seen = garbage_.extract(task.partition); seen && seen.mapped().mark == task.mark)
    return purge(task, seen.mapped());
  runtime_.submit(
      *this, task.cookie,
      storage::FindGarbage{.partition = task.partition, .from = from, .mark = task.mark});
}

void DigestDesk::read_on(Task& task, uint64_t from) {
  if (task.purges) return find_garbage(task, from);
  runtime_.submit(*this, task.cookie,
                  storage::ReadDigest{.partition = task.partition,
                                      .from = from,
                                      .leaves = static_cast<uint32_t>(task.digest.leaves.size()),
                                      .mark = task.mark,
                                      .swept = task.swept_elsewhere,
                                      .now_ms = expiry_.past_ms()});
}

void DigestDesk::on_storage_done(uint64_t cookie, storage::StorageResult& result) {
  Task& task = *std::ranges::find(tasks_, cookie, &Task::cookie);
  const auto* const digest = std::get_if<storage::ReadDigestResult>(&result.value);
  const bool is_end = digest != nullptr && digest->next >= storage::kPositionsEnd;
  disk_.note_read(task.partition, result.status, is_end);
  if (!result.status.ok()) {
    const bool is_busy = result.status.code() == StatusCode::kBusy;
    return finish(task, is_busy ? pb::DigestReply::NOT_YET : pb::DigestReply::REFUSED);
  }
  if (digest != nullptr) return on_digest(task, *digest);
  auto* const found = std::get_if<storage::PurgeRecords>(&result.value);
  found != nullptr ? purge(task, std::move(*found)) : on_purged(task);
}

void DigestDesk::on_digest(Task& task, const storage::ReadDigestResult& read) {
  task.digest.add(read.digest);
  task.swept = read.swept;
  runtime_.metrics.compared_bytes += read.digest.bytes;
  if (read.next < storage::kPositionsEnd) return read_on(task, read.next);
  leftovers_.note(task.partition, std::exchange(task.digest.leftovers, {}));
  if (task.digest.leaves.size() == 1 && task.swept_elsewhere.hlc == 0) {
    remembered_[task.partition] = {true,        task.writes, task.mark,
                                   task.digest, task.swept,  runtime_.now.at};
  }
  note_garbage(task);
  shedder_.note(task.partition, task.digest.expired_bytes);
  finish(task, pb::DigestReply::OK);
}

void DigestDesk::purge(Task& task, storage::PurgeRecords found) {
  // A snapshot for a copy would lose the garbage, and not tell that it was purged.
  if (!owns(task.epoch, task.partition)) return finish(task, pb::DigestReply::REFUSED);
  task.purged_to = found.next;
  task.purged_records = found.records;
  task.expired_records = found.expired;
  found.is_disk_low = disk_.is_disk_low;
  fence_.note_purge(task.partition);
  runtime_.submit(*this, task.cookie, std::move(found));
}

void DigestDesk::on_purged(Task& task) {
  runtime_.metrics.purged_records += task.purged_records;
  runtime_.metrics.expired_records += task.expired_records;
  remembered_[task.partition].is_valid = false;
  if (task.purged_to < storage::kPositionsEnd) return read_on(task, task.purged_to);
  finish(task, pb::DigestReply::PURGED);
}

void DigestDesk::finish(const Task& task, pb::DigestReply::Status status) {
  reply(task, status);
  const uint32_t partition = task.partition;
  tasks_.erase(std::ranges::find(tasks_, task.cookie, &Task::cookie));
  const auto next = std::ranges::find(tasks_, partition, &Task::partition);
  if (next != tasks_.end()) read_on(*next, 0);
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
    if (task.has_old) reply.set_old(task.digest.old);
    reply.set_first_expiry_ms(task.digest.first_expiry_ms);
    reply.set_waste_bytes(task.mark.hlc != 0 ? task.digest.dead_bytes : task.digest.expired_bytes);
    reply.set_swept_hlc(task.swept.hlc);
    reply.set_swept_expired_ms(task.swept.expired_ms);
  }
  if (task.sender) {
    runtime_.send(task.sender, Channel::kStream, message);
  } else {
    message.set_from(cluster_.self.value);
    replies_.push_back(std::move(message));
  }
}

}  // namespace torc::node
