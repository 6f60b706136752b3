// What the shell tells a Node of the disk that holds the data. Plain values.
#pragma once

#include <algorithm>
#include <cstdint>

namespace torc::node {

struct DiskSpace {
  static constexpr uint64_t kReserveMax = uint64_t{1} << 30;
  static constexpr uint64_t kReserveMin = uint64_t{64} << 20;
  // A record takes room in the log, and then in a table.
  static constexpr uint64_t kTimesWritten = 2;
  // The reserve does for compactions that keep up with the writes. One that is behind takes more:
  // up to so many reserves were seen under a client that writes without a pause.
  static constexpr uint64_t kBacklogReserves = 6;

  uint64_t free = 0;  // bytes
  uint64_t total = 0;
  bool lacks_inodes = false;  // then nothing counts as free
  bool is_read_only = false;  // likewise: the daemon may not create files in its directory

  // What stays free for RocksDB's own work, which a full disk can end.
  constexpr uint64_t reserve() const {
    return std::clamp(total / 10, std::min(kReserveMin, total / 4), kReserveMax);
  }
  // No data moves here with less free. Clients' writes go on down to the reserve.
  constexpr uint64_t reserve_for_moves() const {
    return std::clamp(total / 5, reserve(), 2 * kReserveMax);
  }
  // The part of a reserve that not even deletions may take.
  static constexpr uint64_t floor_of(uint64_t reserve) { return reserve / 4; }
  // An alarm about less than `limit` free bytes ends at so many, or it would change all the time.
  static constexpr uint64_t alarm_end(uint64_t limit) { return limit + limit / 4; }
  // Counts records of so many bytes as stored: the shell looks only once a second.
  void take(uint64_t bytes) { free -= std::min(free, kTimesWritten * bytes); }
  // Counts the room that compactions need because they are behind.
  void take_backlog(uint64_t bytes) {
    free -= std::min({free, bytes, kBacklogReserves * reserve()});
  }
};

enum class DiskPace : uint8_t {
  kSound,
  kSlow,   // writes take so long that requests can time out
  kStuck,  // it has taken no write, or no read, for some seconds
};

}  // namespace torc::node
