#include "daemon/shell/peers/outgoing_link.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <utility>

#include "daemon/node/base/interface/node_config.h"
#include "daemon/shell/peers/peer_tls.h"
#include "daemon/shell/socket_address.h"
#include "daemon/shell/socket_options.h"

namespace torc::shell {
namespace {

using membership::StreamLoss;

// A peer writes on this stream only for the handshake and to refuse it.
char heard[1024];
// The first byte of a TLS record (RFC 8446, section 5.1). Words begin with others.
constexpr char kTlsTypeMin = 20;
constexpr char kTlsTypeMax = 23;
// A buffer of this size takes no more messages: to grow, it would copy the large values in it.
constexpr size_t kFullBufferBytes = 1 << 20;

}  // namespace

OutgoingLink::OutgoingLink(uv_loop_t* loop, const Address& to, node::Channel channel,
                           const OutgoingLimits& limits, Owner& owner)
    : loop_(loop),
      to_(to),
      channel_(channel),
      limits_(limits),
      owner_(owner),
      last_used_ms_(uv_now(loop)),
      backoff_ms_(limits.backoff_ms_min),
      timer_(make_handle(uv_timer_init, loop, this)) {}

bool OutgoingLink::send(const pb::Envelope& message, uint64_t cluster_id) {
  const size_t queued = queued_bytes();
  if (queued >= limits_.queue_bytes_max) return false;
  if (queued >= limits_.large_bytes_max && message.ByteSizeLong() > node::kSmallBytesMax)
    return false;
  if (queue_.size() >= kFullBufferBytes) {
    frames_.finish();
    full_bytes_ += queue_.size();
    full_.push_back(std::exchange(queue_, {}));
  }
  if (!frames_.append(message, cluster_id)) {
    spdlog::error("a message of {} bytes to {} was not sent", message.ByteSizeLong(),
                  to_.to_string());
    return false;
  }
  mark_dirty();
  return true;
}

void OutgoingLink::mark_dirty() {
  if (dirty_) return;
  dirty_ = true;
  last_used_ms_ = uv_now(loop_);
  owner_.on_link_dirty(*this);
}

void OutgoingLink::flush() {
  dirty_ = false;
  if (waiting_bytes() == 0 && !tls_) return;
  if (state_ == State::kIdle) connect();
  if (!writer_ || writer_->busy() || state_ == State::kRefused) return;
  do {
    if (!write_next()) return lose("broken");
  } while (state_ == State::kConnected && waiting_bytes() > 0 && !writer_->busy());
}

bool OutgoingLink::write_next() {
  if (state_ != State::kConnected) return writer_->write(tls_->output());  // the handshake
  frames_.finish();
  std::string oldest;
  if (!full_.empty()) {
    oldest = std::move(full_.front());
    full_.pop_front();
    full_bytes_ -= oldest.size();
  }
  std::string& frames = oldest.empty() ? queue_ : oldest;
  if (tls_ && !frames.empty()) tls_->send(frames);
  return writer_->write(tls_ ? tls_->output() : frames);
}

void OutgoingLink::connect() {
  socket_ = make_handle(uv_tcp_init, loop_, this);
  const sockaddr_storage address = to_sockaddr(to_);
  auto request = std::make_unique<uv_connect_t>();
  const int error =
      uv_tcp_connect(request.get(), socket_.get(), reinterpret_cast<const sockaddr*>(&address),
                     [](uv_connect_t* done, int status) {
                       const std::unique_ptr<uv_connect_t> ended(done);
                       if (auto* link = static_cast<OutgoingLink*>(done->handle->data)) {
                         link->on_connected(status);
                       }
                     });
  if (error != 0) {
    lose(uv_strerror(error));
    return;
  }
  static_cast<void>(request.release());
  state_ = State::kConnecting;
  start_timer(limits_.connect_ms_max);
}

void OutgoingLink::on_connected(int status) {
  if (status != 0) {
    lose(uv_strerror(status),
         status == UV_ECONNREFUSED ? StreamLoss::kRefused : StreamLoss::kBroken);
    return;
  }
  set_stream_options(socket_.get(), limits_.stalled_ms_max);
  const int error = uv_read_start(
      as_stream(socket_.get()),
      [](uv_handle_t*, size_t, uv_buf_t* buffer) { *buffer = uv_buf_init(heard, sizeof heard); },
      [](uv_stream_t* stream, ssize_t bytes, const uv_buf_t*) {
        static_cast<OutgoingLink*>(stream->data)->on_read(bytes);
      });
  if (error != 0) {
    lose(uv_strerror(error));
    return;
  }
  writer_.emplace(as_stream(socket_.get()), SocketWriter::kSliceOfFew, [this](int result) {
    if (result != 0) {
      lose(uv_strerror(result));
    } else {
      mark_dirty();
    }
  });
  if (!owner_.tls()) return on_ready();
  tls_.emplace(owner_.tls(), TlsChannel::Side::kClient);
  mark_dirty();
}

void OutgoingLink::on_ready() {
  uv_timer_stop(timer_.get());
  state_ = State::kConnected;
  connected_at_ms_ = uv_now(loop_);
  // A new process listens. If it ends as well, gossip waits for the next attempt to tell.
  if (last_loss_ == StreamLoss::kRefused) backoff_ms_ = limits_.backoff_ms_min;
  mark_dirty();
}

void OutgoingLink::on_read(ssize_t bytes) {
  if (bytes == 0) return;
  if (bytes < 0) return lose(uv_strerror(static_cast<int>(bytes)));
  const std::string_view text(heard, static_cast<size_t>(bytes));
  // Only the first byte of the stream tells TLS from words: a later read may begin anywhere.
  const bool is_first = !std::exchange(has_heard_, true);
  if (is_first && (text.front() < kTlsTypeMin || text.front() > kTlsTypeMax)) tls_.reset();
  if (!tls_) return on_words(text);
  std::string words;
  if (!tls_->receive(text, words)) {
    refusal_ = state_ == State::kConnected ? tls_->error() : "it has another cluster key";
    return lose("refused");
  }
  if (!words.empty()) return on_words(words);
  if (state_ == State::kConnecting && tls_->is_ready()) on_ready();
  if (!tls_->output().empty()) mark_dirty();  // the peer may have asked for another key share
}

// A refusal is one line. Nothing more is sent while the rest of it comes.
void OutgoingLink::on_words(std::string_view words) {
  if (state_ != State::kRefused) start_timer(limits_.connect_ms_max);
  state_ = State::kRefused;
  refusal_ += words;
  if (words.contains('\n') || refusal_.size() >= kRefusalBytesMax) lose("refused");
}

std::string_view OutgoingLink::key_id() const {
  return tls_ ? key_id_of(*tls_) : std::string_view();
}

void OutgoingLink::start_timer(uint64_t ms) {
  uv_timer_start(
      timer_.get(), [](uv_timer_t* timer) { static_cast<OutgoingLink*>(timer->data)->on_timer(); },
      ms, 0);
}

void OutgoingLink::on_timer() {
  if (state_ == State::kRefused) return lose("refused");
  if (state_ == State::kConnecting) {
    lose("no answer to the connection attempt");
    return;
  }
  state_ = State::kIdle;
  if (waiting_bytes() > 0) mark_dirty();
}

void OutgoingLink::retry_soon() {
  if (state_ != State::kBackoff) return;
  start_timer(std::min(uv_timer_get_due_in(timer_.get()), limits_.backoff_ms_min));
}

void OutgoingLink::lose(const char* reason, StreamLoss loss) {
  if (!refusal_.empty()) owner_.on_link_refused(*this, std::exchange(refusal_, {}));
  // A connection that lasted proves that the peer was there; one that breaks at once does not.
  if (state_ == State::kConnected && uv_now(loop_) - connected_at_ms_ >= limits_.backoff_ms_max) {
    backoff_ms_ = limits_.backoff_ms_min;
  }
  writer_.reset();
  tls_.reset();
  has_heard_ = false;
  socket_.reset();
  frames_.finish();
  std::string().swap(queue_);
  full_.clear();
  full_bytes_ = 0;
  state_ = State::kBackoff;
  start_timer(backoff_ms_);
  backoff_ms_ = std::min(backoff_ms_ * 2, limits_.backoff_ms_max);
  last_loss_ = loss;
  owner_.on_link_lost(*this, reason, loss);
}

}  // namespace torc::shell
