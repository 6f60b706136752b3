// Three owners of one key that were upgraded while they differed: random writes of formats 2 and 3,
// some of them acknowledged, and then writes of format 4, stale copies and restarts.
#include <doctest/doctest.h>
#include <rapidcheck.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "storage/engine/memory_engine.h"
#include "storage/executor/batch_executor.h"
#include "storage/records/reconcile.h"
#include "tests/storage/any_record.h"

namespace torc::storage::old_owners_test {
namespace {

constexpr size_t kOwners = 3;
constexpr uint64_t kFarAhead = 1000;  // of all versions that others make

// What a client can tell of a record.
struct State {
  std::string value;  // empty: there is none
  uint64_t expiry_ms = 0;
  std::string lock;

  static State of(const RecordView& record) {
    return {std::string(record.value), record.expiry_ms, std::string(record.lock)};
  }
  bool operator==(const State&) const = default;
};

class Owner {
 public:
  void merge(const std::string& record, Origin origin) {
    if (!record.empty()) run(MergeRecord{0, "k", record, 0, origin});
  }
  std::string read() { return std::get<ReadRecordResult>(run(ReadRecord{0, "k"}).value).record; }
  void restart() { executor_ = std::make_unique<BatchExecutor>(engine_); }

 private:
  template <typename Op>
  StorageResult run(Op op) {
    std::vector<StorageRequest> requests{{0, std::move(op)}};
    StorageResult result = executor_->execute_writes(requests, true).at(0);
    RC_ASSERT(result.status.ok());
    return result;
  }

  MemoryEngine engine_;
  std::unique_ptr<BatchExecutor> executor_ = std::make_unique<BatchExecutor>(engine_);
};

class History {
 public:
  void write_plain() { send_write(in_old_form(any_value(tick())), Origin::kRepair); }

  // The value that was read is written back, and the register travels alone.
  void expire_plain() {
    const size_t unasked = any_owner();
    const std::string found = read_without(unasked);
    RecordView record = RecordView::parse(found).value();
    if (!is_key(record)) return;
    for (size_t i = 1; i < kOwners; ++i) store((unasked + i) % kOwners, found, Origin::kRepair);
    const Version version = tick();
    record.expiry_ms = *rc::gen::element<uint64_t>(0, version.hlc);
    const Expiry expiry{version, record.version, record.expiry_ms};
    if (send(in_old_form({}, {.expiry = expiry}), Origin::kRepair)) {
      std::erase_if(possible_, [&](const Possible& one) { return one.version <= record.version; });
    }
    allow(record);
  }

  // It stays pending, unless an atomic write follows.
  void claim() {
    const size_t owner = any_owner();
    const std::string held = owners_[owner].read();
    RecordView record = held.empty() ? in_old_form({.version = kNeverWritten, .tombstone = true})
                                     : RecordView::parse(held).value();
    OldForm form = record.old.value_or(OldForm());
    if (!record.version || form.ballot) return;
    form.claimed_at = tick().hlc;
    record.old = form;
    store(owner, encode(record), Origin::kRepair);
  }

  // By a clock that is ahead. The others have refused it, since they were claimed.
  void leave_plain_write() {
    const RecordView record = in_old_form(any_value({tick().hlc + kFarAhead, NodeId{2}}));
    store(any_owner(), encode(record), Origin::kRepair);
    if (!is_atomic_) allow(record);
  }

  // Each under a new leader, whose clock may be ahead of that of the next one.
  void write_atomic() {
    const Version ballot = tick();
    const uint64_t ahead = *rc::gen::element<uint64_t>(0, kFarAhead);
    RecordView record = any_value({tick().hlc + ahead, NodeId{1}});
    if (one_in(3)) record.lock = "lock";
    OldForm form{.ballot = ballot, .log = "log"};
    if (!record.tombstone && one_in(2)) form.expiry = {record.version, record.version, ballot.hlc};
    is_atomic_ |= send_write(in_old_form(record, form), Origin::kRepair);
  }

