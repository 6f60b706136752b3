// Node::Impl: the parts of a Node and how they are wired. Included by node.cc only.
#pragma once

#include <algorithm>
#include <memory>
#include <utility>
#include <variant>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/shared/topology_hooks.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/base/state/health_state.h"
#include "daemon/node/base/state/time_state.h"
#include "daemon/node/blocking/waiters.h"
#include "daemon/node/clients/client_desk.h"
#include "daemon/node/clients/monitors.h"
#include "daemon/node/coordinator/coordinator.h"
#include "daemon/node/epochs/agreement_link.h"
#include "daemon/node/epochs/autopilot.h"
#include "daemon/node/epochs/bootstrap.h"
#include "daemon/node/epochs/durable_state.h"
#include "daemon/node/epochs/epoch_proposer.h"
#include "daemon/node/epochs/flusher.h"
#include "daemon/node/epochs/format_marker.h"
#include "daemon/node/epochs/founder.h"
#include "daemon/node/epochs/gossip_link.h"
#include "daemon/node/epochs/joiner.h"
#include "daemon/node/epochs/rack_check.h"
#include "daemon/node/epochs/seed_caller.h"
#include "daemon/node/epochs/topology_keeper.h"
#include "daemon/node/health/flap_watch.h"
#include "daemon/node/health/login_guard.h"
#include "daemon/node/health/service_watch.h"
#include "daemon/node/health/stall_watch.h"
#include "daemon/node/health/stream_watch.h"
#include "daemon/node/health/version_watch.h"
#include "daemon/node/identity/address_book.h"
#include "daemon/node/identity/disk_doubt.h"
#include "daemon/node/identity/disk_marks.h"
#include "daemon/node/identity/frame_gate.h"
#include "daemon/node/identity/return_check.h"
#include "daemon/node/identity/spare_copies.h"
#include "daemon/node/identity/twin.h"
#include "daemon/node/limits/limits.h"
#include "daemon/node/moves/catch_up.h"
#include "daemon/node/moves/cleanup.h"
#include "daemon/node/moves/copy_receiver.h"
#include "daemon/node/moves/copy_source.h"
#include "daemon/node/moves/cutover.h"
#include "daemon/node/moves/move_log.h"
#include "daemon/node/operators/backup_desk.h"
#include "daemon/node/operators/change_desk.h"
#include "daemon/node/operators/drain.h"
#include "daemon/node/operators/hot_keys.h"
#include "daemon/node/operators/info_text.h"
#include "daemon/node/operators/member_events.h"
#include "daemon/node/operators/owners_reply.h"
#include "daemon/node/operators/ring_json.h"
#include "daemon/node/operators/status_desk.h"
#include "daemon/node/operators/tag_desk.h"
#include "daemon/node/owners/redialer.h"
#include "daemon/node/pubsub/broker.h"
#include "daemon/node/pubsub/notifier.h"
#include "daemon/node/repair/reaper.h"
#include "daemon/node/repair/repairer.h"
#include "daemon/node/replica/range_server.h"
#include "daemon/node/replica/replica.h"
#include "daemon/node/scans/random_key.h"
#include "daemon/node/scans/scanner.h"
#include "daemon/node/scripts/script_desk.h"
#include "daemon/node/sentinel/sentinel.h"
#include "daemon/node/slots/slot_directory.h"
#include "daemon/node/time/clock_alarms.h"
#include "daemon/node/time/clock_keeper.h"
#include "daemon/node/time/expiry_clock.h"
#include "daemon/node/time/interval_clock.h"
#include "daemon/node/time/time_desk.h"
#include "daemon/node/tracking/tracker.h"

#include "daemon/node/node.h"

namespace torc::node {

// A Node first reads its identity and makes it durable. Then it resumes as a member, or becomes one
// by creating a cluster or joining one. From its first view on it gossips and serves requests.
class Node::Impl final : public TopologyHooks, public MissedWrites {
 public:
  Impl(NodeConfig config, Env& env)
      : config_(std::move(config)), runtime_(env, config_, cluster_, time_, disk_) {
    replica_.on_page = std::bind_front(&Coordinator::on_page, &coordinator_);
    coordinator_.context().count_receivers = std::bind_front(&Broker::count_receivers, &broker_);
  }

