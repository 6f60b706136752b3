// FeatureLevel: what the daemons of a cluster may send and store. The topology names the level that
// all members support; whatever came with a higher one is refused until then, so an older program
// never meets what it cannot read. epochs/feature_gate.h raises and enforces it.
#pragma once

#include <cstdint>

namespace torc::node {

// A change that adds a message, a kind of record or a kind of step adds a level, and names it in
// needed_level.cc.
enum class FeatureLevel : uint32_t {
  kFirst = 0,         // the programs before there were levels
  kSetRange = 1,      // the atomic step SET_RANGE
  kSelfHealing = 2,   // members that are out, records that are shed, and purges in bulk
  kBatches = 3,       // small requests in batches, large messages as parcels
  kCollections = 4,   // and scripts, bits, FLUSHDB, publish and subscribe
  kTransactions = 5,  // over several keys: locks and decisions
  kMembers = 6,       // members without data, and orders to change tags
};
constexpr FeatureLevel kFeatureLevelMax = FeatureLevel::kMembers;

}  // namespace torc::node
