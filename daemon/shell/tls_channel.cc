#include "daemon/shell/tls_channel.h"

#include <openssl/err.h>

#include <algorithm>
#include <array>
#include <new>

#include "daemon/shell/spent_bytes.h"

namespace torc::shell {
namespace {

constexpr size_t kRecordBytes = 16 * 1024;    // the most that one TLS record carries
constexpr size_t kRecordOverheadBytes = 64;   // more than any cipher suite adds
constexpr size_t kKeptBytesMax = 256 * 1024;  // a large message must not hold its memory for ever

std::string words_of_last_error() {
  std::array<char, 256> words{};
  ERR_error_string_n(ERR_get_error(), words.data(), words.size());
  ERR_clear_error();
  // "error:0A000086:SSL routines::certificate verify failed": the end is for people.
  const std::string_view all(words.data());
  return std::string(all.substr(all.rfind(':') + 1));
}

}  // namespace

const BIO_METHOD* TlsChannel::wire_method() {
  static BIO_METHOD* const method = [] {
    BIO_METHOD* made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "torc wire");
    if (made == nullptr) throw std::bad_alloc();
    BIO_meth_set_read(made, [](BIO* bio, char* to, int bytes_max) {
      std::string_view& input = static_cast<Wire*>(BIO_get_data(bio))->input;
      BIO_clear_retry_flags(bio);
      if (input.empty()) {
        BIO_set_retry_read(bio);  // more is to come
        return -1;
      }
      const size_t bytes = input.copy(to, static_cast<size_t>(bytes_max));
      input.remove_prefix(bytes);
      return static_cast<int>(bytes);
    });
    BIO_meth_set_write(made, [](BIO* bio, const char* from, int bytes) {
      static_cast<Wire*>(BIO_get_data(bio))->output.append(from, static_cast<size_t>(bytes));
      return bytes;
    });
    BIO_meth_set_ctrl(made, [](BIO*, int command, long, void*) -> long {
      return command == BIO_CTRL_FLUSH ? 1 : 0;
    });
    return made;
  }();
  return method;
}

TlsChannel::TlsChannel(const TlsContext& context, Side side)
    : wire_(std::make_unique<Wire>()), ssl_(SSL_new(context.get())) {
  BIO* bio = BIO_new(wire_method());
  if (!ssl_ || bio == nullptr) throw std::bad_alloc();
  BIO_set_data(bio, wire_.get());
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_.get(), bio, bio);
  // OpenSSL would refuse each attempt with an alert, and go on.
  SSL_set_info_callback(ssl_.get(), [](const SSL* ssl, int where, int alert) {
    if (where != SSL_CB_WRITE_ALERT || (alert & 0xff) != SSL_AD_NO_RENEGOTIATION) return;
    Wire& wire = *static_cast<Wire*>(BIO_get_data(SSL_get_rbio(ssl)));
    wire.has_renegotiated = true;
    wire.input = {};
  });
  SSL_set_msg_callback_arg(ssl_.get(), wire_.get());
  SSL_set_msg_callback(ssl_.get(), [](int is_sent, int, int type, const void* message, size_t bytes,
                                      SSL*, void* arg) {
    const bool is_update = is_sent == 0 && type == SSL3_RT_HANDSHAKE && bytes > 0 &&
                           *static_cast<const uint8_t*>(message) == SSL3_MT_KEY_UPDATE;
    Wire& wire = *static_cast<Wire*>(arg);
    if (is_update && ++wire.key_updates > kKeyUpdatesMax) wire.input = {};
  });
  if (side == Side::kServer) {
    SSL_set_accept_state(ssl_.get());
  } else {
    SSL_set_connect_state(ssl_.get());
    SSL_do_handshake(ssl_.get());
  }
}

bool TlsChannel::receive(std::string_view bytes, std::string& plain) {
  ERR_clear_error();
  wire_->input = bytes;
  wire_->key_updates = 0;
  const size_t room = std::clamp<size_t>(bytes.size(), 1, kRecordBytes);
  const size_t plain_before = plain.size();
  int got = 0;
  do {
    const size_t before = plain.size();
    plain.resize_and_overwrite(before + room, [&](char* text, size_t) {
      got = SSL_read(ssl_.get(), text + before, static_cast<int>(room));
      return before + static_cast<size_t>(std::max(got, 0));
    });
  } while (got > 0 && (!wire_->input.empty() || SSL_pending(ssl_.get()) > 0));
  const int reason = SSL_get_error(ssl_.get(), got);
  wire_->input = {};
  const bool is_sound = got > 0 || reason == SSL_ERROR_WANT_READ || reason == SSL_ERROR_ZERO_RETURN;
  idle_bytes_ = plain.size() > plain_before ? 0 : idle_bytes_ + bytes.size();
  if (wire_->has_renegotiated) {
    error_ = "it asks for a new handshake";
  } else if (wire_->key_updates > kKeyUpdatesMax) {
    error_ = "it changes its key too often";
  } else if (!is_sound) {
    error_ = words_of_last_error();
    if (const long verdict = SSL_get_verify_result(ssl_.get()); verdict != X509_V_OK)
      error_ += std::string(": ") + X509_verify_cert_error_string(verdict);
  } else if (idle_bytes_ > kIdleBytesMax) {
    error_ = "it sends too much that is no data";
  } else {
    if (is_ready()) write_waiting();
    return true;
  }
  return false;
}

void TlsChannel::send(std::string& plain) {
  if (waiting_.empty()) {
    waiting_.swap(plain);
  } else {
    waiting_ += plain;
    plain.clear();
  }
  if (is_ready()) write_waiting();
}

void TlsChannel::end() {
  SSL_shutdown(ssl_.get());
}

void TlsChannel::write_waiting() {
  if (waiting_.empty()) return;
  const size_t records = waiting_.size() / kRecordBytes + 1;
  wire_->output.reserve(wire_->output.size() + waiting_.size() + records * kRecordOverheadBytes);
  records_ += records;
  if (records_ > kRecordsPerKeyMax && SSL_version(ssl_.get()) == TLS1_3_VERSION) {
    SSL_key_update(ssl_.get(), SSL_KEY_UPDATE_NOT_REQUESTED);
    records_ = records;
  }
  constexpr size_t kPartBytes = 256 * kRecordBytes;
  for (size_t done = 0; done < waiting_.size();) {
    const size_t part = std::min(kPartBytes, waiting_.size() - done);
    size_t written = 0;
    SSL_write_ex(ssl_.get(), waiting_.data() + done, part, &written);  // the wire takes all
    done += part;
    free_front(waiting_, done);
  }
  waiting_.clear();
  if (waiting_.capacity() > kKeptBytesMax) std::string().swap(waiting_);
}

}  // namespace torc::shell
