// KeyReader: reads keys for `torc export`, from a daemon or a Redis, in pipelines. The content and
// the expiry of a key are of one moment: two reads could pair the value of one write with the
// expiry of another. Of a Redis it asks only for reads. One thread.
#pragma once

#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/ctl/client.h"

namespace torc::ctl {

enum class Server { kTorc, kRedis };

struct KeyContent {
  enum class State {
    kFound,
    kGone,       // deleted or expired since the scan
    kOtherType,  // than it was read as
    kChanged,    // while it was read
    kFailed,
  };

  std::string_view key;
  State state = State::kChanged;
  std::string type = "string";          // as TYPE answers
  std::vector<std::string> elements{};  // as for dump_commands()
  long long expires_at_ms = -1;         // as PEXPIRETIME answers; negative: never
  std::string flaw{};                   // why it has failed, or what a key that is found lacks
  bool is_long_list = false;            // no single answer of a daemon holds it
};

class KeyReader {
 public:
  KeyReader(Client& client, Server server, bool strings_only)
      : client_(client), server_(server), strings_only_(strings_only) {}

  // One for each key, in their order: found, gone, failed, or with `strings_only` of another type.
  // An error is about the server, not about a key.
  std::expected<std::vector<KeyContent>, std::string> read(
      const std::vector<std::string_view>& keys);

 private:
  using Outcome = std::expected<void, std::string>;
  using Commands = std::vector<std::vector<std::string_view>>;

  Outcome read_types(const std::vector<KeyContent*>& keys);
  Outcome read_contents(const std::vector<KeyContent*>& keys);
  Outcome find_field_lifetimes(const std::vector<KeyContent*>& hashes);
  Commands commands_for(const KeyContent& content) const;
  // `replies` are those to commands_for().
  void take(std::span<const Reply> replies, KeyContent& content) const;

  Client& client_;
  const Server server_;
  const bool strings_only_;
  bool may_expire_fields_ = server_ == Server::kRedis;  // until it says that it cannot
};

// Whether the error says that the disks of a daemon cannot give what was asked for.
bool is_unreadable(std::string_view error);

}  // namespace torc::ctl
