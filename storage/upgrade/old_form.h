// OldForm: what only a record of formats 1 to 3 has. Such a record stays as it is until its key is
// written, since the owners may differ, and only these fields tell which of them is right.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "storage/common/version.h"

namespace torc::storage {

// A register of its own beside the value.
struct Expiry {
  Version version = {};     // zero: no expiry was ever written
  Version of = {};          // the value version it applies to; void for any other
  uint64_t expires_at = 0;  // ms since the Unix epoch; 0 = never (PERSIST)

  bool operator==(const Expiry&) const = default;
};

struct OldForm {
  Expiry expiry = {};
  // Of a key that was atomic. The record with the newer ballot counts, whatever the versions.
  Version ballot = {};
  // These two mean nothing any more, but are part of the bytes that owners compare.
  std::string_view log = {};
  uint64_t claimed_at = 0;

  uint64_t newest_hlc() const { return std::max(expiry.version.hlc, expiry.of.hlc); }
  bool operator==(const OldForm&) const = default;
};

}  // namespace torc::storage
