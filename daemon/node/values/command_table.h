// The table of the commands that work on values. Each command is one row here, and one pure
// function in types/. They run alone, in MULTI and in scripts. The commands about a connection or
// the cluster are in resp/commands.cc.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/values/call.h"
#include "daemon/node/values/outlook.h"

namespace torc::node {

// KeyPlaces tells which words of a command are keys.
struct KeyPlaces {
  int first = 0;  // This is 0 if no key has a fixed place.
  int last = 0;   // A negative number counts from the end.
  int step = 0;
  int count_at = 0;      // Unless this is 0, that word tells how many further keys follow it.
  int counted_step = 1;  // The counted keys are so many words apart.
  bool follow_streams = false;  // The keys are the first half of the words behind STREAMS.

  bool are_movable() const { return count_at != 0 || follow_streams; }
};

struct CommandFacts {
  std::string_view name;  // The name is in capitals.
  int arity;              // The arity counts the name. A negative one means at least so many words.
  std::string_view flags;  // The flags are written as in the answer to COMMAND.
  KeyPlaces keys;
  std::string_view group;    // The group has the name that Redis's ACL gives it.
  std::string_view summary;  // The summary is shown to users.

  bool takes(size_t words) const {
    const auto given = static_cast<int64_t>(words);
    return arity >= 0 ? given == arity : given >= -arity;
  }
  bool reads() const { return flags.starts_with("readonly"); }
  bool writes() const { return flags.starts_with("write"); }
  bool publishes() const { return name.ends_with("PUBLISH"); }
  bool has_keys() const { return keys.first != 0 || keys.are_movable(); }
  // Returns the numbers of the words that are keys. Counted keys are left out if their count is
  // invalid.
  std::vector<size_t> keys_in(const Arguments& arguments) const;
};

struct ValueCommand : CommandFacts {
  void (*function)(Call&);
  Outlook (*outlook)(const Arguments&) = nullptr;  // This is null if the flags tell everything.
};

std::span<const ValueCommand> value_commands();
// Returns the command of this name, whose case is ignored, or null if there is none.
const ValueCommand* find_value_command(std::string_view name);

// Runs the command. It writes the reply to `out`, or returns the error. REQUIRES: `out` is empty,
// and the command takes so many words.
std::string run_call(const ValueCommand& command, const Arguments& arguments, Caller& caller,
                     Keyspace& keyspace, std::string& out);

}  // namespace torc::node
