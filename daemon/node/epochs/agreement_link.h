// AgreementLink: connects membership's agreement on epochs to the Node: its messages travel in
// envelopes, its state goes to storage, its decisions go to TopologyKeeper. After a fork it takes
// part in no agreement, and while its disk is in doubt it abstains. Driven by its Node.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/epochs/topology_keeper.h"
#include "membership/epoch_agreement.h"

namespace torc::node {

class AgreementLink final : public membership::AgreementEnv, public Part {
 public:
  static constexpr Duration kStoreRetry = std::chrono::seconds(1);

  AgreementLink(Runtime& runtime, const ClusterState& cluster, const DiskState& disk,
                TopologyKeeper& keeper)
      : runtime_(runtime), cluster_(cluster), disk_(disk), keeper_(keeper) {}

  // `stored` is what persist() stored last, or empty. If it is damaged, this daemon may have
  // forgotten a promise: it abstains until the next epoch, and raises an alarm. REQUIRES: the
  // identity is known.
  void start(const std::string& stored);

  // All below REQUIRE that start() was called.
  void on_view_changed();
  // Whether this daemon's disk, and with it its vote, is in doubt has changed.
  void on_doubt_changed();
  void on_message(const pb::Envelope& message);
  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;
  void on_deadline(uint64_t cookie) override;  // stores again after a failure
  // Whether a message was handled, or the state was stored, since the last call.
  bool take_progress() { return std::exchange(progress_, false); }
  void on_time();
  Instant next_deadline() const {
    return agreement_ != nullptr && !keeper_.forked() ? agreement_->next_deadline() : kNever;
  }

  bool abstains() const { return abstains_; }
  bool may_propose() const { return !keeper_.forked() && agreement_->may_propose(); }
  // This daemon is proposing.
  bool is_running() const { return agreement_->phase() != membership::Proposer::Phase::kIdle; }
  bool is_unfinished() const { return agreement_->is_unfinished(); }
  bool must_end() const { return agreement_->must_end(); }
  bool own_is_out() const { return agreement_->own_is_out(); }
  void propose(membership::TopologyPtr topology) {
    agreement_->propose(std::move(topology), runtime_.now.at);
  }
  bool withdraw() { return agreement_->withdraw(); }
  // The digest of the record last decided here; 0 when there is none.
  uint64_t decided_digest() const { return decided_digest_; }
  // The voters whose answers are missing: "n2, n3 (abstains)".
  std::string holdouts() const;

  void send(NodeId to, const pb::Agreement& message) override;
  void persist(std::string bytes) override;
  uint64_t random() override { return runtime_.env.random(); }
  void elsewhere(NodeId who, uint64_t epoch, uint64_t digest) override;
  void decided(membership::TopologyPtr topology) override;

 private:
  void store();

  Runtime& runtime_;
  const ClusterState& cluster_;
  const DiskState& disk_;
  TopologyKeeper& keeper_;
  std::unique_ptr<membership::EpochAgreement> agreement_;
  std::string storing_;  // being stored; not yet confirmed
  uint64_t decided_digest_ = 0;
  bool progress_ = false;
  bool abstains_ = false;
  bool has_view_ = false;
};

}  // namespace torc::node
