// How the keys of a partition are read from this daemon's store, one range after the other.
#pragma once

#include <optional>

#include "storage/keys/key_codec.h"
#include "storage/requests/request.h"

namespace torc::node {

// Makes `read` ask for what follows `range`. False: the partition ends there.
inline bool move_behind(const storage::ReadRangeResult& range, storage::ReadRange& read) {
  read.after = range.is_cut ? std::optional(range.keys.last_key()) : std::nullopt;
  read.from = read.after ? storage::position_of(*read.after) : static_cast<uint32_t>(range.next);
  return range.is_cut || range.next < storage::kPositionsEnd;
}

}  // namespace torc::node
