// FakeEnv: an Env that records the outputs of a part of the Node. Bench: the environment of such a
// part: a context whose time the test controls. For tests of single parts; node_harness.h runs
// whole Nodes.
#pragma once

#include <algorithm>
#include <functional>
#include <initializer_list>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/epochs/next_epoch.h"
#include "tests/daemon/node/member_names.h"
#include "tests/daemon/node/node_context.h"

namespace torc::node {

class FakeEnv final : public Env {
 public:
  struct Sent {
    Address to;
    Channel channel;
    pb::Envelope message;
  };

  bool send(const Address& to, Channel channel, const pb::Envelope& message) override {
    sent.push_back({to, channel, message});
    return true;
  }
  void submit(storage::StorageRequest request) override { submitted.push_back(std::move(request)); }
  void answer(RequestId request, Reply reply) override { answers[request] = std::move(reply); }
  uint64_t random() override {
    // SplitMix64 (Steele et al. 2014): any fixed sequence will do.
    uint64_t z = (random_state_ += 0x9e3779b97f4a7c15);
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9;
    z = (z ^ (z >> 27)) * 0x94d049bb133111eb;
    return z ^ (z >> 31);
  }
  void set_cluster(uint64_t id) override { cluster_id = id; }
  void log(LogLevel level, std::string_view text) override { logged.emplace_back(level, text); }
  void stop(ExitCode code, std::string_view reason) override {
    if (!stopped) stopped = {code, std::string(reason)};
  }

  // What was sent since the last call.
  std::vector<Sent> take_sent() { return std::exchange(sent, {}); }
  size_t logged_at(LogLevel level) const {
    size_t count = 0;
    for (const auto& line : logged) count += line.first == level;
    return count;
  }

  std::vector<Sent> sent;
  std::vector<storage::StorageRequest> submitted;
  std::map<RequestId, Reply> answers;
  std::vector<std::pair<LogLevel, std::string>> logged;
  std::optional<std::pair<ExitCode, std::string>> stopped;
  uint64_t cluster_id = 0;

 private:
  uint64_t random_state_ = 1;
};

inline pb::TopologyMember member(uint32_t i) {
  pb::TopologyMember result;
  result.set_id(id_of(i).value);
  result.set_name("n" + std::to_string(i));
  result.set_peer(peer_of(i).to_bytes());
  result.set_client(client_of(i).to_bytes());
  result.set_weight(1);
  return result;
}

inline std::shared_ptr<const ClusterView> view_of(const SealedTopology& topology) {
  if (!topology) throw std::runtime_error(topology.error());
  auto view = ClusterView::build(*topology);
  if (!view) throw std::runtime_error(view.error());
  return *view;
}

// Epoch 1: n1 alone.
inline std::shared_ptr<const ClusterView> founded(uint64_t cluster_id = 77,
                                                  uint32_t replication = 3,
                                                  uint32_t partitions = 64) {
  NewCluster cluster;
  cluster.cluster_id = cluster_id;
  cluster.hash_seed = 5;
  cluster.founders = {member(1)};
  cluster.replication = replication;
  cluster.partitions = partitions;
  cluster.policy = "token-ring";
  return view_of(first_epoch(first_body(cluster)));
}

inline PartitionSet all_partitions(const ClusterView& view) {
  PartitionSet all(view.partitions());
  for (uint32_t partition = 0; partition < view.partitions(); ++partition) all.insert(partition);
  return all;
}

// The epoch in which everything that moves in `view` has moved; `view` itself when nothing does.
inline std::shared_ptr<const ClusterView> settled(std::shared_ptr<const ClusterView> view) {
  if (view->transition_id() == 0) return view;
  EpochChange change;
  change.transition = view->transition_id();
  change.copied = all_partitions(*view);
  return view_of(next_epoch(*view, change));
}

// The epoch after `view`, in which these join: their data begins to move.
inline std::shared_ptr<const ClusterView> joining(const ClusterView& view,
                                                  std::initializer_list<uint32_t> members) {
  EpochChange change;
  for (const uint32_t i : members) change.joins.push_back(member(i));
  return view_of(next_epoch(view, change));
}

// The second epoch after `view`: these have joined, and their data has moved.
inline std::shared_ptr<const ClusterView> joined(const ClusterView& view,
                                                 std::initializer_list<uint32_t> members) {
  return settled(joining(view, members));
}

// The second epoch after `view`, or the first where no data had to move: this member has left, and
// there are no more copies than members.
inline std::shared_ptr<const ClusterView> left(const ClusterView& view, uint32_t i) {
  EpochChange change;
  change.steps.leaves = {member(i).name()};
  const pb::TopologyBody& body = view.topology().body();
  const auto others = static_cast<uint32_t>(body.members_size() - 1);
  if (others < body.parameters().replication()) change.steps.replication = others;
  return settled(view_of(next_epoch(view, change)));
}

// The epoch after `view`, with other settings for data that moves, and nothing else.
inline std::shared_ptr<const ClusterView> later(const ClusterView& view) {
  EpochChange change;
  change.migration = {.rate = view.epoch() << 20, .paused = false};
  return view_of(next_epoch(view, change));
}

struct Bench {
  explicit Bench(uint32_t self = 1) {
    config.name = "n" + std::to_string(self);
    config.peer = peer_of(self);
    config.client = client_of(self);
    context.cluster.self = id_of(self);
    context.runtime.disk_mark.start = 1000 + self;
    context.runtime.now = {Instant(std::chrono::seconds(1)), 1'700'000'000'000};
  }

  // Moves the time, and fires each timer that is due on the way; `then` follows each.
  void advance(Duration by, const std::function<void()>& then = [] {}) {
    const Instant end = context.runtime.now.at + by;
    while (context.runtime.deadlines.next() <= end) {
      context.runtime.now.at = std::max(context.runtime.now.at, context.runtime.deadlines.next());
      Deadlines::Due due;
      if (!context.runtime.deadlines.pop(context.runtime.now.at, due)) continue;
      due.fire();
      context.runtime.scheduler.run();
      then();
    }
    context.runtime.now.at = end;
  }

  // A message of member `from`.
  static pb::Envelope message(uint32_t from) {
    pb::Envelope result;
    result.set_from(id_of(from).value);
    result.set_sender(peer_of(from).to_bytes());
    return result;
  }
  static pb::Envelope record_message(uint32_t from, const ClusterView& view) {
    pb::Envelope result = message(from);
    *result.mutable_topology() = view.topology().record();
    return result;
  }

  // The oldest storage request that is not answered yet.
  storage::StorageRequest take_request() {
    if (env.submitted.empty()) throw std::runtime_error("nothing was asked of the disk");
    storage::StorageRequest request = std::move(env.submitted.front());
    env.submitted.erase(env.submitted.begin());
    return request;
  }
  // It was written.
  storage::StorageResult written() {
    return {take_request().tag, Status(), storage::WriteMetaResult{}};
  }
  storage::StorageResult refused() {
    return {take_request().tag, Status(StatusCode::kIoError, "the disk is gone"),
            storage::WriteMetaResult{}};
  }

  // The disk answers the oldest request: it was written, or refused.
  void write() { complete(written()); }
  void refuse() { complete(refused()); }
  void complete(storage::StorageResult result) {
    context.runtime.complete(result);
    context.runtime.scheduler.run();
  }

  FakeEnv env;
  NodeConfig config;
  NodeContext context{env, config};
};

}  // namespace torc::node
