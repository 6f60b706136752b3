// RecentDeletions: what the last deletions have replaced on this replica, by which DEL counts. A
// deletion that is sent again finds its own tombstone, and so does the leader of a key that becomes
// atomic meanwhile. A plain value of the Replica.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <ranges>
#include <tuple>

#include "storage/record.h"

namespace torc::node {

// What a replica had before a deletion.
struct Replaced {
  bool existed = false;        // a live value
  storage::Version version{};  // live or not; zero: nothing
  uint64_t expiry = 0;         // when its expiry was set (HLC); 0: never
  uint64_t expires_at = 0;     // ms since the Unix epoch; 0: never, or it was no value

  // Adds what another owner had: the newer value counts, and of the same one the newer expiry.
  void join(const Replaced& other) {
    const auto order = std::tie(other.version, other.expiry) <=> std::tie(version, expiry);
    if (order > 0) *this = other;
    // An owner that does not know the time takes every value for alive.
    if (order == 0) existed = existed && other.existed;
  }
};

class RecentDeletions {
 public:
  static constexpr size_t kCountMax = 32'768;  // 2 MiB

  void add(const storage::Version& deletion, const Replaced& replaced) {
    if (entries_.size() == kCountMax) entries_.pop_front();
    entries_.push_back({deletion, replaced});
  }
  // Nothing if that is no longer known. Looks at one after the other, the newest first.
  Replaced find(const storage::Version& deletion) const {
    const auto newest_first = entries_ | std::views::reverse;
    const auto found = std::ranges::find(newest_first, deletion, &Entry::deletion);
    return found == newest_first.end() ? Replaced() : found->replaced;
  }

 private:
  struct Entry {
    storage::Version deletion;
    Replaced replaced;
  };

  std::deque<Entry> entries_;
};

}  // namespace torc::node
