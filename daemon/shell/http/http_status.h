// HttpStatus: the HTTP listener for monitoring: the live page, /healthz, /readyz, /status,
// /metrics, and what the page asks for, /traffic and /log. GET only. Where there are users, all but
// health and readiness need one that may read (basic authentication). It has a few threads of its
// own and reads the daemon's state only through the StatusBoard. Created and destroyed by the
// loop's thread.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>

#include "daemon/shell/clients/accounts.h"
#include "daemon/shell/http/http_connections.h"
#include "daemon/shell/http/status_board.h"
#include "membership/address.h"

struct mg_connection;
struct mg_context;

namespace torc::shell {

class HttpStatus {
 public:
  // Fails if this system can never serve HTTP at such an address. Opens nothing.
  static std::expected<void, std::string> check(const Address& address);
  // `board` must outlive it. Without `accounts` everybody may read.
  static std::expected<std::unique_ptr<HttpStatus>, std::string> open(
      const Address& address, StatusBoard& board, std::shared_ptr<Accounts> accounts);
  // Waits for requests that are being answered.
  ~HttpStatus();

  uint64_t wrong_passwords() const { return wrong_passwords_; }

 private:
  // Limits how many threads are busy with one kind of work, in all and for one host.
  class Quota {
   public:
    Quota(size_t all_max, size_t host_max) : all_max_(all_max), host_max_(host_max) {}
    // False: the quota is used up, and `work` was not run.
    bool run(const std::string& host, const std::function<void()>& work);

   private:
    const size_t all_max_;
    const size_t host_max_;
    std::mutex mutex_;
    std::multiset<std::string> hosts_;
  };

  HttpStatus(const Address& address, StatusBoard& board, std::shared_ptr<Accounts> accounts);

  static int answer(mg_connection* connection);
  // Why this request is refused, as an HTTP code; 200 if it is not.
  int admit(const char* authorization, const std::string& host, bool shows_keys);
  // Counts it, and logs one a second.
  void note_failed_login(const std::string& host, std::string_view why);

  const Address address_;
  StatusBoard& board_;
  const std::shared_ptr<Accounts> accounts_;
  HttpConnections connections_;
  // Neither may take all threads from /healthz. Checks of passwords wait for each other, and other
  // pages for their readers.
  Quota logins_{8, 2};
  Quota pages_{40, 24};
  std::atomic<uint64_t> wrong_passwords_ = 0;
  std::atomic<std::chrono::steady_clock::time_point> warned_at_{};
  mg_context* server_ = nullptr;
};

}  // namespace torc::shell