  void start() {
    started_ = runtime_.now.at;
    disk_doubt_.start();
  }

  // `permit`: under which it has come, as a parcel.
  void on_peer_message(pb::Envelope& message, Permit permit = {});
  // False: it only waits in a batch, and nothing follows from that yet.
  bool on_command(RequestId id, Request& request);
  void on_storage_done(storage::StorageResult& result) { runtime_.complete(result); }
  void on_time();

  void on_peer_lost(const Address& peer, membership::StreamLoss loss) {
    if (!is_member()) return;
    gossip_.on_stream_lost(peer, loss);
    redialer_.on_peer_lost(peer);
    runtime_.parcels.on_peer_lost(peer);
    coordinator_.on_peer_lost(peer);
    repairer_.on_peer_lost(peer);
  }
  void on_seed_moved(const Address& former, const Address& present);
  void on_seed_names(std::vector<std::vector<Address>> addresses) {
    if (!is_member()) founder_.on_seed_names(std::move(addresses));
  }
  void on_foreign_peer(const Address& peer) {
    if (is_member()) service_.on_foreign_peer(peer);
  }
  void on_foreign_call(const Address& caller) {
    if (is_member()) service_.on_foreign_call(caller);
  }
  void on_disk_space(DiskSpace space) {
    disk_.space = space;
    runtime_.metrics.room_for_moves = space.free - std::min(space.free, space.reserve_for_moves());
    replica_.on_disk_space();
  }
  void on_disk_pace(DiskPace pace) {
    disk_.pace = pace;
    if (is_member()) service_.look();
  }
  void on_symptom(Symptom symptom, bool holds, std::string detail) {
    runtime_.conditions.set(symptom, holds, {.detail = std::move(detail)});
  }
  void drain() {
    drain_.begin(runtime_.now.at);
    waiters_.drain();
    reaper_.stop();
    limits_.stop();
  }
  void on_clients_gone() { drain_.on_clients_gone(); }
  ClientDesk& clients() { return clients_; }
  Monitors& monitors() { return monitors_; }
  LoginGuard& logins() { return logins_; }
  bool is_draining() const { return drain_.stage() != Drain::Stage::kServing; }
  bool is_drained() const { return drain_.stage() == Drain::Stage::kDrained; }
  void shutdown() { gossip_.leave(); }

  Instant next_deadline() const {
    return std::min({runtime_.deadlines.next(), gossip_.next_deadline(), agreement_.next_deadline(),
                     drain_.next_deadline()});
  }
  void set_purge_age(Duration age) { config_.repair.purge_age = age; }
  NodeMetrics metrics() const;
  struct Unready {
    std::string_view why;     // this daemon cannot coordinate requests; empty when it can
    bool is_loading = false;  // it is on its way, and a client does well to wait for it
  };
  Unready unready() const;
  uint64_t epoch() const { return runtime_.metrics.epoch; }
  pb::Place place() const {
    if (!is_member()) return {};
    pb::Place place = place_of_self(runtime_, cluster_, cluster_.dismissal.get());
    place.set_rack(rack_check_.accepted());
    return place;
  }

  template <typename Handle>
  void input(Now now, Handle handle) {
    begin_input(now);
    handle();
    end_input();
  }
  void begin_input(Now now) {
    const Instant before = std::exchange(runtime_.now, now).at;
    if (now.at - before > IntervalClock::kPauseMax && is_member()) interval_clock_.start();
  }
  void end_input() {
    follow_up();
    if (cluster_.dismissal != nullptr || runtime_.planned_end) follow_end();
    for (const ProposalOutcome& outcome : proposer_.take_outcomes()) changes_.on_outcome(outcome);
  }

  void behind(const Address& who_is_ahead, uint64_t epoch) override {
    keeper_.behind(who_is_ahead, epoch);
  }
  void missed(NodeId owner, const std::string& key) override { repairer_.missed(owner, key); }
  void unanswered(uint32_t partition) override { repairer_.unanswered(partition); }
  void undone(uint32_t partition, const std::string& key, const std::string& record) override {
    repairer_.handoff().keep_own(partition, key, record);
  }

