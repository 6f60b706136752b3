#include "daemon/shell/http/activity_json.h"

#include <utf8.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>

#include "daemon/resp/wire.h"

namespace torc::shell {
namespace {

std::string as_utf8(std::string_view bytes) {
  return utf8::is_valid(bytes) ? std::string(bytes) : resp::escaped(bytes, SIZE_MAX);
}

std::string shown_key(std::string_view name) {
  constexpr size_t kShownBytesMax = 256;
  if (name.size() <= kShownBytesMax) return as_utf8(name);
  // A cut within a character would turn all the text before it into escapes.
  const std::string_view beginning = name.substr(0, kShownBytesMax);
  const size_t size = utf8::is_valid(name) ? utf8::find_invalid(beginning) : kShownBytesMax;
  return as_utf8(beginning.substr(0, size)) + "...";
}

}  // namespace

std::string hot_keys_json(const node::HotKeysReply& hot) {
  auto keys = nlohmann::ordered_json::array();
  for (const auto& [key, per_second] : hot.keys) {
    keys.push_back({{"key", shown_key(storage::plain_name(key))},
                    {"database", storage::database_of(key)},
                    {"per_s", per_second}});
  }
  return keys.dump();
}

std::string slow_commands_json(const std::vector<resp::SlowCommand>& commands,
                               int64_t now_unix_seconds) {
  auto entries = nlohmann::ordered_json::array();
  for (const resp::SlowCommand& command : commands) {
    auto words = nlohmann::ordered_json::array();
    for (const std::string& word : command.words) words.push_back(as_utf8(word));
    entries.push_back({{"id", command.id},
                       {"age_s", std::max<int64_t>(now_unix_seconds - command.unix_seconds, 0)},
                       {"us", command.amount},
                       {"key_us", command.times.key_us},
                       {"daemons_us", command.times.daemons_us},
                       {"running_us", command.times.running_us},
                       {"words", std::move(words)},
                       {"client", command.remote},
                       {"client_name", as_utf8(command.client_name)}});
  }
  return entries.dump();
}

}  // namespace torc::shell
