// CommandCounts: what became of the commands of all clients, and how long they took, by command.
// The Pipeline counts as it writes the answers. INFO, the metrics and the live page are all derived
// from this one count. Plain values.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "daemon/node/base/util/latency.h"

namespace torc::resp {

// The numbers of errors by their first word, such as WRONGTYPE. A script can make any error, even
// of a value. So only words in capitals are kept, and only so many for each command; the others
// count as "other".
using ErrorCounts = std::map<std::string, uint64_t>;
constexpr size_t kErrorWordsMax = 32;

struct CommandCount {
  uint64_t requests = 0;     // answered, or given up by their client while they ran
  uint64_t errors = 0;       // of these
  uint64_t unavailable = 0;  // of the errors: UNAVAILABLE and LOADING
  uint64_t timeouts = 0;     // of the errors
  uint64_t hits = 0;         // keys that were read and found
  uint64_t misses = 0;
  node::Latency latency{};  // of those that the CommandTimer times
  ErrorCounts errors_by_word{};

  // `answer`: in RESP; only an error is looked at.
  void add(std::string_view answer, std::optional<uint64_t> duration_us) {
    ++requests;
    if (duration_us) latency.add(*duration_us, 1);
    if (answer.starts_with('-')) add_error(answer);
  }
  void add(const CommandCount& other);

 private:
  void add_error(std::string_view answer);
};

// A command's number is its position in commands(), plus 1. 0 stands for all that torc does not
// have.
using CommandNumber = uint16_t;
constexpr size_t kCommandNumbers = 320;
using CommandCounts = std::array<CommandCount, kCommandNumbers>;

// Reads and writes are the commands on keys or on the keyspace, scripts and PUBLISH. A transaction
// counts as its commands, and is timed as one write.
struct CommandTotals {
  CommandCount all{};
  CommandCount reads{};
  CommandCount writes{};
};
CommandTotals totals_of(const CommandCounts& counts);

}  // namespace torc::resp
