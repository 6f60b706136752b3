// SimNode: one simulated machine: the Env of one Node at a time, with its disk and wall clock. It
// serializes every message into real frames, and can be killed, stopped, paused and started again;
// only the disk survives a restart. Owned and driven by Cluster.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/node/base/interface/env.h"
#include "daemon/node/base/messages/batch_entries.h"
#include "daemon/node/node.h"
#include "tests/sim/disk.h"
#include "tests/sim/event_queue.h"
#include "tests/sim/network.h"
#include "tests/sim/random.h"
#include "tests/sim/trace.h"
#include "tests/sim/wall_clock.h"

namespace torc::sim {

// Bugs of the world, to see that a run with one comes out wrong.
enum class PlantedBug {
  kNone,
  kAcknowledgeBeforeSync,  // the disk answers writes that a crash can still lose
  kForgeAcknowledgement,   // some writes are acknowledged by the network, not by the replica
  kForgeAbsence,           // some replicas say "absent" whatever they hold
  kForgetCeiling,          // the disk loses how far the clocks may have come
  kAbort,                  // the first write kills the simulator itself
};

// What a machine tells its world. Nothing may call back into the machine before returning.
class SimNodeHost {
 public:
  virtual ~SimNodeHost() = default;
  virtual void on_answer(size_t node, node::RequestId id, node::Reply reply) = 0;
  // The node spoke of this epoch.
  virtual void on_epoch_spoken(size_t node, uint64_t epoch, uint64_t digest) = 0;
  // Its process ended, with whatever requests it had; `reason` is empty when it was killed or asked
  // to stop.
  virtual void on_process_ended(size_t node, const std::string& reason) = 0;
  // Likewise, but the program starts again by itself, without its data.
  virtual void on_data_lost(size_t node, const std::string& reason) = 0;
  virtual void on_violation(size_t node, std::string message) = 0;
};

class SimNode : public node::Env, public NetworkEndpoint {
 public:
  struct World {
    EventQueue& queue;
    Network& network;
    Trace& trace;
    SimNodeHost& host;
  };

  SimNode(World world, node::NodeConfig config, DiskConfig disk, PlantedBug bug, Random random);

  // Begins a life. REQUIRES: !running().
  void start();
  // kill -9, or the power cut of one machine. Harmless when it is not running.
  void crash();
  // An empty disk. REQUIRES: !running().
  void wipe();
  // An empty disk, and a command line that joins through these; `repairs` is why its data was lost,
  // if it takes its own place. REQUIRES: !running().
  void set_up_anew(std::vector<Address> join, bool replace, std::string repairs = {});
  // Its disk becomes a copy of what is durable on the other's. REQUIRES: !running().
  void copy_disk_of(SimNode& other);
  // It keeps its disk and gets another address; its command line says where to find the others.
  // REQUIRES: !running().
  void move(const Address& peer, std::vector<Address> join);
  void set_join(std::vector<Address> join) { config_.join = std::move(join); }
  void set_join_names(std::vector<std::string> names) { config_.join_names = std::move(names); }
  void set_tags(membership::Tags tags) { config_.tags = std::move(tags); }
  void set_cluster_port(uint16_t port) { config_.cluster_port = port; }  // of its next life
  // The next life runs another version of torc.
  void install(std::string version) { config_.version = std::move(version); }
  // The next life stands in for the previous release, or is of this one. As an operator would have
  // to, it starts this release if its store is marked with the new format.
  void install_previous_release(bool is_previous) { wants_previous_release_ = is_previous; }
  bool runs_previous_release() const { return config_.newest_version < node::kNewestVersion; }
  // The digest of its users, as for Node::on_users. Without any, its next life knows nothing of
  // users.
  void set_users(std::optional<uint64_t> digest);
  // With an empty disk it joins under this name.
  void rename(std::string name) { config_.name = std::move(name); }
  // The store that it has lost was a copy of the other's.
  void pass_for(const SimNode& other) {
    config_.name = other.config_.name;
    config_.former_id = {other.self_};
  }
  void put_back(const Disk::Copy& copy) {
    disk_.restore(copy);
    expiry_floor_ = 0;
  }
  // A clean stop that waits for nothing. Harmless when it is not running.
  void stop();
  // SIGTERM: it takes no more commands, and stops when its Node has drained. Likewise.
  void drain();
  // Grows when it ends, or starts.
  uint64_t life() const { return life_; }
  // One that has left and drained, but cannot stop yet, refuses all but questions for its status.
  bool takes_commands() const {
    return running() && !is_draining_ && node_->is_draining() == node_->is_drained();
  }
  // SIGSTOP and SIGCONT.
  void pause();
  void resume();
  // The machine wakes from a suspension that it takes for so much longer than it was.
  void resume_late(std::chrono::milliseconds error) {
    boot_ += error;
    wall_.jump(error.count());
    resume();
  }

