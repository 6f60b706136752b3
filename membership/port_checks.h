// PortChecks: finds members whose process is gone, by their peer port, which then refuses
// connections. A firewall refuses them too, so a port counts as closed only if its member also
// answers no ping, and as proof only if a second member has found the same. It knows neither
// addresses nor liveness and acts only through ProbeHost. Used only by Gossip, for live members.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "membership/failure_detector.h"
#include "membership/instant.h"
#include "membership/node_id.h"

namespace torc::membership {

// A port that accepts connections and breaks them would be tried without end.
constexpr uint32_t kConnectsPerSecondMax = 8;

class PortChecks {
 public:
  PortChecks(size_t helpers_max, ProbeHost& host) : helpers_max_(helpers_max), host_(host) {}

  // A stream to the member has broken, as when its process ends: a new one is tried.
  void on_broken(NodeId id, Instant now);
  void on_refused(NodeId id, Instant now);
  // Another member has found the port closed.
  void on_witness(NodeId id, Instant now);
  void on_ack(uint32_t sequence);
  // The member has a new incarnation, so it has run since.
  void on_renewed(NodeId id);
  void remove(NodeId id) { checks_.erase(id); }

  struct Findings {
    std::vector<NodeId> closed;  // just now
    std::vector<NodeId> proven;  // closed, and witnessed
  };
  // `live` counts the other live members. If all their ports are closed, no witness is awaited.
  Findings on_time(size_t live, Instant now);
  Instant next_deadline() const;

 private:
  enum class Stage {
    kOpen,          // no connection was refused
    kPinged,        // one was refused
    kHelpersAsked,  // and the ping had no answer
    kClosed,        // nor had the helpers
    kRejected,      // the member runs, so refusals say nothing until a stream breaks
  };
  struct Check {
    Stage stage = Stage::kOpen;
    bool has_witness = false;
    Instant due = kNever;
    std::array<uint32_t, 2> sequences{};  // of the last two pings
    uint32_t connects = 0;
    Instant connects_until{};

    bool awaits_ack() const { return stage == Stage::kPinged || stage == Stage::kHelpersAsked; }
    void enter(Stage next, Instant next_due = kNever) {
      stage = next;
      due = next_due;
    }
  };

  // For an answer to a ping. A daemon that considers itself slow waits longer, but not once a
  // witness has: it would be the last to know.
  Duration wait(NodeId id, const Check& check) const;
  // Unless a refusal is being checked already.
  void connect(NodeId id, Check& check, Instant now);
  void ask_helpers(NodeId id, Check& check, Instant now);

  const size_t helpers_max_;
  ProbeHost& host_;
  std::map<NodeId, Check> checks_;
};

}  // namespace torc::membership
