// What a write does to the values of a causal key. Pure.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <vector>

#include "daemon/node/base/interface/request.h"

namespace torc::node {

// A key gets many values when its writers pass on no context. At so many values the daemon logs a
// warning, and beyond kSiblingsMax it refuses the key's writes.
constexpr size_t kSiblingsWarned = 25;

struct CausalWritten {
  bool has_replaced = false;
  bool has_added = false;
  std::string warning{};
};

// Returns an update for each value of the request, with dots that count from `number`. A retry gets
// the updates that were sent before.
std::expected<std::vector<storage::Update>, ErrorReply> updates_of(const CausalPutRequest& request,
                                                                   const storage::Version& ballot,
                                                                   uint32_t number, bool is_logged);

// Applies the updates to `value`. After an error, the caller must discard `value`.
std::expected<CausalWritten, ErrorReply> write_causal(const CausalPutRequest& request,
                                                      const std::vector<storage::Update>& updates,
                                                      storage::CausalValue& value);

// Returns true if the record's log has an update that is so old that no owner takes it any more.
// `closed_by_all` is as in KeyRun.
bool can_trim(const storage::RecordView& record, uint64_t closed_by_all);

}  // namespace torc::node
