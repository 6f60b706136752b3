// CopyStream: where the receiver of one session stands: which partitions it still has to ask its
// source for, and behind which key of the first one. A reply counts only when it continues there,
// so that late, doubled and foreign blocks change nothing. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "daemon/node/base/proto/peer.pb.h"
#include "storage/requests/request.h"

namespace torc::node {

// The source's side: what it reads for a request, and what it answers without or after a read.
// REQUIRES: the request names a partition.
storage::ReadBlock block_of(const pb::CopyRequest& request, size_t bytes_max);
pb::CopyReply reply_to(const pb::CopyRequest& request, pb::CopyReply::Status status);
pb::CopyReply reply_to(const pb::CopyRequest& request, storage::StorageResult& result);

class CopyStream {
 public:
  // REQUIRES: there is a partition.
  CopyStream(uint64_t session, std::vector<uint32_t> partitions)
      : session_(session), partitions_(std::move(partitions)) {}
  // The first one begins behind `after`.
  CopyStream(uint64_t session, std::vector<uint32_t> partitions, std::optional<std::string> after)
      : session_(session), partitions_(std::move(partitions)), after_(std::move(after)) {}

  // Fills in what is to be asked for next. REQUIRES: !is_received().
  void ask(pb::CopyRequest& request) const;
  // Whether the reply ends no more partitions than are still to come.
  bool has_room_for(const pb::CopyReply& reply) const {
    return !is_received() && reply.finished() <= partitions_.size() - next_;
  }
  // Whether the reply is the answer to what was asked last.
  bool fits(const pb::CopyReply& reply) const;
  // What the source has purged between the place where the stream stands and the end of the block.
  // REQUIRES: has_room_for(reply).
  std::vector<storage::PurgedRange> purged(const pb::CopyReply& reply) const;
  // Moves behind the reply's block and returns the partitions that are whole with it.
  // REQUIRES: has_room_for(reply).
  std::vector<uint32_t> advance(const pb::CopyReply& reply);

  // The source cannot read the next partition, so the others go first, and it is asked for anew at
  // the end. False when all that are left have failed. REQUIRES: !is_received().
  bool postpone();

  // The partitions that are still to come, or to come to their end.
  std::span<const uint32_t> left() const { return std::span(partitions_).subspan(next_); }
  // Every partition was received to its end.
  bool is_received() const { return next_ == partitions_.size(); }
  uint64_t session() const { return session_; }
  // The partition that comes next, and behind which key. REQUIRES: !is_received().
  uint32_t partition() const { return partitions_[next_]; }
  const std::optional<std::string>& after() const { return after_; }

 private:
  uint64_t session_;
  std::vector<uint32_t> partitions_;
  size_t next_ = 0;
  size_t postponed_ = 0;
  std::optional<std::string> after_;
};

}  // namespace torc::node
