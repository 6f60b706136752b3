// Tracking: what CLIENT TRACKING and CLIENT CACHING have set on a connection. The Node does the
// tracking (node/tracking/README.md). A plain value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>

namespace torc::resp {

// On which RESP2 clients get their invalidations.
constexpr std::string_view kInvalidationChannel = "__redis__:invalidate";

struct Tracking {
  enum class Mode : uint8_t { kOff, kDefault, kOptIn, kOptOut, kBroadcast };

  Mode mode = Mode::kOff;
  bool is_noloop = false;
  bool has_caching = false;  // CLIENT CACHING holds, for one command or transaction
  bool is_broken = false;    // the connection `redirect` has gone
  uint32_t redirect = 0;
  std::set<std::string> prefixes{};
  size_t prefix_bytes = 0;  // of memory, about

  bool is_on() const { return mode != Mode::kOff; }
  // Whether the client is to be told of the keys that it reads now.
  bool tracks_reads() const {
    return is_on() && mode != Mode::kBroadcast && (mode == Mode::kOptIn) == has_caching;
  }
};

}  // namespace torc::resp
