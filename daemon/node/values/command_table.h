// The table of the commands that work on values: each is one row, and one pure function in types/.
// They run alone, in MULTI and in scripts. Those about a connection or the cluster are in
// resp/commands.cc.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/values/call.h"
#include "daemon/node/values/outlook.h"

namespace torc::node {

// Which words of a command are keys.
struct KeyPlaces {
  int first = 0;  // 0: none
  int last = 0;   // negative: counted from the end
  int step = 0;
  int count_at = 0;             // this word says how many further keys follow it; 0: none does
  int counted_step = 1;         // from one of those to the next
  bool follow_streams = false;  // they are the first half of the words behind STREAMS

  bool are_movable() const { return count_at != 0 || follow_streams; }
};

struct CommandFacts {
  std::string_view name;   // in capitals
  int arity;               // with the name; negative: at least so many
  std::string_view flags;  // as in the answer to COMMAND
  KeyPlaces keys;
  std::string_view group;    // as Redis's ACL names it
  std::string_view summary;  // for people

  bool takes(size_t words) const {
    const auto given = static_cast<int64_t>(words);
    return arity >= 0 ? given == arity : given >= -arity;
  }
  bool reads() const { return flags.starts_with("readonly"); }
  bool writes() const { return flags.starts_with("write"); }
  bool publishes() const { return name.ends_with("PUBLISH"); }
  bool has_keys() const { return keys.first != 0 || keys.are_movable(); }
  // The numbers of the words that are keys. Where their count is wrong, those are left out.
  std::vector<size_t> keys_in(const Arguments& arguments) const;
};

struct ValueCommand : CommandFacts {
  void (*function)(Call&);
  Outlook (*outlook)(const Arguments&) = nullptr;  // null: its flags tell all
};

std::span<const ValueCommand> value_commands();
// Ignores case; nullptr if there is none.
const ValueCommand* find_value_command(std::string_view name);

// Writes the reply to `out`, which is empty, or returns the error. REQUIRES: it takes so many
// words.
std::string run_call(const ValueCommand& command, const Arguments& arguments, Caller& caller,
                     Keyspace& keyspace, std::string& out);

}  // namespace torc::node
