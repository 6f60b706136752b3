// ClientServer: the connections of clients that one loop serves. The high half of a request's id
// names its connection, so that the reply finds it; a reply to a closed connection is dropped.
// Owned by a ClientPool, or by a ClientThread, on that loop's thread.
#pragma once

#include <uv.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "daemon/node/base/interface/request.h"
#include "daemon/shell/clients/accounts.h"
#include "daemon/shell/clients/client_connection.h"
#include "daemon/shell/clients/client_directory.h"
#include "daemon/shell/clients/login_queue.h"
#include "daemon/shell/clients/shared_slow_log.h"
#include "daemon/shell/clients/tls_files.h"
#include "daemon/shell/read_buffer.h"
#include "daemon/shell/uv_handle.h"

namespace torc::shell {

struct ClientLimits {
  unsigned threads = 0;  // that serve clients; 0: the loop's own
  size_t clients_max = 10'000;
  resp::BudgetLimits budget{};
  // While others wait for memory, a client that holds some is closed once it has stalled for so
  // long, as in ClientConnection::stalled_since_ms().
  uint64_t evicted_after_ms = 3000;
  unsigned stalled_ms_max = 60'000;  // how long answers may stay unread, except by a subscriber
  uint64_t drain_ms_max = 1000;      // how long a closed client may keep its socket
  // Clients that have not logged in, although they must: so many, the oldest leaves first, and for
  // so long.
  size_t strangers_max = 1000;
  uint64_t stranger_ms_max = 30'000;
  resp::SlowLogSettings slow_log{};  // at the start
};

// What clients must show. Null: nothing.
struct ClientAccess {
  std::shared_ptr<Accounts> accounts;
  std::shared_ptr<TlsFiles> tls;
};

// Counters since start.
struct ClientStats {
  uint64_t accepted = 0;
  uint64_t refused = 0;    // over the limit
  uint64_t cut_off = 0;    // closed because of the memory that they held
  uint64_t strangers = 0;  // closed because they did not log in
  uint64_t wrong_passwords = 0;
  uint64_t received_bytes = 0;
  uint64_t sent_bytes = 0;
  uint64_t commands_per_second = 0;  // now
  uint64_t connected = 0;            // now
  uint64_t held_bytes = 0;           // now
  resp::CommandCounts by_command{};

  void add(const ClientStats& other);
};

// What all servers of a daemon hold together. Each changes it on its own thread.
struct ClientTotals {
  std::atomic<size_t> arriving = 0;  // accepted, and waiting for a thread or for their handshake
  std::atomic<size_t> connected = 0;
  std::atomic<size_t> held_bytes = 0;    // as last counted
  std::atomic<size_t> buffer_bytes = 0;  // of those, without a permit, and in no backlog
  std::atomic<size_t> backlog_bytes = 0;
  std::atomic<bool> is_denied = false;  // as node::Node::denies_clients()
  std::atomic<std::shared_ptr<const node::SlotMasters>> slot_masters =
      std::make_shared<const node::SlotMasters>();
  LoginQueue logins;
  ClientDirectory directory;
  SharedSlowLog slow_log{resp::SlowLogSettings()};
  SharedSlowLog large_requests{resp::kLargeLogSettings};
  SharedSlowLog large_replies{resp::kLargeLogSettings};
};

// Connections by their ids, each with its line if the order is for a list.
using SelectedClients = std::map<uint32_t, std::string>;

// A reply of the Node on its way to a client.
struct ClientReply {
  node::RequestId id;
  node::Reply reply;
  node::TimeSpent spent;
};

class CommandSink {
 public:
  virtual ~CommandSink() = default;
  // Answered by on_reply() of the server, never before it returns.
  virtual void on_command(node::RequestId id, node::Request&& request) = 0;
};

class ClientServer : private ClientConnection::Owner {
 public:
  // Requests with this high half do not come from clients.
  static constexpr uint32_t kNoClient = 0;
  // The ids of one server's clients all leave the same remainder, by which ClientPool finds the
  // server, also when the numbers begin anew.
  static constexpr uint32_t next_id(uint32_t last, uint32_t servers) {
    return last > UINT32_MAX - servers ? last % servers : last + servers;
  }

  // Of the servers of a daemon it is number `number`, from 0: the ids of its connections are that
  // modulo their count, which is `limits.threads` or 1.
  ClientServer(uv_loop_t* loop, ReadBuffer& buffer, const ClientLimits& limits,
               const ClientAccess& access, ServerFacts facts, unsigned number, ClientTotals& totals,
               CommandSink& sink);
  ~ClientServer() override;

  // A client that was accepted.
  void add(UvHandle<uv_tcp_t> socket);

