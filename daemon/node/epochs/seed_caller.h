// SeedCaller: finds the others again when members have moved to new addresses, all of them perhaps.
// While a member is missing, it greets the addresses this daemon was told to join through; one who
// answers there knows where the rest is. Driven by its Node.
//
// At a seed that a member has left (address_book.h), the original of a cloned cluster may run, and
// must not be greeted. So that gets only a search, which names the last starts of the missing
// members. An original has not been through the starts of its clone, and ignores it.
#pragma once

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/identity/disk_doubt.h"
#include "daemon/node/identity/disk_marks.h"

namespace torc::node {

class SeedCaller final : public Part {
 public:
  // Between two calls; each is twice as long as the one before.
  static constexpr Duration kFirstWait = std::chrono::milliseconds(500);
  static constexpr Duration kLongestWait = std::chrono::seconds(30);
  // But while no majority is alive, and so nothing is served, at most so long for each member.
  static constexpr Duration kWaitPerMember = std::chrono::milliseconds(500);
  // A cluster of one calls only at first: the addresses may belong to another cluster by now.
  static constexpr Duration kAloneWaitMax = std::chrono::seconds(4);
  static constexpr int kSearchedMax = 128;  // members: so many fit into a datagram
  // Between two answers to searches: the address of a sender can be forged.
  static constexpr Duration kAnswerInterval = std::chrono::milliseconds(20);

  SeedCaller(Runtime& runtime, const ClusterState& cluster, const DiskMarks& marks,
             const DiskDoubt& doubt)
      : runtime_(runtime), cluster_(cluster), marks_(marks), doubt_(doubt) {}

  // REQUIRES: the view and gossip are set.
  void start() { on_deadline(0); }
  // Now, as when a seed is new.
  void call();
  // A seed that has lost its store cannot gossip. Its requests to join name those that call it.
  void on_join(const pb::JoinRequest& join);
  // Greets the sender, if each of the two misses the other.
  void on_search(const pb::Envelope& message);
  void on_deadline(uint64_t cookie) override;

 private:
  bool is_whole() const;  // no member is missing
  // Unless a living member is known there.
  void greet(const Address& seed);
  void search();

  Runtime& runtime_;
  const ClusterState& cluster_;
  const DiskMarks& marks_;
  const DiskDoubt& doubt_;
  Instant answer_at_{};  // not before
  Duration wait_ = kFirstWait;
};

}  // namespace torc::node
