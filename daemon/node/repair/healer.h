// Healer: runs the requests of this room that work on single keys, and hands each its answer. The
// Coordinator executes them like clients' requests. Driven by its Node.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "daemon/node/data/coordinator.h"

namespace torc::node {

class HealClient {
 public:
  virtual ~HealClient() = default;
  // Never before the call that asked has returned. An ErrorReply: it has to be asked again, later.
  virtual void on_healed(uint64_t cookie, const Reply& reply) = 0;
};

class Healer {
 public:
  explicit Healer(Coordinator& coordinator) : coordinator_(coordinator) {}

  // Makes the living owners of a key equal.
  void heal(HealClient& client, uint64_t cookie, HealRequest request);
  // The keys from a position on whose records differ between the owners: a ScanReply with the
  // position to go on at.
  void find_differences(HealClient& client, uint64_t cookie, uint32_t partition, PageQuery query);

  // Gives the owners a write that was kept for them; `request.kept_under` is its version. A
  // PutReply when a quorum of them has it, or something newer. If they have purged beyond it, it
  // gets a new version only with `request.written_at_ms`; else that counts as newer.
  void hand_off(HealClient& client, uint64_t cookie, PutRequest request);

  // Has other members keep a write that was kept here. A PutReply when enough of them do.
  void relay(HealClient& client, uint64_t cookie, pb::MergeRequest write);

  // Hands out the answers; to be called after every input.
  void follow_up();

 private:
  struct Task {
    HealClient* client;
    uint64_t cookie;
  };

  RequestId add(HealClient& client, uint64_t cookie);

  Coordinator& coordinator_;
  std::map<RequestId, Task> tasks_;
  RequestId last_ = 0;
};

}  // namespace torc::node
