// How records of formats 1 to 3 (old_form.h, record.proto) are read, written back and joined. Pure.
#pragma once

#include <string>
#include <string_view>

#include "storage/record.h"

namespace torc::storage {

Result<RecordView> parse_old(std::string_view encoded);
bool is_old_bare_value(std::string_view encoded);
std::string encode_old(const RecordView& record);

// An atomic record is taken whole. Of plain ones, `winner` gets the expiry register that is greater
// by (value version it applies to, own version), unless its value is overwritten, and the join of
// the siblings. `siblings` as for join().
RecordView join_old(RecordView winner, const RecordView& loser, std::string& siblings);

}  // namespace torc::storage
