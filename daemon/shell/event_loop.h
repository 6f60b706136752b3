// EventLoop: the main thread of a daemon. It owns the libuv loop, the sockets and the Node, passes
// every input to the Node with the current time, and carries out the Node's outputs. The output of
// one turn is sent together before the loop sleeps, and no output re-enters the Node. Used by main
// alone.
#pragma once

#include <uv.h>

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "daemon/node/base/interface/env.h"
#include "daemon/node/node.h"
#include "daemon/shell/clients/client_pool.h"
#include "daemon/shell/clocks.h"
#include "daemon/shell/crash_point.h"
#include "daemon/shell/disk_watch.h"
#include "daemon/shell/http/http_status.h"
#include "daemon/shell/http/status_board.h"
#include "daemon/shell/lost_store.h"
#include "daemon/shell/peers/cluster_key_file.h"
#include "daemon/shell/peers/gossip_socket.h"
#include "daemon/shell/peers/peer_transport.h"
#include "daemon/shell/peers/seed_names.h"
#include "daemon/shell/read_buffer.h"
#include "daemon/shell/storage_queue.h"
#include "daemon/shell/uv_handle.h"
#include "daemon/shell/wake.h"
#include "membership/address.h"
#include "membership/instant.h"
#include "storage/executor/batch_executor.h"

namespace torc::shell {

struct EventLoopConfig {
  std::string data_dir;
  node::NodeConfig node;
  Address client;  // the listeners
  Address peer;
  Address http;
  HttpAccess http_access;
  uint64_t memory_bytes = 0;             // as --memory says; 0 without that setting
  std::map<uint16_t, resp::Port> ports;  // further ones at the host of `client`
  std::shared_ptr<const node::SlotMasters> one_node_cluster;  // null without a port for it
  std::vector<SeedName> seed_names;
  ClusterKeyFile cluster_key;
  std::function<std::string()> start_problem;  // why the next start would fail; asked once a second
  bool durability_sync = true;
  PeerLimits peers;
  ClientLimits clients;
  ClientAccess access;
  StorageQueueLimits storage;
  CrashPoint crash_at;
};

class EventLoop : private node::Env, private PeerEvents, private CommandSink {
 public:
  // Opens all listeners. `executor` must outlive the loop.
  static std::expected<std::unique_ptr<EventLoop>, std::string> open(
      EventLoopConfig config, storage::BatchExecutor& executor);
  ~EventLoop() override;

  // Runs the daemon until a signal or the Node stops it.
  node::ExitCode run();
  // Why the Node stopped the daemon, in words.
  const std::string& stop_reason() const { return stop_reason_; }
  const ClusterKeyFile& cluster_key() const { return config_.cluster_key; }
  // It has stopped so that the process can open the same store again.
  bool reopens() const { return reopens_; }
  // It has stopped so that the process can go on with an empty store.
  bool is_store_lost() const {
    return exit_code_ == node::ExitCode::kDataLost || exit_code_ == node::ExitCode::kReplaced;
  }

 private:
  explicit EventLoop(EventLoopConfig config);
  std::expected<void, std::string> listen(storage::BatchExecutor& executor);

  // node::Env
  bool send(const Address& to, node::Channel channel, const pb::Envelope& message) override;
  void submit(storage::StorageRequest request) override;
  void answer(node::RequestId request, node::Reply reply) override;
  void note_time_spent(node::RequestId request, const node::TimeSpent& spent) override {
    timed_request_ = request;
    time_spent_ = spent;
  }
  Instant read_stopwatch() override { return monotonic_now(); }
  uint64_t random() override { return random_(); }
  void select_clients(NodeId asker, const pb::ClientsOrder& order) override;
  std::optional<std::string> peek(uint32_t partition, std::string_view key, bool may_read) override;
  void describe_clients(node::InfoRequest& info) const override;
  void describe_resources(pb::StatusReply& reply) const override;
  void set_slot_masters(const std::shared_ptr<const node::SlotMasters>& masters) override {
    clients_->set_slot_masters(masters);
  }
  void set_cluster(uint64_t cluster_id) override;
  void log(node::LogLevel level, std::string_view text) override;
  void stop(node::ExitCode code, std::string_view reason) override;

