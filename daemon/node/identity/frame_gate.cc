#include "daemon/node/identity/frame_gate.h"

namespace torc::node {
namespace {

// Whether the sender's disk becomes part of a quorum, with this message or the answer to it.
bool relies_on_disk(const pb::Envelope& message) {
  return message.has_batch() || message.has_batch_reply() || message.has_range() ||
         message.has_range_reply() || message.has_handoff_reply() || message.has_copy_reply() ||
         message.has_agreement();
}

bool has_records(const pb::Envelope& message) {
  return message.batch_reply().has_records() ||
         (message.has_range_reply() && message.range_reply().status() == pb::OK);
}

// A copy that advertises the address of its original hears no answers, so it is in doubt.
bool is_of_unheard_start(const ClusterState& cluster, const pb::Envelope& message) {
  const auto* const heard = is_in_doubt(message) ? cluster.heard_of({message.from()}) : nullptr;
  return heard != nullptr && heard->start != 0 && heard->start != message.disk_start();
}

Judgment answer_as(Judgment::Outsider outsider) {
  return {.verdict = Judgment::Verdict::kAnswer, .outsider = outsider};
}

}  // namespace

bool is_in_doubt(const pb::Envelope& message) {
  return message.disk_start() != 0 && message.disk_mark() == 0;
}

Judgment FrameGate::judge(pb::Envelope& message) {
  using enum Judgment::Outsider;
  const NodeId from{message.from()};
  if (!cluster_.self || !from || !Address::from_bytes(message.sender())) return {};
  if (message.has_member_search()) return answer_as(kSearches);
  if (from == cluster_.self) return answer_as(kHasOwnId);
  // The clock of a daemon that is not a member yet is ignored.
  if (!message.has_join() && !runtime_.observe(message.hlc())) return answer_as(kAbsurdClock);
  if (cluster_.is_forked && message.has_disk_answer() &&
      cluster_.named_in_topology(from) == nullptr) {
    doubt_.on_answer_across_fork(message);
    return {};
  }
  if (cluster_.view == nullptr) return {.verdict = Judgment::Verdict::kTake};
  // It would count as alive by what it says, though it may be unable to read a word.
  if (version_from(message.version()) < cluster_.view->version()) {
    const pb::TopologyMember* const member = cluster_.named_in_topology(from);
    if (member != nullptr && membership::is_out(*member) && !message.has_join())
      return answer_as(kOutdated);
  }
  if (message.has_join() || cluster_.view->topology().find_removed(from) == nullptr)
    return judge_process(message);
  if (is_request_of_leaver(message)) return {.verdict = judge_disk(message)};
  return answer_as(kRemoved);
}

void FrameGate::on_view_changed(const ClusterView& before) {
  const Instant now = runtime_.now.at;
  std::erase_if(leavers_, [now](const auto& leaver) { return leaver.second.until <= now; });
  for (const pb::TopologyMember& member : before.topology().body().members()) {
    const NodeId id{member.id()};
    const pb::RemovedMember* const removed = cluster_.view->topology().find_removed(id);
    if (removed != nullptr && !removed->by_force() && cluster_.is_live(id))
      leavers_[id] = {cluster_.address_of(id), now + kLeavingMax};
  }
}

// It only coordinates, as a member without data does: owners check the epoch of each request.
bool FrameGate::is_request_of_leaver(const pb::Envelope& message) const {
  if (!message.has_batch() && !message.has_range() && !message.has_publications()) return false;
  const auto leaver = leavers_.find({message.from()});
  return leaver != leavers_.end() && runtime_.now.at < leaver->second.until &&
         leaver->second.address == Address::from_bytes(message.sender());
}

// Of two processes under one node id only one is counted. Gossip hears both, to tell them.
Judgment FrameGate::judge_process(pb::Envelope& message) {
  const bool is_gossip = message.has_gossip() || message.has_push_pull();
  if (is_gossip) twin_.on_gossip(message);
  if (message.has_relayed_identity()) {
    twin_.on_relayed(message);
    return {};
  }
  const Address sender = Address::from_bytes(message.sender());
  const bool is_counted = !cluster_.is_elsewhere({message.from()}, sender);
  if (is_counted) {
    if (!message.has_join()) {
      if (twin_.is_away()) returns_.on_return();
      returns_.on_heard(message, is_in_doubt(message));
      twin_.on_peer_heard();
    }
    doubt_.note_mark(message);
  } else if (!is_gossip && !message.has_join()) {
    // Tell it: it may have missed the rumor, and an ack has no room for it.
    if (message.has_stream_probe() && message.stream_probe().stream() == 0)
      cluster_.gossip->greet(sender);
    return {};
  }
  return {.verdict = judge_disk(message),
          .is_heard = true,
          .tells_health = is_counted && !is_of_unheard_start(cluster_, message)};
}

Judgment::Verdict FrameGate::judge_disk(const pb::Envelope& message) {
  using enum Judgment::Verdict;
  if (is_in_doubt(message) && has_records(message))
    return kDrop;  // read before it knew of its loss
  if (!relies_on_disk(message)) return kTake;
  if (returns_.holds_back(message)) return kHold;
  if (!doubt_.is_unjudged(message)) return kTake;
  // It is sent again. But no member asks a daemon that has left to judge its disk.
  return cluster_.dismissal != nullptr && message.has_handoff_reply() ? kTake : kDrop;
}

}  // namespace torc::node
