// Healer: runs the requests of this room that work on single keys, and hands each its answer. The
// Coordinator executes them like clients' requests. Driven by its Node.
#pragma once

#include <cstdint>
#include <string>

#include "daemon/node/coordinator/coordinator.h"
#include "daemon/node/scans/pages.h"

namespace torc::node {

class HealClient {
 public:
  virtual ~HealClient() = default;
  // Never before the call that asked has returned. An ErrorReply: it has to be asked again, later.
  virtual void on_healed(uint64_t cookie, const Reply& reply) = 0;
};

class Healer {
 public:
  Healer(InnerRequests& inner, Coordinator& coordinator, Pages& pages, StandIns& stand_ins)
      : inner_(inner), coordinator_(coordinator), pages_(pages), stand_ins_(stand_ins) {}

  // Makes the living owners of a key equal.
  void heal(HealClient& client, uint64_t cookie, HealRequest request);
  // The keys from a position on whose records differ between the owners: a ScanReply with the
  // position to go on at.
  void find_differences(HealClient& client, uint64_t cookie, uint32_t partition, PageQuery query);

  // Gives the owners a write that was kept for them; `request.kept_under` is its version. A
  // PutReply when a quorum of them has it, or something newer. If they have purged beyond it, it
  // gets a new version only with `request.written_at_ms`; else that counts as newer. Or it is a
  // CausalPutRequest that was `sent`.
  void hand_off(HealClient& client, uint64_t cookie, Request request);

  // Has other members keep a write that was kept here. A PutReply when enough of them do.
  void relay(HealClient& client, uint64_t cookie, pb::KeptWrite write);

  Coordinator& coordinator() const { return coordinator_; }

 private:
  InnerRequests& inner_;
  Coordinator& coordinator_;
  Pages& pages_;
  StandIns& stand_ins_;
};

}  // namespace torc::node
