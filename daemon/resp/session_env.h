// What a Session (session.h) is given by the shell: its limits, the facts about its connection, and
// the interface through which it reaches the Node.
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

}  // namespace torc::resp
