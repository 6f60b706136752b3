// What the last deletions have replaced, by which DEL counts when its first attempt does not end
// it. Plain values of the Replica and the Coordinator.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <ranges>

#include "storage/record.h"

namespace torc::node {

// What a replica had before a deletion.
struct Replaced {
  bool existed = false;        // a live value
  storage::Version version{};  // live or not; zero: nothing
  uint64_t expiry = 0;         // when its expiry was set (HLC); 0: never
  uint64_t expires_at = 0;     // ms since the Unix epoch; 0: never, or it was no value
};

constexpr size_t kRecentDeletionsMax = 32'768;  // 2 MiB

// A deletion that is sent again finds its own tombstone; this lets it have the first answer.
class RecentDeletions {
 public:
  void add(const storage::Version& deletion, const Replaced& replaced) {
    if (entries_.size() == kRecentDeletionsMax) entries_.pop_front();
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

// Operations that have ended, of whose deletion an owner has said that it removed a value. One that
// goes on as an atomic command may hear from the leader that it has happened already.
class LateRemovals {
 public:
  void add(uint64_t operation) {
    if (operations_.size() == kRecentDeletionsMax) operations_.pop_front();
    operations_.push_back(operation);
  }
  bool contains(uint64_t operation) const {
    return std::ranges::find(operations_.rbegin(), operations_.rend(), operation) !=
           operations_.rend();
  }

 private:
  std::deque<uint64_t> operations_;
};

}  // namespace torc::node
