// GossipSocket: the datagram channel between daemons: one UDP socket on the peer port. A datagram
// carries one frame with one message, sealed if there is a cluster key. Invalid datagrams, and
// those the kernel does not accept, are counted and dropped. Used only on the loop's thread.
#pragma once

#include <uv.h>

#include <array>
#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "daemon/node/base/messages/frame.h"
#include "daemon/shell/peers/datagram_order.h"
#include "daemon/shell/peers/datagram_seal.h"
#include "daemon/shell/read_buffer.h"
#include "daemon/shell/uv_handle.h"
#include "membership/address.h"

namespace torc::shell {

// Counters since start.
struct GossipStats {
  uint64_t sent = 0;
  uint64_t received = 0;
  uint64_t dropped = 0;   // not sent: too long, or the kernel and the queue were full
  uint64_t errors = 0;    // received and refused
  uint64_t repeated = 0;  // genuine ones that came too late, or again
};

class GossipSocket {
 public:
  using Sink = node::FrameReader::Sink;

  GossipSocket(uv_loop_t* loop, ReadBuffer& buffer, Sink sink);

  std::expected<Address, std::string> listen(const Address& address);
  void send(const Address& to, const pb::Envelope& message);
  void set_cluster(uint64_t cluster_id) { cluster_id_ = cluster_id; }
  // From now on only sealed datagrams are sent and accepted.
  void set_keys(const SharedKeys& keys) { seal_.emplace(keys); }
  // The sender of a datagram of another cluster, if one has come since the last call.
  Address take_foreign() { return std::exchange(foreign_, {}); }
  // Likewise, of another protocol version.
  Address take_other_version() { return std::exchange(other_version_, {}); }
  const GossipStats& stats() const { return stats_; }

 private:
  void on_datagram(const sockaddr* from, std::string_view bytes);

  ReadBuffer& buffer_;
  const node::FrameReader::Sink sink_;
  uint64_t cluster_id_ = 0;
  Address foreign_{};
  Address other_version_{};
  std::optional<DatagramSeal> seal_;  // with a cluster key
  DatagramOrder order_;               // used with a cluster key
  bool is_v6_ = false;
  std::string frame_;  // of the message being sent
  GossipStats stats_;
  UvHandle<uv_udp_t> socket_;
};

}  // namespace torc::shell
