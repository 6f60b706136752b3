#include "daemon/resp/command_counts.h"

#include <algorithm>

#include "daemon/resp/commands.h"

namespace torc::resp {
namespace {

bool is_error_code(std::string_view word) {
  constexpr size_t kCodeBytesMax = 32;
  const auto is_capital = [](char c) { return (c >= 'A' && c <= 'Z') || c == '_'; };
  return !word.empty() && word.size() <= kCodeBytesMax && std::ranges::all_of(word, is_capital);
}

}  // namespace

// The first word is the error's code. Errors of steps and of the session have no other.
void CommandCount::add_error(std::string_view answer) {
  const std::string_view code = answer.substr(1, answer.find_first_of(" \r") - 1);
  ++errors;
  unavailable += code == "UNAVAILABLE" || code == "LOADING" ? 1U : 0U;
  timeouts += code == "TIMEOUT" ? 1U : 0U;
  const std::string word(is_error_code(code) ? code : "other");
  const bool has_room = errors_by_word.size() < kErrorWordsMax || errors_by_word.contains(word);
  ++errors_by_word[has_room ? word : "other"];
}

void CommandCount::add(const CommandCount& other) {
  requests += other.requests;
  errors += other.errors;
  unavailable += other.unavailable;
  timeouts += other.timeouts;
  hits += other.hits;
  misses += other.misses;
  latency.add(other.latency);
  for (const auto& [word, count] : other.errors_by_word) errors_by_word[word] += count;
}

CommandTotals totals_of(const CommandCounts& counts) {
  CommandTotals totals{.all = counts.front()};
  size_t number = 0;
  for (const Command& command : commands()) {
    const CommandCount& count = counts.at(++number);
    totals.all.add(count);
    if (command.name == "EXEC") {
      totals.writes.latency.add(count.latency);
    } else if (command.has_keys() || command.group == "keyspace" || command.publishes()) {
      (command.reads() ? totals.reads : totals.writes).add(count);
    }
  }
  return totals;
}

}  // namespace torc::resp
