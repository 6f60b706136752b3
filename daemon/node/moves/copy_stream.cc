#include "daemon/node/moves/copy_stream.h"

#include <algorithm>

namespace torc::node {

storage::ReadBlock block_of(const pb::CopyRequest& request, size_t bytes_max) {
  storage::ReadBlock block{.partitions = {request.partitions().begin(), request.partitions().end()},
                           .bytes_max = bytes_max};
  if (request.has_after()) block.after = request.after();
  return block;
}

pb::CopyReply reply_to(const pb::CopyRequest& request, pb::CopyReply::Status status) {
  pb::CopyReply reply;
  reply.set_session(request.session());
  reply.set_status(status);
  reply.set_partition(request.partitions(0));
  if (request.has_after()) reply.set_after(request.after());
  return reply;
}

pb::CopyReply reply_to(const pb::CopyRequest& request, storage::StorageResult& result) {
  if (result.status.code() == StatusCode::kBusy) return reply_to(request, pb::CopyReply::NOT_YET);
  if (!result.status.ok()) return reply_to(request, pb::CopyReply::FAILED);
  auto& read = std::get<storage::ReadBlockResult>(result.value);
  pb::CopyReply reply = reply_to(request, pb::CopyReply::OK);
  reply.set_records(read.summary.records);
  reply.set_digest(read.summary.digest);
  reply.set_block(std::move(read.block));
  reply.set_finished(static_cast<uint32_t>(read.finished));
  reply.set_last_key(std::move(read.last_key));
  reply.mutable_purged()->Assign(read.purged.begin(), read.purged.end());
  return reply;
}

void CopyStream::ask(pb::CopyRequest& request) const {
  request.set_session(session_);
  request.mutable_partitions()->Assign(partitions_.begin() + static_cast<ptrdiff_t>(next_),
                                       partitions_.end());
  if (after_) {
    request.set_after(*after_);
  } else {
    request.clear_after();
  }
}

bool CopyStream::fits(const pb::CopyReply& reply) const {
  return has_room_for(reply) && reply.session() == session_ && reply.partition() == partition() &&
         reply.has_after() == after_.has_value() && (!after_ || reply.after() == *after_);
}

std::vector<storage::PurgedRange> CopyStream::purged(const pb::CopyReply& reply) const {
  std::vector<storage::PurgedRange> ranges;
  const size_t begun = reply.last_key().empty() ? 0 : 1;
  const size_t covered = std::min(reply.finished() + begun, partitions_.size() - next_);
  for (size_t i = 0; i < covered && i < static_cast<size_t>(reply.purged_size()); ++i) {
    const uint64_t hlc = reply.purged(static_cast<int>(i));
    if (hlc == 0) continue;
    storage::PurgedRange& range = ranges.emplace_back();
    range.partition = partitions_[next_ + i];
    range.hlc = hlc;
    if (i == 0) range.after = after_;
    if (i == reply.finished()) range.last = reply.last_key();
  }
  return ranges;
}

std::vector<uint32_t> CopyStream::advance(const pb::CopyReply& reply) {
  const auto begin = partitions_.begin() + static_cast<ptrdiff_t>(next_);
  std::vector<uint32_t> finished(begin, begin + reply.finished());
  next_ += reply.finished();
  if (!reply.last_key().empty()) {
    after_ = reply.last_key();
  } else if (reply.finished() > 0) {
    after_.reset();
  }
  return finished;
}

bool CopyStream::postpone() {
  const auto next = partitions_.begin() + static_cast<ptrdiff_t>(next_);
  std::rotate(next, next + 1, partitions_.end());
  after_.reset();
  return ++postponed_ < partitions_.size() - next_;
}

}  // namespace torc::node
