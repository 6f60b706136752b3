// ClientThread: a thread that serves clients: it has a loop and a ClientServer of its own, so it
// reads sockets, parses commands and writes replies while the main loop runs the Node. Sockets and
// replies go in and commands come out, many at a time. Used by the ClientPool, on the main thread.
#pragma once

#include <uv.h>

#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "daemon/shell/clients/client_server.h"
#include "daemon/shell/read_buffer.h"
#include "daemon/shell/uv_handle.h"
#include "daemon/shell/wake.h"

namespace torc::shell {

using ClientCommands = std::vector<std::pair<node::RequestId, node::Request>>;

class ClientThread final : private CommandSink {
 public:
  // The arguments of a ClientServer. `wake` is called by the thread when commands wait to be taken,
  // when a select() has its result, and when the last client has gone after stop().
  ClientThread(const ClientLimits& limits, const ClientAccess& access, ServerFacts facts,
               unsigned number, ClientTotals& totals, std::function<void()> wake);
  // Sends what was replied, as far as the sockets take it at once, and ends all connections.
  ~ClientThread() override;

  // A client that was accepted. The thread closes the socket.
  void add(uv_os_sock_t socket);
  void on_reply(node::RequestId id, node::Reply&& reply, const node::TimeSpent& spent) {
    replies_.emplace_back(id, std::move(reply), spent);
  }
  // As ClientServer::select.
  std::future<SelectedClients> select(const pb::ClientsOrder& order);
  // Passes the replies on.
  void flush();
  // As ClientServer::stop, after the replies so far.
  void stop(ClientStop step);
  // The commands since the last call; `taken` was emptied, and lends its memory.
  void take_commands(ClientCommands& taken);
  // As they were up to 250 ms ago.
  ClientStats stats() const;

 private:
  using Replies = std::vector<ClientReply>;
  using Selections = std::vector<std::packaged_task<SelectedClients()>>;

  void run();
  void on_command(node::RequestId id, node::Request&& request) override {
    commands_.emplace_back(id, std::move(request));
  }
  void on_wake();
  void on_turn();

  const std::function<void()> wake_main_;
  ClientTotals& totals_;
  Replies replies_;  // of the main thread, until flush()

  std::mutex mutex_;  // of what follows
  std::vector<uv_os_sock_t> sockets_in_;
  Replies replies_in_;
  Selections selections_in_;
  ClientCommands commands_out_;
  ClientStop stop_in_ = ClientStop::kNone;  // not yet passed to the server
  bool is_stopping_ = false;

  mutable std::mutex stats_mutex_;
  ClientStats stats_;

  // The thread's own.
  uv_loop_t loop_{};
  ReadBuffer buffer_;
  Replies replying_;  // keeps its capacity between turns
  ClientCommands commands_;
  bool tells_when_empty_ = false;
  std::unique_ptr<Wake> wake_;
  UvHandle<uv_prepare_t> before_sleep_;
  UvHandle<uv_timer_t> ticker_;
  std::unique_ptr<ClientServer> server_;
  std::thread thread_;
};

}  // namespace torc::shell
