// IncomingLink: a connection from another daemon; it is only read, but a client that
// connects here by mistake gets one line. Whole messages go to the transport in order, and the
// first invalid byte ends the connection. With a cluster key the stream is encrypted, and only a
// daemon with the same key is read. Owned by PeerTransport, on the loop's thread.
#pragma once

#include <uv.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "daemon/node/base/messages/frame.h"
#include "daemon/shell/read_buffer.h"
#include "daemon/shell/tls_channel.h"
#include "daemon/shell/uv_handle.h"
#include "membership/address.h"

namespace torc::shell {

// Why two daemons cannot talk, although each may be sound.
enum class KeyMismatch {
  kOther,      // the other side has another cluster key
  kNoneThere,  // it has none
  kNoneHere,   // it has one, and this daemon has none
};

class IncomingLink {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual uint64_t cluster_id() const = 0;
    virtual const node::FrameReader::Sink& message_sink() const = 0;
    virtual uint64_t messages_received() const = 0;  // by the sink so far
    virtual const TlsContext& tls() const = 0;       // null without a cluster key
    // kNone: the other side closed. The link is destroyed within the call.
    virtual void on_link_end(uint64_t id, node::FrameError error) = 0;
    // The same, before anything was read.
    virtual void on_link_mismatch(uint64_t id, KeyMismatch mismatch) = 0;
    // It has read something, and held_bytes() may have changed. The link may be destroyed within
    // the call.
    virtual void on_link_read(uint64_t id) = 0;
  };

  // Takes over a connected socket; is_open() says whether that succeeded.
  IncomingLink(uint64_t id, uv_loop_t* loop, uv_os_sock_t socket, ReadBuffer& buffer, Owner& owner);

  bool is_open() const { return open_; }
  bool has_spoken() const { return has_spoken_; }  // sent a whole message
  // Its first message of TLS was made with the cluster key, or recorded from such a daemon.
  bool has_greeted() const { return tls_ && SSL_session_reused(tls_->ssl()) != 0; }
  uint64_t accepted_at_ms() const { return accepted_at_ms_; }
  // Last words to somebody who is no daemon; as much as the socket takes at once.
  void say(std::string_view words);
  const Address& remote() const { return remote_; }
  // Memory of an incomplete frame, and of a handshake.
  size_t held_bytes() const;
  // The cluster key that the other side has shown; empty without one.
  std::string_view key_id() const;

  // What its owner last counted: the held bytes, and whether it had not spoken then.
  struct Counted {
    size_t bytes = 0;
    bool stranger = true;
  };
  Counted counted;

 private:
  void on_read(ssize_t bytes, const char* data);
  // Replaces `bytes` by what they say. False: the link has ended.
  bool decrypt(std::string_view& bytes);
  void write(std::string_view bytes);

  const uint64_t id_;
  const uint64_t accepted_at_ms_;
  ReadBuffer& buffer_;
  Owner& owner_;
  Address remote_;  // the socket forgets it at a reset
  bool open_ = false;
  bool has_spoken_ = false;
  std::optional<TlsChannel> tls_;  // from the first byte on
  size_t handshake_bytes_ = 0;     // that have come in so far
  node::FrameReader frames_;
  UvHandle<uv_tcp_t> socket_;
};

}  // namespace torc::shell
