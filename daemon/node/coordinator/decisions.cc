#include "daemon/node/coordinator/decisions.h"

#include <utility>

#include "daemon/node/base/key_log.h"
#include "storage/intent.h"

namespace torc::node {

const Decisions::Value* Decisions::find(const std::string& key) const {
  const auto found = known_.find(key);
  return found != known_.end() ? &found->second : nullptr;
}

void Decisions::note(const std::string& key, Value value) {
  constexpr size_t kKnownMax = 4096;
  if (known_.size() == kKnownMax) known_.clear();
  known_.insert_or_assign(key, std::move(value));
}

// A decision that was deleted looks like an abort. But then its intents are resolved under a ballot
// above that of any attempt that still sees one, and such an attempt answers only after a store.
void Decisions::settle(const std::string& key, std::function<void(const ErrorReply*)> then) {
  auto& waiters = waiting_[key];
  waiters.push_back(std::move(then));
  if (waiters.size() > 1) return;
  // Its commit needs no promise.
  if (storage::is_decision_key(key)) runtime_.observe(storage::ballot_of_decision(key).hlc);
  Command fence = settling(key, runtime_.keeps(Rule::kAbortIsWritten) ? Command::Settling::kFence
                                                                      : Command::Settling::kAgreed);
  fence.id = runtime_.inner.expect([this, key](Reply& reply) {
    if (const auto* const read = std::get_if<GetReply>(&reply)) {
      const std::string_view kept = storage::is_old_decision_key(key) ? read->value() : "";
      note(key, read->found ? Value(kept) : std::nullopt);
    }
    const auto ended = waiting_.extract(key);
    for (const auto& waiter : ended.mapped()) waiter(std::get_if<ErrorReply>(&reply));
  });
  run_(std::move(fence));
}

Copy resolve(std::string_view key, const Copy& intent, const Decisions::Value& decision) {
  const storage::RecordView held = intent.view();
  std::string value;
  std::string log;
  storage::RecordView record = storage::resolved(key, held, decision, value);
  if (held.old) {
    record.log = log = KeyLog::of(held).encode(held.version, false);
    record.old.reset();
  }
  Copy copy{storage::encode(record)};
  copy.bytes = copy.record.size();
  return copy;
}

}  // namespace torc::node
