#include "daemon/node/coordinator/transaction_queue.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include "daemon/node/coordinator/request_rules.h"
#include "daemon/node/values/steps.h"

namespace torc::node {
namespace {

// Of transactions that run together. The more keys, the likelier one of them makes all wait. Those
// that would wait for each other anyway can have more.
constexpr size_t kSharedKeysMax = 48;
constexpr size_t kRelatedKeysMax = 1024;
constexpr size_t kSharedMax = 256;
constexpr uint64_t kStartCookie = 0;  // any other is the number of one that has waited too long

size_t bytes_of(const TransactionRequest& request) {
  size_t bytes = 0;
  for (const pb::AtomicStep& step : request.command.steps()) bytes += step.value().size();
  return bytes;
}

bool may_share(const TransactionRequest& request) {
  return request.level == Level() && request.keys.size() <= kSharedKeysMax &&
         bytes_of(request) <= kSmallBytesMax;
}

bool needs_locks(const TransactionRequest& request) {
  const auto watches = [](const TransactionRequest::Key& key) { return key.watch.is_watched(); };
  return !only_reads(request.command) || std::ranges::any_of(request.keys, watches);
}

size_t keys_named_by(std::span<const Transaction::Client> clients) {
  size_t keys = 0;
  for (const Transaction::Client& client : clients) keys += client.request->keys.size();
  return keys;
}

}  // namespace

void TransactionQueue::on_request(RequestId id, TransactionRequest request, Instant deadline) {
  if (auto client = admit(id, std::move(request), deadline))
    enter({*std::move(client)}, Sharing::kAny);
}

void TransactionQueue::on_pipeline(std::vector<Arrival> arrivals) {
  Clients clients;
  size_t keys = 0;
  bool is_cut = false;
  for (auto& [id, request] : arrivals) {
    keys += request.keys.size();
    if (!clients.empty() && !is_cut) {
      const TransactionRequest& first = *clients.front().request;
      is_cut = clients.size() == kSharedMax || keys > kRelatedKeysMax || !may_share(first) ||
               !may_share(request) || (!needs_locks(first) && needs_locks(request));
    }
    if (is_cut) {
      give_back(id, std::move(request));
    } else if (auto client = admit(id, std::move(request), {})) {
      clients.push_back(*std::move(client));
    }
  }
  if (!clients.empty()) enter(std::move(clients), Sharing::kAny);
}

std::optional<Transaction::Client> TransactionQueue::admit(RequestId id, TransactionRequest request,
                                                           Instant deadline) {
  for (const TransactionRequest::Key& key : request.keys) {
    auto refusal = refusal_of_level(runtime_, context_.cluster, key.name, request.level);
    if (!refusal) continue;
    runtime_.answer(id, *std::move(refusal));
    return std::nullopt;
  }
  if (deadline == Instant()) deadline = runtime_.now.at + request_timeout(*context_.cluster.view);
  if (request.keys.size() >= Window::kCommandsMax)
    deadline += request.keys.size() * Transaction::kTimePerKey;
  deadline += 4 * carrying_time(bytes_of(request));
  return {{id, std::make_shared<TransactionRequest>(std::move(request)), deadline}};
}

void TransactionQueue::enter(Clients clients, Sharing sharing) {
  const TransactionRequest& first = *clients.front().request;
  const uint64_t number = ++last_number_;
  Entry& entry =
      entries_[number] = {std::move(clients), may_share(first) ? sharing : Sharing::kNone};
  entry.has_script = std::ranges::any_of(entry.clients, &Transaction::Client::runs_script);
  if (needs_locks(first) && keys_named_by(entry.clients) > 0) enter_lines(number, entry);
  if (!entry.locks && ready_.empty() && running_keys_ < kRunningKeysMax) return start(number);
  wait(number, entry);
  start_soon();
}

bool TransactionQueue::take_over() {
  if (context_.need_keys.empty()) return false;
  for (Command& command : std::exchange(context_.need_keys, {})) {
    auto& atomic = std::get<AtomicRequest>(command.request);
    TransactionRequest::Key key{atomic.key};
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
  entry.lines.reserve(entry.clients.front().request->keys.size());
  for (const Transaction::Client& client : entry.clients) {
    for (const TransactionRequest::Key& key : client.request->keys) {
      auto& named = *lines_.try_emplace(key.name).first;
      Line& line = named.second;
      if (!line.empty() && line.back() == number) continue;
      entry.behind += line.empty() ? 0 : 1;
      line.push_back(number);
      entry.lines.push_back(&named);
    }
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
    const bool is_stranger = batch.with_strangers || entry.behind == 0;
    if (batch.keys + new_keys > (is_stranger ? keys_max : kRelatedKeysMax) ||
        batch.clients + entry.clients.size() > kSharedMax) {
      continue;
    }
    const auto follows_these = [&, own = number](const Lines::value_type* named) {
      const Line& line = named->second;
      const auto place = std::ranges::lower_bound(line, own);
      return place == line.begin() || std::ranges::binary_search(numbers, *std::prev(place));
    };
    const bool is_alike = new_keys == 0 && entry.lines.size() == batch.keys;
    const bool is_script = batch.with_script || entry.has_script;
    // A slow script is to hold up only its own keys.
    if ((is_stranger && is_script) ||
        (!is_alike && std::min(sharing, entry.sharing) == Sharing::kSameKeys) ||
        (entry.behind > 0 && !std::ranges::all_of(entry.lines, follows_these))) {
      continue;
    }
    batch.with_strangers = is_stranger;
    batch.with_script = is_script;
    batch.keys += new_keys;
    batch.clients += entry.clients.size();
    numbers.push_back(number);
  }
}

void TransactionQueue::start(uint64_t first) {
  Entry& entry = entries_.at(first);
  const auto batch = std::make_shared<Batch>(
      Numbers{first}, entry.locks ? entry.lines.size() : keys_named_by(entry.clients),
      entry.clients.size(), entry.has_script);
  if (entry.locks) gather(*batch, kSharedKeysMax);
  Clients clients;
  clients.reserve(batch->clients);
  for (const uint64_t number : batch->numbers)
    std::ranges::copy(take(number), std::back_inserter(clients));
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
    for (const uint64_t number : std::span(batch->numbers).subspan(before)) {
      for (const Transaction::Client& client : take(number)) entry.transaction->join(client);
    }
  });
}

