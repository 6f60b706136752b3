// How records of formats 1 to 3 (old_record.proto) are read, written back and joined. Pure.
#pragma once

#include <compare>
#include <string>
#include <string_view>

#include "storage/records/causal.h"
#include "storage/records/record.h"

namespace torc::storage {

Result<RecordView> parse_old(std::string_view encoded);
bool is_old_bare_value(std::string_view encoded);
std::string encode_old(const RecordView& record);

// What counts before the versions, if one of them is old: the flush, the format, and the ballot.
std::strong_ordering compare_old(const RecordView& a, const RecordView& b);

// An atomic record is taken whole. Of plain ones, `winner` gets the expiry register that is greater
// by (value version it applies to, own version), unless its value is overwritten, and the join of
// the siblings. `siblings` as for join().
RecordView join_old(RecordView winner, const RecordView& loser, std::string& siblings);

// Without the logs. A sibling stays if both have it, or if one has it and the other has not seen
// it. Commutative, associative and idempotent.
CausalValue join(const CausalValue& a, const CausalValue& b);

}  // namespace torc::storage
