// Promises: the state of a Paxos acceptor. For each key it has the highest ballot that this owner
// has promised or stored, and whether that promise is still a lock. Promises are kept only in
// memory, and most are soon forgotten. A key whose promise is forgotten counts as promised up to
// the *promise floor*, so the promise of a key never seems to fall. Keys are known by their hash,
// and two keys with the same hash share a promise. Pure; used by the Replica.
//
// A *hold* is a pipeline's lock, which stops reads too. When the lock lapses, the hold stays until
// a record at or above its ballot is stored, since only such a record keeps the pipeline's store
// out.
//
// Ballots are compared by their HLC alone. An owner promises each HLC to at most one coordinator,
// so only one of them can get a majority and store.
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "membership/instant.h"
#include "storage/common/version.h"

namespace torc::node {

class Promises {
 public:
  using KeyId = uint64_t;

  // `keeps_floor` is false only if the simulator has switched Rule::kFloor off.
  Promises(size_t slots, bool keeps_floor) : slot_count_(slots), keeps_floor_(keeps_floor) {}

  // Raises the promise floor: from now on all keys count as promised up to `hlc`.
  void raise_promise_floor(uint64_t hlc);
  // Makes all keys count as written just now, so that no read which has begun is steady.
  void count_all_as_written(uint64_t hlc);

  // Loads the key's slot into the processor's cache, for a call that will follow soon.
  void prefetch(KeyId key) const {
    if (!slots_.empty()) __builtin_prefetch(&slots_[key % slot_count_]);
  }

  struct Answer {
    enum Verdict : uint8_t { kGranted, kWaits, kRefused, kBusy } verdict;
    // With kGranted, this tells that a write which reads the key has asked lately. That write may
    // still have to find itself in the key's log.
    bool is_contended = false;
    // With kWaits, the lock lapses at this time. kNever means that the request waits for the disk.
    Instant until = kNever;
    // With kGranted, this tells that the key still has the hold of another ballot.
    bool meets_hold = false;
  };
  // Asks for a promise, which is a lock until `until`. A higher ballot waits for the lock, and for
  // the key's writes that are on their way to the disk, since it must read them. An ask with
  // `holds` or `gives_way` waits for no lock, and gets kBusy instead. `reads` marks a write that
  // may need the key's log for a retry.
  Answer ask(KeyId key, const storage::Version& ballot, bool reads, Instant now, Instant until,
             bool holds = false, bool gives_way = false);
  // Tells whether a read may go ahead, or must wait for a hold. kBusy means that the key has a hold
  // whose lock has lapsed.
  Answer read(KeyId key, Instant now) const;
  // Returns true if the last renewal of the key's lock has said that its command runs long.
  bool is_locked_for_long(KeyId key) const;
  bool has_holds() const { return holds_ > 0; }
  // Returns the ballot of the key's hold. Returns zero if it has none, if the hold's lock has
  // lapsed, or if a higher ballot has passed it.
  storage::Version holder(KeyId key, Instant now) const;
  // Ends the ballot's hold on the key, since no store of that ballot will come.
  void end_hold(KeyId key, const storage::Version& ballot);
  // renew() and release() change only the locks that the ballot still has.
  void renew(const storage::Version& ballot, Instant until, bool runs_long = false);
  void release(KeyId key, const storage::Version& ballot);

  enum class Passage : uint8_t {
    kFree,
    kPromised,   // The key is promised to a higher ballot.
    kForgotten,  // The store is below the promise floor; the key's real promise is unknown.
  };
  Passage judge_store(KeyId key, uint64_t version) const;
  // begin_store() is called when a record enters the disk's queue, and end_store() when it leaves.
  void begin_store(KeyId key, uint64_t version);
  // Like begin_store(), but the ballot keeps the lock until `until`, unless its intent is resolved
  // already.
  void begin_intent(KeyId key, const storage::Version& ballot, Instant until);
  void end_store(KeyId key, uint64_t stored = 0);

  // Returns a count that grows with each store, and never falls, not even by a restart.
  uint64_t writes() const { return writes_; }
  // Returns true if the key has certainly not changed since writes() returned `count`.
  bool is_steady(KeyId key, uint64_t count) const;

  // Forgets the locks that have lapsed.
  void sweep(Instant now);
  bool is_idle() const { return busy_.size() == free_.size(); }

 private:
  static constexpr uint32_t kNone = UINT32_MAX;

  // The full state of a key that is locked or being written.
  struct Busy {
    KeyId key = 0;
    uint32_t next = kNone;  // This is the next busy key in the same hash chain.
    storage::Version promise{};
    uint64_t read_at = 0;  // This is the last ballot that has asked with `reads`.
    Instant locked_until{};
    storage::Version hold{};
    Instant held_at{};
    uint32_t stores = 0;
  };
  // A slot of the hash table remembers the promise of its last busy key, and a promise floor for
  // all its earlier keys.
  struct alignas(64) Slot {
    KeyId key = 0;
    uint64_t promise = 0;
    uint64_t read_at = 0;
    uint64_t floor = 0;
    uint64_t written = 0;  // `writes_` had this value at the last store of any key of the slot.
    // The chain of busy keys begins in the slot, so that a key costs only one cache miss.
    uint32_t busy = kNone;
  };

  // Returns when the key's lock lapses, with its renewals, or Instant() if it has no lock.
  Instant end_of_lock(const Busy& busy) const;
  // Returns the start of the chain in which the key is listed while it is busy.
  uint32_t head_of(KeyId key) const {
    return heads_.empty() ? slots_[key % slot_count_].busy : heads_[key % heads_.size()];
  }
  uint32_t& head_of(KeyId key) {
    return heads_.empty() ? slots_[key % slot_count_].busy : heads_[key % heads_.size()];
  }
  void grow();
  const Busy* find(KeyId key) const;
  Busy* find(KeyId key) { return const_cast<Busy*>(std::as_const(*this).find(key)); }
  Busy& make_busy(KeyId key);
  void drop_hold(Busy& busy);
  void forget_if_idle(Busy& busy);

  const size_t slot_count_;
  const bool keeps_floor_;
  std::vector<Busy> busy_;
  std::vector<uint32_t> free_;  // These entries of `busy_` are unused.
  std::vector<Slot> slots_;     // The slots are allocated when the first key is used.
  // While far more keys are busy than there are slots, the chains begin here instead.
  std::vector<uint32_t> heads_;
  struct Renewal {
    Instant until;
    bool runs_long;
  };
  std::map<storage::Version, Renewal> renewals_;
  uint64_t floor_ = 0;
  size_t holds_ = 0;
  uint64_t writes_ = 0;
  uint64_t steady_from_ = 0;  // All keys count as written when `writes_` had this value.
};

}  // namespace torc::node