 private:
  bool is_member() const { return cluster_.view != nullptr; }
  size_t operations_running() const {
    return coordinator_.running() + handoff_sender_.running() + scanner_.running() +
           status_.running() + changes_.running() + backups_.running() + time_desk_.running() +
           flusher_.running() + broker_.running() + scripts_.running() + tags_.running() +
           clients_.running();
  }

  void on_heard(const pb::Envelope& message, bool tells_health);
  void answer(pb::Envelope& message, Judgment::Outsider outsider);
  void take_as_newcomer(pb::Envelope& message);
  void on_join_refused(const pb::Envelope& message);
  void take(pb::Envelope& message, bool tells_health, Permit permit);
  // That of a failed request before it; Instant(): it has its own.
  Instant deadline_of(const Request& request) const;
  // True: the request has its answer.
  bool refuses(RequestId id, const Request& request);
  void count(Request& request);
  void add_to_pipeline(RequestId id, Request& request);
  // Of a client, or of a part. False as for on_command().
  bool run(RequestId id, Request& request, Instant deadline);
  // Those that only clients make.
  void on_info(RequestId id, InfoRequest request);
  void on_sentinel_info(RequestId id, const SentinelRequest& request);
  void on_track(RequestId id, const TrackRequest& request);
  void run_for_client(RequestId id, Request& request);
  // False: there were none.
  bool run_inner_requests();
  bool take_own_messages();
  // Passes on what one part has changed and other parts need to know.
  void follow_up();
  void follow_moved_members();
  void follow_own_state();
  void follow_disk();
  void follow_membership();
  void follow_clients();
  // The daemon has left the cluster, or a part has planned its end.
  void follow_end();
  void follow_catch_up();
  Sentinel::Fitness fitness() const;
  void on_state_ready();
  void on_view_changed(const ClusterView* before);
  void on_layout_changed(const ClusterView* before);
  // What any epoch needs, a flush too.
  void follow_epoch();

  NodeConfig config_;
  Runtime runtime_;
  ClusterState cluster_{config_};
  TimeState time_{runtime_.now};
  HealthState health_{cluster_};
  DiskState disk_{cluster_};
  Instant started_;
  // Whose last request has not come yet.
  struct OpenPipeline {
    uint32_t connection = 0;
    std::vector<Command> commands{};
    bool is_cut = false;  // the rest is returned
  };
  std::vector<OpenPipeline> pipelines_;
  bool clock_ready_ = false;
  bool is_store_checked_ = false;  // since the start: it is known whether and where it is damaged

