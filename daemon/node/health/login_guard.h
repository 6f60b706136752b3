// LoginGuard: keeps a daemon without users from being a way around the logins of its cluster. A
// cluster has users while any member with data runs with them, and the guard remembers these
// members on disk. It only judges: the Node and the shell refuse the clients. Driven by its Node.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

class LoginGuard final : public Part {
 public:
  // The durable name of the members with users, whose ids are stored one after the other.
  static constexpr std::string_view kName = "members_with_users";
  // An operator has this long to bring a change of the users to all daemons.
  static constexpr Duration kGrace = std::chrono::minutes(5);

  enum class Verdict : uint8_t {
    kServe,
    // Logins may have been turned on while this daemon was down, and no member has told it yet.
    kUnknown,
    kDeny,
  };

  LoginGuard(Runtime& runtime, const ClusterState& cluster)
      : runtime_(runtime), cluster_(cluster) {}

  // Takes the digest of this daemon's users, which is 0 if it has none. Until the first call the
  // guard neither tells nor denies anything.
  void on_own_users(uint64_t digest);
  // Takes what the disk holds under kName. REQUIRES: no message has been passed yet.
  void start(std::string_view stored);
  // Takes any message of a member, and learns from those that tell_of_users().
  void on_message(const pb::Envelope& message);
  // Also to be called when the members have changed.
  void judge();
  void on_deadline(uint64_t cookie) override;

  Verdict verdict() const { return verdict_; }

 private:
  static constexpr Duration kInterval = std::chrono::seconds(1);

  // Before the first topology, any daemon that answers is taken for a member with data.
  bool has_data(NodeId member) const;
  void compare(NodeId member, const pb::StreamProbe& probe);
  Verdict next_verdict();
  void store();

  Runtime& runtime_;
  const ClusterState& cluster_;
  Verdict verdict_ = Verdict::kServe;
  // The other members with data that run with users. A member that is down stays among them.
  std::set<NodeId> with_users_;
  std::set<NodeId> stored_;  // as the disk has them
  bool is_storing_ = false;
  // The members with data that have spoken since the start. What others say of them is ignored.
  std::set<NodeId> heard_;
  // Whether a member has said that the cluster has no users, so that logins are new when they come.
  bool has_known_open_ = false;
  std::optional<Instant> logins_since_;
  std::map<NodeId, Instant> differs_since_;  // of the members whose users are not this daemon's
};

}  // namespace torc::node
