// The versions of the protocol between daemons that this release speaks: its own, and that of the
// previous release. A cluster stays at the older one until an operator finalizes its upgrade, and
// until then no daemon sends or stores what the previous release would misread (daemon/README.md).
#pragma once

#include <algorithm>
#include <cstdint>

#include "storage/engine/engine.h"

namespace torc::node {

constexpr uint32_t kNewestVersion = 12;
constexpr uint32_t kOldestVersion = 11;

// What a version in a message or a topology counts as. The previous release sets none.
constexpr uint32_t version_from(uint32_t field) {
  return std::max(field, kOldestVersion);
}

// The data format of a cluster of this version.
constexpr uint32_t format_of(uint32_t version) {
  return version > kOldestVersion ? storage::kFormat : storage::kPreviousFormat;
}

}  // namespace torc::node