  DiskMarks disk_marks_{runtime_, cluster_};
  Twin twin_{runtime_, cluster_, disk_};
  DiskDoubt disk_doubt_{runtime_, cluster_, health_, disk_, disk_marks_, twin_};
  ReturnCheck return_check_{runtime_, cluster_, disk_, disk_marks_};
  FrameGate gate_{runtime_, cluster_, twin_, disk_doubt_, return_check_};
  DurableState state_{runtime_};
  TopologyKeeper keeper_{runtime_, cluster_};
  FormatMarker marker_{runtime_, cluster_};
  RackCheck rack_check_{runtime_, cluster_};
  AgreementLink agreement_{runtime_, cluster_, disk_, keeper_};
  EpochProposer proposer_{runtime_, cluster_, health_, disk_, keeper_, agreement_};
  Bootstrap bootstrap_{runtime_, cluster_, keeper_};
  Joiner joiner_{runtime_, cluster_};
  Founder founder_{runtime_, cluster_, keeper_, joiner_};
  GossipLink gossip_{runtime_, cluster_, time_, disk_, keeper_, twin_};
  AddressBook addresses_{runtime_, cluster_, disk_, twin_, config_};
  SeedCaller seeds_{runtime_, cluster_, disk_marks_, disk_doubt_};
  Redialer redialer_{runtime_, cluster_};
  IntervalClock interval_clock_{runtime_, cluster_, time_, disk_, gossip_};
  ClockAlarms clock_alarms_{runtime_, cluster_, time_};
  VersionWatch version_watch_{runtime_, cluster_};
  LoginGuard logins_{runtime_, cluster_};
  ClockKeeper clock_{runtime_, time_, disk_};
  ExpiryClock expiry_clock_{runtime_, cluster_, time_};
  PurgeFence fence_{runtime_};
  Ownership ownership_{runtime_, cluster_, disk_};
  DiskGuard disk_guard_{runtime_, disk_};
  Replica replica_{runtime_, cluster_,   disk_,       clock_, expiry_clock_,
                   fence_,   ownership_, disk_guard_, *this,  *this};
  RangeServer range_server_{runtime_,   cluster_,    disk_, expiry_clock_,
                            ownership_, disk_guard_, *this};
  Links links_{runtime_, cluster_, health_};
  HandoffSender handoff_sender_{runtime_, cluster_, health_};
  Coordinator coordinator_{runtime_,      cluster_, time_,     health_,         disk_, clock_,
                           expiry_clock_, links_,   redialer_, handoff_sender_, *this, *this};
  RangeFetcher ranges_{runtime_, cluster_, time_, expiry_clock_, links_, redialer_, *this};
  Scanner scanner_{runtime_, cluster_, ranges_};
  Broker broker_{runtime_, cluster_};
  Notifier notifier_{runtime_, cluster_, broker_};
  Sentinel sentinel_{runtime_, cluster_, broker_};
  SlotDirectory slots_{runtime_, cluster_};
  Waiters waiters_{runtime_, cluster_, broker_};
  std::unique_ptr<Tracker> tracker_;  // while a client tracks
  ScriptDesk scripts_{runtime_, cluster_, broker_};
  const Propose propose_ = [this](Proposal proposal) { proposer_.propose(std::move(proposal)); };
  Flusher flusher_{runtime_, cluster_, disk_, keeper_, propose_};
  Autopilot autopilot_{runtime_, cluster_, time_, health_, propose_};
  Cutover cutover_{runtime_, cluster_, propose_};
  Throttle throttle_{runtime_, cluster_, disk_};
  CopyReceiver copy_receiver_{runtime_,
                              cluster_,
                              health_,
                              disk_,
                              expiry_clock_,
                              fence_,
                              cutover_,
                              throttle_,
                              [this](uint32_t partition, std::function<void()> then) {
                                repairer_.merge_healer().heal(partition, std::move(then));
                              }};
  CopySource copy_source_{runtime_, cluster_, disk_, expiry_clock_, keeper_, throttle_};
  CatchUp catch_up_{runtime_, cluster_, health_, disk_, fence_};
  Cleanup cleanup_{runtime_, cluster_, health_};
  Repairer repairer_{runtime_,  cluster_, time_,
                     health_,   disk_,    expiry_clock_,
                     fence_,    replica_, {runtime_, coordinator_, ranges_, handoff_sender_},
                     throttle_, *this};
  Reaper reaper_{runtime_, cluster_, disk_, expiry_clock_, replica_, coordinator_};
  Limits limits_{runtime_, cluster_, disk_, expiry_clock_, replica_, coordinator_};
  MoveLog move_log_{runtime_, cluster_};
  KeyCounter key_counter_{runtime_, cluster_, expiry_clock_};
  StatusDesk status_{
      runtime_, cluster_, time_, health_, disk_, key_counter_, [this](pb::StatusReply& reply) {
        copy_receiver_.describe(reply);
        repairer_.describe(reply);
        marker_.describe(reply);
        if (const auto age_s = backups_.age_s()) reply.set_backup_age_s(*age_s);
      }};
  ChangeDesk changes_{runtime_, cluster_, time_, status_, propose_};
  TagDesk tags_{runtime_, cluster_};
  ClientDesk clients_{runtime_, cluster_};
  Monitors monitors_{runtime_, cluster_, broker_};
  MemberEvents events_{runtime_, cluster_, [this](std::string event) {
                         broker_.announce(kMembersChannel, std::move(event));
                       }};
  RingJson ring_{runtime_, cluster_};
  BackupDesk backups_{runtime_, cluster_, time_, disk_, ring_};
  TimeDesk time_desk_{runtime_, time_};
  ServiceWatch service_{runtime_, cluster_, time_, health_, disk_};
  StreamWatch streams_{runtime_, cluster_, health_, twin_};
  FlapWatch flaps_{runtime_, cluster_, health_};
  StallWatch stalls_{runtime_, cluster_, health_};
  HotKeys hot_keys_;
  Drain drain_;
  uint64_t followed_dismissal_ = 0;  // the epoch by which running requests are addressed
};

}  // namespace torc::node
