// Coordinator: runs clients' gets and puts, each as an Operation over the owners of its key. Every
// request is answered exactly once, within its deadline (operation.h); replies to finished
// operations and to earlier attempts are ignored. Driven by its Node, which sets the view before
// the first request and limits the number of requests.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/data/operation.h"
#include "daemon/node/data/page_operation.h"
#include "daemon/node/data/put_operation.h"

namespace torc::node {

class Coordinator final : public ReplicaSink, public Part {
 public:
  // Attaches itself to `replica`.
  Coordinator(Runtime& runtime, const ClusterState& cluster, const TimeState& time,
              const HealthState& health, const DiskState& disk, ClockKeeper& clock,
              const ExpiryClock& expiry, Replica& replica, TopologyHooks& hooks,
              MissedWrites& missed, Redialer& redialer);
  ~Coordinator() override;

  // REQUIRES: the view is set; fewer than 2^19 requests are running.
  void on_get(RequestId id, GetRequest request) { take_over(id, std::move(request), now()); }
  void on_put(RequestId id, PutRequest request);
  void on_causal_put(RequestId id, CausalPutRequest request);

  // Requests that have begun in a batch. A read starts anew. Of a write it returns the attempt for
  // which on_merge_outcome() takes the replies that the batch gets.
  void take_over(RequestId id, GetRequest request, Instant began);
  OperationId take_over(RequestId id, PutRequest request, const SentWrite& sent);
  // Its client has no answer yet.
  bool is_running(OperationId attempt) {
    const OperationEntry* const entry = table_.find(attempt);
    return entry != nullptr && entry->running;
  }
  void on_merge_outcome(NodeId from, OperationId id, const MergeOutcome& outcome);
  // By which operations tell a late reply from a lost one.
  RoundTrips& round_trips() { return services_.round_trips; }

  // Reads a page of a partition's keys; what comes of it is among the next take_pages().
  void read_page(RequestId id, uint32_t partition, PageQuery query);
  std::vector<std::pair<RequestId, Reply>> take_pages() {
    return std::exchange(services_.pages, {});
  }

  // Makes the owners of a key equal; what comes of it is among the next take_healed().
  void heal(RequestId id, HealRequest request);
  // Gives its owners a write that other members have kept; likewise.
  void hand_off(RequestId id, PutRequest request);
  // Has other members keep a write in place of this daemon; likewise.
  void relay(RequestId id, pb::MergeRequest write);
  std::vector<std::pair<RequestId, Reply>> take_healed() {
    return std::exchange(services_.healed, {});
  }

  void add_healed(RequestId id, Reply reply) {
    services_.healed.emplace_back(id, std::move(reply));
  }
  // Requests that go on as atomic commands.
  std::vector<AtomicTurn> take_atomic() { return std::exchange(services_.atomic, {}); }
  // Runs an operation for atomic commands that holds so many bytes; `make` gets the services.
  template <typename Make>
  void run(Make make, size_t bytes) {
    start(make(services_), bytes, now());
  }

  void on_merge_reply(pb::Envelope& message);
  void on_read_reply(pb::Envelope& message);
  void on_page_reply(pb::Envelope& message);
  void on_deadline(uint64_t cookie) override;
  void on_view_changed();
  void on_clock_ready();
  void on_doubt_changed();
  void on_peer_lost(const Address& peer);
  void on_liveness_changed();

  // Requests that a client waits for, and the bytes of the values that they were given. Background
  // repairs are not counted; they have a limit of their own.
  size_t running() const { return running_; }
  size_t held_bytes() const { return held_bytes_; }

  void on_local_merge(uint64_t operation, const MergeOutcome& outcome) override;
  void on_local_read(uint64_t operation, ReadOutcome outcome) override;
  void on_local_page(uint64_t operation, PageOutcome outcome) override;

 private:
  Instant now() const { return runtime_.now.at; }
  // False when the key is too long; the client has its answer then.
  bool takes_key(RequestId id, const std::string& key);
  template <typename Kind, typename Request>
  std::unique_ptr<Kind> make(RequestId id, Request request);
  // Returns the id of its attempt; 0 if it has ended already.
  OperationId start(std::unique_ptr<Operation> operation, size_t bytes, Instant began);
  void on_page_outcome(NodeId from, OperationId id, PageOutcome outcome);
  void on_read_outcome(NodeId from, OperationId id, ReadOutcome outcome);
  // Updates the counts after an operation has handled an event, and erases a finished one.
  void settle(size_t slot);
  // Calls `event` on every operation, in the order of their slots.
  template <typename Event>
  void for_each(Event event);

  Runtime& runtime_;
  const ClusterState& cluster_;
  OperationServices services_;  // outlives the operations
  OperationTable table_;
  size_t running_ = 0;
  size_t held_bytes_ = 0;
};

}  // namespace torc::node
