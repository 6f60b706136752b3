// The join of two records of one key: commutative, associative and idempotent, so replicas that
// have seen the same writes in any order hold the same bytes. Pure.
#pragma once

#include <string>
#include <string_view>

#include "storage/records/record.h"

namespace torc::storage {

// Whether `a` loses to `b`: it has the lower version, or an older format. Of one value, the copy
// that has its bytes wins over one that has shed them: that owner's time may be wrong. Records of
// one version are otherwise equal by construction; should two ever differ, a tombstone, then the
// greater bytes win, so that the join stays deterministic.
bool precedes(const RecordView& a, const RecordView& b);

// The winner, with both logs of updates (causal.h); see upgrade/, too. Views into the
// arguments' bytes, or into `siblings`, which the arguments may be views into as well.
RecordView join(const RecordView& a, const RecordView& b, std::string& siblings);
// The same for encoded records. kCorruption: they differ, and one is malformed.
Status join_into(std::string& joined, std::string_view other);

// The greatest HLC among the versions that a record holds or speaks of.
uint64_t newest_hlc(const RecordView& record);
// Of the oldest value: a causal key may have several.
uint64_t oldest_hlc(const RecordView& record);

}  // namespace torc::storage
