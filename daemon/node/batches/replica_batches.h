// ReplicaBatches: serves a batch of small reads or writes with one check, one storage request and
// one reply, by the rules of the Replica. Driven by its Node; this daemon's own batches come
// directly.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/node/base/slot_table.h"
#include "daemon/node/batches/flat_entries.h"
#include "daemon/node/data/replica.h"

namespace torc::node {

class ReplicaBatches final : public Part {
 public:
  ReplicaBatches(Runtime& runtime, const ClusterState& cluster, const TimeState& time,
                 ExpiryClock& expiry, const PurgeFence& fence, Replica& replica,
                 TopologyHooks& hooks)
      : runtime_(runtime),
        cluster_(cluster),
        time_(time),
        expiry_(expiry),
        fence_(fence),
        replica_(replica),
        hooks_(hooks) {}

  // A read_batch or a write_batch. REQUIRES: the view is set.
  void on_batch(const pb::Envelope& message);
  // Its reply is among those of a later take_own_replies().
  void on_own_batch(const pb::Envelope& message) { serve(message, {}); }
  bool has_own_replies() const { return !own_replies_.empty(); }
  std::vector<pb::Envelope> take_own_replies() { return std::exchange(own_replies_, {}); }

  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;

 private:
  struct Write {
    uint32_t position;  // in the batch
    uint32_t partition;
    storage::Version version;
  };
  struct Pending {
    Address reply_to{};  // none: this daemon
    pb::Envelope reply{};
    Instant since{};
    uint64_t closed = 0;  // of the fence, when it came
    size_t keys = 0;
    size_t bytes = 0;
    std::vector<Write> writes{};  // that storage has got
  };

  void serve(const pb::Envelope& message, const Address& sender);
  // Both: OK, or why the whole batch is refused.
  pb::ReplicaStatus gather_reads(const pb::Batch& batch, storage::ReadRecords& reads);
  pb::ReplicaStatus gather_writes(const pb::Batch& batch, Pending& request,
                                  storage::MergeRecords& merges);
  // Under the same epoch the sender has found the same owners.
  pb::ReplicaStatus check_key(const pb::Batch& batch, uint32_t partition) const {
    return batch.epoch() == cluster_.view->epoch() ? pb::OK
                                                   : replica_.check_stamp(batch.epoch(), partition);
  }
  // Returns the bytes of the largest answer.
  size_t answer_reads(Pending& request, const storage::ReadRecords& reads);
  Found judge(std::string_view engine_key, std::string_view record, uint64_t closed);
  void answer_writes(Pending& request, const storage::StorageResult& result);
  void tell(Pending request, size_t largest_entry_bytes = 0);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const TimeState& time_;
  ExpiryClock& expiry_;
  const PurgeFence& fence_;
  Replica& replica_;
  TopologyHooks& hooks_;
  SlotTable<Pending, 32, Runtime::kCookieBits> pending_;  // by cookie
  size_t pending_keys_ = 0;
  size_t pending_bytes_ = 0;
  std::vector<pb::Envelope> own_replies_;
};

}  // namespace torc::node
