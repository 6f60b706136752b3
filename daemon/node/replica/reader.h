// Reader: answers reads, and asks that have their promise, from storage. Small records are read and
// sent together; a large one alone, under a permit. Used by the Replica.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/base/shared/purge_fence.h"
#include "daemon/node/base/util/slot_table.h"
#include "daemon/node/replica/answers.h"
#include "daemon/node/replica/disk_guard.h"
#include "daemon/node/replica/journal.h"
#include "daemon/node/replica/notices.h"
#include "daemon/node/replica/ownership.h"
#include "daemon/node/replica/promises.h"
#include "daemon/node/time/expiry_clock.h"

namespace torc::node {

// A read or an ask that may go to storage.
struct Question : RequestHead {
  Promises::KeyId key = 0;
  bool meets_hold = false;
};

class Reader final : public Part {
 public:
  Reader(Runtime& runtime, const ClusterState& cluster, DiskState& disk, ExpiryClock& expiry,
         const PurgeFence& fence, const Ownership& ownership, DiskGuard& guard,
         const Promises& promises, const Notices& notices, Journal& journal)
      : runtime_(runtime),
        cluster_(cluster),
        disk_(disk),
        expiry_(expiry),
        fence_(fence),
        ownership_(ownership),
        guard_(guard),
        promises_(promises),
        notices_(notices),
        journal_(journal) {}

  // The holds of the last process are lost. Replies say so while their pipelines may still run.
  void on_restart() { restarted_at_ = runtime_.now.at; }

  bool has_room() const { return keys_ < runtime_.config.replica_requests_max; }
  // So many keys may be added.
  void expect(size_t keys) { expected_ = keys; }
  // REQUIRES: submit() follows before the input ends, and before a key of another asker.
  void add(const Asker& asker, const Question& head, uint32_t partition, std::string_view key);
  void submit(const Asker& asker);

  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;

 private:
  struct Pending {
    Asker asker{};
    Instant since{};
    // As they were before the read began.
    uint64_t closed = 0;
    uint64_t expiry_floor = 0;
    uint64_t flush = 0;  // a later one may have hidden records from an asker that does not know it
    std::vector<Question> heads{};
    // Of a key that is read alone:
    uint32_t partition = 0;
    Permit permit{};
    std::string listed_key{};  // while the journal lists reads
  };

  Pending begin(const Asker& asker) const;
  void read_alone(const Asker& asker, const Question& head, uint32_t partition, std::string key);
  void submit_alone(uint64_t cookie, std::string key, size_t seen_bytes);
  void on_read(const Pending& pending, const storage::ReadRecords& reads, Answers& answers);
  void list_reads(const Pending& pending, const storage::ReadRecords& reads);
  void answer(const Question& head, std::string_view record, size_t bytes, Answers& answers);
  Pending end(uint64_t cookie);

  Runtime& runtime_;
  const ClusterState& cluster_;
  DiskState& disk_;
  ExpiryClock& expiry_;
  const PurgeFence& fence_;
  const Ownership& ownership_;
  DiskGuard& guard_;
  const Promises& promises_;
  const Notices& notices_;
  Journal& journal_;
  std::optional<Instant> restarted_at_;
  storage::ReadRecords added_;
  std::vector<Question> added_heads_;
  size_t expected_ = 0;
  SlotTable<Pending, 32, Runtime::kCookieBits> pending_;
  std::set<RoundId> large_;  // among them: an ask that is repeated meanwhile is not read again
  size_t keys_ = 0;          // of them
};

}  // namespace torc::node
