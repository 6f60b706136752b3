// Replica: this daemon in its role as an owner of keys, which is the acceptor of Paxos. It promises
// keys to ballots, reads their records, and stores new ones. A record is acknowledged only after it
// is durable, and an entry that is refused has changed nothing. The Replica knows coordinators,
// even its own daemon's, only by their messages. Driven by its Node.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/base/shared/missed_writes.h"
#include "daemon/node/base/shared/topology_hooks.h"
#include "daemon/node/replica/journal.h"
#include "daemon/node/replica/promises.h"
#include "daemon/node/replica/reader.h"
#include "daemon/node/time/clock_keeper.h"

namespace torc::node {

class Replica final : public Part {
 public:
  Replica(Runtime& runtime, const ClusterState& cluster, DiskState& disk, ClockKeeper& clock,
          ExpiryClock& expiry, const PurgeFence& purge_fence, const Ownership& ownership,
          DiskGuard& guard, TopologyHooks& hooks, MissedWrites& missed)
      : runtime_(runtime),
        cluster_(cluster),
        disk_(disk),
        clock_(clock),
        expiry_(expiry),
        purge_fence_(purge_fence),
        ownership_(ownership),
        guard_(guard),
        hooks_(hooks),
        missed_(missed),
        promises_(runtime.config.promise_slots, runtime.keeps(Rule::kFloor)),
        notices_(runtime.config.promise_slots),
        journal_(runtime, cluster, disk),
        reader_(runtime, cluster, disk, expiry, purge_fence, ownership, guard, promises_, notices_,
                journal_) {}

  // Raises the promise floor to the clock. The clock has passed the promises that this daemon does
  // not know: those of its previous process, and those of the owners whose place it has taken.
  void forget_promises() { promises_.raise_promise_floor(runtime_.hlc.read(0)); }
  void on_restart() { reader_.on_restart(); }
  void on_flush() { promises_.count_all_as_written(runtime_.hlc.read(0)); }

  // Serves a coordinator's batch. A large batch comes with the `permit` for its memory. REQUIRES:
  // the view is set.
  void on_batch(const pb::Envelope& message, Permit permit = {});
  void on_clock_ready();
  void on_disk_space();
  void on_deadline(uint64_t cookie) override;
  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;

  // This is called with the key and the bytes of each page of a collection, before it is stored.
  std::function<void(std::string_view, std::string_view)> on_page;
  // This is called with the partition and the key of each record, before the record is stored.
  std::function<void(uint32_t, std::string_view, const storage::RecordView&)> on_record;
  // Gets the same while some database has a limit.
  std::function<void(uint32_t, std::string_view, const storage::RecordView&)> on_limited_record;

  Journal& journal() { return journal_; }

  // Returns a number that changes whenever the partition may have changed: when a write enters the
  // disk's queue, when it is done, and at a flush.
  uint32_t writes_of(uint32_t partition) const {
    return writes_[partition % writes_.size()] + static_cast<uint32_t>(disk_.last_flush);
  }

 private:
  struct Entry {
    RequestHead head;
    std::string_view key;
    std::string_view record{};
    Promises::KeyId id = 0;
  };
  // An ask that waits for a lock, for the disk, or for the clock's ceiling to rise; or a read that
  // waits for a hold.
  struct Waiter {
    Asker asker;
    RequestHead head;
    std::string key;
    Instant since;
  };
  struct WaitQueue {
    std::vector<Waiter> waiters{};  // The asks are sorted, with the lowest ballot first.
    std::vector<Waiter> reads{};    // The reads are served before the asks.
    Deadlines::Handle timer = 0;
  };
  struct Store {
    RoundId round;
    Promises::KeyId key;
    uint32_t partition;
    uint64_t version;
    bool is_weak;
  };
  // The stores of one batch, while they are on their way to the disk.
  struct Stores {
    Asker asker{};
    Instant since{};
    std::vector<Store> stores{};
    // Each store has its entry for the journal here, if the journal was open when it began.
    std::vector<std::string> changes{};
    size_t bytes = 0;
    Permit arrival{};  // This permit covers the memory of a large record.
    Permit queue{};    // This permit gives a large record its place in the disk's queue.
  };

  uint64_t flush_for(const Entry& entry) const {
    return node::flush_for(*cluster_.view, entry.head, entry.key, runtime_.config.rules);
  }
  void serve(const Asker& asker, std::string_view entries, uint64_t cookie);
  // Fills `entries_`. It stops at the first malformed entry.
  void parse(NodeId from, std::string_view entries);
  // Serves a read or an ask. It adds the answer at once, unless the entry goes on to storage or has
  // to wait.
  void read(const Asker& asker, const Entry& entry, Answers& answers);
  void ask(const Asker& asker, const Entry& entry, uint32_t partition, Answers& answers);
  ReplyHead::Status check(const Asker& asker, const Entry& entry) const;
  void store(const Entry& entry, Stores& stores, storage::MergeRecords& merges, Answers& answers);
  ReplyHead::Status check_store(const Entry& entry, const storage::RecordView& record,
                                const Store& store, uint64_t epoch);
  // Returns true if the record of a repair may have been purged here since it was read from other
  // owners, whose purge fences were at `closed`.
  bool may_be_purged(uint32_t partition, uint64_t closed, const storage::RecordView& record) const;
  bool keeps_hold(Promises::KeyId key, const storage::Version& ballot,
                  ReplyHead::Status status) const;
  void wait(Promises::KeyId key, const Asker& asker, const Entry& entry, Instant until);
  void release(Promises::KeyId key, const storage::Version& ballot);
  // Serves the asks and reads that wait for the key again. Some may go on waiting.
  void wake(Promises::KeyId key);
  void sweep_later();
  void retry(const std::vector<Waiter>& waiters);

  Runtime& runtime_;
  const ClusterState& cluster_;
  DiskState& disk_;
  ClockKeeper& clock_;
  ExpiryClock& expiry_;
  const PurgeFence& purge_fence_;
  const Ownership& ownership_;
  DiskGuard& guard_;
  TopologyHooks& hooks_;
  MissedWrites& missed_;
  Promises promises_;
  Notices notices_;
  Journal journal_;
  Reader reader_;
  std::map<Promises::KeyId, WaitQueue> wait_queues_;
  std::vector<Entry> entries_;  // These are the entries of the batch that is being served.
  // The batch being served has released these keys, whose waiters are woken at its end.
  std::vector<Promises::KeyId> released_;
  std::vector<Waiter> above_ceiling_;
  size_t waiting_bytes_ = 0;  // All waiters together take so much memory.
  bool is_sweep_due_ = false;
  SlotTable<Stores, 32, Runtime::kCookieBits> storing_;
  size_t storing_keys_ = 0;
  size_t storing_bytes_ = 0;
  std::array<uint32_t, 4096> writes_{};  // Partitions share these counters, by their remainder.
};

}  // namespace torc::node
