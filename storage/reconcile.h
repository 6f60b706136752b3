// The join of two records of one key, register by register: commutative, associative and
// idempotent, so replicas that have seen the same writes in any order hold the same bytes. Pure.
#pragma once

#include <string>
#include <string_view>

#include "storage/record.h"

namespace torc::storage {

// The value register with the greater version wins, and the expiry register that is greater by
// (value version it applies to, own version). Ordering expiries by `of` first lets one that can
// never apply again be dropped: its value version has been overtaken, so every expiry the record
// may still need stands above it. (By own version alone, a late EXPIRE of an overwritten value
// would hide the expiry of the present one.) An expiry of a newer value than the record holds is
// kept until that value arrives.
//
// The result is in normal form, without such a dead expiry; joining with the empty record only
// normalises. Views into the arguments' bytes. Registers of one version are equal by construction;
// should two ever differ, a tombstone, then the greater bytes, then the later expiry wins, so that
// the join stays deterministic. Siblings are joined as in causal.h, whatever the registers hold.
//
// Of one value, the copy that has its bytes wins over one that has shed them: the lifetime may have
// been renewed at other owners, and a renewal carries the value.
//
// An atomic record is taken whole: the one with the newer ballot, then with the greater version.
// What one of two plain records is claimed for, their join is, too.
//
// `siblings` takes their bytes if neither argument has them; the arguments may be views into it.
RecordView join(const RecordView& a, const RecordView& b, std::string& siblings);
// The same for encoded records. kCorruption: they differ, and one is malformed.
Status join_into(std::string& joined, std::string_view other);

// The greatest HLC among the versions that a record holds or speaks of.
uint64_t newest_hlc(const RecordView& record);
// Of the oldest value: a causal key may have several.
uint64_t oldest_hlc(const RecordView& record);

// Whether `record` is its own join with every record that was always plain and whose newest_hlc()
// is at or below `bound`, so that it may replace such a one unseen.
bool replaces_all_up_to(uint64_t bound, const RecordView& record);

}  // namespace torc::storage
