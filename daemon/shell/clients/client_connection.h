// ClientConnection: one client's socket with its resp::Session. It reads while the session wants
// bytes, and writes the session's output once per turn of the loop. Owned by ClientServer, on the
// loop's thread.
#pragma once

#include <uv.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "daemon/resp/session.h"
#include "daemon/shell/clients/handshake_budget.h"
#include "daemon/shell/read_buffer.h"
#include "daemon/shell/socket_writer.h"
#include "daemon/shell/tls_channel.h"
#include "daemon/shell/uv_handle.h"
#include "membership/address.h"

namespace torc::shell {

// The steps by which clients are let go when the daemon stops, in order.
enum class ClientStop {
  kNone,
  kFinish,  // as resp::Session::stop; each connection closes after its last answer
  kGiveUp,  // as resp::Session::give_up
};

// What a daemon tells its clients about itself.
struct ServerFacts {
  std::string version;
  std::map<uint16_t, resp::Port> ports{};  // beside the client port
  std::shared_ptr<const node::SlotMasters>
      one_node_cluster{};  // for those that connect to its port
  // As in resp::SessionInfo.
  uint64_t client_id_base = 0;
  bool syncs_each_write = true;
  resp::MonitorFeed* monitor_feed = nullptr;
  std::string denial{};
};

class ClientConnection : private resp::SessionEnv {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual void on_client_command(node::RequestId id, node::Request&& request) = 0;
    // flush() is to be called before the loop sleeps.
    virtual void on_client_dirty(uint32_t id) = 0;
    // Whether commands may still run in this turn of the loop.
    virtual bool has_time() = 0;
    virtual HandshakeBudget& handshakes() = 0;
    virtual resp::CommandLogs logs() = 0;
    virtual std::shared_ptr<const node::SlotMasters> slot_masters() const = 0;
    virtual bool has_client(uint32_t id, std::string_view user) = 0;
    virtual void on_client_read(size_t bytes) = 0;
    virtual void on_client_written(size_t bytes) = 0;
    // False: enough was read in this turn of the loop, others wait.
    virtual bool may_read_more() const = 0;
    // As resp::SessionEnv::log_in.
    virtual std::optional<resp::LoginResult> on_client_login(uint32_t id, const std::string& user,
                                                             const std::string& password) = 0;
    // The connection ends because the client does not speak TLS as it must; `why` in words.
    virtual void on_client_refused(const std::string& remote, std::string_view why) = 0;
  };

  // Of an accepted socket. `tls` is null if the client speaks plainly.
  ClientConnection(UvHandle<uv_tcp_t> socket, uint32_t id, const ServerFacts& server,
                   bool needs_user, std::unique_ptr<TlsChannel> tls, ReadBuffer& buffer,
                   Owner& owner, resp::Budget& budget, resp::CommandCounts& counts);

  bool start_reading();
  void on_reply(node::RequestId id, node::Reply&& reply, const node::TimeSpent& spent);
  void on_login(resp::LoginResult result);
  // REQUIRES: not kNone.
  void stop(ClientStop step);
  bool is_logging_in() const { return is_logging_in_; }  // it waits for that
  // Gives back memory that is not in use.
  void trim();
  // To be called some times a second. False: as for flush().
  bool on_time();
  const resp::Connection& settings() const { return session_.connection(); }
  const resp::UserPtr& user() const { return session_.user(); }
  bool set_user(resp::UserPtr user) { return session_.set_user(std::move(user)); }
  // Runs so many of the commands that have waited, and writes. False: the connection has ended and
  // must be destroyed.
  bool flush(size_t commands_max);
  // Many of its commands wait.
  bool has_backlog() const;
  // Large answers are ready, and it has asked for more; or as many bytes of messages wait.
  bool has_bulk_output();
  // Memory of unparsed input, running requests, waiting replies and unsent output.
  size_t held_bytes();
  // Of these, answers that wait for nothing but the client.
  size_t answer_bytes() { return session_.output().size() + writer_.held_bytes(); }
  // As in resp::Session.
  bool overflowed() const { return session_.overflowed(); }
  size_t message_bytes() const { return session_.message_bytes(); }
  size_t backlog_bytes() const { return session_.backlog_bytes(); }
  size_t permitted_bytes() const { return session_.permitted_bytes(); }
  size_t contended_bytes() const { return session_.contended_bytes(); }
  resp::Leftovers take_leftovers() { return session_.take_leftovers(); }
  // Requests that the Node has yet to answer.
  size_t running() const { return running_; }
  bool has_stopped() const { return session_.has_stopped(); }
  bool has_subscribed() const { return has_subscribed_; }  // or tracked; at any time
  // The Node is told that nobody waits for the command that blocks, if there is one.
  void cancel_blocked();
  bool is_blocked() const { return is_blocked_; }
  // Since when it has a backlog behind unread answers, or a command that blocks; 0: it has not.
  uint64_t backlog_stuck_since_ms() const;
  // Its own limit, or that of all clients, lets its backlog grow no more.
  bool is_backlog_full() const;
  // Drops the backlog. The client may send the rest of its pipeline, and then reads the answers of
  // the commands that have begun, and an error.
  void refuse_backlog();
  // As its owner last counted them: all that it holds, its backlog, and the rest without a permit.
  size_t counted_bytes = 0;
  size_t counted_backlog_bytes = 0;
  size_t counted_buffer_bytes = 0;

