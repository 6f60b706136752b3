// ClusterView: one epoch as the daemon uses it: the topology, its tables decoded, and the owners of
// each partition by node id. Immutable, and whole: readers hold a shared_ptr to one epoch and never
// see half of the next. Built once per epoch by TopologyKeeper.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/base/interface/versions.h"
#include "daemon/node/base/proto/transition.pb.h"
#include "daemon/node/base/state/owners.h"
#include "daemon/node/base/state/partition_set.h"
#include "membership/instant.h"
#include "membership/topology.h"
#include "placement/ring_snapshot.h"
#include "storage/engine/flushes.h"

namespace torc::node {

// The most owners a partition can have.
constexpr uint32_t kOwnersMax = 16;
constexpr uint64_t kMigrationRateDefault = 16 << 20;  // bytes/s of each stream

class ClusterView {
 public:
  // Refuses a topology whose tables do not decode or name strangers.
  static std::expected<std::shared_ptr<const ClusterView>, std::string> build(
      std::shared_ptr<const membership::Topology> topology);

  const membership::Topology& topology() const { return *topology_; }
  uint64_t epoch() const { return topology_->epoch(); }
  uint64_t digest() const { return topology_->digest(); }
  bool has_one_member() const { return topology_->body().members_size() == 1; }
  // A member, but for those without data, and those that are out and own nothing any more. Nobody
  // waits for these.
  bool counts(NodeId member) const {
    return topology_->find(member) != nullptr && !uncounted_.contains(member);
  }
  size_t counted_members() const { return topology_->body().members().size() - uncounted_.size(); }
  uint32_t partitions() const { return source_.table.partitions(); }
  uint32_t partition_of(std::string_view key) const;
  // Whether a key's partition is given by its slot in a Redis Cluster, as under the policy grouped.
  bool follows_slots() const;
  // While one daemon takes the place of another, both have the name: "the former n3", "the new n3".
  std::string distinct_name(NodeId member) const;

  // The owners of a partition in order, the head first; at most kOwnersMax. While its data moves:
  // those it moves from.
  std::span<const NodeId> owners(uint32_t partition) const {
    return (is_settled(partition) ? newest() : source_).row(partition);
  }
  // While its data moves, those it moves to; else none.
  std::span<const NodeId> next_owners(uint32_t partition) const {
    return is_settled(partition) ? std::span<const NodeId>() : target_->row(partition);
  }
  // Whether its data moves to this member, which is no owner yet.
  bool is_new_owner(uint32_t partition, NodeId member) const {
    return contains(next_owners(partition), member) && !contains(owners(partition), member);
  }
  // Those it had when the transition began, whether its data has moved or not; owners() when
  // nothing moves.
  std::span<const NodeId> former_owners(uint32_t partition) const { return source_.row(partition); }
  // The newest epoch in which the partition's owners, or their roles in a transition, changed.
  uint64_t changed_at(uint32_t partition) const { return newest().table.changed_at(partition); }

  const storage::Flushes& flushes() const { return flushes_; }
  // The epoch of the last flush: of any database, of one, or of that of a stored key. 0: none.
  uint64_t last_flush() const { return last_flush_; }
  uint64_t last_flush(std::optional<storage::Database> database) const {
    return database ? flushes_[*database] : last_flush_;
  }
  uint64_t last_flush_of(std::string_view key) const {
    return last_flush_ == 0 || storage::is_internal(key) ? 0 : flushes_[storage::database_of(key)];
  }
  // notify-keyspace-events, as in values/key_events.h.
  uint32_t event_classes() const { return topology_->body().event_classes(); }
  // The limits of the databases that have one.
  std::span<const pb::DatabaseLimit> limits() const { return limits_; }
  // Its max_bytes are 0 if the database has none.
  const pb::DatabaseLimit& limit_of(storage::Database database) const;
  storage::DatabaseSet limited_databases() const { return limited_databases_; }
  // These are the databases that evict keys at their limit.
  storage::DatabaseSet caches() const { return caches_; }
  // The cluster's version. What a version has added may be used once this has reached it.
  uint32_t version() const { return version_from(topology_->body().version()); }
  // The last epoch that was no flush.
  uint64_t layout_epoch() const { return epoch() - topology_->body().flush_epochs(); }

  // The epoch that opened the transition that is running; 0 when nothing moves.
  uint64_t transition_id() const { return transition_.id(); }
  const pb::Transition& transition() const { return transition_; }
  bool is_settled(uint32_t partition) const { return !target_ || settled_.contains(partition); }
  // Partitions that have not moved yet.
  uint32_t unsettled_count() const { return target_ ? partitions() - settled_.size() : 0; }
  const PartitionSet& settled() const { return settled_; }

  // The table the topology has, or in a transition will have at its end.
  const placement::RingSnapshot& ring() const { return newest().table; }
  // The table that the running transition began with; ring() when there is none.
  const placement::RingSnapshot& source_ring() const { return source_.table; }
  // Bytes/s that each stream of moving data may take.
  uint64_t migration_rate() const {
    const uint64_t rate = topology_->body().parameters().migration_rate();
    return rate != 0 ? rate : kMigrationRateDefault;
  }
  // How many partitions each member owns now.
  std::map<NodeId, uint32_t> owned_counts() const;
  // Owners that are missing now over all partitions, as there are too few members.
  uint64_t shortfall() const;

 private:
  struct Table {
    placement::RingSnapshot table;
    // Each list of owners stands once, so that a small cluster's stay in the processor's cache.
    struct Row {
      uint32_t begin;
      uint32_t size;
    };
    std::vector<uint16_t> row_of;  // by partition
    std::vector<Row> rows;
    std::vector<NodeId> owners;

    std::span<const NodeId> row(uint32_t partition) const {
      const Row& found = rows[row_of[partition]];
      return {owners.data() + found.begin, found.size};
    }
  };
  // The members a table may name: one whose name is taken over is in the old table only.
  enum class Side { kFrom, kTo };

  static std::expected<Table, std::string> decode(const membership::Topology& topology,
                                                  std::string_view bytes, Side side);
  ClusterView(std::shared_ptr<const membership::Topology> topology, Table source);
  void find_uncounted();
  const Table& newest() const { return target_ ? *target_ : source_; }

  std::shared_ptr<const membership::Topology> topology_;
  Table source_;
  std::optional<Table> target_;  // in a transition
  pb::Transition transition_;    // without its tables and bits
  PartitionSet settled_;
  std::set<NodeId> uncounted_;
  storage::Flushes flushes_{};
  uint64_t last_flush_ = 0;
  std::vector<pb::DatabaseLimit> limits_;
  storage::DatabaseSet limited_databases_;
  storage::DatabaseSet caches_;
};

// How long a request may take.
Duration request_timeout(const ClusterView& view);

}  // namespace torc::node
