// ReadBatches: the small reads that come before the timers next run are one batch, and those of one
// key share an entry. Each key is asked of a majority of its owners: this daemon first, then the
// fastest, and only the first for the value. If one is late, the others are asked too. A key is
// answered here if a majority has the same record and the same word on its expiry; any other goes
// on as a GetOperation. Driven by its Node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/base/round_trips.h"
#include "daemon/node/base/slot_table.h"
#include "daemon/node/batches/key_index.h"
#include "daemon/node/batches/legs.h"
#include "daemon/node/data/coordinator.h"

namespace torc::node {

class ReadBatches final : public Part {
 public:
  ReadBatches(Runtime& runtime, const ClusterState& cluster, const TimeState& time,
              const HealthState& health, const ExpiryClock& expiry, Coordinator& coordinator,
              ReplicaBatches& local)
      : runtime_(runtime),
        cluster_(cluster),
        time_(time),
        health_(health),
        expiry_(expiry),
        coordinator_(coordinator),
        local_(local),
        batches_(runtime.env.random()) {}

  bool takes(const GetRequest& request) const;
  // It only sets a timer. REQUIRES: takes(request), and the view is set.
  void add(RequestId id, GetRequest&& request);

  void on_reply(pb::Envelope& message);
  void on_deadline(uint64_t cookie) override;
  void on_view_changed();
  void on_doubt_changed();
  void on_peer_lost(const Address& peer);

  size_t running() const { return running_; }

 private:
  struct Key {
    RequestId id = 0;
    GetRequest request{};
    uint32_t partition = 0;
    ReplicaSet asked = 0;  // by their places among the owners
    uint32_t missing = 0;  // answers
    bool is_open = true;
    Found found = Found::kUnusual;  // until the first answer
    size_t bytes = 0;               // of the record
    std::string_view record{};      // as much as has come
  };
  struct Batch {
    enum class Stage { kOpen, kAsked, kAskedAll };
    Stage stage = Stage::kOpen;
    Instant began{};
    uint64_t epoch = 0;
    std::vector<Key> keys{};
    size_t key_bytes = 0;
    size_t open_keys = 0;
    Legs legs{};
    std::forward_list<std::string> answers{};  // which the keys point into
    Deadlines::Handle timer = 0;
  };
  using Batches = SlotTable<Batch, 20>;

  void begin(Batches::Id id, Batch& batch);
  void ask_all(Batches::Id id, Batch& batch);
  // Adds the key to the legs of so many more owners. False: there are not so many.
  bool ask(Batch& batch, size_t place, uint32_t count);
  Duration rank_of(NodeId member) const;
  // Returns how long it is usual to wait for those that are asked.
  Duration send(Batches::Id id, Batch& batch);
  void take_answer(Batch& batch, Key& key, EntryReader& entries);
  void answer(Batch& batch, Key& key, Reply reply);
  void hand_over(Batch& batch, Key& key);
  void arm(Batches::Id id, Batch& batch, Duration delay);
  void end_if_done(Batches::Id id);
  // Hands over the open keys for which `is_void` holds, of all batches that were sent.
  template <typename IsVoid>
  void hand_over_if(IsVoid is_void);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const TimeState& time_;
  const HealthState& health_;
  const ExpiryClock& expiry_;
  Coordinator& coordinator_;
  ReplicaBatches& local_;
  Batches batches_;
  Batches::Id open_ = 0;  // 0: none
  KeyIndex index_;        // of that
  size_t last_size_ = 0;
  size_t running_ = 0;
  RoundTrips round_trips_;
  pb::Envelope ask_;  // reused
};

}  // namespace torc::node