  // It must log in, or begin TLS, before anything else.
  bool is_stranger() const {
    return (needs_user_ && session_.user() == nullptr) || is_in_handshake();
  }
  // Since when, as its owner last counted it; 0 when it is none.
  uint64_t stranger_since_ms = 0;
  std::string remote() const { return remote_.to_string(); }

  // Since when memory is held because the client does not go on: it takes output, or sends the
  // rest of a pipeline, command or transaction, at less than 1 MB/s; or it has sent much behind a
  // command that blocks. 0: it is not.
  uint64_t stalled_since_ms() const;

  // It has closed its side, and still has commands or answers here. It may wait for these, or be
  // gone. May cost a system call.
  bool has_hung_up();
  // Since when it has hung up and got no answer; 0: it has not. Only a write would show it gone.
  uint64_t unanswered_since_ms() const { return unanswered_since_ms_; }

  // All output has been sent, and the client has had its time to close: `wait_ms`, unless the
  // daemon stops.
  bool is_drained(uint64_t wait_ms) const;

 private:
  enum class State {
    kOpen,
    kHalfClosed,  // the client has closed its side; replies still go out
    kDraining,    // this side is closed; further input is discarded
    kBroken,
  };

  void submit(node::RequestId id, node::Request&& request) override;
  void on_permit() override { mark_dirty(); }
  bool has_unread_bytes() override;
  resp::SocketFacts socket_facts() const override;
  std::shared_ptr<const node::SlotMasters> slot_masters() const override {
    return owner_.slot_masters();
  }
  void on_audited(std::string_view words) override;
  std::optional<resp::LoginResult> log_in(const std::string& user,
                                          const std::string& password) override;
  bool is_in_handshake() const { return tls_ && !tls_->is_ready(); }
  // Empty: nothing is read in this turn.
  uv_buf_t begin_read();
  void on_read(ssize_t bytes, const char* data);
  // What the client said; nothing when the connection has to end.
  std::string_view decrypt(std::string_view bytes);
  // Whether there is room for more input that cannot run, and has not been able to since then.
  bool may_read_ahead(uint64_t since_ms) const;
  // Many clients send a whole pipeline before they read the first answer. If nothing was read from
  // them until they do, both sides would wait for ever. And while a command blocks: the end of the
  // connection arrives only behind all that the client has sent.
  bool reads_while_paused() const;
  // The command that blocks might pop for a client that has gone, and no more can be read to tell.
  bool may_hide_hang_up();
  // False: the connection is broken.
  bool write_output();
  bool send(std::string& bytes);
  void note_unfinished();
  void stop_reading();
  void drain();
  // The daemon stops, and no answer would be lost if the socket were closed now.
  bool may_close() const;
  void mark_dirty();
  // After this error of libuv.
  void break_off(int error);

  const uint32_t id_;
  const bool needs_user_;
  ReadBuffer& buffer_;
  Owner& owner_;
  const resp::Budget& budget_;
  State state_ = State::kOpen;
  ClientStop stop_ = ClientStop::kNone;
  bool dirty_ = false;
  bool reading_ = false;
  bool has_time_ = false;  // the last read may be parsed at once
  bool paused_ = false;    // the session did not want bytes, or others had to have their turn
  bool has_one_command_ = false;  // a long one, that was kept for lack of time
  bool is_logging_in_ = false;
  bool has_subscribed_ = false;
  bool is_blocked_ = false;  // the request that runs is a BlockingRequest
  uint32_t running_ = 0;
  bool has_refused_backlog_ = false;
  size_t thrown_away_ = 0;  // bytes, since the session has stopped
  uint64_t accepted_ms_ = 0;
  uint64_t last_read_ms_ = 0;
  uint64_t blocked_since_ms_ = 0;
  uint64_t draining_since_ms_ = 0;
  uint64_t unfinished_since_ms_ = 0;
  uint64_t unanswered_since_ms_ = 0;
  uint64_t made_up_until_ms_ = 0;  // by sending, for the time in which it has not read
  size_t received_ = 0;            // bytes, since the last flush()
  bool tls_begun_ = false;
  bool tls_failed_ = false;
  std::unique_ptr<TlsChannel> tls_;
  UvHandle<uv_tcp_t> socket_;
  const Address remote_;  // a socket that was reset no longer tells
  SocketWriter writer_;
  resp::Session session_;
};

}  // namespace torc::shell
