// A ring table as JSON: {policy, partitions, replication, table_digest, members: [{name, weight,
// rack, liveness}], owners: [[owner, ...], ...]}, with one list of owners per partition, as names
// or as positions in `members`. Saved tables, TORC.RING and `torc placement check` use this format.
// Reading checks the form only; the ring checker checks the contents. Plain functions.
#pragma once

#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "placement/ring_checker.h"
#include "placement/ring_snapshot.h"

namespace torc::ctl {

struct SavedTable {
  placement::RingSnapshot table;
  std::vector<placement::CheckedMember> members;
  placement::TableExpectation expected;
  std::vector<std::string> violations;  // that a RingSnapshot cannot hold
};

std::string table_json(const placement::RingSnapshot& table,
                       std::span<const placement::RingMember> members, std::string_view policy);

// `liveness` (default alive), `weight` (1), `rack` and `table_digest` are optional; other fields
// are ignored.
std::expected<SavedTable, std::string> read_table(std::string_view json);

}  // namespace torc::ctl
