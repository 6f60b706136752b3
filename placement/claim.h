// Computes the next table with a claim policy: a pure function of the previous table, the members
// and the parameters. The same input gives the same bytes on every machine, whatever the order of
// the members; errors name the member or parameter at fault. Pure.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>

#include "placement/ring_snapshot.h"

namespace torc::placement {

// The newest version of the hash, the encoding of hashed values, and the policies. A change that
// would move data needs a new version, so that daemons never place keys by different rules. Each
// policy has one version, which version_of() names.
constexpr uint32_t kPlacementVersion = 2;
// From this version on, partitions follow Redis's slots, so a table has at most 16,384.
constexpr uint32_t kSlotsVersion = 2;

struct ClaimParameters {
  std::string policy;  // a name of policy_names()
  uint32_t partitions = 4096;
  uint32_t replication = 3;
  uint64_t epoch = 1;                 // becomes changed_at of the partitions whose owners differ
  uint32_t load_percent = 105;        // the bounded policies' limit, in percent of a member's share
  std::optional<uint32_t> version{};  // if given, it must be the policy's
};

// The largest table there can be.
constexpr size_t kMembersMax = 4096;
constexpr uint32_t kPartitionsMax = 65'536;
constexpr uint32_t kReplicationMax = 16;
constexpr uint32_t kWeightMax = 1'000'000;
constexpr size_t kNameBytesMax = 255;
constexpr uint32_t kLoadPercentMax = 1000;

// `previous` may be null (the first epoch), may name members that are gone, have another
// replication, or come from another policy. Members are identified by name, so one that returns
// under its name moves nothing. Names are 1 to 255 bytes of printable ASCII without spaces; '#' is
// allowed. Lists that cannot be full are short, and the snapshot's shortfall() counts the missing
// owners.
std::expected<RingSnapshot, std::string> next_table(const RingSnapshot* previous,
                                                    std::span<const RingMember> members,
                                                    const ClaimParameters& parameters);

// What is wrong with the members, with the words of next_table; empty when they are valid. The
// policy matters only for the sum of the weights. REQUIRES: sorted by name.
std::string check_members(std::span<const RingMember> members, std::string_view policy);

// Whether `name` is a policy this program knows.
bool is_policy(std::string_view name);

}  // namespace torc::placement