  bool running() const { return node_ != nullptr; }
  bool paused() const { return paused_; }
  // A deaf machine takes part in everything, but no epoch that others tell it of gets through.
  void set_deaf(bool deaf) { deaf_ = deaf; }
  // Sees each message of a peer first. One that it keeps does not arrive until it is handed over.
  using Sieve = std::function<bool(const pb::Envelope&)>;
  void set_sieve(Sieve keeps) { keeps_ = std::move(keeps); }
  void hand_over(pb::Envelope message);
  // `watcher` gets each write that this machine begins to keep for the owners.
  void watch_handoff(std::function<void(const pb::KeptWrite&)> watcher) {
    on_kept_ = std::move(watcher);
  }
  // Runs `trap` right before this life next stores an epoch; it may end the life only later.
  void set_trap(EventQueue::Action trap) { trap_ = std::move(trap); }
  // The same, right after it next sends an entry with this verb.
  void set_trap(node::Verb verb, EventQueue::Action trap) { verb_trap_ = {verb, std::move(trap)}; }
  // It hears of no commits of transactions, and else of everything.
  void set_loses_notices(bool loses) { loses_notices_ = loses; }
  const std::string& last_warning() const { return last_warning_; }
  // When it was last started or resumed.
  Instant awake_since() const { return awake_since_; }
  // When it last found a record to be large, had a part of one come or go, or ended a job. Each
  // gives a request its time anew.
  Instant carried_at() const { return carried_at_; }

  // REQUIRES: takes_commands().
  void command(node::RequestId id, node::Request request);
  // REQUIRES: running().
  void tell_disk_space(node::DiskSpace space);
  void tell_symptom(node::Symptom symptom, bool holds);
  void tell_seed_moved(const Address& former, const Address& present);
  void tell_seed_names(std::vector<std::vector<Address>> addresses);
  void set_purge_age(Duration age) { node_->set_purge_age(age); }
  node::NodeMetrics metrics() const { return node_->metrics(); }
  bool denies_clients() const { return node_->denies_clients(); }
  pb::Place place() const { return node_->place(); }
  // What its clients at the cluster port go by; null until this life has made a table.
  const std::shared_ptr<const node::SlotMasters>& slot_masters() const { return slot_masters_; }

  // From its next start on it gives this address, and listens where it did.
  void advertise(const Address& peer) { config_.listens = std::exchange(config_.peer, peer); }
  const Address& peer() const { return config_.peer; }
  size_t index() const { return index_; }
  Disk& disk() { return disk_; }
  WallClock& wall() { return wall_; }

  // NetworkEndpoint
  bool on_bytes(node::Channel channel, std::string_view bytes) override;
  void on_stream_lost(const Address& peer, membership::StreamLoss loss) override;

  // node::Env
  bool send(const Address& to, node::Channel channel, const pb::Envelope& message) override;
  void submit(storage::StorageRequest request) override;
  void answer(node::RequestId id, node::Reply reply) override;
  void ask_again(node::RequestId id, node::Request request);
  uint64_t random() override { return random_.next(); }
  std::optional<std::string> peek(uint32_t partition, std::string_view key, bool may_read) override;
  void set_slot_masters(const std::shared_ptr<const node::SlotMasters>& masters) override {
    slot_masters_ = masters;
  }
  void set_cluster(uint64_t cluster_id) override { cluster_id_ = cluster_id; }
  void log(node::LogLevel level, std::string_view text) override;
  void stop(node::ExitCode code, std::string_view reason) override;

 private:
  // A stopped process's sockets hold only so many datagrams.
  static constexpr size_t kPausedDatagramsMax = 256;

  Now now() const;
  // Hands an input to the running life, at once or when it is resumed.
  void input(EventQueue::Action action);
  void after_input();
  void arm_timer();
  void fire_timer();
  void end_life(EventKind kind, const std::string& reason);
  bool receive(node::Channel channel, std::string_view bytes);
  void deliver(pb::Envelope& message);
  bool forge(const pb::Envelope& message);
  // The clocks in every message must be past what this machine has ever minted or told.
  void check_clock(const pb::Envelope& message);
  void record(EventKind kind, std::string_view bytes = {});

  World world_;
  node::NodeConfig config_;
  std::optional<uint64_t> users_;
  PlantedBug bug_;
  Random random_;
  Random chaos_;  // the machine's own chance, apart from the Node's
  size_t index_;
  Disk disk_;
  WallClock wall_;

  std::unique_ptr<node::Node> node_;
  uint64_t life_ = 0;
  uint64_t cluster_id_ = 0;
  std::shared_ptr<const node::SlotMasters> slot_masters_;
  pb::Place place_;            // as in the file PLACE
  uint64_t self_ = 0;          // the node id it last signed with
  uint64_t clock_floor_ = 0;   // over all lives
  uint64_t expiry_floor_ = 0;  // over the lives of one disk
  Duration boot_{0};           // what the monotonic clock is ahead of the virtual one in this life
  std::optional<Instant> timer_;
  std::optional<std::string> stop_reason_;
  std::string last_warning_;
  bool data_lost_ = false;
  bool is_draining_ = false;
  size_t unanswered_ = 0;  // requests of this life

  // Reads that were first asked for as small ones, as a session does. A string in pages is then
  // read by steps, and its RecordReply has no version.
  std::map<node::RequestId, node::RecordRequest> small_reads_;

  bool wants_previous_release_ = false;
  bool deaf_ = false;
  Sieve keeps_;
  EventQueue::Action trap_;
  std::pair<node::Verb, EventQueue::Action> verb_trap_;
  bool loses_notices_ = false;
  bool paused_ = false;
  bool timer_missed_ = false;
  size_t paused_datagrams_ = 0;
  std::deque<EventQueue::Action> backlog_;  // inputs that came while paused
  Instant awake_since_{};
  Instant carried_at_{};
  std::function<void(const pb::KeptWrite&)> on_kept_;
};

}  // namespace torc::sim
