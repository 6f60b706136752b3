#include "daemon/shell/peers/incoming_link.h"

#include <string>
#include <string_view>

#include "daemon/shell/peers/peer_tls.h"
#include "daemon/shell/socket_address.h"
#include "daemon/shell/socket_options.h"

namespace torc::shell {
namespace {

// Nothing is sent here, so this only limits how long a vanished peer goes unnoticed.
constexpr unsigned kStalledMsMax = 60'000;
// The first byte of TLS. A frame and the commands of clients begin with others.
constexpr char kTlsBegins = 0x16;
// Memory of OpenSSL for one handshake, and the bytes that one of ours takes at most: two hellos,
// with key shares of up to 1.7 KiB each.
constexpr size_t kHandshakeMemoryBytes = 64 * 1024;
constexpr size_t kHandshakeBytesMax = 8192;

// What was decrypted last. All links share it, since it is read at once.
std::string plain;

}  // namespace

IncomingLink::IncomingLink(uint64_t id, uv_loop_t* loop, uv_os_sock_t socket, ReadBuffer& buffer,
                           Owner& owner)
    : id_(id),
      accepted_at_ms_(uv_now(loop)),
      buffer_(buffer),
      owner_(owner),
      socket_(adopt_socket(loop, socket, this)) {
  if (!socket_) return;
  remote_ = remote_address(socket_.get());
  set_stream_options(socket_.get(), kStalledMsMax);
  open_ = uv_read_start(
              as_stream(socket_.get()),
              [](uv_handle_t* handle, size_t, uv_buf_t* out) {
                *out = static_cast<IncomingLink*>(handle->data)->buffer_.slice();
              },
              [](uv_stream_t* stream, ssize_t bytes, const uv_buf_t* read) {
                static_cast<IncomingLink*>(stream->data)->on_read(bytes, read->base);
              }) == 0;
}

void IncomingLink::say(std::string_view words) {
  if (!tls_) return write(words);
  std::string copy(words);
  tls_->send(copy);
  write(tls_->output());
}

void IncomingLink::write(std::string_view bytes) {
  std::string copy(bytes);
  const uv_buf_t buffer = uv_buf_init(copy.data(), static_cast<unsigned>(copy.size()));
  static_cast<void>(uv_try_write(as_stream(socket_.get()), &buffer, 1));
}

size_t IncomingLink::held_bytes() const {
  const bool greets = tls_ && !tls_->is_ready();
  return frames_.held_bytes() + (greets ? kHandshakeMemoryBytes : 0);
}

std::string_view IncomingLink::key_id() const {
  return tls_ && tls_->is_ready() ? key_id_of(*tls_) : std::string_view();
}

bool IncomingLink::decrypt(std::string_view& bytes) {
  if (!tls_) {
    if (bytes.front() != kTlsBegins) {
      if (std::string_view("TORC").starts_with(bytes.substr(0, 4))) {  // a read may be shorter
        owner_.on_link_mismatch(id_, KeyMismatch::kNoneThere);
      } else {
        owner_.on_link_end(id_, node::FrameError::kNotTorc);
      }
      return false;
    }
    tls_.emplace(owner_.tls(), TlsChannel::Side::kServer);
  }
  plain.clear();
  const bool was_ready = tls_->is_ready();
  bool is_sound = tls_->receive(bytes, plain);
  if (!tls_->output().empty()) {
    write(tls_->output());
    tls_->output().clear();
  }
  if (!was_ready && is_sound && !tls_->is_ready()) {
    handshake_bytes_ += bytes.size();
    is_sound = handshake_bytes_ <= kHandshakeBytesMax;
  }
  bytes = plain;
  if (is_sound) return true;
  if (was_ready) {
    owner_.on_link_end(id_, node::FrameError::kMalformed);
  } else {
    owner_.on_link_mismatch(id_, KeyMismatch::kOther);
  }
  return false;
}

void IncomingLink::on_read(ssize_t bytes, const char* data) {
  if (bytes == 0) return;
  if (bytes < 0) {
    owner_.on_link_end(id_, node::FrameError::kNone);
    return;
  }
  std::string_view text(data, static_cast<size_t>(bytes));
  if (owner_.tls() && !decrypt(text)) return;
  const uint64_t received_before = owner_.messages_received();
  const node::FrameError error = frames_.feed(text, owner_.cluster_id(), owner_.message_sink());
  has_spoken_ |= owner_.messages_received() != received_before;
  if (error == node::FrameError::kNotTorc && !tls_ && !has_spoken_ && text.front() == kTlsBegins) {
    return owner_.on_link_mismatch(id_, KeyMismatch::kNoneHere);
  }
  if (error != node::FrameError::kNone) return owner_.on_link_end(id_, error);
  owner_.on_link_read(id_);
}

}  // namespace torc::shell
