// KeySize: how much of its database a key takes, and what else a limit needs to know of its record.
// The size is that of the name and the value as clients see them, without compression, versions or
// pages. Pure.
#pragma once

#include <cstdint>
#include <string_view>

#include "storage/records/record.h"

namespace torc::storage {

struct KeySize {
  uint64_t bytes = 0;       // It is 0 if the record holds no key.
  uint64_t version = 0;     // This is the newest HLC in the record.
  uint64_t expires_at = 0;  // This is as in RecordView::expires_at().
  uint64_t flush = 0;       // This is as in RecordView.

  // An intent counts as committed, since a busy key may hold one all the time.
  // REQUIRES: the record is whole.
  static KeySize of(std::string_view key, const RecordView& stored);

  bool has_expired(uint64_t past_ms) const { return expires_at != 0 && expires_at <= past_ms; }
};

}  // namespace torc::storage
