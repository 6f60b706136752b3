// MemberTable: all members this daemon knows, with the winning rumor about each. Members named by
// the topology stay until it removes them; others, learnt from rumors only, are limited to
// `strangers_max`. Used only by Gossip; it decides nothing and sends nothing.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <map>
#include <set>
#include <vector>

#include "membership/instant.h"
#include "membership/random_pick.h"
#include "membership/rumor.h"

namespace torc::membership {

// A member's term in a digest of starts; 0 unless it is alive or suspect.
uint32_t start_hash(const MemberInfo& member);

class MemberTable {
 public:
  enum class Outcome {
    kOld,      // nothing new, or not kept
    kStale,    // older than what is known here
    kRenewed,  // a newer incarnation or accuser, and nothing else
    kChanged,  // another liveness, address or readiness, or other tags
    kLearnt,   // the first rumor about this member
  };

  explicit MemberTable(size_t strangers_max = 1024, size_t banned_max = 4096);

  Outcome apply(const Rumor& rumor, Instant now);

  // Adds a member named by the topology. True if it was unknown; it then counts as dead until it is
  // heard from. If only the topology has described the member so far, updates its name and
  // addresses; otherwise gossip has newer ones.
  bool add_named(const MemberInfo& member, Instant now);
  void forget(NodeId id);
  // Ignores rumors about this id from now on. Remembers at most `banned_max` ids and drops the
  // oldest first. REQUIRES: forgotten.
  void ban(NodeId id);
  bool is_banned(NodeId id) const { return banned_.contains(id); }

  // No further member is learnt from rumors until one is forgotten.
  bool is_full_of_strangers() const { return strangers_ >= strangers_max_; }
  // Of the members known from rumors only, the one that has been dead or gone for longest; zero if
  // all are alive.
  NodeId longest_gone_stranger() const;

  const MemberInfo* find(NodeId id) const;
  const Rumor* find_rumor(NodeId id) const;
  bool is_live(NodeId id) const;  // alive or suspect
  std::vector<NodeId> live_at(const Address& peer) const;
  size_t size() const { return ids_.size(); }
  size_t live_count() const { return live_; }
  // Whether at least `count` live members have a lower id.
  bool has_live_below(NodeId id, size_t count) const;
  // The live member so many places after the first one above `id`, in the circle of their ids. Zero
  // if none is live.
  NodeId live_after(NodeId id, uint64_t places) const;
  uint32_t starts_digest() const { return starts_digest_; }  // the sum of their start_hash()
  std::vector<MemberInfo> list() const;                      // ordered by id
  // Up to `count` members for which `wanted(MemberInfo)` holds, each as likely as any other;
  // `random()` gives uint64_t. Cheap as long as many are wanted.
  template <typename Wanted, typename Random>
  std::vector<NodeId> pick(size_t count, Wanted wanted, Random random) const {
    std::vector<NodeId> picked;
    for (size_t tries = ids_.size() / 4; tries > 0 && picked.size() < count; --tries) {
      const NodeId id = ids_[random() % ids_.size()];
      const bool is_new = std::find(picked.begin(), picked.end(), id) == picked.end();
      if (is_new && wanted(entries_.find(id)->second.rumor.member)) picked.push_back(id);
    }
    if (picked.size() == count) return picked;
    picked.clear();
    for (const auto& [id, entry] : entries_) {
      if (wanted(entry.rumor.member)) picked.push_back(id);
    }
    keep_random(picked, count, random);
    return picked;
  }

 private:
  struct Entry {
    Rumor rumor;
    bool named = false;
  };

  std::map<NodeId, Entry> entries_;
  std::vector<NodeId> ids_;  // of entries_, in no order
  size_t live_ = 0;
  uint32_t starts_digest_ = 0;
  size_t strangers_ = 0;
  const size_t strangers_max_;
  const size_t banned_max_;
  std::set<NodeId> banned_;
  std::deque<NodeId> banned_order_;  // of banned_, the oldest first
};

}  // namespace torc::membership
