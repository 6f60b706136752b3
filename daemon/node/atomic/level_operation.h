// LevelOperation: holds back the answers to atomic commands until as many owners store their result
// as their level needs. A majority has decided them; so the newest record of any majority contains
// it, and so does every later one. Owners that stay behind get the record from the leader, who
// writes it again. Other commands on the key do not wait for this. Driven by the Coordinator.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/data/operation.h"

namespace torc::node {

// Commands of one round that have the same level, and about the same deadline.
struct Decided {
  Level level;
  Instant deadline;  // the first; without enough owners by then, all get TIMEOUT
  std::vector<std::pair<RequestId, Reply>> answers{};
  size_t bytes = 0;  // of these
};

class LevelOperation final : public Operation {
 public:
  // Whether the level needs more of the key's owners than a majority.
  static bool is_needed(const ClusterView& view, const std::string& key, Level level);
  // Why a write of the key cannot meet the level now; nothing if it may.
  static std::optional<ErrorReply> refusal_of(const Runtime& runtime, const ClusterState& cluster,
                                              const std::string& key, Level level);

  LevelOperation(OperationServices& services, std::string key, Decided decided);

  void on_merge_outcome(NodeId /*from*/, const MergeOutcome& /*outcome*/) override {}
  void on_read_outcome(NodeId from, ReadOutcome outcome) override;

 private:
  using Rank = std::pair<storage::Version, storage::Version>;  // ballot and version of a record

  void advance() override;
  void restart() override { quorum_.reset(); }
  void resend() override;
  void give_up() override;
  Duration time_limit() const override { return time_limit_; }
  // An error, for all.
  void answer(Reply reply) override;

  ReplicaSet holders() const;
  // Owners that have answered with an older record, and are not being asked again.
  ReplicaSet behind() const { return answered_ & ~holders() & ~awaited(); }
  bool has_written_nothing() const;
  void ask(ReplicaSet owners);
  void ask_leader();

  const Duration time_limit_;
  Decided decided_;
  pb::Envelope ask_;                // the key lives in it
  std::optional<Quorum> quorum_{};  // nothing: the owners are not addressed
  std::optional<Rank> wanted_{};    // known once a majority has answered
  ReplicaSet answered_ = 0;
  std::array<Rank, kReplicasMax> held_{};  // by those
  size_t record_bytes_ = 0;
  Duration pause_ = std::chrono::milliseconds(1);  // before those that are behind are asked again
  bool is_pausing_ = false;
  Duration rewrite_after_ = kRetryDelayFirst / 2;  // of its age
};

}  // namespace torc::node
