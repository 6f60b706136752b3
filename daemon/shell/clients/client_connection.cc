#include "daemon/shell/clients/client_connection.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <cassert>
#include <format>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>

#include "daemon/resp/connection.h"
#include "daemon/shell/socket_address.h"
#include "daemon/shell/socket_options.h"

namespace torc::shell {
namespace {

// A session may have to keep the bytes of one read, so a read is small compared with its other
// limits.
constexpr size_t kReadBytesMax = 64 * 1024;
// When the turn has no time left: enough to get in line, and little for thousands of clients.
constexpr size_t kLateReadBytesMax = 4 * 1024;
// To send more to a client that has asked for still more takes as long as many commands.
constexpr size_t kQuickAnswerBytesMax = 16 * 1024;
// Bytes are kept from a client that does not read its answers yet, or whose command blocks. Until
// it has been so for this long, it may be reading, or its command be served: then only so many.
constexpr uint64_t kUnreadMs = 200;
constexpr size_t kInputBytesFirst = 2 * 1024 * 1024;
// With more unread, the socket may have no room for the end of the connection to arrive.
constexpr size_t kUnreadBytesMax = 16 * 1024;
// The most bytes accepted from a client after its last command, so that it gets to read why that
// was the last.
constexpr size_t kThrownAwayBytesMax = 1024 * 1024 * 1024;
constexpr size_t kStrangerThrownAwayBytesMax = 16 * 1024 * 1024;
// A client that has sent nothing for so long is not in the middle of a pipeline.
constexpr uint64_t kQuietMs = 200;
// An unfinished command or transaction of this size can stall.
constexpr size_t kUnfinishedBytesMin = 2 * 1024;

constexpr char kTlsHandshake = 0x16;  // the first byte of every TLS connection
constexpr std::string_view kPlainWords =
    "-ERR this daemon speaks TLS only (redis-cli --tls, torc --tls)\r\n";

resp::SessionInfo session_info(uint32_t id, const Address& remote, const Address& local,
                               const ServerFacts& server, bool needs_user,
                               ClientConnection::Owner& owner) {
  const auto further = server.ports.find(local.port);
  const resp::Port port = further != server.ports.end() ? further->second : resp::Port::kClient;
  std::shared_ptr<const node::SlotMasters> cluster;
  if (port == resp::Port::kOneNodeCluster) cluster = server.one_node_cluster;
  if (port == resp::Port::kCluster) cluster = owner.slot_masters();
  return {id,
          remote.to_string(),
          local.to_string(),
          server.version,
          needs_user,
          port,
          std::move(cluster),
          owner.logs(),
          std::bind_front(&ClientConnection::Owner::has_client, &owner),
          server.client_id_base,
          server.syncs_each_write,
          server.monitor_feed,
          server.denial};
}

}  // namespace

ClientConnection::ClientConnection(UvHandle<uv_tcp_t> socket, uint32_t id,
                                   const ServerFacts& server, bool needs_user,
                                   std::unique_ptr<TlsChannel> tls, ReadBuffer& buffer,
                                   Owner& owner, resp::Budget& budget, resp::CommandCounts& counts)
    : id_(id),
      needs_user_(needs_user),
      buffer_(buffer),
      owner_(owner),
      budget_(budget),
      tls_(std::move(tls)),
      socket_(std::move(socket)),
      remote_(remote_address(socket_.get())),
      writer_(
          as_stream(socket_.get()), SocketWriter::kSliceOfMany,
          [this](int error) {
            if (error != 0) break_off(error);
            mark_dirty();
          },
          [this] {
            session_.on_output_freed(writer_.held_bytes());
            mark_dirty();
          }),
      session_(session_info(id, remote_, local_address(socket_.get()), server, needs_user, owner),
               {}, *this, budget, &counts) {
  socket_->data = this;
  accepted_ms_ = uv_now(socket_->loop);
}

bool ClientConnection::start_reading() {
  reading_ = uv_read_start(
                 as_stream(socket_.get()),
                 [](uv_handle_t* handle, size_t, uv_buf_t* out) {
                   *out = static_cast<ClientConnection*>(handle->data)->begin_read();
                 },
                 [](uv_stream_t* stream, ssize_t bytes, const uv_buf_t* read) {
                   static_cast<ClientConnection*>(stream->data)->on_read(bytes, read->base);
                 }) == 0;
  return reading_;
}

void ClientConnection::stop_reading() {
  if (reading_) uv_read_stop(as_stream(socket_.get()));
  reading_ = false;
}

void ClientConnection::mark_dirty() {
  if (dirty_) return;
  dirty_ = true;
  owner_.on_client_dirty(id_);
}

void ClientConnection::break_off(int error) {
  if (std::exchange(state_, State::kBroken) != State::kBroken && error == UV_ETIMEDOUT)
    owner_.on_client_refused(remote(), "it reads too little of its replies, or cannot be reached");
}

void ClientConnection::submit(node::RequestId id, node::Request&& request) {
  ++running_;
  // A subscriber has not asked for what it leaves unread, so it may pause while memory allows.
  if (node::is_one_of<node::SubscribeRequest, node::TrackRequest>(request) &&
      !std::exchange(has_subscribed_, true))
    allow_stalling(socket_.get());
  if (auto* const blocking = std::get_if<node::BlockingRequest>(&request)) {
    blocking->is_cancelled = state_ != State::kOpen || has_hung_up();
    is_blocked_ = !blocking->is_cancelled;
    blocked_since_ms_ = uv_now(socket_->loop);
    if (blocking->is_cancelled) session_.stop();
  }
  owner_.on_client_command(id, std::move(request));
}

// The commands behind it were to run only after its wait.
void ClientConnection::cancel_blocked() {
  if (!std::exchange(is_blocked_, false)) return;
  session_.stop();
  owner_.on_client_command(node::first_request_of(id_),
                           node::UnblockRequest{node::UnblockRequest::Verb::kClose, id_});
}

uint64_t ClientConnection::backlog_stuck_since_ms() const {
  if (backlog_bytes() == 0) return 0;
  return is_blocked_ ? blocked_since_ms_ : writer_.behind_since_ms();
}

bool ClientConnection::is_backlog_full() const {
  return backlog_bytes() >= budget_.backlog_bytes_max() || !budget_.has_room_for_backlogs();
}

void ClientConnection::refuse_backlog() {
  const bool is_own_limit = backlog_bytes() >= budget_.backlog_bytes_max();
  const std::string why =
      std::format("{} MiB of commands wait behind {}, and {}", session_.input_bytes() >> 20,
                  is_blocked_ ? "one that blocks" : "replies that the client does not read",
                  is_own_limit ? "that is the limit" : "the memory for all clients is used up");
  owner_.on_client_refused(remote(), why);
  has_refused_backlog_ = true;
  session_.stop("TOOBIG " + why +
                ": this command and those behind it have not run. Send shorter pipelines");
  cancel_blocked();
  mark_dirty();
}

bool ClientConnection::has_unread_bytes() {
  return !reading_ && unread_bytes(socket_.get()) > 0;
}

resp::SocketFacts ClientConnection::socket_facts() const {
  const uint64_t now_ms = uv_now(socket_->loop);
  resp::SocketFacts facts{.age_seconds = (now_ms - accepted_ms_) / 1000,
                          .idle_seconds = (now_ms - std::max(accepted_ms_, last_read_ms_)) / 1000,
                          .is_blocked = is_blocked_};
  uv_fileno(reinterpret_cast<const uv_handle_t*>(socket_.get()), &facts.descriptor);
  return facts;
}

void ClientConnection::on_audited(std::string_view words) {
  spdlog::info("user {} at {} asks for: {}", settings().user_name(), remote(), words);
}

void ClientConnection::on_reply(node::RequestId id, node::Reply&& reply,
                                const node::TimeSpent& spent) {
  if (!std::holds_alternative<node::MessageReply>(reply)) {
    assert(running_ > 0);
    --running_;
    is_blocked_ = false;
  }
  session_.on_reply(id, std::move(reply), spent);
  mark_dirty();
}

std::optional<resp::LoginResult> ClientConnection::log_in(const std::string& user,
                                                          const std::string& password) {
  auto result = owner_.on_client_login(id_, user, password);
  is_logging_in_ = !result;
  return result;
}

void ClientConnection::on_login(resp::LoginResult result) {
  is_logging_in_ = false;
  session_.on_login(std::move(result));
  mark_dirty();
}

// Input is thrown away from now on, and not left in the socket: a client that writes before it
// reads would never take its answers.
void ClientConnection::stop(ClientStop step) {
  stop_ = step;
  step == ClientStop::kGiveUp ? session_.give_up() : session_.stop();
  if (state_ == State::kOpen && !reading_) {
    last_read_ms_ = uv_now(socket_->loop);
    if (!start_reading()) state_ = State::kBroken;
  }
  mark_dirty();
}

uv_buf_t ClientConnection::begin_read() {
  if (stop_ != ClientStop::kNone) return buffer_.slice(kReadBytesMax);
  if (is_in_handshake() && !owner_.handshakes().admit()) return {};
  has_time_ = owner_.has_time();
  // The rest of a large value has its permit, and takes no time to parse.
  const size_t missing = session_.missing_bytes();
  if (has_time_)
    return buffer_.slice(budget_.is_tight() ? std::clamp(missing, kLateReadBytesMax, kReadBytesMax)
                                            : kReadBytesMax);
  has_time_ = missing > kLateReadBytesMax && owner_.may_read_more();
  return buffer_.slice(has_time_ ? std::min(missing, kReadBytesMax) : kLateReadBytesMax);
}

void ClientConnection::on_read(ssize_t bytes, const char* data) {
  if (bytes == 0 || bytes == UV_ENOBUFS) return;
  mark_dirty();
  if (bytes < 0) {
    stop_reading();
    cancel_blocked();
    if (bytes != UV_EOF || state_ != State::kOpen) return break_off(static_cast<int>(bytes));
    state_ = State::kHalfClosed;
    return;
  }
  last_read_ms_ = uv_now(socket_->loop);
  if (stop_ != ClientStop::kNone) return;
  if (writer_.busy()) {
    const uint64_t made_up_ms = static_cast<size_t>(bytes) / SocketWriter::kBytesPerMsMin;
    made_up_until_ms_ = std::min(stalled_since_ms() + made_up_ms, last_read_ms_);
  }
  if (state_ == State::kDraining || session_.has_stopped()) {
    thrown_away_ += static_cast<size_t>(bytes);
    if (thrown_away_ > (is_stranger() ? kStrangerThrownAwayBytesMax : kThrownAwayBytesMax))
      state_ = State::kBroken;
    return;
  }
  // It cannot finish the handshake any more, whose first step takes milliseconds.
  if (tls_ && !tls_begun_ && *data == kTlsHandshake && shell::has_hung_up(socket_.get()))
    return on_read(UV_EOF, nullptr);
  std::string_view received(data, static_cast<size_t>(bytes));
  if (tls_) received = decrypt(received);
  // If more waits in the socket, it is not the client that is slow.
  const auto count = static_cast<size_t>(bytes);
  if (count == kReadBytesMax || (!has_time_ && count == kLateReadBytesMax))
    unfinished_since_ms_ = 0;
  received_ += received.size();
  has_time_ ? session_.on_bytes(received) : session_.keep(received);
  owner_.on_client_read(static_cast<size_t>(bytes));
  const bool may_go_on = owner_.may_read_more() && has_time_;
  has_one_command_ = !may_go_on && !paused_ && session_.input_bytes() >= kLateReadBytesMax &&
                     session_.has_one_command();
  if (tls_ && tls_->is_ended()) on_read(UV_EOF, nullptr);
  const bool keeps_up = session_.wants_bytes() && !session_.is_behind() && !session_.closing();
  if (keeps_up && may_go_on && !tls_failed_) return;
  paused_ = true;
  if (!may_go_on || !reads_while_paused()) stop_reading();
}

bool ClientConnection::may_read_ahead(uint64_t since_ms) const {
  const bool is_long = uv_now(socket_->loop) - since_ms >= kUnreadMs;
  if (is_stranger() || tls_failed_) return false;
  if (session_.has_stopped()) return is_long;  // nothing is kept
  return !budget_.is_tight() && !is_backlog_full() &&
         (is_long || session_.input_bytes() < kInputBytesFirst);
}

bool ClientConnection::reads_while_paused() const {
  if (writer_.busy() && may_read_ahead(writer_.behind_since_ms())) return true;
  return is_blocked_ && !tls_failed_ &&
         (session_.input_bytes() < kLateReadBytesMax || may_read_ahead(blocked_since_ms_));
}

bool ClientConnection::may_hide_hang_up() {
  return !reading_ && uv_now(socket_->loop) - blocked_since_ms_ >= kUnreadMs &&
         !reads_while_paused() && unread_bytes(socket_.get()) > kUnreadBytesMax;
}

uint64_t ClientConnection::stalled_since_ms() const {
  if (writer_.busy()) return std::max(writer_.behind_since_ms(), made_up_until_ms_);
  if (is_blocked_ && session_.input_bytes() > kReadBytesMax) return blocked_since_ms_;
  return paused_ ? 0 : unfinished_since_ms_;
}

bool ClientConnection::on_time() {
  trim();
  // A read shows a reset only after all input, and a write only after a command has run.
  if (const int error = paused_ && !(is_blocked_ && reading_) ? take_error(socket_.get()) : 0;
      error != 0) {
    break_off(error);
    return false;
  }
  // It is not the client that has stopped sending.
  if (backlog_bytes() > 0 && is_backlog_full()) made_up_until_ms_ = uv_now(socket_->loop);
  if (is_blocked_ && has_hung_up()) cancel_blocked();
  if (is_blocked_ && may_hide_hang_up()) refuse_backlog();
  if (unanswered_since_ms_ == 0 && session_.is_busy() && has_hung_up())  // it may not be read
    unanswered_since_ms_ = uv_now(socket_->loop);
  // The clients may have more memory by now.
  if (paused_ && !reading_ && (reads_while_paused() || session_.wants_bytes())) mark_dirty();
  return true;
}

std::string_view ClientConnection::decrypt(std::string_view bytes) {
  std::string& plain = buffer_.decrypted;
  plain.clear();
  const bool is_plain = !tls_begun_ && bytes.front() != kTlsHandshake;
  tls_begun_ = true;
  const uint64_t began_ns = is_in_handshake() ? uv_hrtime() : 0;
  const bool is_sound = !is_plain && tls_->receive(bytes, plain);
  if (began_ns != 0) owner_.handshakes().spend(uv_hrtime() - began_ns);
  if (is_sound) return plain;
  tls_failed_ = true;
  if (is_plain) tls_->output() = kPlainWords;
  owner_.on_client_refused(remote(), is_plain ? "it does not speak TLS" : "TLS: " + tls_->error());
  return {};
}

bool ClientConnection::write_output() {
  if (!session_.output().empty()) unanswered_since_ms_ = 0;
  // As much as the socket takes: with a slice in each turn, a publisher would outrun its readers.
  while (!writer_.busy() && !tls_failed_ && session_.has_messages()) {
    std::string slice = session_.take_message_slice();
    if (!send(slice)) return false;
    if (session_.output().empty()) session_.on_output_taken(writer_.busy());
    if (session_.has_messages() && !owner_.has_time()) {
      mark_dirty();
      return true;
    }
  }
  if (writer_.busy()) return true;
  if (!send(session_.output())) return false;
  session_.on_output_taken(writer_.busy());
  return true;
}

bool ClientConnection::send(std::string& bytes) {
  if (tls_ && !tls_failed_ && !bytes.empty()) tls_->send(bytes);
  std::string& sent = tls_ ? tls_->output() : bytes;
  owner_.on_client_written(sent.size());
  return writer_.write(sent);
}

bool ClientConnection::flush(size_t commands_max) {
  dirty_ = false;
  if (state_ == State::kDraining) return !may_close();
  while (true) {
    if (state_ == State::kBroken || session_.overflowed()) return false;
    if (!write_output()) return false;
    if (tls_failed_) {
      if (writer_.busy()) return true;
      if (state_ != State::kOpen) return false;
      drain();
      return state_ != State::kBroken;
    }
    if (!paused_ || session_.closing() || !session_.wants_bytes()) break;
    // There is room again for commands received earlier; they may fill the output or the pipeline
    // anew.
    paused_ = has_one_command_ = false;
    session_.resume(commands_max);
    if (!session_.wants_bytes() || session_.closing()) {
      paused_ = true;
    } else if (session_.is_behind()) {
      paused_ = true;
      mark_dirty();
      break;
    } else if (state_ == State::kOpen && !reading_ && !start_reading()) {
      return false;
    }
  }
  if (paused_ && !reading_ && state_ == State::kOpen && reads_while_paused()) {
    if (!start_reading()) return false;
  }
  note_unfinished();
  const bool all_said = !session_.is_busy() && session_.output().empty() &&
                        !session_.has_messages() && !writer_.busy();
  if (!all_said) return true;
  if (session_.closing()) {
    if (state_ != State::kOpen) return false;
    const bool is_idle = may_close();
    if (tls_) {
      tls_->end();
      if (!write_output()) return false;
    }
    if (is_idle) return false;
    drain();
    return state_ != State::kBroken;
  }
  if (state_ != State::kHalfClosed || paused_) return true;
  if (tls_ && tls_->is_ended()) {  // it may wait for the same from this side
    tls_->end();
    write_output();
  }
  return false;
}

void ClientConnection::note_unfinished() {
  const uint64_t now_ms = uv_now(socket_->loop);
  const uint64_t made_up_ms = std::exchange(received_, 0) / SocketWriter::kBytesPerMsMin;
  const bool waits_for_client = !session_.is_busy() && !paused_;
  if (!waits_for_client ||
      session_.input_bytes() + session_.waiting_bytes() + permitted_bytes() < kUnfinishedBytesMin) {
    unfinished_since_ms_ = 0;
  } else {
    unfinished_since_ms_ =
        unfinished_since_ms_ == 0 ? now_ms : std::min(unfinished_since_ms_ + made_up_ms, now_ms);
  }
}

bool ClientConnection::has_bulk_output() {
  if (message_bytes() >= kQuickAnswerBytesMax) return true;
  return (session_.is_busy() || session_.input_bytes() > 0) &&
         answer_bytes() >= kQuickAnswerBytesMax;
}

bool ClientConnection::has_backlog() const {
  if (!paused_ || session_.missing_bytes() > 0) return false;
  return session_.is_behind() || (!has_one_command_ && session_.input_bytes() >= kLateReadBytesMax);
}

bool ClientConnection::has_hung_up() {
  if (state_ != State::kOpen) return state_ == State::kHalfClosed;
  return !reading_ && shell::has_hung_up(socket_.get());
}

void ClientConnection::trim() {
  session_.trim();
  if (tls_) tls_->trim();
}

size_t ClientConnection::held_bytes() {
  return session_.held_bytes() + writer_.held_bytes() + (tls_ ? tls_->held_bytes() : 0);
}

bool ClientConnection::may_close() const {
  return stop_ != ClientStop::kNone && uv_now(socket_->loop) - last_read_ms_ >= kQuietMs &&
         !writer_.busy() && unacknowledged_bytes(socket_.get()) == 0;
}

bool ClientConnection::is_drained(uint64_t wait_ms) const {
  if (state_ != State::kDraining) return false;
  if (stop_ != ClientStop::kNone) return may_close();
  const uint64_t since_ms = std::max(draining_since_ms_, has_refused_backlog_ ? last_read_ms_ : 0);
  return uv_now(socket_->loop) - since_ms > wait_ms;
}

// If the socket were closed while the client is still sending, the kernel would discard the last
// output.
void ClientConnection::drain() {
  state_ = State::kDraining;
  draining_since_ms_ = uv_now(socket_->loop);
  auto request = std::make_unique<uv_shutdown_t>();
  const int error = uv_shutdown(request.get(), as_stream(socket_.get()),
                                [](uv_shutdown_t* done, int) { delete done; });
  if (error != 0) {
    state_ = State::kBroken;
    return;
  }
  static_cast<void>(request.release());
  if (!reading_ && !start_reading()) state_ = State::kBroken;
}

}  // namespace torc::shell
