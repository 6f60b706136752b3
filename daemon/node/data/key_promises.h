// KeyPromises: what this replica has promised to the daemons that lead atomic keys
// (atomic/atomic_leader.h): to store nothing of a key that comes from a plain writer, or from a
// leader with an older ballot. Used by the Replica only.
//
// Promises are kept in memory, and may be forgotten. A leader's write counts only where its own
// promise still stands, so one that was forgotten only makes the leader ask again. And no promise
// is given to, and nothing stored for, a ballot at or below the *floor*, which is not below any
// forgotten one. After a restart that is the ceiling of the clock (ClockKeeper): a ballot above it
// is not promised before the ceiling has risen.
#pragma once

#include <cstdint>
#include <string>

#include "daemon/node/base/generations.h"
#include "membership/instant.h"
#include "storage/version.h"

namespace torc::node {

class KeyPromises {
 public:
  void start(uint64_t ceiling) { floor_ = newest_ = ceiling; }

  // Promises the key to this ballot; false: to a newer one already, or that was forgotten.
  // `yields`: as in pb::ReadRequest.
  bool promise(const std::string& key, const storage::Version& ballot, bool yields = false);
  // The leader writes this version: whether the promise to its ballot stands, and it has not
  // written a newer one. Without a version it claims the key, and may write until `round_ends`.
  bool accept(const std::string& key, const storage::Version& ballot,
              const storage::Version& version, Instant round_ends = {});
  // Another daemon passes a record on that was written under this ballot, which is zero for a
  // plain one: whether it may be stored here. If so, the key is promised to its ballot.
  bool pass_on(const std::string& key, const storage::Version& ballot,
               const storage::Version& version);
  // The read for this promise has found causal values, so older claims of the key have lost.
  void note_causal(const std::string& key, uint64_t ballot);
  // Whether a plain write of this version may be stored. A promise that yields gives way to it.
  bool let_pass(const std::string& key, const storage::Version& version);
  // Whether a leader's write or claim was let in, which may not be stored yet. To ask does not keep
  // a promise from being forgotten. `closed` as in give_way().
  bool has_accepted(const std::string& key, uint64_t closed) const {
    const Entry* const entry = entries_.empty() ? nullptr : entries_.peek(key);
    return entry != nullptr && entry->has_accepted && !entry->has_ended(closed);
  }
  // Whether a causal write or repair may be stored: the key is not atomic as long as its leader has
  // written no value, and the promise gives way. Else neither kind of write might get through.
  // But no write may be acknowledged once its leader has claimed the key, and may go on to write.
  // A repair would open the way for writes, so it waits for the end of that round.
  // A promise with nothing above `closed` (HLC, purge_fence.h) has ended: its key may be purged.
  bool give_way(const std::string& key, bool is_repair, Instant now, uint64_t closed);
  // A ballot that is above this (HLC) will not be refused, unless there is a newer one by then.
  uint64_t newest() const { return newest_; }

 private:
  static constexpr size_t kYoungMax = 128 * 1024;
  struct Entry {
    storage::Version ballot;
    storage::Version version{};  // the newest that was written under it
    Instant round_ends{};        // of the claim
    bool yields = false;
    bool is_claimed = false;    // under this ballot
    bool is_causal = false;     // when it was given
    bool gave_way = false;      // it does not stand any more
    bool has_accepted = false;  // under this ballot or an older one

    bool has_ended(uint64_t closed) const { return ballot.hlc <= closed && version.hlc <= closed; }
  };
  // Both may forget other entries, and then raise the floor.
  Entry* find(const std::string& key);
  void put(const std::string& key, const Entry& entry);

  Generations<Entry> entries_{kYoungMax};
  uint64_t floor_ = 0;  // HLC
  uint64_t newest_ = 0;
};

}  // namespace torc::node
