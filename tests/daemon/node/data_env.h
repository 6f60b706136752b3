// DataEnv: the environment of one daemon's data path, for tests that tell a story. "n1" coordinates
// and stores for itself; the test plays the other members. Nothing happens by itself: run_storage()
// completes storage requests, wait_ms() fires timers, and peers send what the test makes them send.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/base/interface/env.h"
#include "daemon/node/coordinator/coordinator.h"
#include "daemon/node/repair/healer.h"
#include "daemon/node/repair/leftover_collector.h"
#include "daemon/node/replica/replica.h"
#include "daemon/node/time/clock_keeper.h"
#include "daemon/node/time/expiry_clock.h"
#include "membership/gossip.h"
#include "placement/claim.h"
#include "storage/engine/memory_engine.h"
#include "storage/executor/batch_executor.h"
#include "tests/daemon/node/batches.h"
#include "tests/daemon/node/member_names.h"
#include "tests/daemon/node/node_context.h"

namespace torc::node {

inline std::string name_of_member(int member) {
  return "n" + std::to_string(member);
}

inline storage::Version version_at(uint64_t hlc, int member) {
  return {hlc, id_of(member)};
}

inline std::string record_of(std::string_view value, storage::Version version) {
  return storage::encode({.version = version, .value = value});
}

class DataEnv : public Env,
                public membership::GossipEnv,
                public TopologyHooks,
                public MissedWrites {
 public:
  static constexpr int64_t kStartWallMs = 1'700'000'000'000;

  struct Sent {
    Address to;
    pb::Envelope message;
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
    set_view(1);
    context.know_time();
    clock.start(0);
    run_storage();
  }

  // --- the cluster

  struct ViewOptions {
    uint32_t replication = 3;
  };
  // An epoch of the members 1..`members`; the partitions whose owners changed say so.
  void set_view(uint64_t epoch, ViewOptions options) {
    pb::TopologyBody body;
    body.set_cluster_id(7);
    body.set_epoch(epoch);
    body.mutable_parameters()->set_replication(options.replication);
    body.mutable_parameters()->set_partitions(partitions_);
    body.mutable_parameters()->set_policy("token-ring");
    body.mutable_parameters()->set_request_timeout_ms_max(5000);
    std::vector<placement::RingMember> ring_members;
    for (int m = 1; m <= members_; ++m) {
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
    if (before) coordinator.on_view_changed();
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
    PutRequest request;
    request.key = std::move(key);
    request.value = std::move(value);
    request.level = level;
    coordinator.run({.id = ++last_request_, .request = std::move(request)});
    wait_ms(0);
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

  // --- peers

  // The member answers all that it was sent. It holds no records, and was `closed` up to then.
  // Returns what it was sent.
  std::vector<RequestEntry> answer_batches(int member, ReplyHead::Status status = ReplyHead::kOk,
                                           uint64_t closed = 0) {
    std::vector<RequestEntry> all;
    std::erase_if(sent, [&](const Sent& one) {
      if (one.to != peer_of(member) || !one.message.has_batch()) return false;
      for (RequestEntry& entry : entries_of(one.message.batch())) all.push_back(std::move(entry));
      return true;
    });
    pb::Envelope message = from(member);
    pb::BatchReply& reply = *message.mutable_batch_reply();
    reply.set_closed(closed);
    for (const RequestEntry& entry : all) {
      if (entry.head.verb == Verb::kRenew || entry.head.verb == Verb::kRelease) continue;
      *reply.mutable_entries() += bytes_of(ReplyHead{.round = entry.head.round, .status = status});
    }
    coordinator.on_reply(message);
    wait_ms(0);
    return all;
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

  // --- time

  void wait_ms(int64_t ms) {
    const Instant end = context.runtime.now.at + std::chrono::milliseconds(ms);
    const int64_t wall_end = context.runtime.now.wall_ms + ms;
    follow_up();
    while (context.runtime.deadlines.next() <= end) {
      const Instant at = std::max(context.runtime.deadlines.next(), context.runtime.now.at);
      context.runtime.now.wall_ms +=
          std::chrono::duration_cast<std::chrono::milliseconds>(at - context.runtime.now.at)
              .count();
      context.runtime.now.at = at;
      Deadlines::Due due{};
      REQUIRE(context.runtime.deadlines.pop(at, due));
      due.fire();
      follow_up();
    }
    context.runtime.now = {end, wall_end};
  }

  // --- Env
  bool send(const Address& to, Channel channel, const pb::Envelope& message) override {
    CHECK(channel != Channel::kDatagram);
    sent.push_back({to, {}});
    REQUIRE(sent.back().message.ParseFromString(message.SerializeAsString()));
    return true;
  }
  void submit(storage::StorageRequest request) override { submitted.push_back(std::move(request)); }
  void answer(RequestId request, Reply reply) override {
    answers.emplace_back(request, std::move(reply));
  }
  uint64_t random() override { return random_ *= 6364136223846793005u; }
  void set_cluster(uint64_t) override {}
  void log(LogLevel, std::string_view) override {}
  void stop(ExitCode, std::string_view reason) override { FAIL(std::string(reason)); }

  // --- GossipEnv; its packets lead nowhere
  void send_packet(const Address&, const pb::GossipPacket&) override {}
  void send_packet_by_stream(const Address&, const pb::GossipPacket&) override {}
  void send_push_pull(const Address&, const pb::PushPull&) override {}
  void on_member_changed(const membership::MemberInfo&) override {}
  void on_twin(const membership::MemberInfo&) override {}

  // --- TopologyHooks
  void behind(const Address&, uint64_t) override {}

  // --- MissedWrites
  void missed(NodeId, const std::string&) override {}
  void unanswered(uint32_t) override {}
  void undone(uint32_t, const std::string&, const std::string&) override {}

 private:
  uint64_t random_;  // before the parts, which draw from it

 public:
  NodeConfig config;
  NodeContext context{*this, config};
  Runtime& runtime = context.runtime;
  ClockKeeper clock{runtime, context.time, context.disk};
  ExpiryClock expiry{runtime, context.cluster, context.time};
  PurgeFence fence{runtime};
  Ownership ownership{runtime, context.cluster, context.disk};
  DiskGuard guard{runtime, context.disk};
  Replica replica{runtime, context.cluster, context.disk, clock, expiry,
                  fence,   ownership,       guard,        *this, *this};
  Redialer redialer{runtime, context.cluster};
  Links links{runtime, context.cluster, context.health};
  HandoffSender handoff_sender{runtime, context.cluster, context.health};
  Coordinator coordinator{runtime,      context.cluster, context.time, context.health,
                          context.disk, clock,           expiry,       links,
                          redialer,     handoff_sender,  *this,        *this};
  RangeFetcher ranges{runtime, context.cluster, context.time, expiry, links, redialer, *this};
  Healer healer{runtime, coordinator, ranges, handoff_sender};
  LeftoverCollector leftovers{runtime, context.cluster, healer};
  storage::MemoryEngine engine;
  std::vector<Sent> sent;  // with what n1 tells itself, unless that is of a batch
  std::vector<storage::StorageRequest> submitted;
  std::vector<std::pair<RequestId, Reply>> answers;

 private:
  // As the Node does after each input.
  void follow_up() {
    if (clock.take_raised()) {
      coordinator.on_clock_ready();
      replica.on_clock_ready();
    }
    while (!runtime.own_messages.empty() || runtime.permits.grant() || coordinator.follow_up() ||
           !runtime.inner.is_idle() || runtime.scheduler.run()) {
      for (pb::Envelope& message : std::exchange(runtime.own_messages, {})) {
        if (message.has_batch()) {
          replica.on_batch(message);
        } else if (message.has_batch_reply()) {
          coordinator.on_reply(message);
        } else {
          sent.push_back({peer_of(1), std::move(message)});
        }
      }
      runtime.inner.pass_replies_on();
      for (InnerRequests::Asked& asked : runtime.inner.take_asked())
        coordinator.run({asked.id, asked.deadline, std::get<PutRequest>(std::move(asked.request))});
    }
  }

  void finish_storage(storage::StorageResult result) {
    runtime.complete(result);
    follow_up();
  }

  int members_;
  uint32_t partitions_;
  uint64_t incarnation_ = 1;
  RequestId last_request_ = 0;
  std::unique_ptr<membership::Gossip> gossip_;
  std::unique_ptr<storage::BatchExecutor> executor_;
};

}  // namespace torc::node
