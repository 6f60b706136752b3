// Feeds: follows the journals of all owners (replica/journal.h). An owner is *heard* while all that
// it has stored until a lease ago has been passed on. Used by the Tracker, while a client tracks.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string_view>

#include "daemon/node/base/messages/change.h"
#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

class Feeds {
 public:
  static constexpr Duration kLease = std::chrono::milliseconds(1500);

  enum class Event : uint8_t {
    kNone,
    kGained,      // an owner is heard from now on
    kLost,        // changes may have been missed
    kListsReads,  // an owner that was heard without its reads lists them from now on
  };
  using OnChange = std::function<void(const ChangeHead&, std::string_view key)>;

  Feeds(Runtime& runtime, const ClusterState& cluster) : runtime_(runtime), cluster_(cluster) {}

  // Asks where that is due, and ends leases. REQUIRES, for all: the view is set.
  Event on_tick();
  Event on_reply(const pb::Envelope& message, const OnChange& on_change);

  // From now on the owners are to list reads, too. False: that was so before.
  bool want_reads();

  bool hears(NodeId member) const;
  // With their reads, if these are wanted.
  bool hears_all_living() const;
  // So many are not heard that they could take a write without the others.
  bool may_miss_majority() const;

 private:
  static constexpr Duration kAskAgain = std::chrono::milliseconds(400);

  struct Feed {
    uint64_t journal = 0;
    uint64_t position = 0;
    Instant ask_at{};
    Instant lease_end{};
    bool is_heard = false;
    bool lists_reads = false;
  };

  void ask(NodeId member, Feed& feed);

  Runtime& runtime_;
  const ClusterState& cluster_;
  std::map<NodeId, Feed> feeds_;
  bool wants_reads_ = false;
};

}  // namespace torc::node
