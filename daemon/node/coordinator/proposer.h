// Proposer: the rules by which a batch that has promises chooses the record of a key, as a proposer
// does after the prepare phase of Paxos. Commands build only on a record that a majority holds, and
// whose transaction is decided; the Proposer brings that about where it is not so. It is a member
// of its batch.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "daemon/node/coordinator/answers.h"
#include "daemon/node/coordinator/batch.h"

namespace torc::node {

class Recovery;

class Proposer {
 public:
  Proposer(Batch& batch, CoordinatorContext& context, Rounds& rounds, Run& run)
      : batch_(batch), context_(context), rounds_(rounds), run_(run), times_(context) {}

  // ---- While the batch asks

  // As Batch::judge(). Unless `needs_value`, the head of a large record may become the base.
  News judge(Row& row, bool needs_value);
  // The first half of judge(). Returns the newest record, or null while the row waits for more.
  // REQUIRES: the row is not that of a blind write.
  Copy* find_newest(Row& row);
  // Returns an intent that a weak write hides, or null. An owner that lacks an intent takes a weak
  // write, which then is the newest record.
  Copy* hidden_intent(Row& row, const storage::RecordView& newest) const;

  // ---- After the ask

  // Returns true if the commands cannot build on a key's record yet: it is an intent whose decision
  // is not stored, or it is in doubt.
  bool has_unsettled_keys() const {
    return !undecided_.empty() || (has_doubts() && builds_on_records());
  }
  // Releases all keys, and removes what makes them unsettled. The batch then asks again.
  Task<> settle(Recovery& recovery) {
    return undecided_.empty() ? write_back() : await_decisions(recovery);
  }
  // Returns true if a key's newest record may be that of a write which has failed.
  bool has_doubts() const;

  // Returns the outcomes of the commands if a store of an earlier attempt has taken effect. They
  // must not run again then.
  const std::vector<Outcome>* earlier_outcomes() const { return earlier_outcomes_; }

  // ---- After the run

  // Returns true if enough owners have room on their disks for the new records. Otherwise the batch
  // has to ask or run again, or its commands have left.
  bool is_admitted();

 private:
  // These return false if the row waits for more answers, or is gone.
  bool has_heard_enough(Row& row);
  bool is_newest_current(Row& row, const Copy& newest);

  bool take_proofs(Row& row, const storage::RecordView& locked, bool can_keep);
  News on_undecided(Row& row);
  News find_earlier_outcomes(Row& row, const storage::RecordView& base);
  News judge_minority_record(Row& row, const storage::RecordView& base);
  void judge_agreement(const Row& row, const storage::RecordView& base, ReplicaSet stored_by);

  Task<> await_decisions(Recovery& recovery);
  // Has the doubtful records stored again as they are, so that a majority holds them.
  Task<> write_back();

  bool builds_on_records() const;
  void forget_all();
  void on_parked(Row& row, News news);
  // Returns null unless the decision is known to be stored.
  const CoordinatorContext::Decision* decision_of(const std::string& name) const;
  KeyRun& key_of(const Row& row) { return run_.keys[rounds_.index_of(row)]; }
  bool keeps(Rule rule) const { return context_.runtime.keeps(rule); }

  Batch& batch_;
  CoordinatorContext& context_;
  Rounds& rounds_;
  Run& run_;
  KeyTimes times_;
  const std::vector<Outcome>* earlier_outcomes_ = nullptr;  // These are in the batch's attempts.
  // The batch waits for these decisions. The flag is set for those that are known to be commits.
  std::map<std::string, bool> undecided_;
  size_t undecided_row_ = 0;  // This row has met the last of them.
  std::map<std::string, CoordinatorContext::Decision> decided_;
};

}  // namespace torc::node
