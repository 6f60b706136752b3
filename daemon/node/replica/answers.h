// Answers: collects the entries of one reply to a coordinator, and sends them. A plain value.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "daemon/node/base/interface/disk_room.h"
#include "daemon/node/base/messages/batch_entries.h"
#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

// The coordinator that has sent a batch, and the epoch under which it has.
struct Asker {
  NodeId id{};
  Address address{};
  uint64_t epoch = 0;
  // The reply echoes this time of pb::Batch, so that the coordinator can measure the round trip. It
  // is set to 0 once the request has waited for anything but the disk.
  int64_t sent_us = 0;
  bool has_met_lock = false;  // Another command had the key when an ask of the request came.
};

class Answers {
 public:
  void reserve(size_t bytes) { tiny_.reserve(bytes); }
  void add(ReplyHead head, std::string_view record = {}) {
    head.kept_bytes = static_cast<uint32_t>(record.size());
    append_entry(record.size() > kTinyBytesMax ? others_ : tiny_, head, record);
    largest_ = std::max(largest_, record.size());
    last_round_ = head.round;
  }
  void add(RoundId round, ReplyHead::Status status) { add({.round = round, .status = status}); }

  // Sends the entries, if there are any. The caller sets in `reply` the fields that only some
  // replies have. `permit` covers the memory of a large record. REQUIRES: a large record is the
  // only entry.
  void send(Runtime& runtime, const ClusterState& cluster, const DiskRoom& room, const Asker& to,
            pb::BatchReply reply = {}, Permit permit = {}) {
    if (tiny_.empty() && others_.empty()) return;
    reply.set_epoch(cluster.view->epoch());
    reply.set_sent_us(to.sent_us);
    reply.set_has_met_lock(to.has_met_lock);
    reply.set_disk_free(room.free);
    reply.set_disk_reserve(static_cast<uint32_t>(room.reserve));
    reply.set_is_disk_low(room.is_low);
    if (runtime.is_large(largest_)) reply.set_large_round(last_round_);
    const auto send_on = [&](Channel stream, std::string& entries) {
      if (entries.empty()) return;
      pb::Envelope message;
      *message.mutable_batch_reply() = reply;
      message.mutable_batch_reply()->set_entries(std::exchange(entries, {}));
      runtime.send_to(to.id, to.address, stream, message, std::exchange(permit, {}));
    };
    send_on(Channel::kStream, tiny_);
    send_on(runtime.stream_for(largest_), others_);
  }

 private:
  // Tiny entries travel apart, so that they do not wait behind the others on a slow link.
  std::string tiny_;
  std::string others_;
  size_t largest_ = 0;
  RoundId last_round_ = 0;
};

}  // namespace torc::node
