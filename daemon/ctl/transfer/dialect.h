// Dialect: asks one server for reads, and learns from its answers which commands it has. It answers
// PEXPIRETIME for a Redis 6.2, which lacks that, to the millisecond. One thread.
#pragma once

#include <expected>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/ctl/client.h"
#include "daemon/ctl/transfer/key_piece.h"

namespace torc::ctl {

class Dialect {
 public:
  using Replies = std::expected<std::vector<Reply>, std::string>;

  // The client must outlive it.
  explicit Dialect(Client& client) : client_(client) {}

  // As ask_with_retries().
  Replies ask(const std::vector<WordViews>& commands);
  // Whether the server has answered that it does not know this command.
  bool lacks(std::string_view command) const { return unknown_.contains(command); }
  Client& client() const { return client_; }

 private:
  Replies ask_and_learn(const std::vector<WordViews>& commands);
  Replies ask_with_lifetimes(const std::vector<WordViews>& commands);

  Client& client_;
  std::set<std::string, std::less<>> unknown_;
};

}  // namespace torc::ctl
