// The entries of a pb::Batch and of a pb::BatchReply: all that a coordinator and a replica say to
// each other about a key. Each is a fixed head and the bytes that it counts, read in place. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "daemon/node/base/interface/request.h"
#include "daemon/node/base/interface/rules.h"
#include "daemon/node/base/state/cluster_view.h"
#include "storage/keys/placed_keys.h"
#include "storage/records/record.h"
#include "storage/requests/request.h"

namespace torc::node {

// So many entries are one batch, or fewer of so many bytes.
constexpr size_t kBatchEntriesMax = 256;
constexpr size_t kBatchBytesMax = 64 << 10;

// An intent with two of the largest values, and its head. With the largest key it fits a frame.
constexpr size_t kRecordBytesMax = 2 * kValueBytesMax + (512 << 10);
constexpr size_t kStoredKeyBytesMax = kKeyBytesMax + storage::kPlacedKeyBytes;

// Names one round on one key, so that late replies count for no other.
using RoundId = uint64_t;

// The numbers and layouts in this file are protocol: tests/daemon/golden/ pins them.
enum class Verb : uint8_t {
  kRead = 0,
  kAsk = 1,         // for a promise, and what is stored
  kRenew = 2,       // all locks of a ballot, so it has no key; not answered
  kRelease = 3,     // one lock; not answered
  kNotice = 4,      // releases: the intent of this ballot has committed; not answered
  kCheck = 5,       // releases, and is refused if a store would be
  kIsReplaced = 6,  // is refused unless there was a notice of a later intent
  kStore = 7,       // obeys the promise
  kIntend = 8,      // the same, and keeps the lock for another lease
  kRewrite = 9,     // obeys the promise, and changes nothing, so it may use the disk's reserve
  kWeak = 10,       // passes any promise: the last writer wins
  kRepair = 11,     // passes any promise: a majority holds the record
};
constexpr uint8_t kVerbs = 12;
constexpr bool carries_record(Verb verb) {
  using enum Verb;
  return verb == kStore || verb == kIntend || verb == kRewrite || verb == kWeak || verb == kRepair;
}

// What the coordinator tells an owner beside the verb.
enum class Remark : uint8_t {
  kNone = 0,
  kMayRetry = 1,  // on an ask: should its store be refused, the coordinator needs the key's log
  // On a record, these say how it was admitted (disk_room.h). Without one, the owner judges by the
  // verb and the record, as a daemon of protocol 11 always does.
  kHasRoom = 2,      // the owner has told that it has room for new data
  kUsesReserve = 3,  // the record adds little or nothing, and too few owners have that room
};

// For DiskRoom::takes(). The intent of a deletion holds the old value, so it counts in full.
inline size_t bytes_to_admit(const storage::RecordView& record, size_t encoded_bytes) {
  return storage::is_key(record) || !record.lock.empty() ? encoded_bytes : 0;
}

#pragma pack(push, 1)

// The key follows, and then the record.
struct RequestHead {
  RoundId round = 0;
  // The verb says which of these four an entry has.
  union {
    // Every verb without a record, except kRead, has the HLC of the ballot.
    uint64_t ballot = 0;
    // kRead has a count of the owner's writes. The owner tells whether the key was written after
    // that count. 0 asks for no such check.
    uint64_t steady_since;
    // kStore, kIntend, kRewrite and kWeak build on a value that expires at this time, or never if
    // it is 0. An owner whose expiry floor has passed that time refuses them.
    uint64_t alive_until;
    // The record of kRepair was read from replicas whose purge fences had all reached this HLC.
    uint64_t closed;
  };
  uint32_t key_bytes = 0;
  uint32_t record_bytes = 0;  // that follow; of kRead and kAsk: that the answer may have
  uint16_t lease_ms = 0;      // for so long the promise is a lock
  Verb verb = Verb::kRead;
  storage::Wanted wanted = storage::Wanted::kWhole;  // kIfTyped: a blind write asks
  Remark remark = Remark::kNone;
  // The verb says which of these three an entry has.
  union {
    uint8_t holds;           // The lock of this kAsk is a hold, so it stops reads too.
    uint8_t waits_for_hold;  // This kRead is stopped by a hold.
    uint8_t runs_long;       // The command of this kRenew runs long.
  } flag{};
  uint8_t gives_way = 0;  // kAsk: it waits for no lock
  // kStore, kRewrite, kCheck: it ends a write that has asked before a flush, and counts as before
  // it.
  uint8_t passes_flush = 0;
};

// The record, or its head, follows.
struct ReplyHead {
  enum Status : uint8_t {
    kOk = 0,
    kRefused =
        1,  // by a promise, the floor, the fence or the time; the reply's clock is above these
    kMustRead = 2,  // the key is not for a blind or weak write. An ask has its promise all the same
    // An ask that gives way would have to wait, or a read has met a hold whose lock has lapsed.
    kBusy = 3,
    kLater = 4,  // nothing was done: the epochs differ, the disk is in doubt, or a queue is full
    kDiskFull = 5,
    kWaits = 6,   // an ask, for the lock of a command that runs long; its answer follows
    kFailed = 7,  // storage has, or the entry is invalid
  };
  RoundId round = 0;
  uint32_t record_bytes = 0;  // of the whole record; 0: absent
  uint32_t kept_bytes = 0;    // that follow; none if not even the head may
  Status status = kOk;
  uint8_t existed = 0;  // of a weak deletion: the key had a value
  // Of a read: the key may have been written since its count. Of an ask: a lapsed hold is on it.
  uint8_t is_unsteady = 0;
  uint8_t is_noticed = 0;  // the record is an intent that has committed
};

#pragma pack(pop)

// The last flush that the sender of this entry must know. Recovery aborts a transaction whose
// intents were flushed, even one that was acknowledged; so a decision is told only behind them all.
inline uint64_t flush_for(const ClusterView& view, const RequestHead& head, std::string_view key,
                          RuleSet rules) {
  if (head.passes_flush != 0 || view.last_flush() == 0) return 0;
  return storage::is_decision_key(key) && rules.keeps(Rule::kDecideAfterFlush)
             ? view.last_flush()
             : view.last_flush_of(key);
}

template <typename Head>
void append_entry(std::string& entries, const Head& head, std::string_view first,
                  std::string_view second = {}) {
  const size_t size = entries.size();
  entries.resize_and_overwrite(size + sizeof head + first.size() + second.size(),
                               [&](char* bytes, size_t new_size) {
                                 std::memcpy(bytes + size, &head, sizeof head);
                                 char* const next = bytes + size + sizeof head;
                                 std::ranges::copy(second, std::ranges::copy(first, next).out);
                                 return new_size;
                               });
}

}  // namespace torc::node
