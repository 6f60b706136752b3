// Reads keys for `torc export`, from a daemon or a Redis, in pipelines. The content and the expiry
// of a key are of one moment: two reads could pair the value of one write with the expiry of
// another. Plain functions.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/ctl/client.h"
#include "daemon/ctl/collection_type.h"

namespace torc::ctl {

enum class Server { kTorc, kRedis };

struct KeyContent {
  enum class State {
    kFound,
    kGone,       // deleted or expired since the scan
    kOtherType,  // than those that were asked for
    kUnreadable,
  };

  State state = State::kGone;
  const CollectionType* type = nullptr;  // null: a string
  std::vector<std::string> elements{};   // the value of a string, or as for collection_commands()
  long long expires_at_ms = -1;          // as PEXPIRETIME answers; negative: never
};

// One for each key, in their order. Corrects `server` if the answers show that it is another one.
// REQUIRES: `keys` is not empty.
std::expected<std::vector<KeyContent>, std::string> read_keys(
    Client& client, const std::vector<std::string_view>& keys, bool strings_only, Server& server);

// Whether the error says that the disks of a daemon cannot give what was asked for.
bool is_unreadable(std::string_view error);

}  // namespace torc::ctl
