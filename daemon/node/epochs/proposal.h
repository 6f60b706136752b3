// Proposal: a change of the topology that this daemon was asked to propose, and its outcome. Each
// proposal gets exactly one outcome, within its patience, and the outcome says whether the change
// can still happen. Plain values, passed between EpochProposer and the part that requests changes.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "daemon/node/epochs/next_epoch.h"
#include "membership/instant.h"

namespace torc::node {

struct Proposal;
using Propose = std::function<void(Proposal)>;

// How long one is tried for an operator. Without a majority nobody is left waiting longer.
constexpr Duration kProposalPatience = std::chrono::seconds(5);
constexpr size_t kProposalsMax = 64;  // per daemon; more are refused

struct Proposal {
  uint64_t id = 0;  // chosen by the requester; repeated in the outcome. 0: nobody waits for it
  EpochChange change{};
  // plan_pin() of the epoch that the operator was shown. The change is decided only if it still
  // results in the same members, parameters and ring.
  std::optional<uint64_t> plan{};
  Duration patience = kProposalPatience;
};

struct ProposalOutcome {
  enum class Kind {
    kDecided,      // the change was made in `epoch`
    kPlanChanged,  // the topology has changed, and so would the result
    kRefused,      // the change is impossible
    kNotHere,      // this daemon may not propose now; another one may
    kNoMajority,   // not changed, and will not be; `words` names the missing voters
    kUnknown,      // the change may still happen; `words` says what is missing
  };
  uint64_t id = 0;
  Kind kind = Kind::kRefused;
  uint64_t epoch = 0;   // kDecided
  std::string words{};  // the reason, without a full stop; empty when decided
};

}  // namespace torc::node
