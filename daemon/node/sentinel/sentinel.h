// Sentinel: tells each client which daemon to use, and tells a subscriber when its daemon has gone.
// It also has gossip spread whether this daemon serves. It names no member while its own view may
// be wrong. Driven by its Node.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "daemon/node/pubsub/broker.h"
#include "daemon/node/sentinel/candidates.h"

namespace torc::node {

class Sentinel final : public Part {
 public:
  // After a start or a cut, the members that live are heard again one by one, within this time.
  static constexpr Duration kTrustDelay = std::chrono::seconds(3);

  struct Fitness {
    bool serves = false;       // /readyz
    bool is_in_touch = false;  // it has started, is a member, and reaches the majority

    bool operator==(const Fitness&) const = default;
  };

  Sentinel(Runtime& runtime, const ClusterState& cluster, Broker& broker);

  void on_request(RequestId id, const SentinelRequest& request);
  // The view, or what gossip knows of a member.
  void on_members_changed() { has_news_ = true; }
  // To be called after every input. REQUIRES: the view is set, if either part of `fitness` is.
  void follow_up(Fitness fitness) {
    if (has_news_ || fitness != fitness_) look(fitness);
  }
  void on_deadline(uint64_t /*cookie*/) override { has_news_ = true; }
  // False while this daemon may be wrong about which members live.
  bool trusts_view() const { return trusts_view_; }

 private:
  // The subscribers at one IP address.
  struct Host {
    // By connection: the answer when it subscribed, or in its last +switch-master. None: there has
    // been no answer since it subscribed.
    std::map<uint32_t, std::optional<Candidate>> daemons{};
    // The answers to SENTINEL since. Any program there may have asked, and moved.
    std::map<NodeId, Candidate> told{};
  };

  void on_subscriber_changed(uint32_t connection, const Address& client);
  void look(Fitness fitness);
  bool hears_all() const;
  // Empty while the view is not trusted.
  std::vector<Candidate> candidates() const;
  bool has_gone(const Candidate& daemon) const;
  void redirect(Host& host, const Candidate& next);
  void send_subscribers_away();

  Runtime& runtime_;
  const ClusterState& cluster_;
  Broker& broker_;
  Fitness fitness_{};
  bool has_news_ = false;
  bool trusts_view_ = false;
  Instant trusts_at_{};
  std::map<Address, Host> hosts_;            // their ports are 0
  std::map<uint32_t, Address> subscribers_;  // by connection: its key in `hosts_`
};

}  // namespace torc::node
