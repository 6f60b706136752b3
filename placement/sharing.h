// Sharing: how many distinct sets of owners a table has, and how many pairs of members own a
// partition together. Fewer of both mean larger batches between members, and fewer combinations of
// failures that stop a key. Pure.
#pragma once

#include <cstdint>

#include "placement/owner_table.h"

namespace torc::placement {

struct Sharing {
  uint64_t sets = 0;  // whatever the order of their owners
  uint64_t pairs = 0;
};

// In all functions, `members` is greater than every owner's index.
Sharing sharing_of(const OwnerTable& table, size_t members);

// The pairs of members that own a partition together.
uint64_t sharing_pairs(const OwnerTable& table, size_t members);

// The pairs of members whose failure leaves some partition without a majority of its owners, among
// `candidates` members that include all owners.
uint64_t stopping_pairs(const OwnerTable& table, size_t members, size_t candidates);

}  // namespace torc::placement
