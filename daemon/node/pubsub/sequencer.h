// Sequencer: puts the notifications that come from all daemons into the order of their keys. Each
// write names the one before it, and waits for that; what comes after its successor has given up
// is dropped (README.md). Pure; used by the Notifier.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "daemon/node/base/proto/steps.pb.h"
#include "membership/instant.h"

namespace torc::node {

class Sequencer {
 public:
  // For a write whose notifications may have died with their daemon.
  static constexpr Duration kPatience = std::chrono::seconds(2);
  // The last write of a key is known for at least so long, unless so many other keys are written.
  static constexpr Duration kRemembered = std::chrono::seconds(15);
  static constexpr size_t kRememberedKeys = 400'000;
  static constexpr size_t kWaitingBytesMax = 32 << 20;

  using Events = std::shared_ptr<const pb::KeyEvents>;
  // With a stored key and the number of an event.
  using Deliver = std::function<void(const std::string&, uint8_t)>;
  explicit Sequencer(Deliver deliver) : deliver_(std::move(deliver)) {}

  // The writes up to this HLC may never come.
  void skip_to(uint64_t hlc) { skipped_ = std::max(skipped_, hlc); }
  void add(Events events, Instant now);
  // Ends the waits that are over. Returns when the next one is; kNever if nothing waits.
  Instant advance(Instant now);

 private:
  using Id = uint64_t;  // in the order of arrival
  struct Waiting {
    Events events;
    Instant until{};
    uint64_t version = 0;  // its highest
    size_t bytes = 0;
    int key = 0;  // the writes before it have come for all keys before this one
  };
  struct Generation {
    absl::flat_hash_map<uint64_t, uint64_t> versions{};  // by the hash of the key
    uint64_t highest = 0;
    Instant began{};
  };
  using Blocked = std::tuple<uint64_t, uint64_t, Id>;  // by this key, until this version

  static Blocked blocked(Id id, const Waiting& waiting);
  uint64_t last_of(uint64_t hash) const;
  // Moves on to the first key that it has to wait for. False: there is none.
  bool must_wait(Waiting& waiting) const;
  // And then all that have waited only for it.
  void deliver_chain(const Events& events);
  void deliver(const pb::KeyEvents& events, std::vector<Id>& woken);
  Events take(Id id);

  const Deliver deliver_;
  Generation young_;
  Generation old_;
  uint64_t skipped_ = 0;
  uint64_t stale_ = 0;  // a write up to here may be followed by one that is forgotten
  std::map<Id, Waiting> waiting_;
  std::set<Blocked> blocked_;
  std::set<std::pair<uint64_t, Id>> by_version_;
  size_t waiting_bytes_ = 0;
  Id last_id_ = 0;
};

}  // namespace torc::node
