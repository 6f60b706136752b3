// The golden tables: for each policy some members, weights, racks and partitions, and the digest of
// the resulting table. If a digest changes, an upgrade would move data, so the change needs a new
// policy version. Used by the tests, and by a program that another compiler builds.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "placement/claim.h"
#include "placement/compat/redis_slots.h"
#include "placement/policy.h"

namespace torc::placement {

struct GoldenTable {
  const char* policy;
  const char* story;
  uint64_t digest;
};

struct GoldenStory {
  const char* name;
  uint32_t partitions;
  uint32_t replication;
  std::vector<std::vector<RingMember>> epochs;  // each claimed from the one before
};

inline std::vector<RingMember> golden_members(int count) {
  std::vector<RingMember> members;
  for (int m = 1; m <= count; ++m) members.push_back({"storage-" + std::to_string(m), 1, ""});
  return members;
}

// Each rack has `rack_size` members, but the last one has all that are left.
inline std::vector<RingMember> golden_racks(int count, size_t racks, size_t rack_size) {
  std::vector<RingMember> members = golden_members(count);
  for (size_t m = 0; m < members.size(); ++m) {
    members[m].rack = "r" + std::to_string(std::min(m / rack_size, racks - 1));
  }
  return members;
}

inline std::vector<GoldenStory> golden_stories() {
  const std::vector<RingMember> racked{{"a", 1, "r1"}, {"b", 2, "r1"}, {"c", 1, "r2"},
                                       {"d", 3, "r2"}, {"e", 1, "r3"}, {"spare", 0, "r4"}};
  auto moved_rack = racked;
  moved_rack[1].rack = "r3";
  moved_rack.push_back({"f#1", 2, "r1"});
  return {
      {"one", 16, 3, {golden_members(1)}},
      {"three", 4096, 3, {golden_members(3)}},
      {"weights and racks", 1024, 3, {racked}},
      {"racks change", 1024, 3, {racked, moved_rack, racked}},
      {"growth", 4096, 3, {golden_members(1), golden_members(5), golden_members(100)}},
      {"large", 65'536, 2, {golden_members(30), golden_members(31)}},
      {"machines",
       4096,
       3,
       {golden_racks(12, 3, 4), golden_racks(20, 5, 4), golden_racks(15, 4, 4)}},
      // In these two, `grouped` needs the reassignment and the wrap-around rule.
      {"few partitions", 128, 2, {golden_racks(21, 3, 4), golden_racks(22, 3, 4)}},
      {"lopsided racks", 1024, 3, {golden_racks(36, 2, 3), golden_racks(37, 2, 3)}},
  };
}

inline const GoldenTable kGoldenTables[] = {
#include "tests/placement/golden_digests.inc"
};

// A policy whose partitions follow Redis's slots gets at most one partition for each.
inline ClaimParameters golden_parameters(const std::string& policy, const GoldenStory& story) {
  const uint32_t most = version_of(policy) >= kSlotsVersion ? compat::kRedisSlots : kPartitionsMax;
  return {policy, std::min(story.partitions, most), story.replication};
}

inline std::optional<uint64_t> golden_digest(const std::string& policy, const GoldenStory& story) {
  std::optional<RingSnapshot> ring;
  ClaimParameters parameters = golden_parameters(policy, story);
  for (const auto& members : story.epochs) {
    auto made = next_table(ring ? &*ring : nullptr, members, parameters);
    ++parameters.epoch;
    if (!made) return std::nullopt;
    ring = *std::move(made);
  }
  return ring->placement_digest();
}

}  // namespace torc::placement
