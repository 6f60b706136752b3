// LoginQueue: checks the passwords of all clients of a daemon on a thread of its own, one after the
// other. What waits is limited, so wrong passwords take time of their senders, not of the daemon.
// The hosts of the clients take turns, so who guesses passwords does not keep the clients of other
// hosts waiting. Each loop that serves clients uses it through a Desk.
#pragma once

#include <uv.h>

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "daemon/resp/user.h"
#include "daemon/shell/clients/accounts.h"
#include "daemon/shell/wake.h"

namespace torc::shell {

class LoginQueue {
 public:
  static constexpr size_t kLoginsMax = 256;
  static constexpr size_t kLoginsOfHostMax = kLoginsMax / 2;
  // Of these, from clients that have hung up: they may be gone, and cost their sender no socket.
  static constexpr size_t kHungUpOfHostMax = 8;

  // Used only on its loop's thread, and ends before the queue.
  class Desk {
   public:
    // `on_done` gets the client and its user, null if the password was wrong.
    Desk(LoginQueue& queue, uv_loop_t* loop, std::shared_ptr<Accounts> accounts,
         std::function<void(uint32_t client, resp::UserPtr user)> on_done);
    // Waits for no check.
    ~Desk();

    // False: too many wait.
    bool add(uint32_t client, std::string host, std::string user, std::string password);
    // The client sends no more, but may still read. False: too many such wait. Harmless to repeat.
    bool hang_up(uint32_t client);
    // The client has gone; its password need not be checked.
    void drop(uint32_t client);

   private:
    friend LoginQueue;
    void deliver();

    LoginQueue& queue_;
    const std::shared_ptr<Accounts> accounts_;
    const std::function<void(uint32_t, resp::UserPtr)> on_done_;
    const Wake wake_;
    std::vector<std::pair<uint32_t, resp::UserPtr>> done_;  // under the queue's mutex
  };

 private:
  struct Login {
    Desk* desk;
    uint32_t client;
    std::string host;
    std::string user;
    std::string password;
    bool has_hung_up = false;
  };

  void run(const std::stop_token& stop);
  // Of the host that was served longest ago, the first. REQUIRES: one waits.
  Login take_next();

  std::mutex mutex_;  // of what follows
  std::condition_variable_any added_;
  std::deque<Login> waiting_;
  std::map<std::string, uint64_t> turns_;  // the last one of each host that had one lately
  uint64_t last_turn_ = 0;
  Desk* served_ = nullptr;  // by the check that runs; null once it is gone
  std::jthread thread_;     // begins with the first Desk, and ends first
};

}  // namespace torc::shell
