// Session: one client connection without its socket. Bytes go in and typed requests go out to the
// Node; replies come back in any order and leave as bytes in the order of the commands. Commands
// happen in that order, too (pipeline.h). Used from the loop's thread only.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/input/command_limit.h"
#include "daemon/node/base/interface/request.h"
#include "daemon/node/base/interface/slot_masters.h"
#include "daemon/node/base/interface/time_spent.h"
#include "daemon/resp/budget.h"
#include "daemon/resp/command_counts.h"
#include "daemon/resp/slow_log.h"
#include "daemon/resp/user.h"

namespace torc::resp {

// Limits of one connection.
struct SessionLimits {
  size_t inline_bytes_max = 64 * 1024;
  size_t arguments_max = 1024 * 1024;
  size_t command_bytes_max = input::kCommandBytesMax;
  size_t pipeline_max = 1024;  // commands running; reading pauses at this many
  // Or while its small requests measure so much, or its unsent answers with the large values that
  // are being read. One always is.
  size_t pause_bytes = 1024 * 1024;
  size_t output_bytes_max = 64 * 1024 * 1024;  // the connection is closed beyond this
  // A value is first asked for with room for so many bytes. The simulator's values are smaller.
  size_t first_answer_bytes = 16 * 1024;
};

// What holds instead for a client that has to log in first.
constexpr SessionLimits kStrangerLimits = {.inline_bytes_max = 16 * 1024,
                                           .arguments_max = 10,
                                           .command_bytes_max = 16 * 1024,
                                           .pause_bytes = 16 * 1024};

// The user, or the error for the client, which begins with its code.
using LoginResult = std::expected<UserPtr, std::string_view>;

struct SocketFacts {
  int descriptor = -1;
  uint64_t age_seconds = 0;
  uint64_t idle_seconds = 0;
  bool is_blocked = false;
};

// What the requests of an ended session hold until the Node has answered them.
struct Leftovers {
  size_t running = 0;  // still counted in Budget::running
  std::vector<node::Permit> permits{};
};

class SessionEnv {
 public:
  virtual ~SessionEnv() = default;
  // Answered by Session::on_reply with the same id, never before submit() returns.
  virtual void submit(node::RequestId id, node::Request&& request) = 0;
  // Budget::grant() has given it a permit, so it may want bytes again.
  virtual void on_permit() {}
  // Whether bytes have been left waiting in the socket, since the session wanted none.
  virtual bool has_unread_bytes() { return false; }
  // For CLIENT LIST.
  virtual SocketFacts socket_facts() const { return {}; }
  // The Node's latest table. Only called at the cluster port.
  virtual std::shared_ptr<const node::SlotMasters> slot_masters() const { return nullptr; }
  // A command that is to be logged (audit.h) will run.
  virtual void on_audited(std::string_view /*words*/) {}
  // Without a result the answer comes later, by Session::on_login. The session runs nothing until
  // then. Only called if the session needs a user.
  virtual std::optional<LoginResult> log_in(const std::string& user,
                                            const std::string& password) = 0;
};

class MonitorFeed;

// The port to which a client has connected, which says what the client takes the daemon for.
enum class Port : uint8_t {
  kClient,          // a standalone Redis
  kOneNodeCluster,  // --redis-cluster: the only node of a Redis Cluster
  kCluster,         // --cluster-port: one of the masters of a Redis Cluster
  kSentinel,        // --sentinel-port: a Redis Sentinel
};

// What CLIENT LIST, HELLO and CLUSTER show.
struct SessionInfo {
  uint32_t id = 0;     // unique per daemon process; the high half of its request ids
  std::string remote;  // HOST:PORT
  std::string local;
  std::string version;      // of torc
  bool needs_user = false;  // nothing may run before AUTH
  Port port = Port::kClient;
  // The Redis Cluster that it is told of; null at the other ports. At the cluster port, the session
  // renews it.
  std::shared_ptr<const node::SlotMasters> cluster{};
  CommandLogs logs{};
  // Whether this daemon has such a connection of that user.
  std::function<bool(uint32_t id, std::string_view user)> has_client{};
  // Random for each daemon process, so that clients of different daemons show different ids.
  uint64_t client_id_base = 0;
  bool syncs_each_write = true;
  MonitorFeed* monitor_feed = nullptr;
  // If it is not empty, this error answers the first command, and ends the session. It REQUIRES
  // `needs_user`.
  std::string denial{};