  // Its ballot is above what a majority holds, and may be below what the third owner does.
  void write_new() {
    const std::string found = read_without(any_owner());
    RecordView record = RecordView::parse(found).value();
    clock_ = std::max(clock_, newest_hlc(record));
    if (one_in(2)) {
      record = any_value(tick());
    } else {  // it changes nothing
      record.tombstone = !is_key(record);
      record.version = tick();
      record.old.reset();
    }
    send_write(record, Origin::kClient);
  }

  void deliver_stale_copy() {
    const std::string copy = copies_[*rc::gen::inRange<size_t>(0, copies_.size())];
    store(any_owner(), copy, Origin::kRepair);
  }

  void restart() { owners_[any_owner()].restart(); }

  void check_majorities() {
    for (size_t unasked = 0; unasked < kOwners; ++unasked) {
      const std::string found = read_without(unasked);
      const State state = State::of(RecordView::parse(found).value());
      RC_ASSERT(std::ranges::count(possible_, state, &Possible::state) > 0);
    }
  }

  void check_convergence() {
    for (Owner& to : owners_) {
      for (Owner& from : owners_) to.merge(from.read(), Origin::kRepair);
    }
    for (Owner& owner : owners_) RC_ASSERT(owner.read() == owners_.front().read());
    check_majorities();
  }

 private:
  struct Possible {
    Version version;
    State state;
  };

  static bool one_in(int count) { return *rc::gen::resize(100, rc::gen::inRange(0, count)) == 0; }
  static size_t any_owner() { return *rc::gen::resize(100, rc::gen::inRange<size_t>(0, kOwners)); }
  Version tick() { return {++clock_, NodeId{1}}; }

  // Valid until the next call.
  RecordView any_value(const Version& version) {
    if (one_in(4)) return {.version = version, .tombstone = true};
    value_ = std::to_string(clock_);
    return {.version = version, .value = value_};
  }

  void store(size_t owner, const std::string& record, Origin origin) {
    owners_[owner].merge(record, origin);
    copies_.push_back(record);
    copies_.push_back(owners_[owner].read());
  }

  // Whether it has reached a majority.
  bool send(const RecordView& record, Origin origin) {
    const size_t first = any_owner();
    const size_t reached = 1 + any_owner();
    for (size_t i = 0; i < reached; ++i) store((first + i) % kOwners, encode(record), origin);
    return reached > kOwners / 2;
  }

  bool send_write(const RecordView& record, Origin origin) {
    const bool is_acknowledged = send(record, origin);
    if (is_acknowledged) possible_.clear();
    allow(record);
    return is_acknowledged;
  }

  void allow(const RecordView& record) { possible_.push_back({record.version, State::of(record)}); }

  std::string read_without(size_t unasked) {
    std::string joined = owners_[(unasked + 1) % kOwners].read();
    RC_ASSERT(join_into(joined, owners_[(unasked + 2) % kOwners].read()).ok());
    return joined;
  }

  std::array<Owner, kOwners> owners_;
  // The last acknowledged write, and those that may yet happen.
  std::vector<Possible> possible_{Possible()};
  std::vector<std::string> copies_{""};  // all that was ever sent or held
  uint64_t clock_ = kNeverWritten.hlc;
  bool is_atomic_ = false;
  std::string value_;
};

using Step = void (History::*)();

void take_steps(History& history, int count_max, const std::vector<Step>& steps) {
  const auto below = [](size_t end) {
    return *rc::gen::resize(100, rc::gen::inRange<size_t>(0, end));
  };
  for (size_t left = below(count_max + 1); left > 0; --left) {
    (history.*steps[below(steps.size())])();
    history.check_majorities();
  }
}

TEST_CASE("old owners: no acknowledged write loses to a stale copy, before or after the upgrade") {
  CHECK(rc::check("acknowledged", [] {
    for (int i = 0; i < 5; ++i) {
      History history;
      take_steps(history, 6, {&History::write_plain, &History::expire_plain});
      take_steps(history, 4,
                 {&History::claim, &History::leave_plain_write, &History::write_atomic});
      take_steps(history, 10,
                 {&History::write_new, &History::deliver_stale_copy, &History::restart});
      history.check_convergence();
    }
  }));
}

}  // namespace
}  // namespace torc::storage::old_owners_test
