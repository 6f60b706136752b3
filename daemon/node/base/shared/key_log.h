// KeyLog: what a record tells of the writes that it descends from, so that a batch which tries
// again can tell whether it has happened. All times are HLCs of ballots. Pure.
//
// It lists the last write of each coordinator: that has one batch on a key at a time. A blind
// write stores no log, and so hides all before it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "storage/records/record.h"

namespace torc::node {

using storage::kWeakLog;

struct KeyLog {
  uint64_t base = 0;       // the last blind write
  uint64_t forgotten = 0;  // writes up to here may be missing
  uint64_t changed = 0;    // the last write that ends a WATCH
  uint64_t made = 0;       // when the last write counts as made; earlier if it was backdated
  std::string_view entries{};

  // Points into the record. An absent key counts as deleted at `purged`.
  static KeyLog of(const storage::RecordView& record, uint64_t purged = 0);

  // 0: none is listed.
  uint64_t last_of(NodeId coordinator) const;
  // For the record under `ballot`, which is listed if it `has_effect`.
  std::string encode(const storage::Version& ballot, bool has_effect) const;
};

}  // namespace torc::node
