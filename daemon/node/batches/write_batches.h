// WriteBatches: the small writes that come before the timers next run are one batch, and of those
// that set one key the last stands for all. Each goes to all living owners. It is answered here if
// enough of them say OK and nothing else. At any other reply a PutOperation takes over the same
// attempt, and gets all its replies. Driven by its Node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "daemon/node/base/slot_table.h"
#include "daemon/node/batches/key_index.h"
#include "daemon/node/batches/legs.h"
#include "daemon/node/data/coordinator.h"

namespace torc::node {

class WriteBatches final : public Part {
 public:
  WriteBatches(Runtime& runtime, const ClusterState& cluster, const TimeState& time,
               ClockKeeper& clock, const ExpiryClock& expiry, MissedWrites& missed,
               Coordinator& coordinator, ReplicaBatches& local)
      : runtime_(runtime),
        cluster_(cluster),
        time_(time),
        clock_(clock),
        expiry_(expiry),
        missed_(missed),
        coordinator_(coordinator),
        local_(local),
        batches_(runtime.env.random()) {}

  bool takes(const PutRequest& request) const;
  // It only sets a timer. REQUIRES: takes(request), and the view is set.
  void add(RequestId id, PutRequest&& request);

  void on_reply(const pb::Envelope& message);
  void on_deadline(uint64_t cookie) override;
  void on_view_changed();
  void on_doubt_changed();
  // Before the Coordinator, whose new operations are to hear of it, too.
  void on_peer_lost(const Address& peer);

  size_t running() const { return running_; }

 private:
  struct Key {
    RequestId id = 0;
    PutRequest request{};
    uint32_t partition = 0;
    SentWrite sent{};
    ReplicaSet stored = 0;  // by their places among the owners
    uint32_t missing = 0;   // acknowledgements
    bool is_open = true;
    OperationId attempt = 0;  // of the operation that has taken it over
  };
  struct Batch {
    bool is_sent = false;
    uint64_t epoch = 0;
    std::vector<Key> keys{};
    size_t bytes = 0;
    size_t open_keys = 0;
    bool has_attempts = false;
    Legs legs{};
    Deadlines::Handle timer = 0;
  };
  using Batches = SlotTable<Batch, 20>;

  void send(Batches::Id id, Batch& batch);
  // Gives it a version, and adds it to the legs. False: it is a case for an operation.
  bool prepare(Batch& batch, size_t place);
  void append_record(const Key& key, std::string& entry) const;
  void on_stored(Batch& batch, Key& key, NodeId member);
  void close(Batch& batch, Key& key);
  // Its replies count on, unless `is_void`.
  void hand_over(Batch& batch, Key& key, bool is_void = false);
  void arm(Batches::Id id, Batch& batch, Duration delay);
  void end_if_done(Batches::Id id);
  // Calls `visit` with each batch that was sent, and each of its keys.
  template <typename Visit>
  void for_each(Visit visit);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const TimeState& time_;
  ClockKeeper& clock_;
  const ExpiryClock& expiry_;
  MissedWrites& missed_;
  Coordinator& coordinator_;
  ReplicaBatches& local_;
  Batches batches_;
  Batches::Id open_ = 0;  // 0: none
  KeyIndex index_;        // of that
  size_t last_size_ = 0;
  size_t running_ = 0;
  std::string entry_;     // reused
  pb::Envelope message_;  // likewise
};

}  // namespace torc::node
