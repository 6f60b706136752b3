// The rules of the autopilot: the one step that brings a cluster closer to what its topology wants,
// or the guard that holds it back. No step uses force or gives up data. Pure.
//
//   drop  newcomers that have died before they owned anything, and dead members without data, under
//         every policy
//   vote  a standby takes the vote of a dead member of its rack, or a rack has more votes than its
//         due, as an earlier release left them; under every policy
//   in    a member that is out has run for a while: it takes its share back
//   out   a member has been down for `out-after`: its copies are made again on the others
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "daemon/node/base/state/cluster_view.h"
#include "daemon/node/base/state/health_state.h"
#include "daemon/node/epochs/epoch_change.h"

namespace torc::node {

// A dead newcomer keeps its place for as long as a reboot takes, unless requests fail for it.
constexpr Duration kDropAfter = std::chrono::seconds(60);
constexpr Duration kDropInOutageAfter = std::chrono::seconds(2);
constexpr Duration kVoteAfter = std::chrono::seconds(10);
constexpr Duration kInAfter = std::chrono::seconds(10);

// What the daemon that decides knows of a member.
struct MemberFacts {
  enum class State : uint8_t { kUp, kSilent, kDown };  // kSilent: suspected, or not heard yet
  State state = State::kUp;
  Duration lasted{};          // so far
  PartitionSet unreadable{};  // all while its disk is in doubt
  bool is_fit = true;         // to be given data: it has a sound disk and links, and does not flap
  DiskUse disk{};
};

struct Situation {
  std::map<NodeId, MemberFacts> members{};  // all of the view
  std::optional<int64_t> now_ms{};          // the cluster's time, if it is known
};

enum class Guard : uint8_t {
  kNone,
  kNever,     // by the policy no member goes out
  kHold,      // of an operator
  kVoters,    // no majority of them runs
  kOutage,    // over a third of the owners is down, which is more likely the network
  kOwners,    // no majority of some partition's owners serves
  kMembers,   // too few run for the replication
  kRacks,     // likewise
  kRackDown,  // most of its rack is down, and the rest would get all its copies
  kRoom,      // on the disks that would get the data
  kUnfit,     // the member that is to come back
  kTurn,      // the data of another member that went out is still moving
};

struct Step {
  EpochChange::Steering steering{};
  Duration due_in{};  // 0: now
  Guard held_by = Guard::kNone;
  std::vector<NodeId> culprits{};  // of kRoom and kTurn

  bool is_ready() const { return due_in == Duration(0) && held_by == Guard::kNone; }
};

// The first step that is ready; else the first that is due; else the one that is due next. Guards
// that need the new table are looked at only when a step is due.
std::optional<Step> next_step(const ClusterView& view, const Situation& situation);

// What is left of an operator's hold; nullopt: there is none. While the time is unknown, a hold
// lasts.
std::optional<Duration> hold_left(const ClusterView& view, std::optional<int64_t> now_ms);

}  // namespace torc::node
