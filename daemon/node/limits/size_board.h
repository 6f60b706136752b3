// SizeBoard: adds up the sizes of the databases that have a limit, and judges which are full. One
// owner *tends* each partition: it reports the bytes there to all members, and evicts there. Two
// members may tend a partition for a moment, which is safe. Used by Limits.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/limits/size_sample.h"

namespace torc::node {

class SizeBoard {
 public:
  // The Evictor keeps these figures of a cache, which go into this member's reports.
  struct Evictions {
    uint64_t keys = 0;
    std::optional<uint64_t> oldest_use{};
  };

  SizeBoard(Runtime& runtime, ClusterState& cluster, const DiskState& disk)
      : runtime_(runtime), cluster_(cluster), disk_(disk) {}

  // ---- What this member stores

  void note(const SizedKey& key);
  void forget(Database database) { samples_.at(database) = {}; }
  // Called when all keys that the partition had at `began` have been noted.
  void on_read(uint32_t partition, Instant began) { read_at_[partition] = began; }
  // Decides which partitions this member tends, and counts their bytes anew. A member that is not
  // `able` tends none and reports nothing. One that is not `ready` tends only if no owner is.
  void recount(uint64_t past_ms, bool is_able, bool is_ready);

  bool tends(uint32_t partition) const { return partition < tended_.size() && tended_[partition]; }
  uint64_t own_bytes(Database database) const { return samples_.at(database).bytes(); }
  // Returns true if the other members should hear of this database's bytes before the next tick.
  bool has_drifted(Database database) const;
  // Returns true if an estimate is too coarse for its limit, so the store should be read again.
  bool needs_reading() const;

  // ---- What the cluster stores

  // Returns true if the sender may now tend other partitions, so recount() is due.
  bool on_report(NodeId from, const pb::SizeReport& report);
  // Sets ClusterState::databases. Reports to all members at a tick, or if a size has drifted.
  void judge(bool is_tick);
  // Returns the HLC at which the next key that any member would evict was last used.
  uint64_t oldest_use(Database database) const { return oldest_uses_.at(database); }

  std::array<Evictions, kDatabases> evictions{};

 private:
  // The next owner takes over from a member that has been silent for the first time. Its last
  // report counts for the second time, so that its partitions are never missing from the sum.
  static constexpr Duration kTendsFor = std::chrono::seconds(1);
  static constexpr Duration kCountsFor = std::chrono::seconds(2);

  struct Heard {
    pb::SizeReport report{};
    Instant at{};
  };

  // Returns null unless the member has reported within kTendsFor.
  const pb::SizeReport* fresh_report_of(NodeId member) const;
  NodeId tender_of(uint32_t partition) const;
  bool do_disks_lack_room() const;
  pb::SizeReport own_report() const;
  void send(const pb::SizeReport& report);
  void add_up(Database database);

  Runtime& runtime_;
  ClusterState& cluster_;
  const DiskState& disk_;
  std::array<SizeSample, kDatabases> samples_;
  std::array<uint64_t, kDatabases> reported_bytes_{};
  std::array<uint64_t, kDatabases> oldest_uses_{};
  std::vector<bool> tended_;       // Its index is the partition.
  std::vector<Instant> read_at_;   // Its index is the partition.
  std::map<NodeId, Heard> heard_;  // This member is among them while it is able.
  uint32_t tended_count_ = 0;
  bool is_able_ = false;
  bool is_ready_ = false;
  bool disks_lack_room_ = false;
};

}  // namespace torc::node
