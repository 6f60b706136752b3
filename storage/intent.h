// Intent: the record of a key while a transaction on it is open. It shows the new state, and keeps
// the old one and the key of the decision beside it. The transaction has committed if that key has
// a value. Pure.
//   lock:  decision key behind its length (1) | of the old state: is deleted (1), type (1),
//          expiry (8), bytes of the value (4), log
//   value: the new one, then the old one
// A record of format 3 with a lock shows the old state, and its decision has the new one
// (record.proto).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "storage/record.h"

namespace torc::storage {

// Its version is just below that of `after`, so the resolved record wins under the same ballot.
std::string encode_intent(const RecordView& before, const RecordView& after,
                          std::string_view decision_key);

// REQUIRES, for both: the record has a lock.
std::string decision_key_of(const RecordView& intent);
// The record without its lock, by the value of that key, if it has one. The result may point into
// `bytes`. REQUIRES: the intent is whole.
RecordView resolved(std::string_view key, const RecordView& intent,
                    std::optional<std::string_view> decision, std::string& bytes);

// Whether it holds a decision of format 3, of whose value more counts than that it is there.
bool is_old_decision_key(std::string_view key);

}  // namespace torc::storage
