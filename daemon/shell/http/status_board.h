// StatusBoard: how the HTTP threads see the loop: the loop leaves snapshots here, and the threads
// leave requests for it. The loop never waits, and its own state is never shared. Each method says
// which side calls it.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <expected>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "daemon/node/node.h"
#include "daemon/shell/clients/client_server.h"
#include "daemon/shell/http/traffic_history.h"
#include "daemon/shell/peers/gossip_socket.h"
#include "daemon/shell/peers/peer_transport.h"
#include "daemon/shell/storage_queue.h"

namespace torc::shell {

// The daemon's counters at one moment.
struct MetricsSnapshot {
  node::NodeMetrics node;
  PeerStats peers;
  GossipStats gossip;
  ClientStats clients;
  StorageQueue::Counters storage;
  std::string version{};         // of torc
  uint64_t disk_free_bytes = 0;  // of the disk that holds the data; both 0: unknown
  uint64_t disk_total_bytes = 0;
};

class StatusBoard {
 public:
  // JSON, or the reason why there is none.
  using Answer = std::expected<std::string, std::string>;
  struct OpenRequest : std::promise<Answer> {
    node::Request request;
  };
  using Question = std::shared_ptr<OpenRequest>;
  static constexpr size_t kQuestionsMax = 16;

  // `wake` makes the loop call take_questions(); it is called from any thread until close().
  explicit StatusBoard(std::function<void()> wake) : wake_(std::move(wake)) {}

  // The loop, before HTTP begins: names the slow log, which must outlive the HTTP threads.
  void show(const SharedSlowLog& slow_log) { slow_log_ = &slow_log; }
  // The loop: publishes a snapshot, which also shows that the loop is running.
  void publish(const MetricsSnapshot& snapshot);
  // The loop: takes the requests since the last call.
  std::vector<Question> take_questions();
  // The loop: tells what node::Node::denies_clients() says.
  void set_denied(bool is_denied) { is_denied_ = is_denied; }
  // The loop, before it ends: releases all waiting threads and refuses new requests.
  void close();

  // HTTP: null before the first publish().
  std::shared_ptr<const MetricsSnapshot> snapshot() const;
  // HTTP: the loop has published within `age`.
  bool is_alive(std::chrono::steady_clock::duration age) const;
  // HTTP: nothing but the probes may be answered.
  bool is_denied() const { return is_denied_; }
  // HTTP: the last quarter of an hour, as TrafficHistory tells it.
  std::string traffic() const;
  // HTTP: the slowest entries of the slow log, as slow_commands_json() tells them.
  std::string slowest_commands() const;
  // HTTP: the answer to a StatusRequest or a HotKeysRequest.
  Answer ask(node::Request request, std::chrono::milliseconds wait);

 private:
  const std::function<void()> wake_;
  const SharedSlowLog* slow_log_ = nullptr;
  std::atomic<bool> is_denied_ = false;
  mutable std::mutex mutex_;
  std::shared_ptr<const MetricsSnapshot> snapshot_;
  std::chrono::steady_clock::time_point published_at_;
  TrafficHistory traffic_;
  std::vector<Question> questions_;
  bool closed_ = false;
};

}  // namespace torc::shell
