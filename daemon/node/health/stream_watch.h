// StreamWatch: finds members that gossip calls alive although streams with them do not work, as
// behind a firewall that lets only UDP pass, and those with which streams are slow or pass small
// messages only. Each interval it probes the next member, and those that have not answered yet;
// all of them when its findings have changed. Driven by its Node.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <string>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/health_state.h"
#include "daemon/node/health/recurrence.h"
#include "daemon/node/identity/twin.h"

namespace torc::node {

class StreamWatch final : public Part {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(1);
  // A later answer would be of no use to a request.
  static constexpr Duration kAnswerMax = std::chrono::seconds(5);
  // In a row: twice as long.
  static constexpr uint32_t kUnansweredMax = 10;

  // In one round of so many the other streams are probed, too, with more than a jumbo frame holds.
  static constexpr uint32_t kRoundsPerLarge = 5;
  static constexpr size_t kPaddingBytes = 10'000;

  StreamWatch(Runtime& runtime, const ClusterState& cluster, HealthState& health, const Twin& twin)
      : runtime_(runtime), cluster_(cluster), health_(health), twin_(twin) {}

  // REQUIRES, as the others: the view is set.
  void start() { on_deadline(0); }
  void on_probe(const pb::Envelope& message);
  // Only an answer or a restart ends a cut; not that gossip calls the member dead, and alive again.
  void on_liveness_changed();
  void on_deadline(uint64_t cookie) override;

 private:
  // Probes in a row without an answer.
  struct Unanswered {
    uint32_t in_time = 0;  // within kAnswerMax, on the first stream
    // Within an interval, by stream. These count only while answers come in time.
    std::array<uint32_t, kStreams> promptly{};
    // How often answers began to take longer than kAnswerMax.
    Recurrence<2, 30> stalls{};

    bool is_any() const { return in_time > 0 || std::ranges::max(promptly) > 0; }
  };

  struct BeforeDeath {
    uint64_t start = 0;
    Unanswered unanswered{};
  };

  bool is_probed(NodeId member) const;
  void probe(NodeId member, Unanswered& unanswered);
  void send(NodeId member, uint32_t stream);
  // Each probe and each answer says whom its sender does not reach well, and who keeps failing.
  void tell_findings(pb::StreamProbe& probe) const;
  void take_findings(NodeId member, const pb::StreamProbe& probe);

  Runtime& runtime_;
  const ClusterState& cluster_;
  HealthState& health_;
  const Twin& twin_;
  std::map<NodeId, Unanswered> unanswered_;  // of the members that are probed
  std::map<NodeId, BeforeDeath> before_death_;
  NodeId last_;  // whose turn it was
  uint32_t round_ = 0;
};

}  // namespace torc::node
