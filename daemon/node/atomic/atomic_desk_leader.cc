// Which member an AtomicDesk asks to lead a key.
#include <algorithm>
#include <vector>

#include "daemon/node/atomic/atomic_desk.h"
#include "daemon/node/atomic/reach.h"
#include "daemon/node/base/owners.h"

namespace torc::node {
namespace {

enum class Reach { kNone, kBad, kGood };  // of a majority of the owners, by a leader

}  // namespace

NodeId AtomicDesk::choose_leader(const Queue& queue) const {
  std::vector<NodeId> living;
  std::vector<NodeId> reachable;
  ptrdiff_t quick = 0;  // so many of these have sound disks and links; the others are a last resort
  Reach worst = Reach::kGood;
  const uint32_t partition = context_.view->partition_of(queue.key);
  const auto owners = context_.view->owners(partition);
  // Small commands pass a bad link, and two leaders hinder each other.
  const bool avoids_bad_links =
      queue.tries > 0 ||
      context_.stream_for(std::max(queue.bytes, queue.large_bytes)) != Channel::kStream;
  const auto reach_by = [&](NodeId member) {
    if (is_cut_off(context_, member, partition)) return Reach::kNone;
    return avoids_bad_links && needs_bad_link(context_, member, partition) ? Reach::kBad
                                                                           : Reach::kGood;
  };
  for (const NodeId owner : owners) {
    const membership::Liveness liveness = context_.liveness_of(owner);
    if (!membership::is_live(liveness)) continue;
    living.push_back(owner);
    const Reach reach = reach_by(owner);
    worst = std::min(worst, reach);
    if (reach == Reach::kNone) continue;
    if (context_.doubtful_members.contains(owner)) continue;  // it mints no ballot
    // A suspect one is asked once: others may not suspect it, and two leaders hinder each other.
    const bool is_doubtful = queue.tries > 0 && liveness != membership::Liveness::kAlive;
    if (context_.has_just_lost(owner) || is_doubtful || context_.without_streams.contains(owner))
      continue;
    if (lacks_time(queue, owner)) continue;
    const auto told = context_.refusals.find(owner);
    const bool has_told = told != context_.refusals.end();
    const bool is_slow =
        reach == Reach::kBad || (has_told && told->second.pace != DiskPace::kSound);
    reachable.insert(is_slow ? reachable.end() : reachable.begin() + quick++, owner);
  }
  // Nobody can lead the key. This daemon alone knows for certain that it has done nothing.
  if (living.size() < membership::majority_of(owners.size())) return context_.self;
  // It may reach the owners that do not reach each other.
  const bool may_lead = reachable.empty() || (!context_.is_doubtful && !context_.reports_no_time());
  if (quick == 0 && may_lead && reach_by(context_.self) > worst) return context_.self;
  const bool can_wait = queue.sent.front().deadline - context_.now.at > kLargeRoundTime;
  if (quick > 0 && can_wait) reachable.resize(static_cast<size_t>(quick));
  const std::vector<NodeId>& leaders = reachable.empty() ? living : reachable;
  return leaders[queue.tries / kTriesMax % leaders.size()];
}

bool AtomicDesk::lacks_time(const Queue& queue, NodeId member) const {
  const auto told = context_.refusals.find(member);
  return contains(queue.without_time, member) ||
         (told != context_.refusals.end() && told->second.time == Refusals::Time::kUnknown);
}

bool AtomicDesk::pass_on(Queues::Id id, NodeId from) {
  Queue& queue = *queues_.find(id);
  if (context_.named_in_topology(from) == nullptr) return false;
  if (!contains(queue.without_time, from)) queue.without_time.push_back(from);
  if (from != queue.leader) return true;  // another one has been asked since
  if (lacks_time(queue, choose_leader(queue))) return false;
  send(id);
  return true;
}

}  // namespace torc::node
