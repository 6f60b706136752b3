// LinearHistory: what clients of one key asked and were told, and whether that is
// linearizable: whether each command can have taken effect at one moment between its call and its
// answer, on the state that all before it had left. What a command does is node::apply(). Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/values/steps.h"
#include "membership/instant.h"

namespace torc::sim {

class LinearHistory {
 public:
  using Id = size_t;

  struct Operation {
    pb::StepList command;
    Instant called_at;
    uint64_t call;  // the order of calls and answers
    Instant answered_at{};
    uint64_t answer = UINT64_MAX;
    std::optional<std::string> outcome{};  // encoded
    bool is_refused = false;

    bool is_answered() const { return answer != UINT64_MAX; }
  };

  // A command that is never ended may take effect at any time after its call, or never.
  // REQUIRES: calls and answers come in the order in which they happen; expiries are absolute times
  // by a WallClock without error.
  Id begin(Instant now, pb::StepList command);
  // It took effect, with this outcome if that is known.
  void end(Id id, Instant now, const pb::StepListOutcome* outcome);
  // It was refused in words that say it never takes effect.
  void refuse(Id id) { operations_[id].is_refused = true; }

  size_t size() const { return operations_.size(); }

  struct Finding {
    bool is_too_hard = false;  // the search was given up
    std::string violation{};   // in words, with the operations about it; empty: there is none
  };
  // A key may be found expired so much before its time, and alive so much after it; but not alive
  // after it was found expired.
  Finding check(int64_t expiry_slack_ms) const;

  // Encoded, as far as a client sees it.
  static std::string comparable(pb::StepListOutcome outcome);

 private:
  // `wrong` cannot have had its outcome, since the key was in one of `states`.
  std::string explain(const Operation& wrong, const std::vector<node::KeyState>& states) const;

  std::vector<Operation> operations_;
  uint64_t events_ = 0;
};

}  // namespace torc::sim
