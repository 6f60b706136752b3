// Twin: another live process with this daemon's node id, as when a data directory was copied and
// both copies run. The one whose disk the members have confirmed stays, or else the one with the
// newer epoch, or without a recent pause or cut, or else the one that has stored more, or else the
// older one. The one whose start has the greater number compares, so that exactly one is left.
// Members relay their messages (twin_relay.h). Two that hear of each other only by gossip, as
// without TCP, cannot compare; then one that has started on an old disk stops, or else one that is
// not confirmed or was away, or else the one that is not at the address which the topology records.
// Driven by its Node.
#pragma once

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/identity/twin_relay.h"

namespace torc::node {

class Twin final : public Part {
 public:
  static constexpr Duration kCallInterval = std::chrono::milliseconds(200);
  static constexpr Duration kSearchInterval = std::chrono::milliseconds(500);
  // An original has answered by then, even if it must first wait a second to connect.
  static constexpr Duration kSearchMax = 3 * kSearchInterval;
  // A process that has said nothing for so long is gone.
  static constexpr Duration kSilence = std::chrono::seconds(1);

  // Longer than the two take to contradict each other once, through others.
  static constexpr Duration kContested = std::chrono::seconds(5);

  // So often the other contradicts, through others, what gossip says of this daemon: it lives.
  static constexpr int kContradictionsMax = 3;

  // A daemon that runs and is not cut off hears another member at least once a second.
  static constexpr Duration kAwayMin = std::chrono::seconds(2);

  // An address at which this daemon has served, and where its original may run.
  struct FormerAddress {
    Address own;
    std::map<NodeId, Address> others{};  // the other members at that time
  };

  Twin(Runtime& runtime, const ClusterState& cluster, const DiskState& disk)
      : runtime_(runtime), cluster_(cluster), disk_(disk) {}

  // REQUIRES: called before start().
  void search_at(FormerAddress former) { former_.push_back(std::move(former)); }
  // This daemon begins to gossip, and searches its former addresses: no member may hear both.
  // REQUIRES, as all below: the view and gossip are set.
  void start();
  // A message of another member has come; not of a newcomer, nor of a copy.
  void on_peer_heard() {
    if (is_away()) away_until_us_ = age_us();
    heard_at_ = runtime_.now.at;
  }
  // None has come for a while: this daemon was paused, or is cut off or alone.
  bool is_away() const { return runtime_.now.at - heard_at_ >= kAwayMin; }
  // Others believe that this daemon's id lives there.
  void heard_of(const membership::MemberInfo& other);
  // A message in this daemon's own name.
  void on_message(const pb::Envelope& message);
  // Also of a process that is not counted, and before gossip reads it.
  void on_gossip(const pb::Envelope& message) { relay_.note_sender(message); }
  // A RelayedIdentity, for this daemon or for another member.
  void on_relayed(const pb::Envelope& message);
  void on_deadline(uint64_t cookie) override;
  // Another process may run under this id, and what others say of this daemon may be about that
  // one.
  bool is_contested() const { return runtime_.now.at < contested_until_; }
  // The only member has just started, and its original may yet answer from a former address, or
  // from the one that it advertises.
  bool awaits_search() const;
  // This daemon last served at another address.
  bool has_moved() const {
    const Address last = cluster_.last_address_of(cluster_.self);
    return last && last != runtime_.config.peer;
  }
  // Another process may run there, which this one cannot reach.
  bool may_be_copy() const { return has_moved() && !won_at_; }

 private:
  enum Cookie : uint64_t { kNoAnswer, kSearch, kUnheard };

  void on_word(const Address& other, const pb::DuplicateIdentity& word);
  void search();
  bool is_searched(const FormerAddress& former) const;
  // Until it hears a member: their answers may go to its original, whose address it advertises.
  void call_own_address();
  // True once in kCallInterval: a forged datagram can ask for a call.
  bool take_call(Instant& next) const;
  pb::Envelope introduction() const;
  void say(const Address& address, uint64_t to, uint64_t stops = 0, uint64_t heard_us = 0);
  void note_beaten(const Address& other, uint64_t start);
  void stay(const Address& other, uint64_t start);
  void stop(const Address& other);
  // Of two that cannot compare.
  bool gives_way_to(const membership::MemberInfo& other) const;
  // By their addresses, or else their starts; true for exactly one of the two.
  bool is_second_to(const membership::MemberInfo& other) const;
  bool is_only_voter() const;
  // By other members. The only voter confirms itself, and so would its copy.
  bool is_confirmed() const { return !disk_.is_doubtful && !is_only_voter(); }
  // It is confirmed, and was not away lately, so no other process has served in its place.
  bool has_served_all_along() const;
  // Never 0.
  uint64_t age_us() const { return static_cast<uint64_t>((runtime_.now.at - since_).count()) + 1; }

  Runtime& runtime_;
  const ClusterState& cluster_;
  const DiskState& disk_;
  TwinRelay relay_{runtime_, cluster_};
  Instant since_;
  Instant heard_at_;
  uint64_t away_until_us_ = 0;
  std::vector<FormerAddress> former_;
  bool hears_itself_ = false;  // at the address that it advertises
  Instant call_at_;            // not before
  Instant answer_at_;          // likewise to a search, which can cross with a call
  Instant contested_until_{};
  Deadlines::Handle timer_ = 0;    // until the other is taken for gone
  uint64_t silent_ = 0;            // the start of the one that was last taken for gone
  uint64_t beaten_ = 0;            // the start that was last told to stop
  int contradictions_ = 0;         // of that one, since
  bool had_served_ = false;        // has_served_all_along(), at the last contradiction
  std::optional<Instant> won_at_;  // another process has answered, and stops
};

}  // namespace torc::node
