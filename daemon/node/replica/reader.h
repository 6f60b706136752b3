// Reader: reads the records for reads, and for asks that have got their promise, and sends the
// answers. Small records are read and sent together. A large record is read alone, under a memory
// permit. Used by the Replica.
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

// A read or an ask that the Replica has let through to storage.
struct Question : RequestHead {
  Promises::KeyId key = 0;
  bool meets_hold = false;
};

class Reader final : public Part {
 public:
  Reader(Runtime& runtime, const ClusterState& cluster, DiskState& disk, ExpiryClock& expiry,
         const PurgeFence& purge_fence, const Ownership& ownership, DiskGuard& guard,
         const Promises& promises, const Notices& notices, Journal& journal)
      : runtime_(runtime),
        cluster_(cluster),
        disk_(disk),
        expiry_(expiry),
        purge_fence_(purge_fence),
        ownership_(ownership),
        guard_(guard),
        promises_(promises),
        notices_(notices),
        journal_(journal) {}

  // Called after a restart, which has lost the holds of the previous process. The replies say so
  // for as long as the pipelines of these holds may still run.
  void on_restart() { restarted_at_ = runtime_.now.at; }

  bool has_room() const { return keys_ < runtime_.config.replica_requests_max; }
  // Announces that up to so many keys will be added, so that memory is allocated once.
  void expect(size_t keys) { expected_ = keys; }
  // Adds a key to the next read of storage. REQUIRES: submit() is called before the Node's present
  // input ends, and before a key of another asker is added.
  void add(const Asker& asker, const Question& head, uint32_t partition, std::string_view key);
  void submit(const Asker& asker);

  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;

 private:
  struct Pending {
    Asker asker{};
    Instant since{};
    // The purge fence (`closed`) and the expiry floor are taken before the read begins.
    uint64_t closed = 0;
    uint64_t expiry_floor = 0;
    // This was the last flush when the read began. A later flush may have hidden records from an
    // asker that does not know of it.
    uint64_t flush = 0;
    std::vector<Question> heads{};
    // The fields below are used only for a key that is read alone.
    uint32_t partition = 0;
    Permit permit{};
    std::string listed_key{};  // The key is kept only while the journal lists reads.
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
  const PurgeFence& purge_fence_;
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
  // These rounds have a large read pending, so a repeated request does not read the record again.
  std::set<RoundId> large_;
  size_t keys_ = 0;  // So many keys are in `pending_`.
};

}  // namespace torc::node
