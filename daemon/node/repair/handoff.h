// Handoff: keeps clients' writes at level sloppy for owners that do not answer (Dynamo's hinted
// handoff), and gives them to the owners as soon as a quorum takes them. A write counts here when
// it is durable. Until it is handed over nobody can read it.
//
// It keeps its version, so a newer value or deletion of its key wins, and purges wait for it
// (purge_hold.h). When they could not wait any longer, nobody knows whether it was deleted; it then
// gets the lowest version that the owners still take, unless they hold a newer value. Not so if
// this disk went back in time: the write has then most likely been handed over before, and is
// dropped. Likewise if this daemon was out: its other keepers have had the time for that.
//
// Updates of a causal key replace only what they have seen, so each one is handed over, also after
// this daemon was out: a sibling too many is better than a lost one.
//
// A daemon that leaves the cluster does not wait for the owners: other members take over what it
// keeps. Driven by its Node.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/repair/healer.h"
#include "daemon/node/repair/hints.pb.h"

namespace torc::node {

class Handoff {
 public:
  static constexpr std::string_view kLogName = "handoff";  // pb::HandoffLog
  static constexpr uint64_t kBytesMax = 256 << 20;         // of all writes together
  static constexpr size_t kBatchMax = 64;                  // writes that are handed over at once
  static constexpr Duration kRetry = std::chrono::seconds(1);
  static constexpr Duration kRelayMax = std::chrono::seconds(10);  // then an alarm is raised

  Handoff(Runtime& runtime, const ClusterState& cluster, DiskState& disk, Healer& healer)
      : runtime_(runtime), cluster_(cluster), disk_(disk), healer_(healer) {}

  void start() { tasks_.start(load()); }
  // A coordinator's write.
  void on_message(const pb::Envelope& message);
  // A weak write that only this owner has had.
  void keep_own(uint32_t partition, const std::string& key, const std::string& record);

  // To be called after every input.
  void follow_up();

  // This daemon is no longer a member: it keeps no more writes. True once others have taken over
  // all that it kept; to be called until then, after every input.
  bool finish();

  uint64_t writes() const { return kept_.size(); }
  uint64_t bytes() const { return log_.bytes(); }

 private:
  struct Asker {
    uint64_t operation;
    NodeId member;
    Address address;
  };

  struct Newest {
    storage::Version version{};
    uint64_t number = 0;
  };

  static constexpr uint64_t kAnyAge = 1;  // as DiskState::kept_hlc, while that is not known

  static std::string name_of(uint64_t number);
  Task<> load();
  pb::ReplicaStatus keep(const pb::KeptWrite& write, const storage::RecordView& record,
                         const Asker& asker);
  Task<> store(uint64_t number, std::string entry, Asker asker);
  void tell(const Asker& asker, pb::ReplicaStatus status);
  std::pair<std::string, std::string> encode_log() const;
  void set_kept_hlc(uint64_t hlc);
  bool is_leaving() const;
  // While writes are kept: passes through all of them, from the last to the first.
  Task<> make_passes();
  // Those next below `position`, which it lowers. False: they cannot be read.
  Task<bool> hand_over_batch(uint64_t& position);
  // Returns the newest write of its key that is known here. Those that a leaving member has passed
  // on come in any order, so the numbers do not tell.
  const Newest& note_write(const std::string& key, const storage::Version& version,
                           uint64_t number);
  Task<> hand_over(uint64_t number, std::string entry);
  Request request_for(uint64_t number, const std::string& key,
                      const storage::RecordView& record) const;
  void remove(uint64_t number, size_t bytes);

  Runtime& runtime_;
  const ClusterState& cluster_;
  DiskState& disk_;
  Healer& healer_;
  pb::HandoffLog log_{};
  bool loaded_ = false;
  std::set<uint64_t> storing_;  // numbers
  std::set<uint64_t> kept_;     // numbers of durable writes; some may turn out to be missing
  std::map<std::string, Newest> newest_;  // by key; also those that this pass has handed over
  bool is_surveyed_ = false;              // `newest_` covers the writes from before the start
  bool has_removed_ = false;              // some write, in this pass
  std::optional<Instant> dismissed_at_{};
  TaskGroup passes_{runtime_};
  TaskGroup tasks_{runtime_};
};

}  // namespace torc::node
