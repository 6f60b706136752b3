// Which part of a Node a message or a request goes to.
#include <utility>
#include <variant>

#include "daemon/node/node_impl.h"

namespace torc::node {

void Node::Impl::on_peer_message(pb::Envelope& message) {
  const Judgment judgment = gate_.judge(message);
  if (judgment.is_heard) on_heard(message, judgment.tells_health);
  switch (judgment.verdict) {
    case Judgment::Verdict::kTake:
      return is_member() ? take(message, judgment.tells_health) : take_as_newcomer(message);
    case Judgment::Verdict::kHold:
      return return_check_.hold(message);
    case Judgment::Verdict::kDrop:
      return;
    case Judgment::Verdict::kAnswer:
      return answer(message, judgment.outsider);
  }
}

void Node::Impl::on_heard(const pb::Envelope& message, bool tells_health) {
  const NodeId from{message.from()};
  features_.on_heard(message);
  if (tells_health && service_.on_doubt(from, is_in_doubt(message))) repairer_.on_doubt_changed();
  // A message from a member that counts as dead: contact it, so that gossip marks it alive.
  if (cluster_.liveness_of(from) == membership::Liveness::kDead) redialer_.redial(from);
}

void Node::Impl::answer(pb::Envelope& message, Judgment::Outsider outsider) {
  switch (outsider) {
    case Judgment::Outsider::kSearches:
      if (is_member()) seeds_.on_search(message);
      return;
    case Judgment::Outsider::kHasOwnId:
      // A copy from before the admission asks to join, and its original refuses it.
      if (is_member())
        return message.has_join() ? proposer_.on_join(message) : twin_.on_message(message);
      if (message.has_join_refused()) joiner_.on_refused(message);
      return;
    case Judgment::Outsider::kAbsurdClock:
      ++runtime_.metrics.absurd_clocks;
      return clock_alarms_.on_absurd_clock({message.from()});
    case Judgment::Outsider::kRemoved:
      // It does not stop before others keep the writes that it has kept.
      if (message.has_handoff()) return repairer_.on_message(message);
      gossip_.answer_removed(message);
      return;
    case Judgment::Outsider::kTooOld:
      return features_.on_heard(message);
  }
}

void Node::Impl::take_as_newcomer(pb::Envelope& message) {
  if (message.has_topology()) {
    clock_.keep_ahead();  // by the clock of the cluster, and on disk before the topology
    keeper_.on_record(message);
  }
  if (message.has_join_refused()) joiner_.on_refused(message);
  if (message.has_gossip() || message.has_push_pull()) joiner_.on_gossip(message);
}

void Node::Impl::take(pb::Envelope& message, bool tells_health) {
  using Message = pb::Envelope;
  const NodeId from{message.from()};
  if (message.majority_floor() != 0)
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
    case Message::kGossip:
      if (tells_health) service_.on_gossip(message);
      streams_.on_gossip(message);
      repairer_.on_gossip(message);
      interval_clock_.on_gossip(message);
      if (message.expiry_floor() != 0) expiry_clock_.on_peer_floor(from, message.expiry_floor());
      return gossip_.on_packet(message);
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
    return runtime_.env.answer(id, TextReply{info_text(runtime_, cluster_, time_, metrics(),
                                                       started_, *info, unready().is_loading)});
  }
  if (!cluster_.self) return refuse(id, "this daemon is starting");
  if (!is_member()) {
    return refuse(id, "this daemon is not yet a member of a cluster" +
                          (config_.repairs.empty() ? "" : ": " + config_.repairs));
  }
  // The members would not answer it.
  if (cluster_.dismissal != nullptr && !std::holds_alternative<StatusRequest>(request)) {
    return refuse(id, "this daemon is no longer a member of its cluster");
  }
  // A cluster of one that has served before goes on, or anybody could stop it.
  if (state_.restarts() == 1 && service_.is_misplaced() &&
      !std::holds_alternative<StatusRequest>(request) &&
      !std::holds_alternative<RingRequest>(request)) {
    return refuse(id, std::string("this daemon is ") + kStrayWords);
  }
  if (auto refusal = features_.refusal(request))
    return runtime_.env.answer(id, *std::move(refusal));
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
    runtime_.env.answer(id, owners_reply(cluster_, owners->key));
  } else if (std::holds_alternative<RingRequest>(request)) {
    runtime_.env.answer(id, TextReply{ring_.text()});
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
    time_desk_.on_request(id);
  } else if (std::holds_alternative<SizeRequest>(request)) {
    status_.on_size(id);
  } else {
    status_.on_status(id);
  }
}

}  // namespace torc::node
