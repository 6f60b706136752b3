// Which part of a Node a message or a request goes to.
#include <utility>
#include <variant>

#include "daemon/node/node_impl.h"

namespace torc::node {
namespace {

// Whether the sender's disk becomes part of a quorum, with this message or the answer to it.
bool relies_on_disk(const pb::Envelope& message) {
  return message.has_read() || message.has_read_reply() || message.has_merge() ||
         message.has_merge_reply() || message.has_page() || message.has_page_reply() ||
         message.has_copy_reply() || message.has_agreement();
}

bool has_records(const pb::Envelope& message) {
  return (message.has_read_reply() && message.read_reply().status() == pb::OK) ||
         (message.has_page_reply() && message.page_reply().status() == pb::OK);
}

// The sender keeps a write for its owners. A replica's answer would name its epoch.
bool answers_handoff(const pb::Envelope& message) {
  return message.has_merge_reply() && message.merge_reply().epoch() == 0;
}

bool is_in_doubt(const pb::Envelope& message) {
  return message.disk_start() != 0 && message.disk_mark() == 0;
}

// A copy that advertises the address of its original hears no answers, so it is in doubt.
bool is_of_unheard_start(const NodeContext& context, const pb::Envelope& message) {
  const auto* const heard = is_in_doubt(message) ? context.heard_of({message.from()}) : nullptr;
  return heard != nullptr && heard->start != 0 && heard->start != message.disk_start();
}

}  // namespace

void Node::Impl::on_peer_message(pb::Envelope& message) {
  const NodeId from{message.from()};
  if (!context_.self || !from || !Address::from_bytes(message.sender())) return;
  // It may be of a clone, whose id, clock and disk mark must not count.
  if (message.has_member_search()) {
    if (is_member()) seeds_.on_search(message);
    return;
  }
  if (from == context_.self) {
    // A copy from before the admission asks to join, and its original refuses it.
    if (!is_member() && message.has_join_refused()) joiner_.on_refused(message);
    if (is_member()) message.has_join() ? proposer_.on_join(message) : twin_.on_message(message);
    return;
  }

  using Message = pb::Envelope;
  // The clock of a daemon that is not a member yet is ignored.
  if (message.message_case() != Message::kJoin && !context_.observe(message.hlc())) {
    ++context_.metrics.absurd_clocks;
    return clock_watch_.on_absurd_clock(from);
  }
  if (context_.is_forked && message.has_disk_answer() &&
      context_.named_in_topology(from) == nullptr) {
    return disk_doubt_.on_answer_across_fork(message);
  }
  if (is_member() && !message.has_join() &&
      context_.view->topology().find_removed(from) != nullptr) {
    // It does not stop before others keep the writes that it has kept.
    if (message.has_handoff()) return repairer_.on_message(message);
    gossip_.answer_removed(message);
    return;
  }
  if (!is_member()) {
    if (message.message_case() == Message::kTopology) {
      clock_.keep_ahead();  // by the clock of the cluster, and on disk before the topology
      keeper_.on_record(message);
    }
    if (message.message_case() == Message::kJoinRefused) joiner_.on_refused(message);
    if (message.has_gossip() || message.has_push_pull()) joiner_.on_gossip(message);
    return;
  }
  if (!features_.admits(message)) return;
  // Of two processes under one node id only one is counted. Gossip hears both, to tell them.
  const bool is_gossip = message.has_gossip() || message.has_push_pull();
  if (is_gossip) twin_.on_gossip(message);
  if (message.has_relayed_identity()) return twin_.on_relayed(message);
  const bool is_elsewhere = context_.is_elsewhere(from, Address::from_bytes(message.sender()));
  // Tell the one that is not counted: it may have missed the rumor, and an ack has no room for it.
  if (is_elsewhere && message.has_stream_probe() && message.stream_probe().stream() == 0)
    context_.gossip->greet(Address::from_bytes(message.sender()));
  if (is_elsewhere && !is_gossip && !message.has_join()) return;
  if (!is_elsewhere && !message.has_join()) {
    if (twin_.is_away()) return_check_.on_return();
    return_check_.on_heard(message, is_in_doubt(message));
    twin_.on_peer_heard();
  }
  if (!is_elsewhere) disk_doubt_.note_mark(message);
  const bool tells_health = !is_elsewhere && !is_of_unheard_start(context_, message);
  if (tells_health && service_.on_doubt(from, is_in_doubt(message))) repairer_.on_doubt_changed();
  // A message from a member that counts as dead: contact it, so that gossip marks it alive.
  if (context_.liveness_of(from) == membership::Liveness::kDead) redialer_.redial(from);
  if (is_in_doubt(message) && has_records(message)) return;  // read before it knew of its loss
  if (return_check_.holds_back(message) && relies_on_disk(message))
    return return_check_.hold(message);
  if (disk_doubt_.is_unjudged(message) && relies_on_disk(message)) {
    // It is sent again. But no member asks a daemon that has left to judge its disk.
    if (context_.dismissal == nullptr || !answers_handoff(message)) return;
  }
  // Before a reply counts: this daemon may have been cut off while the floors rose.
  if (!is_gossip && message.majority_floor() != 0)
    expiry_clock_.on_majority_floor(from, message.majority_floor());
  switch (message.message_case()) {
    case Message::kMerge:
      return replica_.on_merge(message);
    case Message::kMergeReply:
      return coordinator_.on_merge_reply(message);
    case Message::kRead:
      return replica_.on_read(message);
    case Message::kReadReply:
      return coordinator_.on_read_reply(message);
    case Message::kAtomicBundle:
      return atomic_.on_bundle(message);
    case Message::kAtomicReply:
      return atomic_.on_reply(message);
    case Message::kPage:
      return replica_.on_page(message);
    case Message::kPageReply:
      return coordinator_.on_page_reply(message);
    case Message::kGossip: {
      if (tells_health) service_.on_gossip(message);
      streams_.on_gossip(message);
      repairer_.on_gossip(message);
      // By a stream it may be late, so it tells no clock.
      if (message.wall_ms() == 0) {
        expiry_clock_.on_stream_probe(from, message.majority_floor());
        return gossip_.on_packet(message);
      }
      const bool is_fresh = gossip_.is_fresh(message.gossip());
      clock_watch_.on_told_time(message, is_fresh);
      clock_watch_.on_sample(from, message.wall_ms(), message.cluster_ms(),
                             message.gossip().topology_epoch(), is_fresh, message.wall_jumps());
      expiry_clock_.on_peer_floor(from, message.expiry_floor(), message.majority_floor());
      expiry_clock_.on_peer_time(from, message.cluster_ms());
      return gossip_.on_packet(message);
    }
    case Message::kPushPull:
      return gossip_.on_push_pull(message);
    case Message::kStreamProbe:
      streams_.on_probe(message);
      return repairer_.on_links_probed();
    case Message::kTopologyPull:
      return keeper_.on_pull(message);
    case Message::kTopology:
      return keeper_.on_record(message);
    case Message::kJoin:
      service_.on_heir({message.join().former_id()});
      seeds_.on_join(message.join());
      return proposer_.on_join(message);
    case Message::kAgreement:
      return agreement_.on_message(message);
    case Message::kCopyRequest:
      return copy_source_.on_request(message);
    case Message::kCopyReply:
      return copy_receiver_.on_reply(message);
    case Message::kCatchUp:
      return catch_up_.on_request(message);
    case Message::kCatchUpReply:
      return catch_up_.on_reply(message);
    case Message::kCopyProgress:
      return cutover_.on_progress(message);
    case Message::kDigestRequest:
    case Message::kDigestReply:
    case Message::kPurgeRequest:
    case Message::kRepairOrder:
    case Message::kHandoff:
      return repairer_.on_message(message);
    case Message::kStatus:
      return status_.on_question(message);
    case Message::kStatusReply:
      return status_.on_reply(message);
    case Message::kPlanQuestion:
      return changes_.on_question(message);
    case Message::kPlanAnswer:
      return changes_.on_answer(message);
    case Message::kDiskQuestion:
      if (tells_health) service_.on_damage(from, message.disk_question().unreadable());
      [[fallthrough]];
    case Message::kDiskAnswer:
      gossip_.greet_if_moved(message);
      return disk_doubt_.on_message(message);
    case Message::kMarksQuestion:
      return return_check_.on_question(message);
    case Message::kMarksAnswer:
      return return_check_.on_answer(message);
    case Message::kJoinRefused:  // a late answer: this daemon has joined since
    case Message::kDuplicateIdentity:
    case Message::kRelayedIdentity:
    case Message::kMemberSearch:
    case Message::MESSAGE_NOT_SET:
      return;  // a message of a later minor version
  }
}

void Node::Impl::on_command(RequestId id, Request request) {
  if (std::holds_alternative<HangUp>(request)) {
    coordinator_.on_hang_up(connection_of(id));
    scanner_.on_hang_up(connection_of(id));
    return atomic_.on_hang_up(connection_of(id));
  }
  if (const auto* info = std::get_if<InfoRequest>(&request)) {
    return context_.env.answer(
        id, TextReply{info_text(context_, metrics(), started_, *info, unready().is_loading)});
  }
  if (!context_.self) return refuse(id, "this daemon is starting");
  if (!is_member()) {
    return refuse(id, "this daemon is not yet a member of a cluster" +
                          (config_.repairs.empty() ? "" : ": " + config_.repairs));
  }
  // The members would not answer it.
  if (context_.dismissal != nullptr && !std::holds_alternative<StatusRequest>(request)) {
    return refuse(id, "this daemon is no longer a member of its cluster");
  }
  // A cluster of one that has served before goes on, or anybody could stop it.
  if (state_.restarts() == 1 && service_.is_misplaced() &&
      !std::holds_alternative<StatusRequest>(request) &&
      !std::holds_alternative<RingRequest>(request)) {
    return refuse(id, std::string("this daemon is ") + kStrayWords);
  }
  if (auto refusal = features_.refusal(request))
    return context_.env.answer(id, *std::move(refusal));
  if (operations_running() >= config_.operations_max) {
    return refuse(
        id, "this daemon already runs " + std::to_string(config_.operations_max) + " requests");
  }
  if (auto* get = std::get_if<GetRequest>(&request)) {
    coordinator_.on_get(id, std::move(*get));
  } else if (auto* put = std::get_if<PutRequest>(&request)) {
    coordinator_.on_put(id, std::move(*put));
  } else if (auto* causal = std::get_if<CausalPutRequest>(&request)) {
    coordinator_.on_causal_put(id, std::move(*causal));
  } else if (auto* atomic = std::get_if<AtomicRequest>(&request)) {
    atomic_.on_request({.request = id, .command = std::move(*atomic)});
  } else if (auto* scan = std::get_if<ScanRequest>(&request)) {
    scanner_.on_scan(id, std::move(*scan));
  } else if (auto* keys = std::get_if<KeysRequest>(&request)) {
    scanner_.on_keys(id, std::move(*keys));
  } else if (auto* owners = std::get_if<OwnersRequest>(&request)) {
    context_.env.answer(id, owners_reply(context_, owners->key));
  } else if (std::holds_alternative<RingRequest>(request)) {
    context_.env.answer(id, TextReply{ring_.text()});
  } else if (const auto* plan = std::get_if<PlanRequest>(&request)) {
    changes_.on_plan(id, *plan);
  } else if (const auto* commit = std::get_if<CommitRequest>(&request)) {
    changes_.on_commit(id, *commit);
  } else if (std::holds_alternative<AbortRequest>(request)) {
    changes_.on_abort(id);
  } else if (const auto* loss = std::get_if<AcceptLossRequest>(&request)) {
    disk_doubt_.accept_loss(id, loss->member);
  } else if (const auto* migration = std::get_if<MigrationRequest>(&request)) {
    migration->is_question() ? status_.on_migration(id) : changes_.on_migration(id, *migration);
  } else if (const auto* repair = std::get_if<RepairRequest>(&request)) {
    repairer_.on_request(id, *repair);
  } else if (auto* backup = std::get_if<BackupRequest>(&request)) {
    backups_.on_request(id, std::move(*backup));
  } else if (std::holds_alternative<TimeRequest>(request)) {
    time_.on_request(id);
  } else if (std::holds_alternative<SizeRequest>(request)) {
    status_.on_size(id);
  } else {
    status_.on_status(id);
  }
}

}  // namespace torc::node
