// What the ranges of several owners of a partition say together. It ends where the first of them
// ends: behind that, a key may lack its deletion. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "daemon/node/base/interface/request.h"
#include "storage/requests/request.h"

namespace torc::node {

struct RangeQuery {
  uint32_t from = 0;  // the position to begin at (key_codec.h)
  uint32_t keys_max = 0;
  Level level{};
  // The keys whose records differ between the living owners, also deleted and expired ones.
  bool wants_differences = false;
  ValueKind wanted = ValueKind::kAny;
  std::vector<NodeId> left_out{};      // owners that are not asked
  std::optional<std::string> after{};  // as in storage::ReadRange
  std::optional<ValueType> type{};
  std::optional<Database> database{};  // none: all
};

using OwnersRanges = std::span<const storage::ReadRangeResult>;

// The keys that live at `now_ms`.
ScanReply join_ranges(OwnersRanges ranges, const RangeQuery& query, uint64_t now_ms);
ScanReply find_differences(OwnersRanges ranges);
bool expires_after(OwnersRanges ranges, uint64_t ms);

}  // namespace torc::node
