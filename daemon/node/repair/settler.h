// Settler: settles the keys of a partition whose owners differ, before a merged copy of it is
// confirmed (Rule::kSettleMerged). The copy has the newest record of its sources. That may be a
// write that has failed, and with the copy a majority of the new owners would hold it. Driven by
// its Node.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/repair/healer.h"

namespace torc::node {

class Settler final : public Part, public HealClient {
 public:
  Settler(Runtime& runtime, const ClusterState& cluster, const HealthState& health, Healer& healer)
      : runtime_(runtime), cluster_(cluster), health_(health), healer_(healer) {}

  // `then` is called later, also if no round can be had: the move is then what mends the partition.
  void settle(uint32_t partition, std::function<void()> then);

  void on_healed(uint64_t cookie, const Reply& reply) override;
  void on_deadline(uint64_t cookie) override { go_on(cookie); }

 private:
  struct Walk {
    uint32_t partition;
    std::function<void()> then;
    PageQuery page{};                  // whose differences are being settled
    std::optional<ScanReply> found{};  // in it
    size_t running = 0;                // requests to the Healer
    bool must_repeat = false;          // the page
  };

  void begin_next();
  void go_on(uint64_t number);
  void finish(uint64_t number);
  // Members whose answers are not waited for.
  std::vector<NodeId> left_out(uint32_t partition) const;
  bool has_old_majority(uint32_t partition) const;

  Runtime& runtime_;
  const ClusterState& cluster_;
  const HealthState& health_;
  Healer& healer_;
  std::deque<Walk> waiting_;
  std::map<uint64_t, Walk> walks_;  // by number
  uint64_t last_number_ = 0;
};

}  // namespace torc::node
