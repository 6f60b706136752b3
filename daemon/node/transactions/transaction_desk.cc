#include "daemon/node/transactions/transaction_desk.h"

#include <utility>

#include "daemon/node/coordinator/request_rules.h"

namespace torc::node {

void TransactionDesk::on_request(RequestId id, TransactionRequest request, Instant deadline) {
  for (const TransactionRequest::Key& key : request.keys) {
    auto refusal = refusal_of_level(runtime_, cluster_, key.name, request.level);
    if (refusal) return runtime_.answer(id, *std::move(refusal));
  }
  if (deadline == Instant()) deadline = runtime_.now.at + request_timeout(*cluster_.view);
  pb::Lock lock;
  lock.set_node(cluster_.self.value);
  lock.set_age(runtime_.tick());
  auto transaction =
      std::make_unique<Transaction>(services_, id, std::move(request), std::move(lock), deadline);

  const uint64_t number = ++last_number_;
  Entry& entry = entries_[number] = {std::move(transaction)};
  for (const TransactionRequest::Key& key : entry.transaction->keys()) {
    std::set<uint64_t>& line = lines_[key.name];
    entry.behind += !line.empty();
    line.insert(number);
  }
  if (entry.behind == 0) ready_.insert(number);
  // Not until its deadline: one that begins at the last moment ends with an unknown outcome.
  entry.timer = runtime_.inner.at(deadline - (deadline - runtime_.now.at) / 5, [this, number] {
    entries_.at(number).transaction->refuse(
        "nothing has happened: earlier transactions took too long");
    remove(number);
  });
  start_ready();
}

void TransactionDesk::start_ready() {
  while (!ready_.empty() && running_ < kRunningMax && running_keys_ < kRunningKeysMax) {
    const uint64_t number = ready_.extract(ready_.begin()).value();
    Entry& entry = entries_.at(number);
    const size_t keys = entry.transaction->keys().size();
    runtime_.inner.cancel(entry.timer);
    ++running_;
    running_keys_ += keys;
    entry.transaction->start([this, number, keys] {
      --running_;
      running_keys_ -= keys;
      remove(number);
    });
  }
}

void TransactionDesk::remove(uint64_t number) {
  const auto removed = entries_.extract(number);
  ready_.erase(number);
  for (const TransactionRequest::Key& key : removed.mapped().transaction->keys()) {
    const auto line = lines_.find(key.name);
    const bool was_first = *line->second.begin() == number;
    line->second.erase(number);
    if (line->second.empty()) {
      lines_.erase(line);
    } else if (const uint64_t next = *line->second.begin();
               was_first && --entries_.at(next).behind == 0) {
      ready_.insert(next);
    }
  }
  start_ready();
}

}  // namespace torc::node
