#include "daemon/node/transactions/transaction_desk.h"

#include <algorithm>
#include <utility>

#include "daemon/node/coordinator/request_rules.h"
#include "daemon/node/values/steps.h"

namespace torc::node {
namespace {

// Of transactions that run together. The more keys, the likelier one of them makes all wait.
constexpr size_t kSharedKeysMax = 64;
constexpr size_t kSharedMax = 256;

size_t keys_at_once(const TransactionRequest& request) {
  return std::min(request.keys.size(), Window::kSize);
}

size_t bytes_of(const TransactionRequest& request) {
  size_t bytes = 0;
  for (const pb::AtomicStep& step : request.command.steps()) bytes += step.value().size();
  return bytes;
}

// Those that wait for its locks must still have time left when they abort it.
uint32_t more_ms_for(const TransactionRequest& request) {
  constexpr size_t kMsMax = 2500;
  return static_cast<uint32_t>(
      std::min(request.keys.size() / 50 + (bytes_of(request) >> 14), kMsMax));
}

}  // namespace

void TransactionDesk::on_request(RequestId id, TransactionRequest request, Instant deadline) {
  for (const TransactionRequest::Key& key : request.keys) {
    auto refusal = refusal_of_level(runtime_, cluster_, key.name, request.level);
    if (refusal) return runtime_.answer(id, *std::move(refusal));
  }
  const size_t bytes = bytes_of(request);
  if (deadline == Instant()) deadline = runtime_.now.at + request_timeout(*cluster_.view);
  constexpr Duration kTimePerWindow = std::chrono::milliseconds(200);
  deadline += request.keys.size() / Window::kSize * kTimePerWindow + 4 * carrying_time(bytes);

  const bool watches = std::ranges::any_of(
      request.keys, [](const TransactionRequest::Key& key) { return key.watch.is_watched(); });
  const bool needs_locks = !request.keys.empty() && (watches || !only_reads(request.command));
  const bool may_share = !watches && request.level == Level() && bytes <= kSmallBytesMax &&
                         request.keys.size() <= kSharedKeysMax;
  const uint64_t number = ++last_number_;
  entries_[number] = {{id, std::make_shared<TransactionRequest>(std::move(request)), deadline},
                      needs_locks ? runtime_.tick() : 0,
                      may_share ? Sharing::kAny : Sharing::kNone};
  if (needs_locks) return enter_lines(number);
  ready_.empty() && running_keys_ < kRunningKeysMax ? start_snapshot(number) : wait(number);
}

void TransactionDesk::enter_lines(uint64_t number) {
  Entry& entry = entries_.at(number);
  entry.is_in_lines = true;
  for (const TransactionRequest::Key& key : entry.client.request->keys) {
    std::set<uint64_t>& line = lines_[key.name];
    entry.behind += line.empty() ? 0 : 1;
    line.insert(number);
  }
  wait(number);
}

void TransactionDesk::wait(uint64_t number) {
  Entry& entry = entries_.at(number);
  entry.is_running = false;
  if (entry.behind == 0) ready_.insert(number);
  // Not until its deadline: one that begins at the last moment ends with an unknown outcome.
  const Instant until = entry.client.deadline - request_timeout(*cluster_.view) / 5;
  entry.timer = runtime_.inner.at(until, [this, number] {
    const Transaction::Client& client = entries_.at(number).client;
    runtime_.answer(client.id,
                    ErrorReply{ErrorReply::kUnavailable,
                               "nothing has happened: earlier transactions took too long"},
                    client.deadline);
    remove(number);
  });
  start_soon();
}

// At the end of the turn, so that all of it can share a decision.
void TransactionDesk::start_soon() {
  if (ready_.empty() || std::exchange(is_start_due_, true)) return;
  runtime_.inner.at(runtime_.now.at, [this] {
    while (!ready_.empty() && running_ < kRunningMax && running_keys_ < kRunningKeysMax) {
      const uint64_t number = ready_.extract(ready_.begin()).value();
      entries_.at(number).is_in_lines ? start_transaction(number) : start_snapshot(number);
    }
    is_start_due_ = false;
  });
}

void TransactionDesk::start_snapshot(uint64_t number) {
  Entry& entry = entries_.at(number);
  runtime_.inner.cancel(entry.timer);
  const size_t keys = keys_at_once(*entry.client.request);
  running_keys_ += keys;
  entry.snapshot =
      std::make_unique<Snapshot>(services_, entry.client.request, entry.client.deadline);
  entry.snapshot->start([this, number, keys](std::optional<Reply> reply) {
    running_keys_ -= keys;
    auto ended = entries_.extract(number);
    Entry& done = ended.mapped();
    if (reply) {
      runtime_.answer(done.client.id, *std::move(reply), done.client.deadline);
      return start_soon();
    }
    entries_[++last_number_] = {done.client, runtime_.tick(), done.sharing};
    enter_lines(last_number_);
  });
}

TransactionDesk::Numbers TransactionDesk::gather(uint64_t first) const {
  Numbers numbers{first};
  auto at = entries_.find(first);
  const Sharing sharing = at->second.sharing;
  if (sharing == Sharing::kNone) return numbers;
  size_t keys = at->second.client.request->keys.size();
  // A slow script is to hold up only its own keys.
  bool with_script = has_script(at->second.client.request->command);
  bool with_strangers = false;
  for (size_t looks = 0; ++at != entries_.end() && looks < kSharedMax; ++looks) {
    const auto& [number, entry] = *at;
    if (entry.sharing == Sharing::kNone || !entry.is_in_lines || entry.is_running) continue;
    const TransactionRequest& request = *entry.client.request;
    size_t new_keys = 0;
    const bool waits_for_these = std::ranges::all_of(request.keys, [&](const auto& key) {
      const std::set<uint64_t>& line = lines_.find(key.name)->second;
      const auto own = line.find(at->first);
      new_keys += own == line.begin() ? 1 : 0;
      return own == line.begin() || std::ranges::binary_search(numbers, *std::prev(own));
    });
    const bool is_alike = new_keys == 0 && request.keys.size() == keys;
    const bool is_stranger = with_strangers || new_keys == request.keys.size();
    const bool is_script = with_script || has_script(request.command);
    if (!waits_for_these || keys + new_keys > kSharedKeysMax || (is_stranger && is_script) ||
        (!is_alike && std::min(sharing, entry.sharing) == Sharing::kSameKeys)) {
      continue;
    }
    with_strangers = is_stranger;
    with_script = is_script;
    keys += new_keys;
    numbers.push_back(number);
  }
  return numbers;
}

void TransactionDesk::start_transaction(uint64_t first) {
  const Numbers numbers = gather(first);
  std::vector<Transaction::Client> clients;
  for (const uint64_t number : numbers) {
    Entry& entry = entries_.at(number);
    entry.is_running = true;
    runtime_.inner.cancel(entry.timer);
    ready_.erase(number);
    clients.push_back(entry.client);
  }
  Entry& entry = entries_.at(first);
  pb::Lock name;
  name.set_node(cluster_.self.value);
  name.set_age(entry.age);
  name.set_more_ms(more_ms_for(*entry.client.request));
  const size_t keys = numbers.size() > 1 ? kSharedKeysMax : keys_at_once(*entry.client.request);
  ++running_;
  running_keys_ += keys;
  entry.transaction = std::make_unique<Transaction>(services_, std::move(clients), std::move(name));
  entry.transaction->start([this, numbers, keys](size_t answered) {
    --running_;
    running_keys_ -= keys;
    for (size_t i = 0; i < numbers.size(); ++i) {
      Sharing& sharing = entries_.at(numbers[i]).sharing;
      if (answered == 0) sharing = sharing == Sharing::kAny ? Sharing::kSameKeys : Sharing::kNone;
      i < answered ? remove(numbers[i]) : wait(numbers[i]);
    }
  });
}

void TransactionDesk::remove(uint64_t number) {
  const auto removed = entries_.extract(number);
  ready_.erase(number);
  for (const TransactionRequest::Key& key : removed.mapped().client.request->keys) {
    if (!removed.mapped().is_in_lines) break;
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
  start_soon();
}

}  // namespace torc::node
