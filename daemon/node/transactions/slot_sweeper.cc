#include "daemon/node/transactions/slot_sweeper.h"

#include <algorithm>
#include <utility>

#include "daemon/node/coordinator/request_rules.h"
#include "daemon/node/transactions/slots.h"

namespace torc::node {

void SlotSweeper::start() {
  runtime_.deadlines.set(runtime_.now.at + request_timeout(*cluster_.view), *this, 0);
}

void SlotSweeper::on_deadline(uint64_t /*cookie*/) {
  constexpr size_t kTombstoneBytesMax = 4096;  // a longer record is looked at in any case
  start();
  if (!reading_.empty()) return;
  storage::ReadRecords reads{.record_bytes_max = kTombstoneBytesMax};
  for (uint32_t slot = 0; slot < kSlots; ++slot) {
    const std::string key = slot_key(slot);
    const uint32_t partition = cluster_.view->partition_of(key);
    const auto owners = cluster_.view->owners(partition);
    const auto first =
        std::ranges::find_if(owners, [this](NodeId owner) { return cluster_.is_live(owner); });
    if (first == owners.end() || *first != cluster_.self) continue;
    storage::append_data_key(reads.keys, partition, key);
    reads.items.push_back({static_cast<uint32_t>(reads.keys.size())});
    reading_.push_back(slot);
  }
  if (!reading_.empty()) runtime_.submit(*this, 0, std::move(reads));
}

void SlotSweeper::on_storage_done(uint64_t /*cookie*/, storage::StorageResult& result) {
  const std::vector<uint32_t> slots = std::exchange(reading_, {});
  const auto* const reads = std::get_if<storage::ReadRecords>(&result.value);
  if (reads == nullptr || !result.status.ok()) return;
  for (size_t i = 0; i < slots.size(); ++i) {
    const storage::ReadRecords::Item& item = reads->items[i];
    const auto record = storage::RecordView::parse(reads->record_of(item));
    if (item.bytes > reads->record_bytes_max || (record && is_key(*record))) look_at(slots[i]);
  }
}

void SlotSweeper::look_at(uint32_t slot) {
  if (!busy_.insert(slot).second) return;
  runtime_.inner.ask(decide_request(slot, {}, pb::Decide::ASK), {}, [this, slot](Reply& reply) {
    const auto decision = decision_in(reply);
    if (pb::Lock lock; decision && lock.ParseFromString(decision->lock()) && lock.node() != 0) {
      // The largest transactions take some looks longer.
      constexpr uint32_t kMsPerLook = 500;
      Seen& seen = seen_[slot];
      seen = {decision->lock(), seen.lock == decision->lock() ? seen.looks + 1 : 0};
      if (seen.looks > lock.more_ms() / kMsPerLook) return finish(slot, decision->lock());
    }
    busy_.erase(slot);
  });
}

void SlotSweeper::finish(uint32_t slot, const std::string& lock) {
  if (!runtime_.keeps(Rule::kKeepDecision)) return free(slot, lock);
  runtime_.inner.ask(decide_request(slot, lock, pb::Decide::ABORT), {}, [this, slot, lock](Reply&) {
    // By a read, whose outcome need not fit into the slot's log.
    AtomicRequest request = decide_request(slot, lock, pb::Decide::ASK);
    decide_of(request).set_wants_all(true);
    runtime_.inner.ask(std::move(request), {}, [this, slot](Reply& reply) {
      auto decision = decision_in(reply);
      if (decision && decision->state() != pb::Decision::PENDING && decision->keys_size() > 0)
        return unlock_all(slot, *std::move(decision));
      busy_.erase(slot);
    });
  });
}

void SlotSweeper::unlock_all(uint32_t slot, pb::Decision decision) {
  Finishing& finishing = finishing_[slot] = {std::move(decision)};
  const auto on_done = [&finishing](bool is_done) {
    finishing.has_failed |= !is_done;
    finishing.window.done();
  };
  const auto unlock = [this, &finishing, on_done](size_t index) {
    const pb::Decision& decided = finishing.decision;
    unlock_as_decided(runtime_, decided.lock(), decided.keys(static_cast<int>(index)), on_done);
    return true;
  };
  const auto drop_staged = [this, &finishing, on_done](size_t index) {
    const std::string& key = finishing.decision.keys(static_cast<int>(index)).staged_at();
    if (key.empty() || finishing.has_failed) return false;
    runtime_.inner.ask(staging_request(key, std::nullopt), {}, [on_done](Reply& reply) {
      on_done(!std::holds_alternative<ErrorReply>(reply));
    });
    return true;
  };
  const auto end = [this, slot] {
    const auto ended = finishing_.extract(slot);
    if (!ended.mapped().has_failed) return free(slot, ended.mapped().decision.lock());
    busy_.erase(slot);
  };
  const auto count = static_cast<size_t>(finishing.decision.keys_size());
  finishing.window.start(count, unlock,
                         [=, &finishing] { finishing.window.start(count, drop_staged, end); });
}

void SlotSweeper::free(uint32_t slot, const std::string& lock) {
  runtime_.inner.ask(decide_request(slot, lock, pb::Decide::FREE), {},
                     [this, slot](Reply&) { busy_.erase(slot); });
}

}  // namespace torc::node
