// Wakeups: tells the daemons that watch a key, this one included, when a write has left elements
// there. A wake-up may be lost or needless. Used by the Waiters.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "daemon/node/pubsub/broker.h"

namespace torc::node {

class Wakeups final : public Part {
 public:
  // Longer keys are known by so many of their first bytes.
  static constexpr size_t kNameBytesMax = 256;
  static std::string_view name_of(std::string_view key) { return key.substr(0, kNameBytesMax); }

  using Wake = std::function<void(std::string_view name, uint64_t supply)>;
  Wakeups(Runtime& runtime, const ClusterState& cluster, Broker& broker, Wake wake)
      : runtime_(runtime), cluster_(cluster), broker_(broker), wake_(std::move(wake)) {}

  // The key is also woken once all members know of it.
  void watch(std::string_view key);
  void unwatch(std::string_view key);

  // To be called after every input. False: there was nothing to do.
  bool follow_up();
  void on_deadline(uint64_t cookie) override;

 private:
  // Else the daemon that is nearest to the writer would get every element.
  static constexpr Duration kHeadStart = std::chrono::milliseconds(3);
  // A member that is so far behind is left to its polls.
  static constexpr size_t kUnsentBytesMax = 256 << 10;

  void announce(const std::string& name, uint64_t supply);
  void send(NodeId member, const std::string& name, uint64_t supply);

  Runtime& runtime_;
  const ClusterState& cluster_;
  Broker& broker_;
  const Wake wake_;
  bool has_changed_interests_ = false;
  std::deque<std::pair<uint64_t, std::string>> unconfirmed_;  // by the version of the Interests
  std::map<std::pair<NodeId, std::string>, uint64_t> deferred_;
};

}  // namespace torc::node
