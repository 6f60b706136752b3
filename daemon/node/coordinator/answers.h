// What the owners' answers to an ask tell about a key, whether the batch has asked with a ballot
// (proposer.h) or without one (quorum_read.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "daemon/node/coordinator/rounds.h"
#include "daemon/node/coordinator/run.h"

namespace torc::node {

// Returns true if the owners that have a record would know of a pipeline that holds the key. An
// owner that has just restarted has forgotten its holds.
inline bool rules_out_hold(const Row& row, ReplicaSet stored_by) {
  // If all owners have the record, those that have lost a hold refuse its store, and are a
  // majority.
  return (stored_by & row.heard.restarted) == 0 || stored_by == row.round.all() ||
         row.round.majority().is_met_by(stored_by & ~row.heard.restarted);
}

// Returns true if the record is an intent, and an owner has a notice that it has committed. A
// majority has then stored it, whatever the other owners have sent.
inline bool is_noticed(const Row& row, const storage::RecordView& record) {
  return row.heard.noticed == record.version.hlc && !record.lock.empty() &&
         !record.version.node.value;
}

// Returns the lowest purge fence of the owners if all of them have answered, and otherwise 0.
inline uint64_t closed_by_all(const Row& row) {
  const ReplicaSet all = row.round.all();
  return row.round.answered == all && row.round.compared() == all ? row.heard.purge_fence_lowest
                                                                  : 0;
}

// Returns the record that an intent becomes by this decision. No owner holds the result.
// REQUIRES: `intent` is whole.
Copy resolved_copy(std::string_view key, const Copy& intent,
                   const CoordinatorContext::Decision& decision);

// Makes this copy the record on which the key's commands run, and closes the row.
inline void take_base(Rounds& rounds, Row& row, KeyRun& key, Copy& base) {
  key.ballot = row.ballot;
  key.base = std::move(base);
  rounds.close(row);
}

// KeyTimes tells a run by which time, purge fences and flush it has to judge each key.
class KeyTimes {
 public:
  explicit KeyTimes(const CoordinatorContext& context) : context_(context) {}

  // From now on all keys go by the present time, as reads that are to be atomic must.
  void freeze();
  void fill_in(const Row& row, KeyRun& key);

 private:
  const CoordinatorContext& context_;
  std::optional<uint64_t> now_ms_;  // This is empty while the daemon does not know the time.
  Instant taken_at_{};
  bool is_frozen_ = false;
};

}  // namespace torc::node
