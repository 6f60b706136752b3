// Env: the functions through which a Node acts on the outside world. Their effects come back later,
// as separate inputs; no call re-enters the Node. Implemented by the shell over libuv and by the
// simulator over a virtual clock; called only from the Node's thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "daemon/node/base/interface/channel.h"
#include "daemon/node/base/interface/request.h"
#include "daemon/node/base/interface/slot_masters.h"
#include "daemon/node/base/interface/time_spent.h"
#include "daemon/node/base/proto/peer.pb.h"
#include "membership/address.h"
#include "membership/instant.h"
#include "membership/node_id.h"
#include "storage/requests/request.h"

namespace torc::node {

inline int64_t ms_of(Instant at) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(at.time_since_epoch()).count();
}

enum class LogLevel { kDebug, kInfo, kWarning, kError };
// The daemon's exit codes, as people see them.
enum class ExitCode {
  kStopped = 0,
  kFailed = 1,
  kRefused = 3,
  // Not seen: the daemon starts again at once, without its data, and gets a copy.
  kDataLost = 4,
  kReplaced = 5,  // likewise; its disk is not to blame
};
// The error when an empty data directory comes without instructions.
constexpr std::string_view kNoClusterWords =
    "an empty data directory needs --bootstrap to create a new cluster, or --join to join one. "
    "With "
    "--bootstrap-expect and --join it does whichever is needed";

// The error of a daemon that has a cluster port in a cluster of another policy.
constexpr std::string_view kNeedsSlotsWords =
    "--cluster-port needs a cluster that is created with --policy grouped. In any other, "
    "--redis-cluster serves the clients of a Redis Cluster";

class Env {
 public:
  virtual ~Env() = default;

  // A message may be lost, duplicated or delayed. A stream keeps the order of its messages until it
  // breaks. False: the message was dropped at once, because too much is queued for this address. A
  // small message can still be sent when a large one was dropped.
  virtual bool send(const Address& to, Channel channel, const pb::Envelope& message) = 0;
  // Answered by Node::on_storage_done with the same tag.
  virtual void submit(storage::StorageRequest request) = 0;
  // Once for each request, and for each message to a subscriber (MessageReply).
  virtual void answer(RequestId request, Reply reply) = 0;
  // Called just before answer(), for a request on keys.
  virtual void note_time_spent(RequestId /*request*/, const TimeSpent& /*spent*/) {}
  // The time of an input stands still while the Node works. This clock goes on, so that the Node
  // can measure that work. No decision may depend on it.
  virtual Instant read_stopwatch() { return {}; }
  virtual uint64_t random() = 0;
  // Answered by Node::on_clients_selected with the same asker. Only called if some daemon of the
  // cluster is given a ClientsRequest.
  virtual void select_clients(NodeId /*asker*/, const pb::ClientsOrder& /*order*/) {}
  // A small record; empty if there is none; nullopt if it is large, or not in memory. It may be out
  // of date, so it is only good for a guess. Also called from jobs, which may have it read.
  virtual std::optional<std::string> peek(uint32_t /*partition*/, std::string_view /*key*/,
                                          bool /*may_read*/) {
    return std::nullopt;
  }
  // Fills in what only the server of the clients knows.
  virtual void describe_clients(InfoRequest& /*info*/) const {}
  // Fills in the use of the disk and of memory, which only the shell knows.
  virtual void describe_resources(pb::StatusReply& /*reply*/) const {}
  // The clients of the cluster port go by this table from now on. Only called if there is that
  // port.
  virtual void set_slot_masters(const std::shared_ptr<const SlotMasters>& /*masters*/) {}

  // From now on, frames carry this cluster id and frames of other clusters are refused.
  virtual void set_cluster(uint64_t cluster_id) = 0;
  virtual void log(LogLevel level, std::string_view text) = 0;
  // Stops the daemon. No input may follow.
  virtual void stop(ExitCode code, std::string_view reason) = 0;
};

}  // namespace torc::node
