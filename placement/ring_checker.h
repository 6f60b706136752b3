// The ring checker: whether a table keeps the guarantees of its policy, and whether the daemons of
// a cluster agree on it. Each violation is a sentence that names the partition, member or daemon;
// an empty list means that all is well. Pure; `torc check` and `torc placement check` print the
// result.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "placement/ring_snapshot.h"

namespace torc::placement {

struct CheckedMember {
  RingMember member;
  bool is_live = true;
};

struct TableExpectation {
  std::string policy;
  uint32_t load_percent = 105;       // of the bounded policies
  std::optional<uint64_t> digest{};  // that the table should have
  size_t violations_max = 100;       // sentences; one more tells how many were left out
};

// Every partition has as many distinct owners as possible, all of them live members with weight,
// and no more per rack than the rack rule allows; each member's count is within the policy's bound.
// Only `balanced`, `grouped` and the bounded policies guarantee their bounds. Those of the others
// are wide enough for random variation, and detect a table that the policy did not make. A table of
// `grouped` must also keep that policy's limits on first owners and on sets of owners.
std::vector<std::string> check_table(const RingSnapshot& table,
                                     std::span<const CheckedMember> members,
                                     const TableExpectation& expected);

// What a daemon reports; no value if it did not answer.
struct DaemonView {
  std::string name;
  struct Ring {
    uint64_t epoch = 0;
    std::string digest;
  };
  std::optional<Ring> ring;
  std::string failure{};  // why not; may be empty
};

// All daemons answer, and report the epoch and digest of the majority.
std::vector<std::string> check_agreement(std::span<const DaemonView> daemons);

}  // namespace torc::placement
