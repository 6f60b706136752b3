// TlsChannel: the TLS of one connection, between its socket and whoever uses it. It does no I/O:
// what the socket has read goes in and comes out decrypted, and the other way round. Owned by a
// connection, on the loop's thread.
#pragma once

#include <openssl/ssl.h>

#include <memory>
#include <string>
#include <string_view>

namespace torc::shell {

// Certificates or keys for many channels. To reload them a new one is made; channels keep theirs.
using TlsContext = std::shared_ptr<SSL_CTX>;

class TlsChannel {
 public:
  enum class Side { kClient, kServer };
  // Then a new key is made. AES-GCM is safe for hundreds of times as many (RFC 8446, section 5.5).
  static constexpr size_t kRecordsPerKeyMax = 1 << 16;
  // The other side may send so many bytes in a row that carry no data, the handshake included.
  static constexpr size_t kIdleBytesMax = 128 * 1024;
  // New keys of the other side in one receive(). Each takes as long as many commands.
  static constexpr int kKeyUpdatesMax = 4;

  TlsChannel(const TlsContext& context, Side side);

  // Takes bytes of the socket, and appends to `plain` what they say. False: the connection must
  // end, after output() was sent, which may tell the other side why; error() has words.
  bool receive(std::string_view bytes, std::string& plain);
  // Takes all of `plain`. What is given before the handshake has ended waits for it.
  void send(std::string& plain);
  // Tells the other side that nothing more follows.
  void end();
  // What the socket is to write next; the caller takes it away.
  std::string& output() { return wire_->output; }

  bool is_ready() const { return SSL_is_init_finished(ssl_.get()) != 0; }
  // The other side has said that it sends nothing more.
  bool is_ended() const { return (SSL_get_shutdown(ssl_.get()) & SSL_RECEIVED_SHUTDOWN) != 0; }
  const std::string& error() const { return error_; }
  size_t held_bytes() const { return waiting_.capacity() + wire_->output.capacity(); }
  // Gives back the memory of empty buffers.
  void trim() {
    if (waiting_.empty()) waiting_.shrink_to_fit();
    if (wire_->output.empty()) wire_->output.shrink_to_fit();
  }
  SSL* ssl() const { return ssl_.get(); }

 private:
  struct Free {
    void operator()(SSL* ssl) const { SSL_free(ssl); }
  };

  // What OpenSSL reads from and writes to in place of a socket, so that bytes are copied once.
  struct Wire {
    std::string_view input;
    std::string output;
    bool has_renegotiated = false;  // the other side has tried to; no more is read then
    int key_updates = 0;            // in `input`
  };
  static const BIO_METHOD* wire_method();
  void write_waiting();

  std::unique_ptr<Wire> wire_;
  std::unique_ptr<SSL, Free> ssl_;
  std::string waiting_;  // for the end of the handshake
  size_t records_ = 0;   // sent with the present key, at most
  size_t idle_bytes_ = 0;
  std::string error_;
};

}  // namespace torc::shell
