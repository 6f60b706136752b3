#include "daemon/ctl/dump_commands.h"

#include <cassert>

#include "daemon/ctl/client.h"

namespace torc::ctl {
namespace {

// A daemon and CommandReader take 2^20.
constexpr size_t kAddArgumentsMax = 1'000'000;
static_assert(kAddArgumentsMax % 2 == 0, "a pair stays in one command");

}  // namespace

std::string dump_commands(std::string_view key, std::string_view type,
                          const std::vector<std::string>& elements, long long expires_at_ms) {
  if (type == "string") {
    if (expires_at_ms < 0) return format_command({"SET", key, elements.front()});
    return format_command({"SET", key, elements.front(), "PXAT", std::to_string(expires_at_ms)});
  }
  if (type == "causal") {
    std::vector<std::string_view> words = {"TORC.SETV", key, elements.front()};
    for (size_t i = 1; i < elements.size(); ++i) words.insert(words.end(), {"AND", elements[i]});
    return format_command(words);
  }
  const CollectionType* const known = collection_type_named(type);
  assert(known != nullptr && !elements.empty() && elements.size() % known->words_per_entry == 0);
  std::string text = format_command({"DEL", key});
  for (const auto& command : add_commands(key, *known, elements)) text += format_command(command);
  if (expires_at_ms >= 0) text += format_command({"PEXPIREAT", key, std::to_string(expires_at_ms)});
  return text;
}

std::vector<std::vector<std::string_view>> add_commands(std::string_view key,
                                                        const CollectionType& type,
                                                        const std::vector<std::string>& elements) {
  std::vector<std::vector<std::string_view>> commands;
  for (const std::string& element : elements) {
    if (commands.empty() || commands.back().size() == kAddArgumentsMax) {
      commands.push_back({type.add_command, key});
    }
    commands.back().emplace_back(element);
  }
  return commands;
}

}  // namespace torc::ctl
