// The locks of format 3. A locked record shows the old state, and its decision has the new one
// (old_record.proto). Such a lock has no proofs, and counts as one that changes its key. Pure.
#pragma once

#include <string>
#include <string_view>

#include "storage/records/record.h"

namespace torc::storage {

// As decision_key_of() and resolved() of intent.h. The result is an old record, too.
std::string old_decision_key_of(const RecordView& locked);
RecordView resolved_old(std::string_view key, RecordView record, std::string_view decision,
                        std::string& bytes);

// Whether it holds a decision of format 3, of whose value more counts than that it is there.
bool is_old_decision_key(std::string_view key);

}  // namespace torc::storage
