// How the keys of a partition are read from this daemon's store, one page after the other.
#pragma once

#include <optional>

#include "storage/keys/key_codec.h"
#include "storage/requests/request.h"

namespace torc::node {

// Makes `read` ask for what follows `page`. False: the partition ends there.
inline bool move_behind(const storage::ReadPageResult& page, storage::ReadPage& read) {
  read.after = page.is_cut ? std::optional(page.keys.last_key()) : std::nullopt;
  read.from = read.after ? storage::position_of(*read.after) : static_cast<uint32_t>(page.next);
  return page.is_cut || page.next < storage::kPositionsEnd;
}

}  // namespace torc::node
