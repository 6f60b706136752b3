// KeyCounter: has storage count the live keys of the partitions that this daemon owns
// (storage/partitions/key_count.h). A count runs only while a caller waits for it, and all callers
// that came before it began share it. Beside that, a sample now and then keeps the gauges of keys
// and of the partitions' sizes near the truth. Used by the StatusDesk.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/time/expiry_clock.h"

namespace torc::node {

class KeyCounter final : public Part {
 public:
  // Null: nothing was ever counted.
  using Counts = std::shared_ptr<const storage::CountKeysResult>;
  using Sink = std::function<void(const Counts&)>;

  // Of the cluster. The promise is a million; the rest is for the error of the sample that decides.
  static constexpr uint64_t kExactKeysMax = 1'100'000;
  // A count that has ended with a sample also answers those who come so much later.
  static constexpr Duration kSampleAgeMax = std::chrono::seconds(1);
  static constexpr Duration kFirstGaugeDelay = std::chrono::seconds(2);
  static constexpr Duration kGaugeInterval = std::chrono::seconds(10);
  // The gauge of uneven partitions needs several steps, but must not read much of the store.
  static constexpr uint32_t kGaugeStepsMax = 16;

  KeyCounter(Runtime& runtime, const ClusterState& cluster, const ExpiryClock& expiry)
      : runtime_(runtime), cluster_(cluster), expiry_(expiry) {}

  // Called once, when this daemon has become a member.
  void start();
  // `sink` is called once: at the end of the count, or after `patience` with the estimate so far.
  void count(Duration patience, Sink sink);
  size_t waiting() const { return callers_.size(); }

  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;
  void on_deadline(uint64_t cookie) override;

 private:
  static constexpr uint64_t kGaugeTimer = 0;  // other cookies are the numbers of callers

  struct Caller {
    Sink sink;
    Deadlines::Handle timer = 0;
    Counts counts{};  // the latest since it came, or else `estimate_`
  };

  void step(bool goes_on);
  // Whether a caller waits for the count that runs.
  bool is_awaited() const { return !callers_.empty() && callers_.begin()->first <= last_served_; }
  void answer(uint64_t number);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const ExpiryClock& expiry_;
  std::map<uint64_t, Caller> callers_;
  uint64_t last_caller_ = 0;
  uint64_t last_served_ = 0;  // by the count that runs
  uint64_t now_ms_ = 0;       // at which that judges lifetimes
  bool is_running_ = false;
  bool is_measure_due_ = false;
  uint32_t steps_ = 0;  // of the count that runs
  // Of the last step. It has no partitions, which may have changed, unless they are uneven.
  Counts estimate_;
  Counts sample_;
  Instant sample_until_{};
};

}  // namespace torc::node