  void on_reply(node::RequestId id, node::Reply&& reply, const node::TimeSpent& spent = {});
  // Carries out the order, and returns the connections that it has met.
  SelectedClients select(const pb::ClientsOrder& order);
  // Writes ready output and ends finished connections. Call once per turn of the loop.
  void flush();
  // REQUIRES: not kNone; no client is added afterwards.
  void stop(ClientStop step);
  bool has_clients() const { return !connections_.empty(); }

  // Without `connected` and `held_bytes`, which are among the totals.
  const ClientStats& stats() const { return stats_; }

 private:
  void on_client_command(node::RequestId id, node::Request&& request) override;
  void on_client_dirty(uint32_t id) override { dirty_.push_back(id); }
  bool has_time() override;
  HandshakeBudget& handshakes() override { return handshakes_; }
  bool has_client(uint32_t id, std::string_view user) override {
    return totals_.directory.has(id, user);
  }
  resp::CommandLogs logs() override {
    return {&totals_.slow_log, &totals_.large_requests, &totals_.large_replies};
  }
  std::shared_ptr<const node::SlotMasters> slot_masters() const override {
    return totals_.slot_masters;
  }
  void on_client_read(size_t bytes) override {
    read_bytes_ += bytes;
    stats_.received_bytes += bytes;
  }
  void on_client_written(size_t bytes) override { stats_.sent_bytes += bytes; }
  bool may_read_more() const override { return read_bytes_ < kReadBytesPerTurn; }
  std::optional<resp::LoginResult> on_client_login(uint32_t id, const std::string& user,
                                                   const std::string& password) override;
  // Logs the first ones of each second.
  void on_client_refused(const std::string& remote, std::string_view why) override;
  using Connections = std::unordered_map<uint32_t, std::unique_ptr<ClientConnection>>;

  // Flushes the clients of this line, as many as the turn has time for.
  void serve(std::vector<uint32_t>& line);
  void sweep();
  void measure_rate(uint64_t now_ms);
  void count_held(ClientConnection& connection, bool is_open = true);
  void count_stranger(uint32_t id, ClientConnection& connection, bool is_stranger);
  void end_strangers();
  uint32_t stranger_to_end() const;  // REQUIRES: there is one
  void on_login(uint32_t id, resp::UserPtr user);
  void note_failed_login(const std::string& remote, std::string_view why);
  void renew_users();
  // When the daemon begins or ceases to deny clients, lets those go that it has.
  void follow_denial();
  Connections::iterator end(Connections::iterator at);
  // A client that neither reads nor is read from would wait for ever. The longest backlog goes
  // first, which may make room for the others.
  void refuse_backlogs(uint64_t now_ms);
  // While others wait, closes the largest holder that has stalled.
  void evict(uint64_t now_ms);
  void on_reply_to_closed(uint32_t id);
  void end_hung_up();

  // Clients that have hung up may take one in so many of the places for clients.
  static constexpr size_t kHungUpShare = 8;
  // Beyond this each client is read from once in a turn of the loop, so that large uploads neither
  // hold up everybody else nor take more memory than is counted.
  static constexpr size_t kReadBytesPerTurn = 4 << 20;

  // A connection that has ended while the Node ran so many of its requests.
  struct Closed {
    size_t requests;
    resp::Leftovers leftovers;
  };

  uv_loop_t* loop_;
  ReadBuffer& buffer_;
  const ClientLimits limits_;
  const ClientAccess access_;
  ServerFacts facts_;
  const unsigned servers_;
  const size_t strangers_max_;  // here; they never take more than half of the places
  ClientTotals& totals_;
  CommandSink& sink_;
  ClientStats stats_;
  HandshakeBudget handshakes_{totals_.arriving};

  resp::Budget budget_;
  Connections connections_;
  std::unordered_map<uint32_t, Closed> closed_;
  size_t read_bytes_ = 0;                 // in this turn of the loop
  std::optional<uint64_t> began_ns_;      // the reads of this turn, or its flush()
  uint64_t measured_ms_ = uv_now(loop_);  // when the rate of commands was
  uint64_t measured_commands_ = 0;
  uint32_t last_id_;
  uint64_t users_read_ = 0;  // the state of the users' file that the clients' users are of
  std::set<std::pair<uint64_t, uint32_t>> strangers_;  // since when, and their ids
  std::unique_ptr<LoginQueue::Desk> logins_;
  uint64_t refusals_second_ = 0;  // of the loop's time
  uint64_t refusals_ = 0;         // in it
  // Clients to flush. Those with bulk output and those with many commands left have a line each, so
  // that thousands of them keep no client with a single request waiting.
  std::vector<uint32_t> dirty_;
  std::vector<uint32_t> bulk_line_;
  std::vector<uint32_t> busy_line_;
  std::vector<uint32_t> flushing_;  // keeps its capacity between turns
  UvHandle<uv_idle_t> busy_;        // active while clients have commands left for the next turn
  UvHandle<uv_timer_t> sweeper_;
};

}  // namespace torc::shell
