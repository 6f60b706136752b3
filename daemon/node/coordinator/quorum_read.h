// QuorumRead: the rules by which a batch without a ballot chooses the record of a key. At a level
// of a majority it takes only a record that no later read can contradict. Where that would need a
// store, it reports the key as busy, and the commands go on as a write that changes nothing.
#pragma once

#include <cstdint>
#include <optional>

#include "daemon/node/coordinator/answers.h"
#include "daemon/node/coordinator/attempts.h"

namespace torc::node {

class QuorumRead {
 public:
  QuorumRead(CoordinatorContext& context, Rounds& rounds, const Attempts& attempts)
      : context_(context), rounds_(rounds), attempts_(attempts), times_(context) {}

  // The rows that are asked from now on tell whether their value stood already now
  // (Row::is_steady). If several are steady, they are a snapshot.
  void begin_snapshot();
  // As Batch::judge(). A value of more than `value_bytes_max` is not fetched.
  News judge(Row& row, KeyRun& key, size_t value_bytes_max = SIZE_MAX);

 private:
  // The copy that the read would answer with, as the steps of judge() find it.
  struct Candidate {
    bool is_weak;  // The level asks for less than a majority, so any copy will do.
    Copy* copy = nullptr;
    std::optional<Copy> resolved{};  // `copy` points here if the owners hold an intent.
    bool needs_value = false;
  };

  // Each of these returns kEnough if the read can take its next step.
  News choose_copy(Row& row, Candidate& candidate);
  News see_through_intent(Row& row, Candidate& candidate);
  News check_expiry(Row& row, const KeyRun& key, Candidate& candidate);

  void repair_stale_owners(const Row& row, const Copy& held);
  bool keeps(Rule rule) const { return context_.runtime.keeps(rule); }

  CoordinatorContext& context_;
  Rounds& rounds_;
  const Attempts& attempts_;
  KeyTimes times_;
};

}  // namespace torc::node
