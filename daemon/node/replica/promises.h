// Promises: for each key the highest ballot that this owner has promised or stored, and whether
// that is still a lock. They are in memory only, and most are soon forgotten; but the promise of a
// key never seems to fall. Keys are known by their hash: two with the same one share a promise.
// Pure; used by the Replica.
//
// A *hold* is a lock that stops reads, too. When its lock lapses it stays, until a record at or
// above its ballot is stored: that keeps the store of its pipeline out.
//
// Ballots are compared by their HLC alone. An owner promises each HLC to one coordinator at most,
// so only one of them can get a majority, and store.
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

  // `keeps_floor` is Rule::kFloor.
  Promises(size_t slots, bool keeps_floor) : slot_count_(slots), keeps_floor_(keeps_floor) {}

  // From now on all keys count as promised up to here.
  void raise_floor(uint64_t hlc);
  // No read that has begun is steady.
  void count_all_as_written(uint64_t hlc);

  // It is about to be used.
  void prefetch(KeyId key) const {
    if (!slots_.empty()) __builtin_prefetch(&slots_[key % slot_count_]);
  }

  struct Answer {
    enum Verdict : uint8_t { kGranted, kWaits, kRefused, kHeld } verdict;
    // kGranted: a write that reads has just asked, and may yet have to find itself in the log.
    bool is_contended = false;
    Instant until = kNever;   // kWaits: the lock lapses then; kNever: it waits for the disk
    bool meets_hold = false;  // kGranted: of another ballot
  };
  // A promise is a lock until `until`. A higher ballot waits for that, and for the key's writes
  // that are on their way to the disk, since it must read them. One that `holds` or
  // `gives_way` waits for no lock, and gets kHeld.
  Answer ask(KeyId key, const storage::Version& ballot, bool reads, Instant now, Instant until,
             bool holds = false, bool gives_way = false);
  // kHeld: the hold has lapsed.
  Answer read(KeyId key, Instant now) const;
  // As the last renewal of its lock has told.
  bool is_locked_for_long(KeyId key) const;
  bool has_holds() const { return holds_ > 0; }
  // The ballot whose hold on the key has neither lapsed nor been passed; zero if there is none.
  storage::Version holder(KeyId key, Instant now) const;
  // No store of this ballot will come.
  void end_hold(KeyId key, const storage::Version& ballot);
  // Both change only the locks that the ballot still has.
  void renew(const storage::Version& ballot, Instant until, bool runs_long = false);
  void release(KeyId key, const storage::Version& ballot);

  enum class Passage : uint8_t {
    kFree,
    kPromised,   // to a higher ballot
    kForgotten,  // perhaps only the floor is higher
  };
  Passage judge_store(KeyId key, uint64_t version) const;
  // The record enters the queue of the disk, and leaves it.
  void begin_store(KeyId key, uint64_t version);
  // The same, and the ballot has the lock until then, unless its intent is resolved already.
  void begin_intent(KeyId key, const storage::Version& ballot, Instant until);
  void end_store(KeyId key, uint64_t stored = 0);

  // Grows with each store, and never falls, not even by a restart.
  uint64_t writes() const { return writes_; }
  // Whether the key has stayed as it is since writes() was `count`.
  bool is_steady(KeyId key, uint64_t count) const;

  // Forgets the locks that have lapsed.
  void sweep(Instant now);
  bool is_idle() const { return busy_.size() == free_.size(); }

 private:
  static constexpr uint32_t kNone = UINT32_MAX;

  // Of a key that is locked, or being written.
  struct Busy {
    KeyId key = 0;
    uint32_t next = kNone;  // of the same slot
    storage::Version promise{};
    uint64_t read_at = 0;  // the last ballot that has read it
    Instant locked_until{};
    storage::Version hold{};
    Instant held_at{};
    uint32_t stores = 0;
  };
  // Remembers the last key that was busy, and a bound for all before it.
  struct alignas(64) Slot {
    KeyId key = 0;
    uint64_t promise = 0;
    uint64_t read_at = 0;
    uint64_t floor = 0;
    uint64_t written = 0;   // writes_ at the last store of any of them
    uint32_t busy = kNone;  // the first; so a key costs one miss of the processor's cache
  };

  // Instant(): it has no lock.
  Instant end_of_lock(const Busy& busy) const;
  // Of the chain in which the key stands if it is busy.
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
  std::vector<uint32_t> free_;   // of these
  std::vector<Slot> slots_;      // none until the first key
  std::vector<uint32_t> heads_;  // in place of those in the slots, while far more keys are busy
  struct Renewal {
    Instant until;
    bool runs_long;
  };
  std::map<storage::Version, Renewal> renewals_;
  uint64_t floor_ = 0;
  size_t holds_ = 0;
  uint64_t writes_ = 0;
  uint64_t steady_from_ = 0;  // all keys count as written at this count
};

}  // namespace torc::node
