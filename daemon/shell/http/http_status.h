// HttpStatus: the HTTP listener for monitoring: the live page, /healthz, /readyz, /status,
// /metrics, and what the page asks for: /traffic, /hotkeys, /slowlog and /log. GET only. Where
// there are users, all but health and readiness need one that may read (basic authentication), and
// the last three show no more than the user's commands would. It runs on the threads of an
// HttpServer, and reads the daemon's state only through the StatusBoard. Created and destroyed by
// the loop's thread.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <expected>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "daemon/shell/clients/accounts.h"
#include "daemon/shell/http/http_server.h"
#include "daemon/shell/http/status_board.h"
#include "membership/address.h"

namespace torc::shell {

struct HttpAccess {
  // Unless this is set, callers beyond loopback learn only whether the daemon is alive and ready.
  bool is_public = false;
  // The same goes for a request to another name than these (host_header.h).
  std::vector<std::string> names{};
  // Where there are no users, these two guard the client port. A caller that could not pass them
  // gets no keys and no commands over HTTP either.
  bool clients_are_local = false;
  bool clients_need_certificate = false;
};

class HttpStatus {
 public:
  // `board` must outlive it. Without `accounts` everybody may read.
  static std::expected<std::unique_ptr<HttpStatus>, std::string> open(
      const Address& address, StatusBoard& board, std::shared_ptr<Accounts> accounts,
      HttpAccess access = {});

  uint64_t wrong_passwords() const { return wrong_passwords_; }

 private:
  // Limits how many threads are busy with one kind of work, in all and for one host.
  class Quota {
   public:
    Quota(size_t all_max, size_t host_max) : all_max_(all_max), host_max_(host_max) {}
    // A place, until its last owner is gone; null: the quota is used up.
    std::shared_ptr<const void> take(const std::string& host);

   private:
    const size_t all_max_;
    const size_t host_max_;
    std::mutex mutex_;
    std::multiset<std::string> hosts_;
  };

  HttpStatus(StatusBoard& board, std::shared_ptr<Accounts> accounts, HttpAccess access)
      : board_(board), accounts_(std::move(accounts)), access_(std::move(access)) {}

  HttpServer::Answer answer(const HttpRequest& request);
  // For one who is known to be `user`; null: nobody.
  HttpServer::Answer answer_user(const HttpRequest& request, const resp::UserPtr& user);
  HttpServer::Answer answer_without_users(const HttpRequest& request);
  HttpServer::Answer serve(const HttpRequest& request, node::VisibleKeys visible = {});
  void note_failed_login(const std::string& host, std::string_view why);
  // One a second.
  void log_refusal(const std::string& host, std::string_view why);

  StatusBoard& board_;
  const std::shared_ptr<Accounts> accounts_;
  const HttpAccess access_;
  // Checks of passwords wait for each other, and a status for the members.
  Quota logins_{8, 2};
  Quota statuses_{40, 24};
  std::atomic<uint64_t> wrong_passwords_ = 0;
  std::atomic<std::chrono::steady_clock::time_point> warned_at_{};
  std::unique_ptr<HttpServer> server_;  // ends first
};

}  // namespace torc::shell
