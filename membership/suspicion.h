// Suspicion: how long a suspect has to refute before it counts as dead. It starts with the longest
// time; each further member that accuses it shortens the time towards the base, fast at first,
// as in hashicorp/memberlist (suspicion.go) and section IV.B of the Lifeguard paper. Unlike there,
// a fully confirmed suspicion lasts only four fifths of the base. Used only by Gossip.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "membership/instant.h"
#include "membership/node_id.h"

namespace torc::membership {

struct SuspicionTimes {
  Duration base;
  Duration longest;
  size_t confirmations_wanted;  // further accusers that confirm it fully
};

// The base is multiplier * max(1, log10(members)) * probe_interval, and the longest is
// `longest_factor` times that; `members` counts the live ones, including this daemon. Full
// confirmation takes multiplier - 2 further accusers; without that many the base holds at once.
SuspicionTimes suspicion_times(uint32_t multiplier, uint32_t longest_factor, size_t members,
                               Duration probe_interval);

class Suspicion {
 public:
  Suspicion(const SuspicionTimes& times, NodeId accuser, Instant now);

  // True if this accuser is new and shortens the time.
  bool confirm(NodeId accuser);
  void postpone(Duration duration) { began_ += duration; }
  Instant dead_at() const { return began_ + timeout_; }
  // By then a refutation would have arrived: after half of the base.
  Instant answerable_until() const { return began_ + times_.base / 2; }
  // A rumor can miss a member, so the suspect itself is asked then, once. kNever afterwards.
  Instant ask_at() const { return was_asked_ ? kNever : answerable_until(); }
  void note_asked() { was_asked_ = true; }

 private:
  SuspicionTimes times_;
  std::vector<NodeId> accusers_;  // at most one more than needed
  Instant began_;
  Duration timeout_;
  bool was_asked_ = false;
};

}  // namespace torc::membership
