// EpochChange: what the next epoch changes, and the rules for its members and parameters. It
// describes a change, not a result, so it can be applied to whichever epoch is the newest; an
// impossible change is refused with an error that names the member at fault. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "daemon/node/base/interface/change_steps.h"
#include "daemon/node/base/state/partition_set.h"
#include "membership/gossip.h"
#include "membership/topology.h"
#include "membership/votes.h"

namespace torc::node {

class ClusterState;

// The cluster-wide throttle of moving data.
struct MigrationSettings {
  uint64_t rate = 0;  // bytes/s of each stream; 0 = the default
  bool paused = false;

  std::string to_string() const;  // "rate 1048576 bytes/s, paused"
};

struct EpochChange {
  // These open a transition when they give partitions to other members.
  std::vector<pb::TopologyMember> joins{};
  // Take over the name and weight of the member of that name, which leaves, and its rack unless
  // they name one. The place is the name's, so in the same rack the table stays as it is.
  std::vector<pb::TopologyMember> replaces{};
  // Where members are now that have moved, since newcomers begin by calling these addresses.
  struct Addresses {
    Address peer;
    Address client;  // empty: unknown
  };
  std::map<NodeId, Addresses> moved{};
  ChangeSteps steps{};  // what an operator asked for
  // A step of the autopilot (autopilot_rules.h). REQUIRES: nothing else.
  struct Steering {
    enum class Kind : uint8_t {
      kOut,   // the members give up their shares and votes
      kIn,    // they take them back
      kDrop,  // they were joining and own nothing, or are members without data
      kVote,  // the voters among them become standbys, and the standbys voters
    };
    Kind kind = Kind::kOut;
    std::vector<NodeId> members{};
    uint64_t epoch = 0;                  // for which it was found; it is refused in any other
    std::optional<NodeId> next_voter{};  // kOut: a joining member that gets its vote already
  };
  std::optional<Steering> steering{};

  // These change the transition of this id, while it runs. REQUIRES: one of them, and nothing
  // above.
  uint64_t transition = 0;
  PartitionSet copied{};  // all receivers hold their copies of these: their new owners take over
  bool abort = false;     // what has not moved stays where it is

  // Added by the proposer to any change: see assign_votes() and rename_doubles().
  std::set<NodeId> down{};

  // REQUIRES: nothing else.
  std::optional<MigrationSettings> migration{};

  // Of the autopilot; what is not set stays. REQUIRES: nothing else.
  struct Policy {
    std::optional<uint64_t> out_after_ms{};
    std::optional<int64_t> hold_until_ms{};
  };
  std::optional<Policy> policy{};

  // REQUIRES: nothing else.
  struct Flush {
    static constexpr int kIdsMax = 32;  // that a topology remembers

    uint64_t epoch = 0;      // it is refused in any other
    uint32_t databases = 0;  // a bit for each
    uint64_t id = 0;
    std::optional<uint32_t> event_classes{};  // as in ClusterView; none: they stay
    std::vector<pb::DatabaseLimit> limits{};  // those of other databases stay
  };
  std::optional<Flush> flush{};

  // Finalizes an upgrade. REQUIRES: nothing else.
  struct Finalization {
    uint64_t layout_epoch =
        0;  // whose members have marked their stores; it is refused in any other
    uint32_t version = 0;
  };
  std::optional<Finalization> finalization{};
};

// Makes the members and parameters of `body`, which is before.next_body(), those after the joins,
// replaces, steps and steering of the change: who comes is joining, who goes is leaving, and by
// force gone. Returns what is wrong with the change; empty when nothing is.
std::string apply_change(const membership::Topology& before, const EpochChange& change,
                         pb::TopologyBody& body);

// The members that are removed by force under these names: of two, while one takes over the
// other's, the old one.
std::set<NodeId> lost_members(const pb::TopologyBody& body, const std::vector<std::string>& names);
// Removes a member, and remembers its id as one that never comes back.
void erase_member(pb::TopologyBody& body, NodeId id);
// A joining member owns something now.
void activate(pb::TopologyMember& member);
// No data moves any more: who joined is active, who left is gone.
void finish_roles(pb::TopologyBody& body);

// The voters once the steps are made, and their data has moved.
std::set<NodeId> voters_after(const membership::Topology& before, const ChangeSteps& steps,
                              const membership::IsDown& is_down);

// Why members with this liveness must not agree to the change: the dead do not leave, and a
// majority of the votes stays with the living; the living are not removed or replaced; by force,
// all the others live. Empty when nothing speaks against it. Says nothing of members that are
// unknown.
std::string liveness_objection(const membership::Topology& before, const EpochChange& change,
                               const std::function<membership::Liveness(NodeId)>& liveness_of);
// The same in the epoch of this daemon, with the liveness that it knows.
std::string liveness_objection(const ClusterState& cluster, const EpochChange& change);

// The message that `who` is no longer a member, and how it can join again.
std::string removed_words(const std::string& who, bool is_name_taken);

}  // namespace torc::node