const TransactionQueue::Clients& TransactionQueue::take(uint64_t number) {
  Entry& entry = entries_.at(number);
  entry.is_running = true;
  runtime_.deadlines.cancel(std::exchange(entry.timer, 0));
  ready_.erase(number);
  return entry.clients;
}

void TransactionQueue::on_end(const Numbers& numbers, const Transaction::End& end) {
  constexpr uint32_t kErrorsMax = 3;
  bool has_locked = false;
  size_t answered = end.answered;
  for (size_t i = 0; i < numbers.size(); ++i) {
    Entry& entry = entries_.at(numbers[i]);
    entry.transaction.reset();
    has_locked = entry.locks;
    if (answered > 0) {
      const size_t own = std::min(answered, entry.clients.size());
      answered -= own;
      remove(numbers[i], own);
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
      for (Transaction::Client& client : last.clients)
        client.deadline = std::max(client.deadline, end.deadline);
      enter_lines(last_number_, last);
      wait(last_number_, last);
    } else if (end.error && end.is_shared && entry.clients.size() > 1) {
      Transaction::Client first = entry.clients.front();
      remove(numbers[i], 1);
      enter({std::move(first)}, Sharing::kSameKeys);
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
  return entry.clients.front().deadline - request_timeout(*context_.cluster.view) / 5;
}

void TransactionQueue::refuse(uint64_t number, const ErrorReply& error) {
  const Transaction::Client& client = entries_.at(number).clients.front();
  runtime_.answer(client.id, error, client.deadline);
  remove(number, 1);
}

void TransactionQueue::remove(uint64_t number, size_t kept) {
  const auto removed = entries_.extract(number);
  const Entry& entry = removed.mapped();
  ready_.erase(number);
  for (const Transaction::Client& client : std::span(entry.clients).subspan(kept))
    give_back(client.id, *client.request);
  for (Lines::value_type* const named : entry.lines) {
    Line& line = named->second;
    const bool was_first = line.front() == number;
    line.erase(std::ranges::lower_bound(line, number));
    if (line.empty()) {
      lines_.erase(lines_.find(named->first));
    } else if (was_first) {
      Entry& next = entries_.at(line.front());
      if (--next.behind == 0 && !next.is_running) ready_.insert(line.front());
    }
  }
}

void TransactionQueue::give_back(RequestId id, TransactionRequest request) {
  runtime_.reply(id, ReturnedReply{std::make_shared<Request>(std::move(request))});
}

}  // namespace torc::node
