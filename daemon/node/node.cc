#include "daemon/node/node.h"

#include <algorithm>
#include <cassert>
#include <concepts>
#include <ranges>
#include <utility>
#include <variant>

#include "daemon/node/health/member_changes.h"
#include "daemon/node/node_impl.h"
#include "daemon/node/operators/config_reply.h"
#include "daemon/node/operators/durability_reply.h"

namespace torc::node {

namespace {

template <typename... Handler>
struct Handlers : Handler... {
  using Handler::operator()...;
};

template <typename Kind, typename... Kinds>
concept OneOf = (std::same_as<Kind, Kinds> || ...);

// Nullopt unless it is a request on keys, which is moved.
std::optional<Command> command_from(RequestId id, Request& request, Instant deadline) {
  return std::visit(
      [&]<typename Kind>(Kind& asked) -> std::optional<Command> {
        if constexpr (std::is_constructible_v<decltype(Command::request), Kind>)
          return std::optional<Command>(std::in_place, id, deadline, std::move(asked));
        if constexpr (std::is_same_v<Kind, TransactionRequest>)
          return Command{id, deadline, SharedTransaction{std::make_shared<Kind>(std::move(asked))}};
        return std::nullopt;
      },
      request);
}

// Whether it reads or changes what clients keep in the cluster.
bool uses_data(const Request& request) {
  return is_one_of<RecordRequest, PutRequest, CausalPutRequest, StepsRequest, TransactionRequest,
                   BlockingRequest, ScanRequest, KeysRequest, RandomKeyRequest, ScriptRequest,
                   FlushRequest, NotificationsRequest, LimitRequest, PublishRequest>(request);
}

}  // namespace

// ---- Which part a message or a request goes to

void Node::Impl::on_peer_message(pb::Envelope& message, Permit permit) {
  if (is_member() && !marker_.is_ready_for(message)) return;
  // A parcel is judged when it has come.
  if (message.has_parcel_offer()) {
    const pb::ParcelOffer& offer = message.parcel_offer();
    const bool is_wanted =
        offer.kind() != pb::Envelope::kBatchReply || coordinator_.awaits(offer.operation());
    return runtime_.parcels.on_offer(message, is_wanted);
  }
  if (message.has_parcel_pull()) return runtime_.parcels.on_pull(message);
  if (message.has_parcel_piece()) {
    auto arrived = runtime_.parcels.on_piece(message);
    if (arrived) on_peer_message(arrived->message, std::move(arrived->permit));
    return;
  }
  const Judgment judgment = gate_.judge(message);
  if (judgment.is_heard) on_heard(message, judgment.tells_health);
  switch (judgment.verdict) {
    case Judgment::Verdict::kTake:
      return is_member() ? take(message, judgment.tells_health, std::move(permit))
                         : take_as_newcomer(message);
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
  service_.on_heard();
  if (tells_health) stalls_.on_heard(message);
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
      if (message.join().has_founding()) return founder_.on_message(message);  // it is its own seed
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
    case Judgment::Outsider::kOutdated:
      return gossip_.answer_outdated(message);
  }
}

void Node::Impl::take_as_newcomer(pb::Envelope& message) {
  if (bootstrap_.is_listening()) return bootstrap_.on_message(message);
  logins_.on_message(message);
  if (message.has_topology()) {
    clock_.keep_ahead();  // by the clock of the cluster, and on disk before the topology
    keeper_.on_record(message);
  }
  if (message.has_join_refused()) on_join_refused(message);
  if (message.join().has_founding()) founder_.on_message(message);
  if (message.has_gossip() || message.has_push_pull()) joiner_.on_gossip(message);
}

void Node::Impl::on_join_refused(const pb::Envelope& message) {
  const pb::JoinRefused& refusal = message.join_refused();
  if (!refusal.needs_new_id()) return joiner_.on_refused(message);
  if (!cluster_.self || refusal.newcomer() != cluster_.self.value || keeper_.is_storing()) return;
  cluster_.self = state_.renew_id();
  agreement_.start({});
}

void Node::Impl::take(pb::Envelope& message, bool tells_health, Permit permit) {
  using Message = pb::Envelope;
  const NodeId from{message.from()};
  if (message.majority_floor() != 0)
    expiry_clock_.on_majority_floor(from, message.majority_floor());
  if (tells_of_users(message)) logins_.on_message(message);
  switch (message.message_case()) {
    case Message::kBatch:
      return replica_.on_batch(message, std::move(permit));
    case Message::kBatchReply:
      if (tracker_ && message.batch_reply().has_records()) tracker_->on_records(from);
      return coordinator_.on_reply(message);
    case Message::kJournalRequest:
      return replica_.journal().on_request(message);
    case Message::kJournalReply:
      if (tracker_) tracker_->on_journal(message);
      return;
    case Message::kRange:
      return range_server_.on_request(message);
    case Message::kRangeReply:
      return ranges_.on_reply(message);
    case Message::kHandoffReply:
      return handoff_sender_.on_reply(message);
    case Message::kGossip:
      if (tells_health) service_.on_gossip(message);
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
    case Message::kInterests:
      monitors_.on_interests();
      [[fallthrough]];
    case Message::kInterestsAck:
    case Message::kPublications:
    case Message::kPublicationsAck:
      return broker_.on_message(message);
    case Message::kFlushOrder:
      return flusher_.on_order(message);
    case Message::kFlushReply:
      return flusher_.on_reply(message);
    case Message::kSizeReport:
    case Message::kReadReport:
      return limits_.on_message(message);
    case Message::kMarkOrder:
      return marker_.on_order(message);
    case Message::kClientsOrder:
      return clients_.on_order(message);
    case Message::kClientsReply:
      return clients_.on_reply(from, message.clients_reply());
    case Message::kTagOrder:
      return tags_.on_order(message);
    case Message::kTagReply:
      return tags_.on_reply(message.tag_reply());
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
    case Message::kParcelOffer:
    case Message::kParcelPull:
    case Message::kParcelPiece:
      return;
    case Message::MESSAGE_NOT_SET:
      return runtime_.note_unknown(from, "a kind of message");
  }
}

void Node::Impl::on_info(RequestId id, InfoRequest request) {
  runtime_.env.describe_clients(request);
  const bool counts = shows_keys(request) && is_member() && cluster_.dismissal == nullptr;
  const bool is_glance = !names_keys(request);
  const bool is_cluster_port = request.is_cluster_port;
  auto tell = [this, id, info = std::move(request)](const std::optional<storage::KeyTally>& keys) {
    const bool is_loading = unready().is_loading || runtime_.metrics.is_cut_off();
    runtime_.reply(id, TextReply{info_text(runtime_, cluster_, time_, metrics(), started_, info,
                                           is_loading, keys)});
  };
  counts ? status_.count_keys(is_glance, is_cluster_port, std::move(tell)) : tell(std::nullopt);
}

void Node::Impl::on_sentinel_info(RequestId id, const SentinelRequest& request) {
  InfoRequest info{.sections = request.name | std::views::split(' ') |
                               std::ranges::to<std::vector<std::string>>()};
  runtime_.env.describe_clients(info);
  const std::vector<std::string> masters = sentinel_.summaries_for(request.client);
  runtime_.reply(id, TextReply{info_text(runtime_, cluster_, time_, metrics(), started_, info,
                                         false, std::nullopt, &masters)});
}

void Node::Impl::on_track(RequestId id, const TrackRequest& request) {
  if (!tracker_) {
    const bool is_busy = coordinator_.running() + scripts_.running() + waiters_.blocked() > 0;
    tracker_ = std::make_unique<Tracker>(runtime_, cluster_, expiry_clock_, is_busy);
  }
  tracker_->on_track(id, request);
}

bool Node::Impl::on_command(RequestId id, Request& request) {
  if (auto* info = std::get_if<InfoRequest>(&request)) {
    on_info(id, std::move(*info));
    return true;
  }
  if (auto* const about_clients = std::get_if<ClientsRequest>(&request)) {
    clients_.on_request(id, std::move(*about_clients));
    return true;
  }
  if (const auto* const question = std::get_if<SentinelRequest>(&request)) {
    if (question->verb == SentinelRequest::Verb::kInfo) {
      on_sentinel_info(id, *question);
    } else {
      sentinel_.on_request(id, *question);
    }
    return true;
  }
  if (const auto* const track = std::get_if<TrackRequest>(&request)) {
    on_track(id, *track);
    return true;
  }
  if (const auto* const subscribe = std::get_if<SubscribeRequest>(&request);
      subscribe != nullptr && tracker_ && subscribe->verb >= SubscribeRequest::Verb::kReset) {
    tracker_->end(connection_of(id));
  }
  if (const auto* const config = std::get_if<ConfigRequest>(&request)) {
    runtime_.reply(id, config_reply(cluster_.view.get(), *config));
    return true;
  }
  // Never refused, since nobody would ask again.
  if (const auto* const subscribe = std::get_if<SubscribeRequest>(&request);
      subscribe != nullptr && subscribe->verb == SubscribeRequest::Verb::kClose) {
    broker_.on_subscribe(id, *subscribe);
    return true;
  }
  if (const auto* const unblock = std::get_if<UnblockRequest>(&request)) {
    waiters_.on_unblock(id, *unblock);
    return true;
  }
  if (const Chain* const chain = chain_of(request);
      chain != nullptr && (chain->has_next || std::ranges::count(pipelines_, connection_of(id),
                                                                 &OpenPipeline::connection) > 0)) {
    const bool is_last = !chain->has_next;
    add_to_pipeline(id, request);
    return is_last;
  }
  if (refuses(id, request)) return true;
  count(request);
  if (tracker_) tracker_->on_request(id, request);
  if (!scripts_.prepare(id, request)) {
    scripts_.wait(id, std::move(request));
    return true;
  }
  return run(id, request, deadline_of(request));
}

void Node::Impl::add_to_pipeline(RequestId id, Request& request) {
  auto open = std::ranges::find(pipelines_, connection_of(id), &OpenPipeline::connection);
  if (open == pipelines_.end()) {
    constexpr size_t kUsualCommands = 16;
    open = pipelines_.insert(open, {connection_of(id)});
    open->commands.reserve(kUsualCommands);
  }
  const bool is_last = !std::exchange(chain_of(request)->has_next, false);
  if (!refuses(id, request)) {
    count(request);
    if (tracker_) tracker_->on_request(id, request);
    const bool is_first = !open->is_cut && open->commands.empty();
    open->is_cut = open->is_cut || !scripts_.prepare(id, request);
    if (!open->is_cut) {
      open->commands.push_back(*command_from(id, request, deadline_of(request)));
    } else if (is_first) {
      scripts_.wait(id, std::move(request));
    } else {
      runtime_.reply(id, ReturnedReply{std::make_shared<Request>(std::move(request))});
    }
  }
  if (!is_last) return;
  coordinator_.run_pipeline(std::move(open->commands));
  pipelines_.erase(open);
}

bool Node::Impl::run(RequestId id, Request& request, Instant deadline) {
  if (std::optional<Command> command = command_from(id, request, deadline)) {
    coordinator_.run(*std::move(command));
    return false;
  }
  run_for_client(id, request);
  return true;
}

void Node::Impl::count(Request& request) {
  Chain* const chain = chain_of(request);
  if (chain == nullptr || std::exchange(chain->is_counted, true)) return;
  const Instant now = runtime_.now.at;
  if (const auto* get = std::get_if<RecordRequest>(&request)) {
    hot_keys_.note(get->key, get->commands, now);
  } else if (const auto* put = std::get_if<PutRequest>(&request)) {
    hot_keys_.note(put->key, put->commands, now);
  } else if (const auto* causal = std::get_if<CausalPutRequest>(&request)) {
    hot_keys_.note(causal->key, 1, now);
  } else if (const auto* single = std::get_if<StepsRequest>(&request)) {
    hot_keys_.note(single->key, 1, now);
  }
}

// It is handed on only until shortly after it has passed, or a client that never stops sending
// would be refused for ever.
Instant Node::Impl::deadline_of(const Request& request) const {
  const Chain* const chain = chain_of(request);
  const bool holds = chain != nullptr && chain->deadline != Instant() &&
                     runtime_.now.at < chain->deadline + std::chrono::seconds(1);
  return holds ? chain->deadline : Instant();
}

bool Node::Impl::refuses(RequestId id, const Request& request) {
  const auto refuse = [&](std::string words) {
    runtime_.env.answer(id, ErrorReply{ErrorReply::kUnavailable, std::move(words)});
    return true;
  };
  if (logins_.verdict() != LoginGuard::Verdict::kServe) {
    if (logins_.verdict() == LoginGuard::Verdict::kDeny) return refuse(kLacksUsersWords);
    // The request would run on when the first member answers, whatever that says of users.
    if (uses_data(request))
      return refuse("too few members answer: this daemon has reached none since its start");
  }
  if (!is_member()) {
    if (!cluster_.self) return refuse("this daemon is starting");
    return refuse("this daemon is not yet a member of a cluster" +
                  (config_.repairs.empty() ? "" : ": " + config_.repairs));
  }
  // The members would not answer it.
  if (cluster_.dismissal != nullptr && (cluster_.dismissal_view == nullptr || is_drained()) &&
      !std::holds_alternative<StatusRequest>(request)) {
    return refuse("this daemon is no longer a member of its cluster");
  }
  // A cluster of one that has served before goes on, or anybody could stop it.
  if (state_.restarts() == 1 && service_.is_misplaced() &&
      !std::holds_alternative<StatusRequest>(request) &&
      !std::holds_alternative<RingRequest>(request)) {
    return refuse(std::string("this daemon is ") + kStrayWords);
  }
  // One that began now could end with an unknown outcome.
  if (const Instant deadline = deadline_of(request);
      deadline != Instant() && runtime_.now.at >= deadline - request_timeout(*cluster_.view) / 5) {
    runtime_.answer(id,
                    ErrorReply{ErrorReply::kUnavailable,
                               "nothing has happened: earlier commands of its pipeline have "
                               "used up its time"},
                    deadline, true);
    return true;
  }
  if (operations_running() >= config_.operations_max) {
    return refuse("this daemon already runs " + std::to_string(config_.operations_max) +
                  " requests");
  }
  return false;
}

// A request that has no handler here does not compile.
void Node::Impl::run_for_client(RequestId id, Request& request) {
  Env& env = runtime_.env;
  const Handlers handlers{
      [&](ScanRequest& scan) { scanner_.on_scan(id, std::move(scan)); },
      [&](KeysRequest& keys) { scanner_.on_keys(id, std::move(keys)); },
      [&](RandomKeyRequest& random) {
        answer_random_key(runtime_, cluster_, id, std::move(random));
      },
      [&](ScriptRequest& script) { scripts_.on_script(id, std::move(script)); },
      [&](BlockingRequest& blocking) { waiters_.on_request(id, std::move(blocking)); },
      [&](FlushRequest& flush) {
        flusher_.on_request(id, flush, exceeds_majority(flush.level, *cluster_.view));
      },
      [&](NotificationsRequest& setting) {
        flusher_.set_event_classes(id, setting.classes.value_or(0));
      },
      [&](LimitRequest& limit) { flusher_.set_limit(id, limit); },
      [&](PublishRequest& publish) { broker_.on_publish(id, publish); },
      [&](SubscribeRequest& subscribe) { broker_.on_subscribe(id, subscribe); },
      [&](TopicsRequest& topics) { broker_.on_topics(id, topics); },
      [&](HotKeysRequest& hot) { env.answer(id, hot_keys_.reply_to(hot, runtime_.now.at)); },
      [&](OwnersRequest& owners) { env.answer(id, owners_reply(cluster_, owners.key)); },
      [&](RingRequest& ring) { env.answer(id, TextReply{ring_.text(ring.shows_seed)}); },
      [&](TagRequest& tag) { tags_.on_request(id, tag); },
      [&](PlanRequest& plan) { changes_.on_plan(id, plan); },
      [&](CommitRequest& commit) { changes_.on_commit(id, commit); },
      [&](AbortRequest&) { changes_.on_abort(id); },
      [&](FinalizeRequest&) { changes_.on_finalize(id); },
      [&](AcceptLossRequest& loss) { disk_doubt_.accept_loss(id, loss.member); },
      [&](MigrationRequest& migration) {
        if (migration.is_question()) return status_.on_migration(id);
        changes_.on_migration(id, migration);
      },
      [&](AutopilotRequest& autopilot) {
        if (autopilot.is_question()) return status_.on_autopilot(id);
        changes_.on_autopilot(id, autopilot);
      },
      [&](RepairRequest& repair) { repairer_.on_request(id, repair); },
      [&](BackupRequest& backup) { backups_.on_request(id, std::move(backup)); },
      [&](TimeRequest&) { time_desk_.on_request(id); },
      [&](DurabilityRequest& asked) {
        env.answer(id, durability_reply(*cluster_.view, time_.best_time_ms(), asked));
      },
      [&](SizeRequest& size) { status_.on_size(id, size); },
      [&](InfoRequest& info) { on_info(id, std::move(info)); },
      [&](StatusRequest&) { status_.on_status(id); },
      // These never come here. run() gives the requests on keys to the coordinator, and
      // on_command() answers the others even while the daemon refuses clients.
      [](OneOf<RecordRequest, PutRequest, CausalPutRequest, StepsRequest, TransactionRequest,
               ClientsRequest, ConfigRequest, SentinelRequest, TrackRequest,
               UnblockRequest> auto&) { assert(false); },
  };
  std::visit(handlers, request);
}

// ---- What follows from an input

// The parts of the Node do not call each other. Each one notes what has changed, and these steps
// pass that on, in an order in which each step sees the results of the earlier ones.
void Node::Impl::follow_up() {
  runtime_.scheduler.run();
  follow_moved_members();
  follow_own_state();
  follow_disk();
  follow_membership();
  do {
    scanner_.follow_up();
    repairer_.follow_up();
  } while (take_own_messages() || runtime_.permits.grant() || coordinator_.follow_up() ||
           waiters_.follow_up() || run_inner_requests() || runtime_.scheduler.run());
  follow_clients();
}

void Node::Impl::follow_moved_members() {
  if (gossip_.has_moved()) {
    for (const NodeId member : gossip_.take_moved()) return_check_.on_moved(member);
  }
  if (return_check_.has_released()) {
    for (pb::Envelope& message : return_check_.take_released()) on_peer_message(message);
  }
}

void Node::Impl::follow_own_state() {
  if (disk_doubt_.take_ready()) state_.start();
  if (state_.take_ready()) on_state_ready();
  if (const auto before = keeper_.take_view_change()) on_view_changed(before->get());
  if (clock_.take_raised()) {
    clock_ready_ = true;
    coordinator_.on_clock_ready();
    if (is_member()) replica_.on_clock_ready();
  }
}

void Node::Impl::follow_disk() {
  if (!status_.damage().empty()) disk_doubt_.on_damage(status_.damage());
  // As when a compaction has met it: only reads tell in which partitions it is.
  if (status_.take_new_damage()) {
    repairer_.survey_damage();
    if (disk_.unreadable.empty()) repairer_.read_all_again();
  }
  if (!is_store_checked_ && is_member() && !disk_.awaits_damage_report &&
      !repairer_.surveys_damage()) {
    is_store_checked_ = true;
    service_.look();
  }
  follow_catch_up();
  if (disk_doubt_.take_wants_comparison()) repairer_.compare_own();
  if (repairer_.take_compared_own()) disk_doubt_.on_compared();
  if (disk_doubt_.take_changed()) {
    proposer_.on_doubt_changed();
    service_.look();
    coordinator_.on_doubt_changed();
    replica_.forget_promises();
    ranges_.restart(true);
    repairer_.on_doubt_changed();
  }
}

void Node::Impl::follow_membership() {
  if (rack_check_.is_due() && is_member() && !disk_.is_doubtful && !disk_doubt_.lacks_epoch() &&
      cluster_.told_epoch <= cluster_.view->epoch()) {
    rack_check_.judge();
  }
  if (agreement_.take_progress() && is_member()) proposer_.on_agreement();
  for (const NodeId member : gossip_.take_changed()) {
    events_.look_at(member);
    sentinel_.on_members_changed();
    slots_.on_members_changed();
  }
  if (gossip_.take_liveness_changed()) {
    streams_.on_liveness_changed();
    coordinator_.on_liveness_changed();
    proposer_.on_liveness_changed();
    service_.look();
    copy_receiver_.on_liveness_changed();
    repairer_.on_liveness_changed();
  }
}

void Node::Impl::follow_clients() {
  broker_.follow_up();
  notifier_.follow_up();
  const Sentinel::Fitness fit = fitness();
  sentinel_.follow_up(fit);
  if (slots_.follow_up(fit.serves, sentinel_.trusts_view()) && tracker_)
    tracker_->on_redirects_begun();
  time_desk_.follow_up();
  const NodeMetrics& counted = runtime_.metrics;
  drain_.advance(runtime_.now.at,
                 {.replica_requests = counted.replica_merges + counted.replica_reads,
                  .has_commands = coordinator_.running() > 0,
                  .has_messages = !broker_.outboxes().is_empty(),
                  .lacks_majority = counted.partitions_unavailable > 0});
}

void Node::Impl::follow_end() {
  if (!is_draining()) {
    drain();
    follow_up();
  }
  if (const auto& view = cluster_.dismissal_view;
      view != nullptr && std::exchange(followed_dismissal_, view->epoch()) != view->epoch()) {
    coordinator_.on_view_changed();
    ranges_.restart(false);
    follow_up();
  }
  if (cluster_.dismissal != nullptr) proposer_.on_dismissed(*cluster_.dismissal);
  if (!is_drained()) return;
  if (const auto& end = runtime_.planned_end) {
    shutdown();
    runtime_.env.stop(end->code, end->reason);
  } else if (repairer_.finish()) {
    keeper_.finish();
  }
}

bool Node::Impl::take_own_messages() {
  if (runtime_.own_messages.empty()) return false;
  for (pb::Envelope& message : std::exchange(runtime_.own_messages, {})) take(message, false, {});
  return true;
}

bool Node::Impl::run_inner_requests() {
  InnerRequests& inner = runtime_.inner;
  if (inner.is_idle()) return false;
  inner.pass_replies_on();
  for (InnerRequests::Asked& asked : inner.take_asked())
    run(asked.id, asked.request, asked.deadline);
  return true;
}

void Node::Impl::follow_catch_up() {
  while (true) {
    if (const NodeId source = disk_doubt_.catches_up_with())
      catch_up_.begin(source, disk_doubt_.wants_all());
    const auto end = catch_up_.take_end();
    if (!end) return;
    if (disk_doubt_.wants_all() && !end->wanted_all) continue;  // another loss was accepted since
    disk_doubt_.on_caught_up(end->source, end->is_whole);
    repairer_.read_all_again();
    reaper_.read_all_again();
    limits_.read_all_again();
  }
}

void Node::Impl::on_state_ready() {
  cluster_.self = state_.id();
  config_.name = state_.name();
  marker_.start(state_.format(), state_.topology().has_value());
  clock_.start(state_.hlc_ceiling());
  expiry_clock_.start(state_.expiry_floor(), state_.majority_floor());
  fence_.start(state_.closed());
  ownership_.start(state_.ready_transition());
  agreement_.start(state_.agreement());
  if (state_.topology()) {
    replica_.on_restart();
    keeper_.resume(*state_.topology());
  } else if (!config_.bootstrap && !config_.joins()) {
    runtime_.env.stop(ExitCode::kRefused, kNoClusterWords);
  } else if (config_.bootstrap && !config_.join.empty()) {
    // The settings cannot have both: the addresses come from the data directory.
    runtime_.env.stop(ExitCode::kRefused,
                      "the data directory has lost its store, and belongs to a member of a "
                      "cluster: start it with --replace and --join instead of --bootstrap");
  } else if (config_.bootstrap) {
    bootstrap_.start();
  } else {
    joiner_.start(state_.addresses());
    founder_.start();
  }
  logins_.start(state_.members_with_users());
}

void Node::Impl::on_view_changed(const ClusterView* before) {
  const ClusterView& view = *cluster_.view;
  runtime_.metrics.epoch = view.epoch();
  runtime_.metrics.digest = view.digest();
  runtime_.metrics.version = view.version();
  marker_.on_view_changed();
  runtime_.env.log(LogLevel::kInfo,
                   "epoch " + std::to_string(view.epoch()) +
                       ", members: " + std::to_string(view.topology().body().members_size()) +
                       (view.transition_id() != 0
                            ? ", partitions to move: " + std::to_string(view.unsettled_count())
                            : "") +
                       (view.last_flush() == view.epoch() ? ", a flush" : ""));
  if (before != nullptr && before->layout_epoch() == view.layout_epoch()) {
    // Only flushes. They may be frequent, and must not begin moves and their timers anew.
    replica_.on_flush();
    gossip_.on_view_changed(before, state_.restarts());
    follow_epoch();
  } else {
    on_layout_changed(before);
  }
  if (tracker_) tracker_->on_view_changed();
  notifier_.on_view_changed();
  reaper_.on_view_changed();
  limits_.on_view_changed(before);
  events_.look();
  sentinel_.on_members_changed();
  slots_.on_members_changed();
}

void Node::Impl::follow_epoch() {
  disk_doubt_.on_view_changed();
  agreement_.on_view_changed();
  proposer_.on_view_changed();
  flusher_.on_view_changed();
  coordinator_.on_view_changed();
  ranges_.restart(false);
}

void Node::Impl::on_layout_changed(const ClusterView* before) {
  const ClusterView& view = *cluster_.view;
  ownership_.on_view_changed();  // first: others may write to it at once
  replica_.forget_promises();
  if (before != nullptr) {
    // Gossip still knows those that have just gone.
    gate_.on_view_changed(*before);
    const auto is_live = [this](NodeId member) { return cluster_.is_live(member); };
    for (const std::string& line : member_changes(before->topology(), view.topology(), is_live))
      runtime_.env.log(LogLevel::kInfo, line);
  } else {
    runtime_.env.set_cluster(view.topology().cluster_id());
    addresses_.start(state_.addresses());
    joiner_.finish();
    clock_.keep_ahead();
    status_.start();
    changes_.start();
    version_watch_.start();
    copy_receiver_.start(state_.restarts());
    repairer_.start();
  }
  logins_.judge();
  move_log_.on_view_changed(before);
  if (before != nullptr) keeper_.tell_removed(*before);
  gossip_.on_view_changed(before, state_.restarts());
  if (before == nullptr) {
    tags_.start(state_.tags());
    backups_.start(state_.last_backup());
    interval_clock_.start();
    clock_.keep_moving();
    clock_alarms_.start();
    twin_.start();
    return_check_.start();
    seeds_.start();
    service_.start();
    streams_.start();
    flaps_.start(state_.restarts());
    stalls_.start();
    autopilot_.start();
  } else {
    interval_clock_.on_view_changed();
    service_.look();
  }
  expiry_clock_.count_floors();
  follow_epoch();
  cutover_.on_view_changed();
  copy_source_.on_view_changed();
  copy_receiver_.on_view_changed();
  cleanup_.on_view_changed();
  repairer_.on_view_changed();
  broker_.on_view_changed();
}

void Node::Impl::on_seed_moved(const Address& former, const Address& present) {
  if (std::ranges::count(config_.left, present) > 0) return;
  // Only once: another name may have that address by now.
  const auto at = std::ranges::find(config_.join, former);
  if (at != config_.join.end()) {
    *at = present;
  } else {
    config_.join.push_back(present);
  }
  is_member() ? seeds_.call() : joiner_.on_seed_found(present);
}

void Node::Impl::on_time() {
  Deadlines::Due due;
  while (runtime_.deadlines.pop(runtime_.now.at, due)) due.fire();
  if (tracker_ && tracker_->is_idle()) tracker_.reset();
  agreement_.on_time();
  gossip_.on_time();
}

Node::Impl::Unready Node::Impl::unready() const {
  const auto loading = [](std::string_view why) { return Unready{why, true}; };
  if (cluster_.dismissal != nullptr) return {"no longer a member of the cluster"};
  if (is_draining()) return {"the daemon is stopping"};
  if (!cluster_.self) return loading("the daemon is starting");
  if (logins_.verdict() == LoginGuard::Verdict::kDeny) return {kLacksUsersWords};
  if (!is_member()) return loading("not a member of a cluster yet");
  if (disk_doubt_.awaited_source()) return loading("the disk catches up with what it has lost");
  if (disk_.has_lost_writes) return {"the disk has lost writes; torc status tells what follows"};
  if (disk_.is_doubtful)
    return loading("others have yet to confirm that the disk is not an old one");
  if (const std::string_view why = runtime_.conditions.unready(); !why.empty()) return {why};
  if (logins_.verdict() == LoginGuard::Verdict::kUnknown)
    return loading("no member with data has answered since the start");
  if (!clock_ready_ || !is_store_checked_) return loading("the daemon is starting");
  return {};
}

Sentinel::Fitness Node::Impl::fitness() const {
  const Unready state = unready();
  const bool has_majority = !runtime_.metrics.is_cut_off();
  // One that has no room for more clients still serves those that it has.
  const bool is_only_full = state.why == row_of(Symptom::kTooManyClients).unready;
  return {.serves = has_majority && (state.why.empty() || is_only_full),
          .is_in_touch = has_majority && !state.is_loading && cluster_.dismissal == nullptr};
}

NodeMetrics Node::Impl::metrics() const {
  NodeMetrics metrics = runtime_.metrics;
  metrics.alarms = runtime_.conditions.standing().size();
  metrics.conditions |= runtime_.conditions.bits();
  if (is_member() && metrics.version < config_.newest_version)
    metrics.conditions.set(std::to_underlying(Condition::kUpgradeOpen));
  metrics.unready = unready().why;
  metrics.ready = metrics.unready.empty();
  metrics.has_its_data = is_member() && disk_doubt_.has_its_data();
  metrics.partitions_moving = is_member() ? cluster_.view->unsettled_count() : 0;
  metrics.copy_rate = copy_receiver_.bytes_per_second();
  metrics.operations_running = operations_running();
  metrics.blocked_clients = waiters_.blocked();
  metrics.tracking_clients = tracker_ ? tracker_->clients() : 0;
  metrics.tracked_keys = tracker_ ? tracker_->keys() : 0;
  metrics.operation_bytes = runtime_.permits.held();
  if (is_member()) repairer_.describe(metrics);
  metrics.closed_hlc = fence_.closed();
  metrics.backup_age_s = backups_.age_s();
  gossip_.count_members(metrics);
  return metrics;
}

Node::Node(NodeConfig config, Env& env) : impl_(std::make_unique<Impl>(std::move(config), env)) {}
Node::~Node() = default;

void Node::start(Now now) {
  impl_->input(now, [&] { impl_->start(); });
}
void Node::on_peer_message(pb::Envelope& message, Now now) {
  impl_->input(now, [&] { impl_->on_peer_message(message); });
}
void Node::on_command(RequestId id, Request&& request, Now now) {
  impl_->begin_input(now);
  if (impl_->on_command(id, request)) impl_->end_input();
}
void Node::on_storage_done(storage::StorageResult result, Now now) {
  impl_->input(now, [&] { impl_->on_storage_done(result); });
}
void Node::on_time(Now now) {
  impl_->input(now, [&] { impl_->on_time(); });
}
void Node::on_clients_selected(NodeId asker, pb::ClientsReply reply, Now now) {
  impl_->input(now, [&] { impl_->clients().on_selected(asker, std::move(reply)); });
}
bool Node::is_monitored() {
  return impl_->monitors().are_any();
}
void Node::on_monitored(std::string& lines, Now now) {
  impl_->input(now, [&] { impl_->monitors().show(lines); });
}
void Node::on_peer_lost(const Address& peer, membership::StreamLoss loss, Now now) {
  impl_->input(now, [&] { impl_->on_peer_lost(peer, loss); });
}
void Node::on_seed_moved(const Address& former, const Address& present, Now now) {
  impl_->input(now, [&] { impl_->on_seed_moved(former, present); });
}
void Node::on_seed_names(std::vector<std::vector<Address>> addresses, Now now) {
  impl_->input(now, [&] { impl_->on_seed_names(std::move(addresses)); });
}
void Node::on_foreign_peer(Now now, const Address& peer) {
  impl_->input(now, [&] { impl_->on_foreign_peer(peer); });
}
void Node::on_foreign_call(Now now, const Address& caller) {
  impl_->input(now, [&] { impl_->on_foreign_call(caller); });
}
void Node::on_disk_space(DiskSpace space, Now now) {
  impl_->input(now, [&] { impl_->on_disk_space(space); });
}
void Node::on_symptom(Symptom symptom, bool holds, std::string detail, Now now) {
  impl_->input(now, [&] { impl_->on_symptom(symptom, holds, std::move(detail)); });
}
void Node::on_users(uint64_t digest) {
  impl_->logins().on_own_users(digest);
}
bool Node::denies_clients() const {
  return impl_->logins().verdict() == LoginGuard::Verdict::kDeny;
}
void Node::on_disk_pace(DiskPace pace, Now now) {
  impl_->input(now, [&] { impl_->on_disk_pace(pace); });
}
void Node::drain(Now now) {
  impl_->input(now, [&] { impl_->drain(); });
}
void Node::on_clients_gone(Now now) {
  impl_->input(now, [&] { impl_->on_clients_gone(); });
}
bool Node::is_draining() const {
  return impl_->is_draining();
}
bool Node::is_drained() const {
  return impl_->is_drained();
}
void Node::shutdown(Now now) {
  impl_->input(now, [&] { impl_->shutdown(); });
}
void Node::set_purge_age(Duration age) {
  impl_->set_purge_age(age);
}
Instant Node::next_deadline() const {
  return impl_->next_deadline();
}

NodeMetrics Node::metrics() const {
  return impl_->metrics();
}
bool Node::is_ready() const {
  return impl_->unready().why.empty();
}
uint64_t Node::epoch() const {
  return impl_->epoch();
}
pb::Place Node::place() const {
  return impl_->place();
}

}  // namespace torc::node
