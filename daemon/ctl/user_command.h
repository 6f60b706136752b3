// `torc user`: makes the line of one user for the file of `torcd --users`. The password comes from
// standard input; on a terminal it is asked for, and not shown. Needs no cluster.
#pragma once

#include <expected>
#include <string>
#include <vector>

namespace torc::ctl {

struct UserFlags {
  std::string name;
  std::vector<std::string> rights;  // of kUserRights
  std::vector<std::string> keys;    // patterns
  std::string file{};  // if not empty: the user is the one in it, and gets a second password
};

// Prints the line.
std::expected<void, std::string> make_user(const UserFlags& flags);

// The password that `torc` logs in with: the first line of the file, or without one TORC_PASSWORD.
// A byte order mark is still in it.
std::expected<std::string, std::string> find_password(const std::string& file);

}  // namespace torc::ctl
