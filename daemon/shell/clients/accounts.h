// Accounts: the users of one file, and whether a password is theirs. The check is slow; a password
// that was right before is known at once, so that clients can reconnect by the thousand. That would
// tell a guess just as fast, so it is done for only a few wrong passwords a second. Used by
// the threads that serve clients, by those that check passwords, and by those of HTTP.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/resp/user.h"
#include "daemon/shell/file_watch.h"

namespace torc::shell {

// By name, one for each of its passwords.
using Users = std::map<std::string, std::vector<resp::UserPtr>, std::less<>>;

struct UsersFile {
  Users users;
  // Lines about users who get less than was evidently meant. They get what is written: to guess
  // would give rights that nobody has granted.
  std::vector<std::string> mistakes;
};

// NAME = { password = "$scrypt$...", rights = ["read", "write", "admin"], keys = ["app:*"] }
// The password can be a list of two. The error names the line, or each user that is wrong.
std::expected<UsersFile, std::string> parse_users(std::string_view toml);

// Tells the users of two daemons apart, and is never 0. Of a password's hash only the salt goes
// into it, which is new with each password, so it is of no use for testing a guess.
uint64_t digest_of(const Users& users);

class Accounts {
 public:
  // The error names the file.
  static std::expected<std::shared_ptr<Accounts>, std::string> open(const std::string& path);

  // The user, if this password has been found right before, and few were wrong lately: of this user
  // from this host, if it has logged in from there, or else from all other hosts together.
  resp::UserPtr recall(std::string_view name, std::string_view password, const std::string& host);
  // The user; null if there is none of this name and password. Takes some tenths of a second, and
  // longer while other threads check: one password is checked at a time.
  resp::UserPtr check(const std::string& name, const std::string& password,
                      const std::string& host);

  // Reads the file again if it has changed. A file with a mistake changes nothing, and the log says
  // why. Called by one thread, now and then.
  void reload();
  // As in UsersFile, of the users in force; each names the file. For the thread that reloads.
  const std::vector<std::string>& mistakes() const { return mistakes_; }
  // Of the users in force. For the thread that reloads.
  uint64_t digest() const { return digest_; }
  // When this has changed, call renewed() for every user that is in use.
  uint64_t times_read() const { return times_read_; }
  // The user as it is now; null if it is gone, or no longer has this password.
  resp::UserPtr renewed(const resp::User& user) const;

 private:
  using Mark = std::array<unsigned char, 32>;
  using Time = std::chrono::steady_clock::time_point;
  // Of the passwords of a user that were right.
  struct Proof {
    std::map<std::string, Mark> marks{};  // by their hashes
    // When all wrong passwords will be paid for, by host and for all other hosts.
    std::map<std::string, Time> hosts{};
    Time others{};

    // Null if the mark is none of these.
    const std::string* hash_of(const Mark& mark) const;
    // The user has logged in from there.
    void note(const std::string& host);
  };

  explicit Accounts(const std::string& path);
  std::expected<UsersFile, std::string> read() const;
  Mark mark_of(std::string_view name, std::string_view password) const;

  const std::string path_;
  Mark secret_{};  // of this process
  FileWatch file_;
  std::vector<std::string> mistakes_;
  uint64_t digest_ = 0;

  std::atomic<uint64_t> times_read_ = 0;
  std::mutex checking_;
  mutable std::mutex mutex_;  // of what follows
  Users users_;
  std::map<std::string, Proof, std::less<>> proven_;  // by user
};

}  // namespace torc::shell
