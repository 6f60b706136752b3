// PeerTransport: the streams between daemons: one outgoing connection per destination and channel,
// and any number of incoming ones. Messages of one connection arrive whole and in order, or the
// connection ends. Never calls back from within send(). Used only on the loop's thread.
#pragma once

#include <uv.h>

#include <array>
#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "daemon/node/base/messages/frame.h"
#include "daemon/shell/listener.h"
#include "daemon/shell/peers/cluster_keys.h"
#include "daemon/shell/peers/incoming_link.h"
#include "daemon/shell/peers/outgoing_link.h"
#include "daemon/shell/read_buffer.h"
#include "daemon/shell/uv_handle.h"
#include "membership/address.h"

namespace torc::shell {

struct PeerLimits {
  Address clients;  // where clients are served; told to those that come to the wrong port
  OutgoingLimits outgoing;
  // For all peers together. Beyond it, up to twice as much, only a peer with less than an equal
  // share gets more, and messages without a value pass. All else is dropped. The bulk streams have
  // as much for themselves.
  size_t queued_bytes_max = 512 << 20;
  size_t links_out_max = 4096;
  size_t links_in_max = 4096;
  // The most bytes of incomplete frames on all incoming links; beyond it the largest is closed.
  // Links that have not sent a valid frame of our cluster share a smaller limit as well.
  size_t unfinished_bytes_max = 256 << 20;
  size_t stranger_bytes_max = 64 << 20;
  // Then an outgoing connection is closed. Medium and bulk streams get a tenth of it, or probes
  // alone would keep three connections between any two members open.
  uint64_t idle_ms_max = 5 * 60 * 1000;
  uint64_t first_message_ms_max = 10 * 1000;  // that an incoming one may stay silent
};

constexpr size_t kFrameErrors = static_cast<size_t>(node::FrameError::kMalformed) + 1;

// Counters since start.
struct PeerStats {
  uint64_t messages_sent = 0;
  uint64_t messages_received = 0;
  uint64_t messages_dropped = 0;  // a queue was full
  uint64_t links_lost = 0;        // outgoing connections that broke or could not be made
  uint64_t links_refused = 0;     // incoming ones over the limit, or silent for too long
  uint64_t links_cut_off = 0;     // incoming ones whose unfinished frames held too much memory
  uint64_t key_mismatches = 0;    // incoming ones closed: only one side has this cluster key
  std::array<uint64_t, kFrameErrors> frame_errors{};  // incoming ones closed, by node::FrameError
  uint64_t links_out = 0;                             // now
  uint64_t links_in = 0;                              // now
  uint64_t queued_bytes = 0;                          // now
  uint64_t unfinished_bytes = 0;                      // now
};

class PeerEvents {
 public:
  virtual ~PeerEvents() = default;
  // May move the contents out of `message`.
  virtual void on_message(pb::Envelope& message) = 0;
  // Unanswered messages to this address may be lost.
  virtual void on_lost(const Address& peer, membership::StreamLoss loss) = 0;
  // A daemon of another cluster has called, and was refused.
  virtual void on_foreign_call(const Address& /*caller*/) {}
  // One has refused this daemon.
  virtual void on_foreign_peer(const Address& /*peer*/) {}
};

class PeerTransport : private OutgoingLink::Owner, private IncomingLink::Owner {
 public:
  PeerTransport(uv_loop_t* loop, ReadBuffer& buffer, const PeerLimits& limits, PeerEvents& events);
  ~PeerTransport() override;

  // Listens; returns the address with the actual port, which may have been given as 0.
  std::expected<Address, std::string> listen(const Address& address);
  void stop_listening() { listener_.reset(); }

  // False: too much is queued, or the message fits no frame, and it is dropped.
  bool send(const Address& to, const pb::Envelope& message,
            node::Channel stream = node::Channel::kStream);
  // From now on, frames carry this id and frames of other clusters are refused.
  void set_cluster(uint64_t cluster_id);
  // From now on streams are encrypted, and peers must have one of these keys. Ends connections
  // whose key is no longer among them; outgoing ones change to the first key when nothing waits on
  // them.
  void set_keys(SharedKeys keys);
  // Passes all queued messages to the kernel, as far as it accepts them. Call once per turn of the
  // loop.
  void flush();
  // Nothing waits on a live connection.
  bool is_drained() const;

  PeerStats stats() const;
  // Logs that `other` speaks another protocol version; at most once a minute for all.
  void warn_of_version(const Address& other);

 private:
  void on_link_dirty(OutgoingLink& link) override { dirty_.push_back(&link); }
  void on_link_lost(OutgoingLink& link, const char* reason, membership::StreamLoss loss) override;
  void on_link_refused(OutgoingLink& link, std::string_view words) override;

  uint64_t cluster_id() const override { return cluster_id_; }
  const TlsContext& tls() const override { return tls_; }
  const node::FrameReader::Sink& message_sink() const override { return sink_; }
  uint64_t messages_received() const override { return stats_.messages_received; }
  void on_link_end(uint64_t id, node::FrameError error) override;
  void on_link_mismatch(uint64_t id, KeyMismatch mismatch) override;
  // What a stranger is told before its stream is closed.
  std::string refusal(node::FrameError error) const;
  bool may_warn();  // so that strangers do not fill the log
  void on_link_read(uint64_t id) override;

  using Incoming = std::map<uint64_t, std::unique_ptr<IncomingLink>>;  // the oldest first
  using Route = std::pair<Address, node::Channel>;
  struct RouteHash {
    size_t operator()(const Route& route) const {
      return std::hash<Address>()(route.first) + static_cast<size_t>(route.second);
    }
  };

  bool has_room(const OutgoingLink& link, const pb::Envelope& message) const;
  void count_queued(OutgoingLink& link);
  void count_unfinished(IncomingLink& link, IncomingLink::Counted now);
  void close(Incoming::iterator at);
  void cut_off_largest(bool only_strangers);
  bool drop_idlest_link();
  void accept(uv_os_sock_t socket);
  void sweep();

  uv_loop_t* loop_;
  ReadBuffer& buffer_;
  const PeerLimits limits_;
  PeerEvents& events_;
  const node::FrameReader::Sink sink_;
  uint64_t cluster_id_ = 0;
  SharedKeys keys_;  // null without a cluster key, as the next
  TlsContext tls_;
  PeerStats stats_;

  std::unordered_map<Route, std::unique_ptr<OutgoingLink>, RouteHash> outgoing_;
  std::vector<OutgoingLink*> dirty_;
  std::vector<OutgoingLink*> flushing_;   // keeps its capacity between turns
  std::array<size_t, 2> queued_bytes_{};  // as last counted: of other links, and of bulk streams
  Incoming incoming_;
  size_t unfinished_bytes_ = 0;  // of all incoming links, as last counted
  size_t stranger_bytes_ = 0;    // of those that have not spoken
  uint64_t next_incoming_ = 1;
  uint64_t warned_at_ms_ = 0;
  uint64_t version_warning_at_ms_ = 0;  // not before
  std::unique_ptr<Listener> listener_;
  UvHandle<uv_timer_t> sweeper_;
};

}  // namespace torc::shell
