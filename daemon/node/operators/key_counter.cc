#include "daemon/node/operators/key_counter.h"

#include <utility>

#include "daemon/node/base/state/owners.h"

namespace torc::node {

void KeyCounter::start() {
  runtime_.deadlines.set(runtime_.now.at + kFirstGaugeDelay, *this, kGaugeTimer);
}

void KeyCounter::count(Duration patience, Sink sink) {
  const uint64_t number = ++last_caller_;
  Caller& caller = callers_[number] = {.sink = std::move(sink), .counts = estimate_};
  if (runtime_.now.at < sample_until_) {
    caller.counts = sample_;
    return answer(number);
  }
  caller.timer = runtime_.deadlines.set(runtime_.now.at + patience, *this, number);
  if (!is_running_) step(false);
}

void KeyCounter::step(bool goes_on) {
  if (!goes_on) {
    last_served_ = last_caller_;
    now_ms_ = expiry_.past_ms();
  }
  steps_ = goes_on ? steps_ + 1 : 1;
  const ClusterView& view = *cluster_.view;
  storage::CountKeys request{.now_ms = now_ms_,
                             .goes_on = goes_on,
                             .is_uneven = view.follows_slots(),
                             .measures = std::exchange(is_measure_due_, false)};
  for (uint32_t partition = 0; partition < view.partitions(); ++partition) {
    if (contains(view.owners(partition), cluster_.self)) request.partitions.push_back(partition);
  }
  // Of uneven partitions, this daemon's may have all keys.
  const uint64_t share = request.is_uneven ? view.partitions() : request.partitions.size();
  if (is_awaited()) request.exact_keys_max = kExactKeysMax * share / view.partitions();
  is_running_ = true;
  runtime_.submit(*this, 0, std::move(request));
}

void KeyCounter::on_storage_done(uint64_t /*cookie*/, storage::StorageResult& result) {
  is_running_ = false;
  if (result.status.ok()) {
    const auto counts = std::make_shared<const storage::CountKeysResult>(
        std::get<storage::CountKeysResult>(std::move(result.value)));
    if (counts->sizes) runtime_.metrics.partition_sizes = *counts->sizes;
    const bool is_uneven = cluster_.view->follows_slots();
    // Uneven partitions give no estimate before each has its sample.
    if (is_uneven && !counts->all) return step(true);
    if (counts->all) runtime_.metrics.keys = counts->all->keys;
    estimate_ = is_uneven ? counts
                          : std::make_shared<const storage::CountKeysResult>(
                                storage::CountKeysResult{.all = counts->all});
    for (auto& [number, caller] : callers_) caller.counts = counts;
    const bool wants_end =
        is_awaited() || (is_uneven && callers_.empty() && steps_ < kGaugeStepsMax);
    if (wants_end && !counts->is_final) return step(true);
    if (is_awaited() && counts->is_sample) {
      sample_ = counts;
      sample_until_ = runtime_.now.at + kSampleAgeMax;
      last_served_ = last_caller_;
    }
  }
  while (is_awaited()) answer(callers_.begin()->first);
  if (!callers_.empty() && !is_running_) step(false);
}

void KeyCounter::on_deadline(uint64_t cookie) {
  if (cookie != kGaugeTimer) return answer(cookie);
  runtime_.deadlines.set(runtime_.now.at + kGaugeInterval, *this, kGaugeTimer);
  is_measure_due_ = true;
  if (!is_running_) step(false);
}

void KeyCounter::answer(uint64_t number) {
  const Caller caller = std::move(callers_.extract(number).mapped());
  runtime_.deadlines.cancel(caller.timer);
  caller.sink(caller.counts);
}

}  // namespace torc::node
