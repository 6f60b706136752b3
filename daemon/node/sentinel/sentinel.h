// Sentinel: tells each client which daemon to use, and tells a subscriber when its daemon has gone.
// It also has gossip spread whether this daemon serves. It names no member while its own view may
// be wrong. Driven by its Node.
#pragma once

#include <array>
#include <bitset>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/pubsub/broker.h"
#include "daemon/node/sentinel/candidates.h"
#include "daemon/node/sentinel/master_names.h"
#include "daemon/node/sentinel/sentinel_answer.h"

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

  // REQUIRES: the verb is not kInfo.
  void on_request(RequestId id, const SentinelRequest& request);
  // What INFO says of the masters to a client at this address.
  std::vector<std::string> summaries_for(const Address& client) const;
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
  static constexpr size_t kAskerBits = 4096;
  static size_t bit_of(const Address& client);

  // The daemons at which some clients may be.
  using Daemons = std::map<NodeId, Candidate>;

  struct Subscriber {
    // It has asked on this connection. Such a library asks each Sentinel that it connects to, goes
    // where the last one says, and ignores a message that names the daemon at which it is.
    bool has_asked = false;
    bool is_sentinel_port = false;
    // The answer when it subscribed, or in its last +switch-master; if it has asked, also each
    // answer since. Empty: there has been no answer since it subscribed.
    Daemons daemons{};
  };
  // The subscribers at one IP address.
  struct Host {
    std::map<uint32_t, Subscriber> subscribers{};  // by connection
    // The answers to SENTINEL since. Any program there may have asked, and moved.
    Daemons told{};
  };
  struct NumberedMaster {
    // The daemon that was announced last, and the answers since. Empty without subscribers.
    Daemons daemons{};
    // The IP addresses from which this daemon was asked for it by name. Several can share a bit.
    std::bitset<kAskerBits> askers{};
  };

  void on_subscriber_changed(uint32_t connection, const SubscribeRequest& request);
  void look(Fitness fitness);
  bool hears_all() const;
  // Empty while the view is not trusted.
  std::vector<Candidate> candidates() const;
  SentinelFacts facts_of(std::span<const Candidate> ranked) const;
  bool has_gone(const Candidate& daemon) const;
  bool is_only_silent(const Candidate& daemon) const;
  // Removes those that have gone, and returns them.
  Daemons take_gone(Daemons& daemons) const;
  void redirect(Host& host, const Candidate& next);
  void tell_all_masters(uint32_t connection, const Candidate& next);
  void gather(uint32_t number, const Candidate& next);
  void send_subscribers_away();

  Runtime& runtime_;
  const ClusterState& cluster_;
  Broker& broker_;
  Fitness fitness_{};
  bool has_news_ = false;
  bool trusts_view_ = false;
  Instant trusts_at_{};
  std::map<Address, Host> hosts_;                            // their ports are 0
  std::map<uint32_t, Address> subscribers_;                  // by connection: its key in `hosts_`
  std::array<NumberedMaster, kNumberedMasters> numbered_{};  // from number 1
  // The connections that have asked lately, each in the place of its number. The Node does not
  // hear when they close, and a library subscribes right after it has asked.
  std::array<std::optional<uint32_t>, 1024> askers_{};
};

}  // namespace torc::node