  // Inputs.
  void on_message(pb::Envelope& message) override;
  void on_lost(const Address& peer, membership::StreamLoss loss) override {
    lost_.emplace_back(peer, loss);
  }
  void on_foreign_call(const Address& caller) override;
  void on_foreign_peer(const Address& peer) override;
  void on_command(node::RequestId id, node::Request&& request) override;
  void on_wake();
  void on_timer();
  void on_signal(int number);

  void flush();
  // Both: false if there was nothing to do.
  bool run_due();
  bool read_cached();
  void deliver_results();
  void feed_monitors();
  void deliver_answers();
  void deliver_lost();
  void arm_timer();
  void on_tick();
  // Tell the node what only the shell can see. An empty `finding`: the symptom does not hold.
  void tell(node::Symptom symptom, bool holds);
  void tell_finding(node::Symptom symptom, std::string finding);
  void publish();
  bool goes_on() const { return is_store_lost() || reopens_; }  // the process, after this loop
  // After a signal it does not, whatever else has stopped this loop.
  void stay_stopped();
  void tell_disk_space(MetricsSnapshot& snapshot);
  void use_cluster_key();
  // Drains the Node, and then stops for this reason.
  void drain(const char* reason);
  // Once the Node drains, whoever has made it, clients begin no more commands.
  void follow_drain();
  // Has clients and HTTP refused for as long as the Node denies them.
  void follow_denial();
  void tell_users();
  void stop_when_drained();
  void end_when_sent();

  const Now& now() { return clock_.now(); }

  EventLoopConfig config_;
  uv_loop_t loop_{};
  ReadBuffer buffer_;
  std::mt19937_64 random_;

  TurnClock clock_;
  bool has_stop_signal_ = false;
  const char* drain_reason_ = nullptr;  // null unless this loop has begun the drain
  uint64_t clients_until_ms_ = 0;       // in a drain, so long may they take to read their answers
  // False once the Node has drained, or has stopped the daemon; it may not be called then.
  bool running_ = true;
  std::optional<uint64_t> stopping_since_ms_;
  node::ExitCode exit_code_ = node::ExitCode::kStopped;
  bool reopens_ = false;
  std::string stop_reason_;

  std::vector<ClientReply> answers_;
  // The Node has told this time for the request that it answers next.
  node::RequestId timed_request_ = 0;
  node::TimeSpent time_spent_;
  uint64_t disk_bytes_ = 0;  // its size, as last seen
  uint64_t disk_used_bytes_ = 0;
  uint64_t resident_bytes_ = 0;  // as last seen
  const uint64_t memory_bytes_max_;
  std::vector<std::pair<Address, membership::StreamLoss>> lost_;
  std::vector<storage::StorageRequest> storage_requests_;
  std::vector<storage::StorageResult> storage_results_;
  Instant armed_for_ = kNever;
  std::unordered_map<node::RequestId, StatusBoard::Question> questions_;
  uint32_t last_question_ = 0;
  std::string monitored_;      // lines that the Node has not taken yet
  uint64_t placed_epoch_ = 0;  // of the file PLACE
  bool is_denied_ = false;
  bool was_ready_ = false;  // since the start
  DiskWatch disk_watch_;
  SeedNames seed_names_{config_.seed_names};

  UvHandle<uv_prepare_t> before_sleep_;
  std::unique_ptr<Wake> wake_;
  UvHandle<uv_timer_t> timer_;
  UvHandle<uv_timer_t> ticker_;
  UvHandle<uv_signal_t> sigterm_;
  UvHandle<uv_signal_t> sigint_;

  std::unique_ptr<PeerTransport> peers_;
  std::unique_ptr<GossipSocket> gossip_;
  std::unique_ptr<ClientPool> clients_;
  std::unique_ptr<node::Node> node_;
  storage::BatchExecutor* executor_ = nullptr;
  std::unique_ptr<StorageQueue> storage_;
  LostStore lost_store_;
  StatusBoard board_;
  std::unique_ptr<HttpStatus> http_;
};

}  // namespace torc::shell
