// Change: what an owner tells of a record that it has stored, for the clients that cache its key
// (tracking/README.md). It is a fixed head and the key, read in place. Pure.
#pragma once

#include <cstdint>

namespace torc::node {

// A stamp orders the states of a key: it is KeyLog::changed. Weak writes, whose HLCs are odd, and
// causal values have no such order, so each of their records counts as a change.
constexpr uint64_t kUnorderedStamp = UINT64_MAX;
constexpr bool is_ordered_stamp(uint64_t stamp) {
  return stamp % 2 == 0;
}
// With this stamp an entry tells of no change, but that a record with a lifetime was read. The
// record's own stamp is then in `hlc`. To older releases such an entry is no news.
constexpr uint64_t kReadStamp = 0;

#pragma pack(push, 1)

struct ChangeHead {
  uint64_t stamp = 0;
  uint64_t hlc = 0;  // of its version; 0: records of one version can differ
  uint64_t node = 0;
  uint64_t expires_at_ms = 0;  // since the Unix epoch; 0: never
  uint32_t key_bytes = 0;
  uint8_t is_fresh = 0;  // a client of `node` has made it, under this version
};

#pragma pack(pop)

}  // namespace torc::node
