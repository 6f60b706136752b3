// Flusher: FLUSHDB and FLUSHALL. A flush is an epoch that hides all older records of its databases
// (README.md). This has it proposed, answers once enough owners refuse earlier epochs, and tells
// this daemon's store of every flush. One runs at a time; clients that ask meanwhile share the
// next. Such an epoch also sets notify-keyspace-events, and the limits of databases. Driven by its
// Node.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/epochs/proposal.h"
#include "daemon/node/epochs/topology_keeper.h"

namespace torc::node {

class Flusher final : public Part {
 public:
  static constexpr Duration kRepeatAfter = std::chrono::milliseconds(100);
  // For a majority to be seen alive, for a proposer, and for members that are not needed.
  static constexpr Duration kPatience = std::chrono::seconds(1);

  Flusher(Runtime& runtime, ClusterState& cluster, DiskState& disk, TopologyKeeper& topology,
          const Propose& propose)
      : runtime_(runtime), cluster_(cluster), disk_(disk), topology_(topology), propose_(propose) {}

  // `needs_all`: its level is above a majority.
  void on_request(RequestId id, const FlushRequest& request, bool needs_all);
  void set_event_classes(RequestId id, uint32_t classes);
  void set_limit(RequestId id, const LimitRequest& request);
  void on_order(const pb::Envelope& message);
  void on_reply(const pb::Envelope& message);
  void on_view_changed();
  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;
  void on_deadline(uint64_t cookie) override;

  size_t running() const { return flush_.clients.size() + next_.clients.size(); }

 private:
  struct Flush {
    std::vector<RequestId> clients{};
    uint32_t databases = 0;  // a bit for each
    std::optional<uint32_t> event_classes{};
    std::vector<pb::DatabaseLimit> limits{};
    bool needs_all = false;
    uint64_t id = 0;
    Instant began{};
    uint64_t ordered_in = 0;  // the epoch of its last order
    uint64_t epoch = 0;       // that has it; 0: none is known
    Instant decided_at{};
    std::set<NodeId> holders{};  // of that epoch
  };

  void begin();
  void advance();
  void order();
  // To the members that are not known to hold its epoch.
  void send(uint64_t epoch, NodeId proposer = {});
  bool is_held_enough() const;
  void end(const Reply& reply);
  void answer_askers();

  Runtime& runtime_;
  ClusterState& cluster_;
  DiskState& disk_;
  TopologyKeeper& topology_;
  const Propose& propose_;
  Flush flush_;  // none runs if it has no clients
  Flush next_;
  Deadlines::Handle timer_ = 0;

  std::set<uint64_t> proposed_;        // ids, in this epoch
  std::map<NodeId, uint64_t> askers_;  // and the flush that they wait for
  uint64_t marking_ = 0;               // the last flush that the store was sent
};

}  // namespace torc::node
