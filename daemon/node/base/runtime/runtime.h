// Runtime: what every part of a Node runs on: the time of the current input, timers, storage,
// messages and answers. It holds no knowledge of the cluster: that is in the four states, which a
// part names in its constructor if it reads them. One per Node.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/node/base/interface/env.h"
#include "daemon/node/base/interface/node_config.h"
#include "daemon/node/base/interface/node_metrics.h"
#include "daemon/node/base/runtime/conditions.h"
#include "daemon/node/base/runtime/deadlines.h"
#include "daemon/node/base/runtime/inner_requests.h"
#include "daemon/node/base/runtime/jobs.h"
#include "daemon/node/base/runtime/parcels.h"
#include "daemon/node/base/runtime/part.h"
#include "daemon/node/base/runtime/permits.h"
#include "daemon/node/base/runtime/task.h"
#include "membership/instant.h"
#include "storage/common/hlc.h"

namespace torc::node {

class ClusterState;
class DiskState;
class TimeState;

// How much a disk has made durable, as its daemon tells the others with every message.
struct DiskMark {
  uint64_t stored = 0;  // storage/requests/request.h
  uint32_t start = 0;   // of the daemon: a random number
};

// How far ahead another member's clock may be. Clocks that are wrong by decades exist and are
// followed. Beyond this limit the clock is faulty: following it could use up the range of the HLC.
constexpr int64_t kClockLeadMsMax = int64_t{100} * 365 * 24 * 3600 * 1000;
// 2200-01-01. The hybrid clock follows no later time, and other members' clocks up to it are always
// plausible. Else several jumps could take the cluster out of reach of a daemon with a right clock.
constexpr int64_t kClockMsMax = int64_t{7'258'118'400} * 1000;

// How requests for keys have ended.
struct Outcomes {
  bool has_served = false;  // one at least, without an error
  bool has_timeout = false;
  bool has_quorum_timeout = false;  // of a request that needs no more than a majority
};

// Whether the message says if the cluster has users. These are the first that a daemon gets after a
// start or as it joins, and those that members exchange all the time.
inline bool tells_of_users(const pb::Envelope& message) {
  return message.has_topology() || message.has_join_refused() || message.has_disk_answer() ||
         message.has_push_pull() || message.has_stream_probe();
}

using StorageOp = decltype(storage::StorageRequest::op);

class Runtime {
 public:
  // It reads the states to stamp messages, and not before the first one.
  Runtime(Env& world, const NodeConfig& settings, const ClusterState& cluster,
          const TimeState& time, const DiskState& disk)
      : env(world), config(settings), cluster_(cluster), time_(time), disk_(disk) {}

  Env& env;
  const NodeConfig& config;
  Now now{};  // of the input being handled
  Deadlines deadlines{};
  Scheduler scheduler{};  // of the tasks that use await.h
  NodeMetrics metrics{};
  Conditions conditions{env};
  Permits permits{config.permit_bytes};
  Jobs jobs{*this};

  bool is_large(size_t bytes) const { return bytes > config.summary_bytes_min; }
  bool keeps(Rule rule) const { return config.rules.keeps(rule); }
  int64_t monotonic_ms() const { return ms_of(now.at); }

  // ---- The hybrid clock

  storage::Hlc hlc{};
  // The cluster's time; before that is known, the wall clock of a daemon that has seen no other; 0
  // if no plausible time is known.
  int64_t time_ms() const;
  // The newest time that the hybrid clock has given or observed, or the cluster's time when that is
  // newer. One wrong wall clock does not move it, except that of a daemon which has seen no other
  // yet.
  uint64_t clock() const { return hlc.read(time_ms()); }
  // A time above all of these.
  uint64_t tick() { return hlc.tick(time_ms()); }
  // Another clock was seen. False: it is too far ahead to be one, and was not followed.
  bool observe(uint64_t seen);

  // ---- Messages

  // Fills in `from`, `sender`, `hlc` and `version`, and sends; false as in Env::send. For kStream
  // it takes the stream that fits the message's payload. A large one becomes a parcel, and keeps
  // `permit` until it is pulled.
  bool send(const Address& to, Channel channel, pb::Envelope& message, Permit permit = {});
  // The same to a member, which may be this daemon: then the message is moved to `own_messages`.
  void send_to(NodeId member, const Address& to, Channel channel, pb::Envelope& message,
               Permit permit = {});
  // Counts and logs input of a peer that this release cannot read. No release should send any.
  void note_unknown(NodeId from, std::string_view what);
  std::vector<pb::Envelope> own_messages{};  // for the Node
  Channel stream_for(size_t payload_bytes) const;
  Parcels parcels{*this};
  bool is_stalling = false;  // this daemon; each message tells it. Kept by the StallWatch.
  // What messages tell of users, as in their .proto files. Kept by the LoginGuard.
  std::optional<uint64_t> users_digest{};
  std::optional<NodeId> member_with_users{};
  // When the streams to members last broke or were refused. Kept by the Links.
  std::map<NodeId, Instant> streams_lost_at{};
  // Whether its stream broke within the last second, so that no answer is likely.
  bool has_just_lost(NodeId member) const;

  // ---- Clients

  Outcomes outcomes{};                 // since FlapWatch last took them
  std::vector<pb::Supply> supplies{};  // of answered writes, until the Wakeups take them
  std::vector<std::shared_ptr<const pb::KeyEvents>> key_events{};  // likewise, for the Notifier
  InnerRequests inner{deadlines};
  // Hands a reply to whoever has asked: a client, or a part of this Node.
  void reply(RequestId id, Reply&& reply) {
    if (connection_of(id) == kInnerConnection) return inner.on_reply(id, std::move(reply));
    reply_hook ? reply_hook(id, std::move(reply)) : env.answer(id, std::move(reply));
  }
  // Tells the same party where the time of its request has gone. The reply must follow at once.
  void note_time_spent(RequestId id, const TimeSpent& spent) {
    if (connection_of(id) == kInnerConnection) return inner.note_time_spent(id, spent);
    env.note_time_spent(id, spent);
  }
  // If it is set, it passes the replies on to the clients. Set by the Tracker.
  std::function<void(RequestId, Reply&&)> reply_hook{};
  // Answers a client's request for a key, and counts the outcome. An error counts in `outcomes`
  // only near the request's `deadline`: a race of clients can give one at once. `is_strict`: the
  // request needs more than a majority of the owners.
  void answer(RequestId id, Reply&& reply, Instant deadline = kNever, bool is_strict = false);
  // Logs a warning that any client can cause: one a second, so that other warnings keep their room.
  void warn_of_client(std::string_view text);

  // ---- Storage

  DiskMark disk_mark{};
  // Stops the daemon, because data is lost here that others may have.
  void stop_damaged(const std::string& why);
  // Set by a part that ends a daemon which may be serving: the Node drains, and then stops so.
  struct PlannedEnd {
    ExitCode code;
    std::string reason;
  };
  std::optional<PlannedEnd> planned_end{};

  // Submits a storage request. Its completion goes to `part` with `cookie`, which must be below
  // 2^kCookieBits.
  static constexpr int kCookieBits = 56;
  template <typename Op>
  void submit(Part& part, uint64_t cookie, Op op) {
    if (holds_writes_) return submit_or_hold({tag_of(part) | cookie, std::move(op)});
    env.submit({tag_of(part) | cookie, std::move(op)});
  }
  // The same with a callback, or with none.
  using Stored = std::function<void(storage::StorageResult&)>;
  void submit(StorageOp op, Stored then = {});
  // Between these two, requests for the lane of writes wait here, in order. To the parts that is a
  // slow disk, so their own limits bound what waits. For the BackupDesk.
  void hold_writes() { holds_writes_ = true; }
  void release_writes();
  // Hands a completion to the part that submitted the request.
  void complete(storage::StorageResult& result);

 private:
  struct Callbacks final : Part {
    void on_storage_done(uint64_t cookie, storage::StorageResult& result) override {
      if (const Stored then = waiting.erase(cookie)) then(result);
    }
    SlotTable<Stored, 24, kCookieBits> waiting{};
  };

  uint32_t version_for(const pb::Envelope& message) const;
  uint64_t tag_of(Part& part);
  void submit_or_hold(storage::StorageRequest request);

  const ClusterState& cluster_;
  const TimeState& time_;
  const DiskState& disk_;
  Instant next_client_warning_{};
  Instant next_unknown_warning_{};
  std::vector<Part*> askers_{};  // parts that use storage, by first request
  Callbacks callbacks_{};
  bool holds_writes_ = false;
  std::vector<storage::StorageRequest> held_writes_{};
};

}  // namespace torc::node
