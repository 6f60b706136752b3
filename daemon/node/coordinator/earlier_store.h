// Finds out, from the key's log, whether a store of an earlier attempt has taken effect. That makes
// a retry run each command at most once. Pure.
#pragma once

#include <expected>
#include <span>
#include <vector>

#include "daemon/node/coordinator/attempts.h"
#include "daemon/node/coordinator/rounds.h"
#include "daemon/node/coordinator/run.h"

namespace torc::node {

// Commands that retry a store, and what they have now read under a new promise.
struct Retry {
  std::span<const Command> commands;
  const Attempts& attempts;
  const Row& row;
  const storage::RecordView& base;
  uint64_t flush;  // This is the last flush of the key's database.
  NodeId self;
  NodeId writer;  // This is the coordinator's name in the key's log.
  RuleSet rules;
};

// Returns the outcomes of the earlier store that has taken effect, which point into the attempts.
// Returns null if none has, and the commands may run again. Returns an error if nobody can tell.
// REQUIRES: the attempts are bound.
std::expected<const std::vector<Outcome>*, ErrorReply> find_earlier_store(const Retry& retry);

inline ErrorReply passed_pipeline_error() {
  return {ErrorReply::kTimeout, "other commands have passed its pipeline on this key"};
}

}  // namespace torc::node
