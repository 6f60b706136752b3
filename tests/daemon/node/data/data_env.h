// DataEnv: the environment of one daemon's data path, for tests that tell a story. "n1" coordinates
// and stores for itself; the test plays the other members. Nothing happens by itself: run_storage()
// completes storage requests, wait_ms() fires timers, and peers send what the test makes them send.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/base/env.h"
#include "daemon/node/data/coordinator.h"
#include "daemon/node/data/redialer.h"
#include "daemon/node/data/replica.h"
#include "daemon/node/time/clock_alarms.h"
#include "daemon/node/time/clock_keeper.h"
#include "daemon/node/time/expiry_clock.h"
#include "membership/gossip.h"
#include "placement/claim.h"
#include "storage/batch_executor.h"
#include "storage/memory_engine.h"
#include "tests/daemon/node/data/data_names.h"
#include "tests/daemon/node/node_context.h"

namespace torc::node {

class DataEnv : public Env,
                public membership::GossipEnv,
                public TopologyHooks,
                public MissedWrites {
 public:
  static constexpr int64_t kStartWallMs = 1'700'000'000'000;

  struct Sent {
    Address to;
    pb::Envelope message;
    Channel channel;
  };

  // Members 1..`members` are alive; the epoch is 1, and the clock is ready.
  explicit DataEnv(int members = 3, uint64_t random = 1, uint32_t partitions = 16)
      : random_(random), members_(members), partitions_(partitions) {
    config.name = name_of_member(1);
    config.peer = peer_of(1);
    context.runtime.now = {Instant{} + std::chrono::hours(1), kStartWallMs};
    context.cluster.self = id_of(1);
    gossip_ = std::make_unique<membership::Gossip>(
        membership::GossipConfig{.lifeguard = false},  // believes what set_liveness tells
        membership::MemberInfo{.id = id_of(1),
                               .name = name_of_member(1),
                               .peer = peer_of(1),
                               .client = peer_of(1),
                               .incarnation = 1,
                               .liveness = membership::Liveness::kAlive,
                               .since = context.runtime.now.at},
        *this);
    gossip_->start(context.runtime.now.at);
    context.cluster.gossip = gossip_.get();
    for (int m = 2; m <= members; ++m) set_liveness(m, pb::ALIVE);
    executor_ = std::make_unique<storage::BatchExecutor>(engine);
    coordinator = std::make_unique<Coordinator>(context.runtime, context.cluster, context.time,
                                                context.health, context.disk, clock, expiry,
                                                replica, *this, *this, redialer);
    set_view(1);
    context.know_time();
    clock.start(0);
    run_storage();
  }

  // --- the cluster

  struct ViewOptions {
    uint32_t replication = 3;
    int first_member = 1;
    bool is_told = true;  // otherwise the coordinator hears only of a later one
  };
  // An epoch of the members first..`members`; the partitions whose owners changed say so.
  void set_view(uint64_t epoch, ViewOptions options) {
    pb::TopologyBody body;
    body.set_cluster_id(7);
    body.set_epoch(epoch);
    body.mutable_parameters()->set_replication(options.replication);
    body.mutable_parameters()->set_partitions(partitions_);
    body.mutable_parameters()->set_policy("token-ring");
    body.mutable_parameters()->set_request_timeout_ms_max(5000);
    std::vector<placement::RingMember> ring_members;
    for (int m = options.first_member; m <= members_; ++m) {
      ring_members.push_back({name_of_member(m)});
      pb::TopologyMember& member = *body.add_members();
      member.set_id(id_of(m).value);
      member.set_name(name_of_member(m));
      member.set_peer(peer_of(m).to_bytes());
      member.set_client(peer_of(m).to_bytes());
      member.set_weight(1);
      member.set_role(pb::ACTIVE);
    }
    const auto ring = placement::next_table(
        context.cluster.view ? &context.cluster.view->ring() : nullptr, ring_members,
        {.policy = "token-ring",
         .partitions = partitions_,
         .replication = options.replication,
         .epoch = epoch});
    REQUIRE(ring.has_value());
    body.set_ring(ring->encode());
    auto topology = membership::Topology::seal(body);
    REQUIRE(topology.has_value());
    auto view = ClusterView::build(*topology);
    REQUIRE_MESSAGE(view.has_value(), view.error());
    const auto before = std::exchange(context.cluster.view, *view);
    if (before && options.is_told) coordinator->on_view_changed();
  }
  void set_view(uint64_t epoch) { set_view(epoch, ViewOptions{}); }
  void add_members(int count) {
    for (int m = members_ + 1; m <= members_ + count; ++m) set_liveness(m, pb::ALIVE);
    members_ += count;
  }

  void set_liveness(int member, pb::Liveness liveness) {
    pb::GossipPacket packet;
    pb::MemberState& state = *packet.add_rumors();
    state.set_id(id_of(member).value);
    state.set_name(name_of_member(member));
    state.set_peer(peer_of(member).to_bytes());
    state.set_client(peer_of(member).to_bytes());
    state.set_incarnation(++incarnation_);
    state.set_liveness(liveness);
    const int teller = member == 2 ? 3 : 2;
    if (liveness != pb::ALIVE) state.set_accuser(id_of(teller).value);
    gossip_->on_packet(id_of(teller), peer_of(teller), packet, context.runtime.now.at);
  }

  // A key whose owners are exactly these members, in any order.
  std::string key_owned_by(const std::vector<int>& members) const {
    for (int i = 0; i < 10'000; ++i) {
      std::string key = "key" + std::to_string(i);
      const auto owners = context.cluster.view->owners(context.cluster.view->partition_of(key));
      size_t found = 0;
      for (const int m : members) found += std::count(owners.begin(), owners.end(), id_of(m));
      if (found == members.size() && owners.size() == members.size()) return key;
    }
    FAIL("no key has these owners");
    return {};
  }

  // --- clients

  RequestId put(std::string key, std::string value, Level level = {}) {
    coordinator->on_put(++last_request_, {.key = std::move(key),
                                          .value = std::move(value),
                                          .tombstone = false,
                                          .expires_in_ms = {},
                                          .expires_at_ms = {},
                                          .level = level});
    return last_request_;
  }
  RequestId put(PutRequest request) {
    coordinator->on_put(++last_request_, std::move(request));
    return last_request_;
  }
  RequestId remove(std::string key) {
    return put(PutRequest{.key = std::move(key),
                          .value = {},
                          .tombstone = true,
                          .expires_in_ms = {},
                          .expires_at_ms = {},
                          .level = {}});
  }
  RequestId get(std::string key, Level level = {}, size_t bytes_max = 0) {
    coordinator->on_get(++last_request_, {std::move(key), level, ValueKind::kPlain, bytes_max});
    return last_request_;
  }

  // What the request was answered; nullptr when it was not. Being answered twice fails the test.
  template <typename Kind>
  const Kind* reply(RequestId request) const {
    const Reply* found = nullptr;
    for (const auto& [id, answer] : answers) {
      if (id != request) continue;
      REQUIRE(found == nullptr);
      found = &answer;
    }
    return found == nullptr ? nullptr : std::get_if<Kind>(found);
  }
  const ErrorReply& error(RequestId request, ErrorReply::Code code) const {
    const auto* error = reply<ErrorReply>(request);
    REQUIRE(error != nullptr);
    CHECK(error->code == code);
    return *error;
  }
  // The stream to this member breaks, or is refused.
  void lose_stream(int member) {
    redialer.on_peer_lost(peer_of(member));
    coordinator->on_peer_lost(peer_of(member));
  }

  // The value that a get was told; "-" when the key was not found, "?" when there is no answer.
  std::string told(RequestId request) const {
    if (!answered(request)) return "?";
    const auto* got = reply<GetReply>(request);
    REQUIRE(got != nullptr);
    return got->found ? std::string(got->value()) : "-";
  }
  bool answered(RequestId request) const {
    for (const auto& [id, answer] : answers) {
      if (id == request) return true;
    }
    return false;
  }

  // --- peers

  // The last message to this member, which must be a merge (or a read), taken off `sent`.
  pb::MergeRequest take_merge(int member) { return take(member, &pb::Envelope::has_merge).merge(); }
  pb::ReadRequest take_read(int member) { return take(member, &pb::Envelope::has_read).read(); }
  size_t sent_to(int member) const {
    size_t count = 0;
    for (const Sent& one : sent) count += one.to == peer_of(member);
    return count;
  }

  void reply_merge(int member, uint64_t operation, pb::ReplicaStatus status = pb::OK,
                   storage::Version stale = {}, bool existed = false,
                   storage::Version before = {}) {
    pb::Envelope message = from(member);
    message.mutable_merge_reply()->set_operation(operation);
    message.mutable_merge_reply()->set_status(status);
    message.mutable_merge_reply()->set_epoch(peer_epoch);
    message.mutable_merge_reply()->set_stale_hlc(stale.hlc);
    message.mutable_merge_reply()->set_stale_node(stale.node.value);
    message.mutable_merge_reply()->set_existed(existed);
    message.mutable_merge_reply()->set_before_hlc(before.hlc);
    message.mutable_merge_reply()->set_before_node(before.node.value);
    coordinator->on_merge_reply(message);
  }
  void reply_read(int member, uint64_t operation, std::string record,
                  pb::ReplicaStatus status = pb::OK) {
    pb::Envelope message = from(member);
    message.mutable_read_reply()->set_operation(operation);
    message.mutable_read_reply()->set_status(status);
    message.mutable_read_reply()->set_epoch(peer_epoch);
    message.mutable_read_reply()->set_record(std::move(record));
    message.mutable_read_reply()->set_expiry_floor(peer_floor);
    message.mutable_read_reply()->set_expiry_time(peer_time);
    coordinator->on_read_reply(message);
  }

  // A message from a peer: its sender's fields are filled in.
  static pb::Envelope from(int member) {
    pb::Envelope message;
    message.set_from(id_of(member).value);
    message.set_sender(peer_of(member).to_bytes());
    return message;
  }

  // --- the disk

  // Answers everything that waits for storage, and what comes of it.
  void run_storage() {
    while (!submitted.empty()) run_storage_once();
  }
  void run_storage_once() {
    for (auto requests = std::exchange(submitted, {}); !requests.empty();) {
      for (auto& result : executor_->execute_writes(requests, true))
        finish_storage(std::move(result));
    }
  }
  // The disk refuses everything that waits.
  void fail_storage(const Status& status = {StatusCode::kIoError, "broken disk"}) {
    for (const auto& request : std::exchange(submitted, {})) {
      finish_storage({request.tag, status, {}});
    }
  }
  // What this daemon's own disk holds of the key.
  std::string stored(const std::string& key) {
    std::vector<storage::StorageRequest> requests{
        {.tag = 0, .op = storage::ReadRecord{context.cluster.view->partition_of(key), key}}};
    auto results = executor_->execute_reads(requests);
    REQUIRE(results.at(0).status.ok());
    return std::get<storage::ReadRecordResult>(results[0].value).record;
  }
  void store(const std::string& key, std::string record) {
    std::vector<storage::StorageRequest> requests{
        {.tag = 0,
         .op = storage::MergeRecord{context.cluster.view->partition_of(key), key, std::move(record),
                                    0}}};
    auto results = executor_->execute_writes(requests, true);
    REQUIRE(results.at(0).status.ok());
  }

  // --- time

  // Gossip does what is due now.
  void run_gossip() {
    if (gossip_->next_deadline() <= context.runtime.now.at)
      gossip_->on_time(context.runtime.now.at);
  }

  void wait_ms(int64_t ms) {
    const Instant end = context.runtime.now.at + std::chrono::milliseconds(ms);
    const int64_t wall_end = context.runtime.now.wall_ms + ms;
    context.runtime.permits.grant();
    while (context.runtime.deadlines.next() <= end) {
      const Instant at = std::max(context.runtime.deadlines.next(), context.runtime.now.at);
      context.runtime.now.wall_ms +=
          std::chrono::duration_cast<std::chrono::milliseconds>(at - context.runtime.now.at)
              .count();
      context.runtime.now.at = at;
      Deadlines::Due due{};
      REQUIRE(context.runtime.deadlines.pop(at, due));
      due.fire();
      context.runtime.permits.grant();
    }
    context.runtime.now = {end, wall_end};
  }

  // --- Env
  bool send(const Address& to, Channel channel, const pb::Envelope& message) override {
    CHECK(channel != Channel::kDatagram);
    if (drops_large && message.ByteSizeLong() > config.summary_bytes_min) return false;
    sent.push_back({to, {}, channel});
    REQUIRE(sent.back().message.ParseFromString(message.SerializeAsString()));
    return true;
  }
  void submit(storage::StorageRequest request) override { submitted.push_back(std::move(request)); }
  void answer(RequestId request, Reply reply) override {
    answers.emplace_back(request, std::move(reply));
  }
  uint64_t random() override { return random_ *= 6364136223846793005u; }
  void set_cluster(uint64_t) override {}
  void log(LogLevel level, std::string_view) override { warnings += level == LogLevel::kWarning; }
  void stop(ExitCode, std::string_view reason) override { FAIL(std::string(reason)); }

  // --- GossipEnv; its packets lead nowhere, of the streams it is known whom they are for
  void send_packet(const Address&, const pb::GossipPacket&) override {}
  void send_packet_by_stream(const Address&, const pb::GossipPacket&) override {}
  void send_push_pull(const Address& to, const pb::PushPull&) override { called.push_back(to); }
  void on_member_changed(const membership::MemberInfo&) override {}
  void on_twin(const membership::MemberInfo&) override {}

  // --- TopologyHooks
  void behind(const Address& who, uint64_t epoch) override { behind_told.emplace_back(who, epoch); }

  // --- MissedWrites
  void missed(NodeId owner, const std::string& key) override { missed_by[key].push_back(owner); }
  void unanswered(uint32_t partition) override { unanswered_in.push_back(partition); }
  pb::ReplicaStatus keep(const pb::MergeRequest&) override { return pb::BUSY; }

  NodeConfig config;
  NodeContext context{*this, config};
  ClockKeeper clock{context.runtime, context.time, context.disk};
  ExpiryClock expiry{context.runtime, context.cluster, context.time};
  PurgeFence fence{context.runtime};
  Replica replica{context.runtime, context.cluster, context.time, context.disk,
                  clock,           expiry,          fence,        *this};
  Redialer redialer{context.runtime, context.cluster};
  std::unique_ptr<Coordinator> coordinator;
  storage::MemoryEngine engine;
  // What the others' replies say.
  uint64_t peer_epoch = 1;
  uint64_t peer_floor = 0;  // of their expiry clocks
  uint64_t peer_time = 1;
  bool drops_large = false;  // messages above summary_bytes_min
  std::vector<Sent> sent;
  std::vector<storage::StorageRequest> submitted;
  std::vector<std::pair<RequestId, Reply>> answers;
  std::vector<Address> called;  // who was asked for the whole state
  std::vector<std::pair<Address, uint64_t>> behind_told;
  std::map<std::string, std::vector<NodeId>> missed_by;  // by key
  std::vector<uint32_t> unanswered_in;
  int warnings = 0;

 private:
  pb::Envelope take(int member, bool (pb::Envelope::*is_kind)() const) {
    for (size_t i = sent.size(); i-- > 0;) {
      if (sent[i].to != peer_of(member) || !(sent[i].message.*is_kind)()) continue;
      pb::Envelope message = std::move(sent[i].message);
      sent.erase(sent.begin() + static_cast<ptrdiff_t>(i));
      return message;
    }
    FAIL("nothing of the kind was sent to n", member);
    return {};
  }

  void finish_storage(storage::StorageResult result) {
    context.runtime.complete(result);
    if (clock.take_raised()) coordinator->on_clock_ready();
    if (expiry.take_ended()) replica.on_expiry_clock();
    context.runtime.permits.grant();
  }

  uint64_t random_;
  int members_;
  uint32_t partitions_;
  uint64_t incarnation_ = 1;
  RequestId last_request_ = 0;
  std::unique_ptr<membership::Gossip> gossip_;
  std::unique_ptr<storage::BatchExecutor> executor_;
};

}  // namespace torc::node
