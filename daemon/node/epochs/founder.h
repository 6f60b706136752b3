// Founder: --bootstrap-expect. Empty daemons found a cluster once the expected number has met, and
// every seed has answered that it is empty, too. A seed that is silent may be a member of a
// cluster.
//
// Epoch 1 is decided by Paxos, in which a quorum is all who have answered, and so holds every seed.
// Daemons that share a seed therefore found one cluster, whatever is cut off or restarts meanwhile.
// The daemon that finds it decided adopts it. The others get it as any newcomer does: the Joiner
// runs all the time. Driven by its Node.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/epochs/joiner.h"
#include "daemon/node/epochs/topology_keeper.h"
#include "membership/acceptor.h"

namespace torc::node {

class Founder final : public Part {
 public:
  static constexpr std::string_view kName = "founding";  // an Acceptor
  // So many fit into the frame of a newcomer. Further ones join afterwards.
  static constexpr size_t kFoundersMax = 9;
  // An answer counts for so long, and so long may an attempt take.
  static constexpr Duration kPatience = 4 * kJoinInterval;

  Founder(Runtime& runtime, const ClusterState& cluster, TopologyKeeper& keeper,
          const Joiner& joiner)
      : runtime_(runtime), cluster_(cluster), keeper_(keeper), joiner_(joiner) {}

  // REQUIRES: the daemon has its node id, and no cluster.
  void start();
  // A JoinRequest with a Founding, perhaps of this daemon itself.
  void on_message(const pb::Envelope& message);
  // The addresses that each of NodeConfig::join_names has now.
  void on_seed_names(std::vector<std::vector<Address>> addresses);
  void on_deadline(uint64_t cookie) override;

 private:
  struct Answerer {
    pb::TopologyMember member;
    uint32_t expect = 0;
    uint32_t newest_version = 0;
    Instant at;
  };
  struct Attempt {
    pb::Agreement request;
    std::map<Address, NodeId> quorum;
    std::set<Address> awaited{};
    membership::Ballot accepted{};  // the highest under which one of them has accepted the record
    Instant until;
  };

  // Else the daemon stops.
  bool is_ok(const Status& status);
  void on_read(const storage::StorageResult& result);
  bool is_running() const;
  std::set<Address> seeds() const;
  // Those that have answered, each once, this daemon first; only those with a weight.
  std::vector<pb::TopologyMember> candidates() const;
  // Why no cluster can be founded now, in words; empty: one can.
  std::string obstacle() const;
  void begin_attempt();
  void ask_quorum(pb::Agreement::Kind kind);
  void on_question(const Address& from, const pb::Founding& question);
  void on_answer(const pb::Envelope& message);
  void on_vote(const Address& voter, const pb::Agreement& vote);
  void on_quorum();
  void ask(const Address& to, const pb::Agreement& request);
  void send(const Address& to, pb::Founding founding);

  Runtime& runtime_;
  const ClusterState& cluster_;
  TopologyKeeper& keeper_;
  const Joiner& joiner_;
  std::optional<membership::Acceptor> acceptor_;  // once it is read
  std::vector<std::vector<Address>> named_;       // as on_seed_names() was told last
  std::set<Address> ever_named_;
  std::map<Address, Instant> callers_;  // with their last question
  std::map<Address, Answerer> answerers_;
  std::optional<Attempt> attempt_;
  uint64_t round_ = 0;  // the highest that is known
  uint32_t turns_ = 0;
};

}  // namespace torc::node
