// OutgoingLink: the one-way stream of messages to one address, connected when there is something to
// send. Messages leave in the order of send(). When the connection breaks or cannot be made, all
// queued messages are dropped and the owner is told, once per failure. With a cluster key nothing
// is sent before the other side has shown that it has the key. Owned by PeerTransport, on the
// loop's thread.
#pragma once

#include <uv.h>

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "daemon/node/base/interface/channel.h"
#include "daemon/node/base/messages/frame.h"
#include "daemon/shell/socket_writer.h"
#include "daemon/shell/tls_channel.h"
#include "daemon/shell/uv_handle.h"
#include "membership/address.h"
#include "membership/stream_loss.h"

namespace torc::shell {

struct OutgoingLimits {
  size_t queue_bytes_max = 64 * 1024 * 1024;
  // What is left of the queue beyond this is for messages of at most kSmallBytesMax, among them the
  // word that a large one was dropped. Only an older cluster sends so many large ones at once.
  size_t large_bytes_max = 48 * 1024 * 1024;
  uint64_t backoff_ms_min = 50;
  uint64_t backoff_ms_max = 1000;
  uint64_t connect_ms_max = 3000;
  unsigned stalled_ms_max = 10'000;  // how long the peer may take nothing
};

class OutgoingLink {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    // flush() is to be called before the loop sleeps.
    virtual void on_link_dirty(OutgoingLink& link) = 0;
    virtual void on_link_lost(OutgoingLink& link, const char* reason,
                              membership::StreamLoss loss) = 0;
    // The peer closes the stream, and says why; the link is lost next.
    virtual void on_link_refused(OutgoingLink& link, std::string_view words) = 0;
    virtual const TlsContext& tls() const = 0;  // null without a cluster key
  };

  static constexpr size_t kRefusalBytesMax = 160;

  OutgoingLink(uv_loop_t* loop, const Address& to, node::Channel channel,
               const OutgoingLimits& limits, Owner& owner);

  // False: the queue is full, or too full for so large a message, or that fits no frame. It is
  // dropped.
  bool send(const pb::Envelope& message, uint64_t cluster_id);
  // Ends the open frame, so that the next message starts one of its own.
  void finish_frame() { frames_.finish(); }
  void flush();

  const Address& to() const { return to_; }
  node::Channel channel() const { return channel_; }
  size_t queued_bytes() const {
    return waiting_bytes() + (writer_ ? writer_->bytes_under_way() : 0);
  }
  // The queued bytes as its owner last counted them.
  size_t counted_bytes = 0;
  uint64_t last_used_ms() const { return last_used_ms_; }
  bool is_connected() const { return state_ == State::kConnected; }
  // Its owner was asked to flush it, and must keep it until then.
  bool is_dirty() const { return dirty_; }
  // The cluster key of the connection; empty without one.
  std::string_view key_id() const;
  // The peer may be back: the next attempt waits no longer than the shortest backoff.
  void retry_soon();
  // Ends the connection. Whatever is queued is dropped.
  void lose(const char* reason, membership::StreamLoss loss = membership::StreamLoss::kBroken);

 private:
  enum class State {
    kIdle,        // no connection, nothing queued since the last one
    kConnecting,  // until the handshake has ended, if there is one
    kConnected,
    kRefused,  // the peer has begun to say why
    kBackoff,  // the last attempt failed; what is queued waits for the next
  };

  void connect();
  void on_connected(int status);
  void on_ready();
  void on_read(ssize_t bytes);
  void on_words(std::string_view words);
  void on_timer();
  size_t waiting_bytes() const { return full_bytes_ + queue_.size(); }
  bool write_next();  // false: the connection is broken
  void mark_dirty();
  void start_timer(uint64_t ms);

  uv_loop_t* loop_;
  Address to_;
  node::Channel channel_;
  const OutgoingLimits& limits_;
  Owner& owner_;

  State state_ = State::kIdle;
  std::deque<std::string> full_;  // whole frames that go before queue_
  size_t full_bytes_ = 0;
  std::string queue_;
  node::FrameWriter frames_{queue_};
  bool dirty_ = false;
  uint64_t last_used_ms_;
  uint64_t connected_at_ms_ = 0;
  uint64_t backoff_ms_;
  membership::StreamLoss last_loss_ = membership::StreamLoss::kBroken;
  UvHandle<uv_timer_t> timer_;
  UvHandle<uv_tcp_t> socket_;
  std::optional<SocketWriter> writer_;  // while there is a connection
  std::optional<TlsChannel> tls_;       // the same, with a cluster key
  bool has_heard_ = false;              // a byte, on this connection
  std::string refusal_;                 // what has arrived of it
};

}  // namespace torc::shell
