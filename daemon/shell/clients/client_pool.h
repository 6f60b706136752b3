// ClientPool: the listeners for clients, and those who serve them: one ClientServer on the loop's
// own thread, or some ClientThreads, in turn. Where a daemon has few cores, threads only cost: each
// command then wakes another one. Used only on the loop's thread.
#pragma once

#include <uv.h>

#include <deque>
#include <expected>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "daemon/shell/clients/client_server.h"
#include "daemon/shell/clients/client_thread.h"
#include "daemon/shell/clients/message_meter.h"
#include "daemon/shell/clients/shared_monitor_feed.h"
#include "daemon/shell/listener.h"
#include "daemon/shell/wake.h"
#include "membership/address.h"

namespace torc::shell {

class ClientPool {
 public:
  ClientPool(uv_loop_t* loop, ReadBuffer& buffer, const ClientLimits& limits,
             const ClientAccess& access, ServerFacts facts, CommandSink& sink);
  ~ClientPool();

  // Each call adds a listener.
  std::expected<Address, std::string> listen(const Address& address);
  // Accepts no more clients, and lets the others go. A step that was taken has no effect. The loop
  // has a turn when the last client has gone.
  void stop(ClientStop step);
  // In this order: a thread counts a client as connected before it no longer counts as arriving.
  bool has_clients() const { return totals_.arriving > 0 || totals_.connected > 0; }

  // While this is set, each client gets an error that says why, and is closed.
  void set_denied(bool is_denied) { totals_.is_denied = is_denied; }
  void set_slot_masters(std::shared_ptr<const node::SlotMasters> masters) {
    totals_.slot_masters = std::move(masters);
  }

  void on_reply(node::RequestId id, node::Reply&& reply, const node::TimeSpent& spent);
  // Writes ready output, or passes it on. Call once per turn of the loop.
  void flush();

  // Has all servers carry out the order. `then` is called in a later turn of the loop.
  void select(const pb::ClientsOrder& order, std::function<void(pb::ClientsReply)> then);
  SharedMonitorFeed& monitor_feed() { return monitor_feed_; }
  const SharedSlowLog& slow_log() const { return totals_.slow_log; }
  ClientStats stats() const;

 private:
  // An order, with what each server makes of it.
  struct Survey {
    uint64_t operation;
    std::function<void(pb::ClientsReply)> then;
    std::vector<std::future<SelectedClients>> parts{};
  };

  void answer_surveys();
  void accept(uv_os_sock_t socket);
  void take_commands();

  uv_loop_t* loop_;
  const ClientAccess access_;
  CommandSink& sink_;
  ClientTotals totals_;
  MessageMeter messages_{totals_};
  SharedMonitorFeed monitor_feed_;
  std::deque<Survey> surveys_;
  std::unique_ptr<ClientServer> server_;  // null when there are threads
  std::unique_ptr<Wake> wake_;
  std::vector<std::unique_ptr<ClientThread>> threads_;
  size_t accepted_ = 0;
  ClientStop stop_ = ClientStop::kNone;
  ClientCommands commands_;  // keeps its capacity between turns
  std::vector<std::unique_ptr<Listener>> listeners_;
  UvHandle<uv_timer_t> reloader_;
};

}  // namespace torc::shell
