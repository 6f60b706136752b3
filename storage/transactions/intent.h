// Intent: the record of a key while a transaction on it is open. It shows the new state, and keeps
// the old one and the key of the decision (decision.h) beside it. Pure.
//   lock:  decision key behind its length (1) | flags (1) | proofs, if any: their number (2), and
//          each behind its length (1) | of the old state, if it differs: type (1), expiry (8),
//          bytes of the value (4), log
//   value: the new one, then the old one
// A *proof* is the decision key of a transaction that has committed, and whose intent this record
// or an earlier one has replaced before that decision was stored. A record that is no intent keeps
// its proofs in a lock without a decision key.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/records/record.h"

namespace torc::storage {

using Proofs = std::vector<std::string>;

// Its version is just below that of `after`, so the resolved record wins under the same ballot.
// Without `before` it changes nothing.
std::string encode_intent(const RecordView* before, const RecordView& after,
                          std::string_view decision_key, const Proofs& proofs = {});
std::string encode_with_proofs(const RecordView& record, const Proofs& proofs);

// REQUIRES, for these four: the record has a lock.
// Empty if the lock has only proofs.
std::string decision_key_of(const RecordView& intent);
Proofs proofs_of(const RecordView& intent);
// Whether it is the same, however it is resolved.
bool changes_nothing(const RecordView& intent);
// The record without its lock. `decision` is the value of a commit. The result may point into
// `bytes`. REQUIRES: the intent is whole.
RecordView resolved(std::string_view key, const RecordView& intent,
                    std::optional<std::string_view> decision, std::string& bytes);

}  // namespace torc::storage
