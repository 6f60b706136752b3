#include "tests/sim/cluster.h"

#include <algorithm>
#include <cassert>

#include "daemon/node/epochs/durable_state.h"
#include "daemon/node/operators/change_desk.h"
#include "storage/keys/key_codec.h"

namespace torc::sim {

namespace {

Address address(size_t i, uint16_t port) {
  const auto parsed = Address::parse("10." + std::to_string(i / 250) + ".0." +
                                     std::to_string(i % 250 + 1) + ":" + std::to_string(port));
  assert(parsed);
  return *parsed;
}

node::NodeConfig node_config(const ClusterOptions& options, size_t i) {
  node::NodeConfig config;
  config.name = "n" + std::to_string(i + 1);
  config.peer = address(i, 7101);
  config.client = address(i, 7001);
  const bool expects = options.bootstrap_expect != 0 && i < options.nodes;
  config.bootstrap = i == 0 && !expects;
  config.bootstrap_expect = expects ? options.bootstrap_expect : 0;
  for (size_t other = 0; other < (expects ? options.nodes : i); ++other)
    config.join.push_back(address(other, 7101));
  if (i < options.nodes && i + options.dataless >= options.nodes) config.weight = 0;
  if (!options.racks.empty()) config.rack = options.racks[i % options.racks.size()];
  config.replication = options.replication;
  config.partitions = options.partitions;
  if (options.is_grouped) {
    config.policy = "grouped";
    config.cluster_port = 7301;
  }
  config.gossip = options.gossip;
  config.summary_bytes_min = options.summary_bytes_min;
  config.piece_bytes = options.piece_bytes;
  config.promise_slots = options.promise_slots;
  config.tree = options.tree;
  config.transaction_keys_max = options.transaction_keys_max;
  config.page_cache_bytes = options.page_cache_bytes;
  config.eviction_bytes = options.eviction_bytes;
  config.permit_bytes = options.permit_bytes;
  config.copy_block_bytes = options.copy_block_bytes;
  config.repair = options.repair;
  config.rules = options.rules;
  config.out_after = options.out_after;
  config.cleanup_grace = std::chrono::seconds(3);
  return config;
}

}  // namespace

node::Request put_request(std::string key, std::string value,
                          std::optional<int64_t> expires_in_ms) {
  node::PutRequest request;
  request.key = std::move(key);
  request.value = std::move(value);
  request.expires_in_ms = expires_in_ms;
  return request;
}

node::Request get_request(std::string key) {
  node::RecordRequest request;
  request.key = std::move(key);
  return request;
}

node::Request delete_request(std::string key) {
  node::PutRequest request;
  request.key = std::move(key);
  request.tombstone = true;
  return request;
}

Cluster::Cluster(ClusterOptions options)
    : options_(std::move(options)),
      random_(options_.seed),
      trace_(options_.verbose),
      network_(queue_, random_.fork("network")),
      spoken_(options_.nodes + options_.spares) {
  for (size_t i = 0; i < options_.nodes + options_.spares; ++i) {
    if (i >= options_.nodes) gone_.insert(i);
    nodes_.push_back(std::make_unique<SimNode>(SimNode::World{queue_, network_, trace_, *this},
                                               node_config(options_, i), options_.disk,
                                               options_.bug, random_.fork("node", i)));
  }
}

void Cluster::note(size_t node, std::string_view text) {
  trace_.record(now(), node, EventKind::kFault, text);
  if (trace_.verbose()) trace_.say(now(), node, text);
}

void Cluster::start(size_t i) {
  if (nodes_[i]->running() || off_.contains(i)) return;
  if (copied_.contains(i)) gone_.erase(i);
  note(i, "starts");
  gone_.erase(i);  // it finds out again, if it still is
  nodes_[i]->start();
}

void Cluster::start_all() {
  for (size_t i = 0; i < options_.nodes; ++i) start(i);
}

void Cluster::switch_off(size_t i) {
  crash(i);
  off_.insert(i);
  gone_.insert(i);
}

void Cluster::switch_on(size_t i) {
  off_.erase(i);
  start(i);
}

std::shared_ptr<const node::ClusterView> Cluster::newest_view() {
  std::shared_ptr<const membership::Topology> newest;
  for (const auto& machine : nodes_) {
    const auto stored = machine->disk().read(storage::meta_key(node::DurableState::kTopologyName));
    pb::TopologyRecord record;
    if (!stored || !record.ParseFromString(*stored)) continue;
    const auto topology = membership::Topology::decode(record).value();
    if (newest == nullptr || topology->epoch() > newest->epoch()) newest = topology;
  }
  return newest != nullptr ? node::ClusterView::build(newest).value() : nullptr;
}

void Cluster::set_up_anew(size_t i, bool replace, std::string repairs) {
  assert(!nodes_[i]->running());
  note(i, replace ? "is set up anew, to replace who had its name" : "is set up anew");
  std::vector<Address> others;
  for (size_t other = 0; other < size(); ++other) {
    if (other != i) others.push_back(nodes_[other]->peer());
  }
  nodes_[i]->set_up_anew(std::move(others), replace, std::move(repairs));
  spoken_[i] = 0;
  gone_.erase(i);
  may_be_removed(i);
}

void Cluster::wipe(size_t i) {
  note(i, "loses its disk");
  nodes_[i]->wipe();
  spoken_[i] = 0;
}

Address Cluster::new_address(size_t i) {
  return *Address::parse("10.0.1." + std::to_string(i + 1) + ":7101");
}

void Cluster::move(size_t i, std::vector<Address> join) {
  note(i, "moves to " + new_address(i).to_string());
  nodes_[i]->move(new_address(i), std::move(join));
}

void Cluster::copy_disk(size_t from, size_t to) {
  note(to, "gets a copy of the disk of n" + std::to_string(from + 1));
  nodes_[to]->copy_disk_of(*nodes_[from]);
  copied_.insert({from, to});
  aged_.insert(to);
  spoken_[to] = 0;
}

void Cluster::put_back(size_t i, const Disk::Copy& copy) {
  note(i, "gets an old copy of its disk");
  nodes_[i]->put_back(copy);
  aged_.insert(i);
  spoken_[i] = 0;
}

void Cluster::crash(size_t i) {
  if (!nodes_[i]->running()) return;
  note(i, "is killed");
  nodes_[i]->crash();
  network_.set_unreachable(i);
}

void Cluster::partition(const std::vector<size_t>& group) {
  for (size_t a : group) {
    for (size_t b = 0; b < size(); ++b) {
      if (std::ranges::find(group, b) != group.end()) continue;
      network_.cut(a, b);
      network_.cut(b, a);
    }
  }
}

void Cluster::heal_network() {
  network_.mend_all();
}

void Cluster::run_for(Duration time) {
  queue_.run_until(now() + time);
}

bool Cluster::run_until(const std::function<bool()>& done, Duration limit) {
  const Instant end = now() + limit;
  while (!done()) {
    if (now() >= end || !verdict_.clean()) return false;
    queue_.run_until(std::min(end, now() + std::chrono::milliseconds(5)));
  }
  return true;
}

void Cluster::form() {
  start_all();
  if (!run_until([this] { return settled(); }, kFormLimit)) {
    verdict_.fail(Outcome::kStuck, "the nodes did not become one settled cluster");
  }
}

bool Cluster::settled() {
  std::optional<node::NodeMetrics> first;
  for (size_t i = 0; i < size(); ++i) {
    if (is_gone(i)) continue;
    if (!nodes_[i]->running() || nodes_[i]->paused()) return false;
    const node::NodeMetrics metrics = nodes_[i]->metrics();
    if (!first) first = metrics;
    if (!metrics.ready || metrics.partitions_moving > 0 || metrics.epoch != first->epoch ||
        metrics.digest != first->digest || metrics.members_alive != size() - gone_.size()) {
      return false;
    }
  }
  return true;
}

bool Cluster::everybody_joined() {
  return std::ranges::any_of(nodes_, [this](const auto& node) {
    if (!node->running()) return false;
    const node::NodeMetrics metrics = node->metrics();
    return metrics.members_alive + metrics.members_suspect + metrics.members_dead ==
           size() - off_.size();
  });
}

node::RequestId Cluster::submit(size_t i, node::Request request, ReplySink sink,
                                uint32_t connection) {
  const node::RequestId id = node::first_request_of(connection) | ++last_request_;
  // A commit may have to look for its plan first. A flush may wait for another.
  const bool is_commit = std::holds_alternative<node::CommitRequest>(request);
  const auto* const blocking = std::get_if<node::BlockingRequest>(&request);
  const Duration limit =
      kRequestTimeout * (node::is_one_of<node::FlushRequest, node::LimitRequest>(request) ? 2 : 1) +
      kAnswerMargin + more_time +
      std::chrono::milliseconds(blocking != nullptr ? blocking->timeout_ms : 0) +
      (node::is_one_of<node::KeysRequest>(request) ? std::chrono::minutes(1) : Duration(0)) +
      (is_commit ? node::ChangeDesk::kSearchMax + node::StatusDesk::kPollTimeout : Duration(0));
  pending_.emplace(id, Pending{i, limit, std::move(sink)});
  watch(id, now());
  // From an event of its own, so that the answer cannot come before this returns.
  queue_.after(Duration(0), [this, i, id, asked = std::move(request)]() mutable {
    const auto found = pending_.find(id);
    if (found == pending_.end()) return;
    if (nodes_[i]->takes_commands()) return nodes_[i]->command(id, std::move(asked));
    const ReplySink refused = std::move(found->second.sink);
    pending_.erase(found);
    refused(nullptr);
  });
  return id;
}

void Cluster::watch(node::RequestId id, Instant from) {
  const Duration limit = pending_.at(id).limit;
  queue_.at(from + limit, [this, id, limit] {
    const auto found = pending_.find(id);
    if (found == pending_.end()) return;
    const SimNode& asked = *nodes_[found->second.node];
    // What was sent to a stopped process it reads when it runs again, and its time begins then.
    const Instant began = std::max(asked.awake_since(), asked.carried_at());
    if (asked.paused()) {
      watch(id, now());
    } else if (now() < began + limit) {
      watch(id, began);
    } else {
      verdict_.fail(Outcome::kStuck, "n" + std::to_string(asked.index() + 1) + " left request " +
                                         std::to_string(id) + " without an answer");
    }
  });
}

bool Cluster::abandon(node::RequestId id) {
  if (pending_.erase(id) == 0) return false;
  abandoned_.insert(id);
  return true;
}

std::optional<node::Reply> Cluster::call(size_t i, node::Request request, uint32_t connection) {
  std::optional<node::Reply> answer;
  bool done = false;
  const node::RequestId id = submit(
      i, std::move(request),
      [&](const node::Reply* reply) {
        done = true;
        if (reply) answer = *reply;
      },
      connection);
  while (!done && verdict_.clean()) queue_.run_one(now() + std::chrono::milliseconds(1));
  if (pending_.erase(id) > 0) abandoned_.insert(id);
  return answer;
}

std::optional<node::Reply> Cluster::put(size_t i, std::string key, std::string value) {
  return call(i, put_request(std::move(key), std::move(value)));
}

std::optional<node::Reply> Cluster::get(size_t i, std::string key) {
  return call(i, get_request(std::move(key)));
}

std::optional<node::Reply> Cluster::del(size_t i, std::string key) {
  return call(i, delete_request(std::move(key)));
}

void Cluster::on_answer(size_t node, node::RequestId id, node::Reply reply) {
  if (const auto* const message = std::get_if<node::MessageReply>(&reply))
    return on_message(node, node::connection_of(id), *message);
  auto found = pending_.extract(id);
  if (found.empty()) {
    if (!abandoned_.contains(id)) {
      on_violation(node, "answered request " + std::to_string(id) + " twice");
    }
    return;
  }
  assert(found.mapped().node == node);
  (void)node;
  found.mapped().sink(&reply);
}

void Cluster::on_epoch_spoken(size_t node, uint64_t epoch, uint64_t digest) {
  if (epoch == 0) return;
  const auto [known, fresh] = epochs_.emplace(epoch, digest);
  if (known->second != digest) {
    on_violation(node, "epoch " + std::to_string(epoch) + " has two digests");
  }
  if (epoch < spoken_[node]) {
    on_violation(node, "went back from epoch " + std::to_string(spoken_[node]) + " to " +
                           std::to_string(epoch));
  }
  spoken_[node] = epoch;
}

void Cluster::on_process_ended(size_t node, const std::string& reason) {
  if (!reason.empty()) {
    const bool is_told_so =
        reason.contains("no longer a member") ||
        reason.contains("the cluster refused this daemon") || reason.contains("is too old") ||
        reason.contains("gone back in time");  // and it was leaving: nobody takes its place
    const bool is_copy = copied_.contains(node) && reason.contains("is this data directory a copy");
    if ((removable_.contains(node) && is_told_so) || is_copy) {
      note(node, "stops, " + reason);
      gone_.insert(node);
    } else {
      on_violation(node, "stopped by itself, " + reason);
    }
  }
  for (auto entry = pending_.begin(); entry != pending_.end();) {
    if (entry->second.node != node) {
      ++entry;
      continue;
    }
    const ReplySink sink = std::move(entry->second.sink);
    entry = pending_.erase(entry);
    sink(nullptr);
  }
}

void Cluster::on_data_lost(size_t node, const std::string& reason) {
  note(node, "has lost data, " + reason);
  // What another process under the same node id has acknowledged is not on this disk either.
  const bool is_unfinished =
      reason.contains("has aborted the copy") || reason.contains("was dropped");
  if (aged_.erase(node) == 0 && !copied_.contains(node) && !is_unfinished) {
    on_violation(node, "gives up a sound disk");
  }
  ++repairs_;
  set_up_anew(node, true, reason);
  queue_.after(std::chrono::milliseconds(100), [this, node] { start(node); });
}

void Cluster::on_violation(size_t node, std::string message) {
  verdict_.fail(Outcome::kWrong, "n" + std::to_string(node + 1) + ": " + message);
}

}  // namespace torc::sim
