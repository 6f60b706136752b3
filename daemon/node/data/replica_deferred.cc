// How a Replica goes on with merges that storage has deferred. Epochs, fences and promises have
// overtaken them, so each is checked again like a message that arrives only now.
#include <algorithm>
#include <utility>

#include "daemon/node/data/replica.h"
#include "daemon/node/data/request_rules.h"

namespace torc::node {
namespace {

// Of the records that resumed merges read: some tens of milliseconds, worth a sync of their own.
constexpr size_t kResumedBytesMax = 64 << 20;
constexpr size_t kResumedMax = 64;  // if the next records are far larger than the last

}  // namespace

void Replica::resume_merges() {
  while (!deferred_.empty() && resumed_ < kResumedMax &&
         resumed_ * resumed_bytes_each_ < kResumedBytesMax) {
    auto [cookie, merge] = std::move(deferred_.front());
    deferred_.pop_front();
    Pending& request = *pending_.find(cookie);
    MergeCommand command{
        .kind = request.is_of_client ? pb::MergeRequest::WRITE : pb::MergeRequest::REPAIR,
        .closed = request.sender_closed,
        .key = std::move(merge.key),
        .record = std::move(merge.record)};
    // A malformed one is for storage to refuse.
    command.describe(storage::RecordView::parse(command.record).value_or(storage::RecordView()));
    const bool is_late = context_.now.at - request.since > request_timeout(*context_.view);
    pb::ReplicaStatus status = is_late ? pb::BUSY : check_stamp(request.epoch, request.partition);
    if (status == pb::OK) status = check_write(command.key, command);
    if (status != pb::OK) {
      tell_merge(release(cookie), refused_merge(status));
      continue;
    }
    request.is_resumed = true;
    ++resumed_;
    submit_merge(cookie, request.partition, std::move(command), true);
  }
}

void Replica::on_resumed_done(const storage::StorageResult& result) {
  --resumed_;
  if (const auto* const merged = std::get_if<storage::MergeRecordResult>(&result.value))
    resumed_bytes_each_ = std::max<size_t>(merged->read_bytes, resumed_bytes_each_ / 8 * 7);
  resume_merges();
  if (resumed_ == 0) resumed_bytes_each_ = kRecordBytesMax;  // the next ones may be of any size
}

}  // namespace torc::node
