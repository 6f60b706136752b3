#include "daemon/node/coordinator/transaction_queue.h"

#include <algorithm>
#include <utility>

#include "daemon/node/coordinator/request_rules.h"
#include "daemon/node/values/steps.h"

namespace torc::node {
namespace {

// Of transactions that run together. The more keys, the likelier one of them makes all wait.
constexpr size_t kSharedKeysMax = 48;
constexpr size_t kSharedMax = 256;
constexpr uint64_t kStartCookie = 0;  // any other is the number of one that has waited too long

size_t bytes_of(const TransactionRequest& request) {
  size_t bytes = 0;
  for (const pb::AtomicStep& step : request.command.steps()) bytes += step.value().size();
  return bytes;
}

}  // namespace

void TransactionQueue::on_request(RequestId id, TransactionRequest request, Instant deadline) {
  for (const TransactionRequest::Key& key : request.keys) {
    auto refusal = refusal_of_level(runtime_, context_.cluster, key.name, request.level);
    if (refusal) return runtime_.answer(id, *std::move(refusal));
  }
  const size_t bytes = bytes_of(request);
  if (deadline == Instant()) deadline = runtime_.now.at + request_timeout(*context_.cluster.view);
  if (request.keys.size() >= Window::kCommandsMax)
    deadline += request.keys.size() * Transaction::kTimePerKey;
  deadline += 4 * carrying_time(bytes);

  const bool watches = std::ranges::any_of(
      request.keys, [](const TransactionRequest::Key& key) { return key.watch.is_watched(); });
  const bool needs_locks = watches || !only_reads(request.command);
  const bool may_share =
      request.level == Level() && bytes <= kSmallBytesMax && request.keys.size() <= kSharedKeysMax;
  const uint64_t number = ++last_number_;
  Entry& entry =
      entries_[number] = {{id, std::make_shared<TransactionRequest>(std::move(request)), deadline},
                          may_share ? Sharing::kAny : Sharing::kNone};
  if (needs_locks && !entry.client.request->keys.empty()) enter_lines(number, entry);
  if (!entry.locks && ready_.empty() && running_keys_ < kRunningKeysMax) return start(number);
  wait(number, entry);
  start_soon();
}

bool TransactionQueue::take_over() {
  if (context_.need_keys.empty()) return false;
  for (Command& command : std::exchange(context_.need_keys, {})) {
    auto& atomic = std::get<AtomicRequest>(command.request);
    TransactionRequest::Key key{atomic.key};
    for (pb::AtomicStep& step : *atomic.command.mutable_steps()) step.set_key(atomic.key);
    pb::AtomicCommand steps;
    steps.mutable_steps()->Swap(atomic.command.mutable_steps());
    steps.set_returned_bytes_max(atomic.command.returned_bytes_max());
    key.watch = std::move(atomic.command);
    on_request(command.id, {{std::move(key)}, std::move(steps), atomic.level}, command.deadline);
  }
  return true;
}

void TransactionQueue::enter_lines(uint64_t number, Entry& entry) {
  entry.locks = true;
  entry.lines.reserve(entry.client.request->keys.size());
  for (const TransactionRequest::Key& key : entry.client.request->keys) {
    Line& line = *entry.lines.emplace_back(&lines_[key.name]);
    entry.behind += line.empty() ? 0 : 1;
    line.push_back(number);
  }
}

void TransactionQueue::wait(uint64_t number, Entry& entry) {
  entry.is_running = false;
  if (entry.behind == 0) ready_.insert(number);
  entry.timer = runtime_.deadlines.set(last_begin_of(entry), *this, number);
}

// At the end of the turn, so that all of it can share a decision.
void TransactionQueue::start_soon(Duration delay) {
  if (!ready_.empty() && !std::exchange(is_start_due_, true))
    runtime_.deadlines.set(runtime_.now.at + delay, *this, kStartCookie);
}

void TransactionQueue::on_deadline(uint64_t cookie) {
  if (cookie != kStartCookie) {
    refuse(cookie, {ErrorReply::kUnavailable,
                    "nothing has happened: other transactions have kept its keys busy"});
    return start_soon();
  }
  is_start_due_ = false;
  // Not those that end at once, and are ready again.
  for (size_t left = ready_.size(); left > 0 && !ready_.empty() && running_keys_ < kRunningKeysMax;
       --left) {
    start(*ready_.begin());
  }
}

void TransactionQueue::gather(Batch& batch, size_t keys_max) const {
  Numbers& numbers = batch.numbers;
  const Sharing sharing = entries_.at(numbers.front()).sharing;
  if (sharing == Sharing::kNone || batch.keys == 0) return;
  auto at = entries_.find(numbers.back());
  for (size_t looks = numbers.size(); ++at != entries_.end() && looks < kSharedMax; ++looks) {
    const auto& [number, entry] = *at;
    if (entry.sharing == Sharing::kNone || entry.lines.empty() || entry.is_running) continue;
    const size_t new_keys = entry.lines.size() - entry.behind;
    if (batch.keys + new_keys > keys_max) continue;
    const auto follows_these = [&, own = number](const Line* line) {
      const auto place = std::ranges::lower_bound(*line, own);
      return place == line->begin() || std::ranges::binary_search(numbers, *std::prev(place));
    };
    const bool is_alike = new_keys == 0 && entry.lines.size() == batch.keys;
    const bool is_stranger = batch.with_strangers || entry.behind == 0;
    const bool is_script = batch.with_script || has_script(entry.client.request->command);
    // A slow script is to hold up only its own keys.
    if ((is_stranger && is_script) ||
        (!is_alike && std::min(sharing, entry.sharing) == Sharing::kSameKeys) ||
        (entry.behind > 0 && !std::ranges::all_of(entry.lines, follows_these))) {
      continue;
    }
    batch.with_strangers = is_stranger;
    batch.with_script = is_script;
    batch.keys += new_keys;
    numbers.push_back(number);
  }
}

void TransactionQueue::start(uint64_t first) {
  Entry& entry = entries_.at(first);
  const TransactionRequest& request = *entry.client.request;
  const auto batch =
      std::make_shared<Batch>(Numbers{first}, request.keys.size(), has_script(request.command));
  if (entry.locks) gather(*batch, kSharedKeysMax);
  std::vector<Transaction::Client> clients;
  clients.reserve(batch->numbers.size());
  for (const uint64_t number : batch->numbers) clients.push_back(take(number));
  const size_t keys = std::min(batch->keys, Window::kCommandsMax);
  running_keys_ += keys;
  const auto transaction = entry.transaction = std::make_shared<Transaction>(
      context_, std::move(clients), [this, batch, keys](const Transaction::End& end) {
        running_keys_ -= keys;
        on_end(batch->numbers, end);
      });
  if (!entry.locks) return transaction->look();
  // Those that have come while it has waited for its keys.
  transaction->lock([this, batch, &entry] {
    const size_t before = batch->numbers.size();
    gather(*batch, batch->keys);
    for (const uint64_t number : std::span(batch->numbers).subspan(before))
      entry.transaction->join(take(number));
  });
}

Transaction::Client TransactionQueue::take(uint64_t number) {
  Entry& entry = entries_.at(number);
  entry.is_running = true;
  runtime_.deadlines.cancel(std::exchange(entry.timer, 0));
  ready_.erase(number);
  return entry.client;
}

void TransactionQueue::on_end(const Numbers& numbers, const Transaction::End& end) {
  constexpr uint32_t kErrorsMax = 3;
  bool has_locked = false;
  for (size_t i = 0; i < numbers.size(); ++i) {
    Entry& entry = entries_.at(numbers[i]);
    entry.transaction.reset();
    has_locked = entry.locks;
    if (i < end.answered) {
      remove(numbers[i]);
    } else if (end.error && !end.is_shared &&
               (!end.may_pass || ++entry.errors == kErrorsMax ||
                runtime_.now.at >= last_begin_of(entry))) {
      refuse(numbers[i], *end.error);
    } else if (!has_locked) {
      // The keys have changed too often, or it needs more. So it takes locks, behind those that
      // wait for them.
      auto moved = entries_.extract(numbers[i]);
      moved.key() = ++last_number_;
      Entry& last = entries_.insert(std::move(moved)).position->second;
      last.client.deadline = std::max(last.client.deadline, end.deadline);
      enter_lines(last_number_, last);
      wait(last_number_, last);
    } else {
      if (end.error && end.is_shared)
        entry.sharing = entry.sharing == Sharing::kAny ? Sharing::kSameKeys : Sharing::kNone;
      wait(numbers[i], entry);
    }
  }
  const bool pauses = end.answered == 0 && has_locked;
  start_soon(std::chrono::microseconds(pauses ? 1 + runtime_.env.random() % 2000 : 0));
}

// Not its deadline: one that begins at the last moment ends with an unknown outcome.
Instant TransactionQueue::last_begin_of(const Entry& entry) const {
  return entry.client.deadline - request_timeout(*context_.cluster.view) / 5;
}

void TransactionQueue::refuse(uint64_t number, const ErrorReply& error) {
  const Transaction::Client& client = entries_.at(number).client;
  runtime_.answer(client.id, error, client.deadline);
  remove(number);
}

void TransactionQueue::remove(uint64_t number) {
  const auto removed = entries_.extract(number);
  const Entry& entry = removed.mapped();
  ready_.erase(number);
  for (size_t i = 0; i < entry.lines.size(); ++i) {
    Line& line = *entry.lines[i];
    const bool was_first = line.front() == number;
    line.erase(std::ranges::lower_bound(line, number));
    if (line.empty()) {
      lines_.erase(entry.client.request->keys[i].name);
    } else if (was_first) {
      Entry& next = entries_.at(line.front());
      if (--next.behind == 0 && !next.is_running) ready_.insert(line.front());
    }
  }
}

}  // namespace torc::node
