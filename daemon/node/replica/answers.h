// Answers: the entries of one reply to a coordinator, until it is sent. A plain value.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "daemon/node/base/batch_entries.h"
#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/runtime.h"
#include "storage/fixed_bytes.h"

namespace torc::node {

// Who has sent a batch, and under which epoch.
struct Asker {
  NodeId id{};
  Address address{};
  uint64_t epoch = 0;
  int64_t sent_us = 0;  // as in pb::Batch; 0 once the request has waited for more than the disk
};

class Answers {
 public:
  void reserve(size_t bytes) { entries_.reserve(bytes); }
  void add(ReplyHead head, std::string_view record = {}) {
    head.kept_bytes = static_cast<uint32_t>(record.size());
    storage::append_fixed(entries_, head);
    entries_.append(record);
    largest_ = std::max(largest_, record.size());
    last_round_ = head.round;
  }
  void add(RoundId round, ReplyHead::Status status) { add({.round = round, .status = status}); }

  // Does nothing without entries. `reply` has what only some replies tell. REQUIRES: a large record
  // is the only entry; `permit` is for that.
  void send(Runtime& runtime, const ClusterState& cluster, const Asker& to,
            pb::BatchReply reply = {}, Permit permit = {}) {
    if (entries_.empty()) return;
    reply.set_epoch(cluster.view->epoch());
    reply.set_sent_us(to.sent_us);
    reply.set_entries(std::exchange(entries_, {}));
    if (runtime.is_large(largest_)) reply.set_large_round(last_round_);
    pb::Envelope message;
    *message.mutable_batch_reply() = std::move(reply);
    runtime.send_to(to.id, to.address, runtime.stream_for(largest_), message, std::move(permit));
  }

 private:
  std::string entries_;
  size_t largest_ = 0;
  RoundId last_round_ = 0;
};

}  // namespace torc::node