  bool is_cluster_port() const { return port == Port::kCluster; }
  // What CLIENT ID answers.
  uint64_t client_id() const { return client_id_base + id; }
  // That of another connection of this daemon; 0 for 0.
  int64_t client_id_of(uint32_t other) const {
    return other != 0 ? static_cast<int64_t>(client_id_base + other) : 0;
  }
};

struct Connection;

class Session {
 public:
  // `counts`, of all sessions together, must outlive it; null: nothing is counted.
  Session(SessionInfo info, SessionLimits limits, SessionEnv& env, Budget& budget,
          CommandCounts* counts = nullptr);
  ~Session();

  // Accepts received bytes. Unless wants_bytes(), they are only kept.
  void on_bytes(std::string_view bytes);
  // Only keeps them, until resume().
  void keep(std::string_view bytes);
  void on_reply(node::RequestId id, node::Reply&& reply, const node::TimeSpent& spent = {});
  void on_login(LoginResult result);

  // No further command begins, whatever was received. Those that have begun go
  // on, and then the session is closing(). An open transaction is dropped. An `error`, which begins
  // with its code, is the answer to the first command that does not begin.
  void stop(std::string_view error = {});
  // The same, and what has begun is answered now, with an error if need be. Later replies are
  // ignored.
  void give_up();

  const Connection& connection() const;
  // Null before AUTH, and where there are no users.
  const UserPtr& user() const;
  // The same user with other rights. False: the connection is to be closed, since it has lost
  // rights under which requests wait, for as long as the client likes, or under which it caches.
  bool set_user(UserPtr user);

  // Bytes ready for the socket, in order; the caller takes all of them, once what it took before
  // is sent, and says so. `is_sending`: it still holds these.
  std::string& output();
  void on_output_taken(bool is_sending = false);
  // Of what it is sending, the caller holds only so many bytes by now.
  void on_output_freed(size_t held_bytes);
  // While this holds, the next bytes for the socket are not output(), but take_message_slice().
  // When that has emptied output(), the caller says so as above.
  bool has_messages() const;
  std::string take_message_slice();
  // Of the messages that wait, most of which it shares with other subscribers.
  size_t message_bytes() const;
  // False while the pipeline or the output is full: stop reading from the socket. When it turns
  // true again (after on_reply, or after output was taken), call resume() to go on with bytes
  // already received.
  bool wants_bytes() const;
  static constexpr size_t kAllCommands = SIZE_MAX;
  void resume(size_t commands_max = kAllCommands);  // at least 1
  // Whether commands were left for the next turn of the loop, so that other clients have theirs:
  // call resume() then.
  bool is_behind() const;
  // The bytes that wait are one command, or its beginning: of up to 64 KiB, or with few arguments.
  // Parses it to tell.
  bool has_one_command();
  // Some command has no answer yet.
  bool is_busy() const;
  // It ignores all bytes from now on.
  bool has_stopped() const;
  // The connection is to be closed once output() has been sent (QUIT, a protocol error, ...).
  bool closing() const;
  // The connection is to be closed at once: its output is over the limit.
  bool overflowed() const;
  // Gives back memory that only a long pipeline or a large value needed. To be called now and then.
  void trim();
  // Received bytes that have not become commands yet, and the memory held for them.
  size_t input_bytes() const;
  size_t input_capacity() const;
  // Of that memory, what holds the bytes that came while it wanted none (backlog.h).
  size_t backlog_bytes() const;
  // Of an argument that has begun to arrive. To take them costs no more than a copy.
  size_t missing_bytes() const;
  // Bytes of running requests, of queued commands, and of answers that wait for earlier ones.
  size_t waiting_bytes() const;
  // All of its memory that depends on the client.
  size_t held_bytes() const;
  // Of that, and of the output that is being sent: how much its permits cover at most.
  size_t permitted_bytes() const;
  // Of its permits, those for which others wait.
  size_t contended_bytes() const;
  // The last call, if requests are running.
  Leftovers take_leftovers();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace torc::resp
