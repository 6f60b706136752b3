// The context of a causal read as clients get it: printable text that says which writes the reader
// has seen. It carries a checksum over itself and the key, so that a damaged context, or one of
// another key, is refused and cannot replace values that its writer has not seen. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "daemon/node/base/interface/request.h"
#include "storage/records/causal.h"
#include "storage/records/record.h"

namespace torc::node {

// Returns the context as text, which is empty if it covers no write.
std::string encode_context(const storage::VersionVector& seen, std::string_view key);
// Returns the inverse of encode_context(), or nullopt for any other text.
std::optional<storage::VersionVector> decode_context(std::string_view text, std::string_view key);

// Returns the answer to a causal read. REQUIRES: `record` has no live plain value.
CausalReply causal_reply(std::string_view key, const storage::RecordView& record,
                         uint64_t past_ms = 0);
// Returns the error for a plain command on a causal key, or for a causal command on a plain key.
std::string wrong_type_text(bool is_causal);

}  // namespace torc::node
