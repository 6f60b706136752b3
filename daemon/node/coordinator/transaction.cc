#include "daemon/node/coordinator/transaction.h"

#include <algorithm>
#include <cassert>
#include <map>
#include <tuple>
#include <utility>

#include "daemon/node/coordinator/request_rules.h"
#include "daemon/node/time/clock_alarms.h"
#include "daemon/node/values/steps.h"
#include "storage/collection.h"
#include "storage/intent.h"

namespace torc::node {
namespace {

// A commit that begins at the last moment would leave the outcome unknown.
constexpr Duration kCommitTimeMin = std::chrono::milliseconds(200);
// So long clients wait for keys that are not their own.
constexpr Duration kSharedLockingMax = std::chrono::seconds(1);

// The more keys, the dearer their renewal. Those that wait for a dead one must still have time
// left.
Duration lease_for(size_t keys) {
  return std::min<Duration>(kLeaseMax + keys * std::chrono::microseconds(25), 7 * kLeaseMax / 2);
}

}  // namespace

bool Transaction::Client::runs_script() const {
  return has_script(request->command);
}

Transaction::Transaction(CoordinatorContext& context, std::vector<Client> clients,
                         std::function<void(const End&)> on_end)
    : context_(context),
      runtime_(context.runtime),
      clients_(std::move(clients)),
      deadline_(std::ranges::min(clients_, {}, &Client::deadline).deadline),
      on_end_(std::move(on_end)),
      run_(std::make_shared<TransactionRun>()) {
  parts_.reserve(clients_.size() * clients_.front().request->keys.size());
  for (const Client& client : clients_) {
    run_->requests.push_back(client.request);
    for (const TransactionRequest::Key& key : client.request->keys)
      parts_.push_back({key.name, key.needs_value});
  }
  if (clients_.size() > 1) {
    std::ranges::sort(parts_, [](const Part& a, const Part& b) {
      return std::tie(a.key, b.needs_value) < std::tie(b.key, a.needs_value);
    });
    parts_.erase(std::ranges::unique(parts_, {}, &Part::key).begin(), parts_.end());
  }
  run_->keys.resize(parts_.size());
  end_.is_shared = std::ranges::any_of(clients_, [this](const Client& client) {
    return client.request->keys.size() != parts_.size();
  });
  locking_until_ = deadline_ - kCommitTimeMin;
  if (end_.is_shared)
    locking_until_ = std::min(locking_until_, runtime_.now.at + kSharedLockingMax);
}

// ---- Through the keys

void Transaction::begin(Step step, size_t from, size_t to) {
  assert(window_.is_empty());
  step_ = step;
  next_ = from;
  last_ = to;
  fill();
}

void Transaction::fill() {
  if (step_ != Step::kResolve && (has_failed_ || busy_ != SIZE_MAX)) next_ = last_;
  while (next_ < last_ && window_.has_room()) begin_part(static_cast<uint32_t>(next_++));
  // Whatever the clients send next waits for the locks, and finds the new values.
  if (step_ == Step::kResolve && next_ == last_ &&
      (has_failed_ || !exceeds_majority(level(), *context_.cluster.view))) {
    end();
  }
  if (window_.is_empty()) end_step();
}

void Transaction::begin_part(uint32_t place) {
  Part& part = parts_[place];
  KeyRun& key = run_->keys[place];
  const RequestHead check{.time = part.ballot.hlc, .verb = Verb::kCheck};
  switch (step_) {
    case Step::kLook:
      return send(
          place,
          {.request = AskRequest{std::string(part.key), {}, false, part.needs_value, level()},
           .reads = reads_});
    case Step::kLock:
      asked_ = std::max<size_t>(asked_, place + 1);
      if (part.is_locked) return;
      return send(place, {.request = AskRequest{std::string(part.key), lease_, waits_}});
    case Step::kStore:
      if (key.is_intent) {
        part.is_intended = true;
        return send_store(
            place,
            {.time = key.alive_until, .lease_ms = lease_ms_of(lease_), .verb = Verb::kIntend},
            key.record);
      }
      if (!key.record.empty())
        return send_store(place, {.time = key.alive_until, .verb = Verb::kSettle},
                          std::move(key.record));
      // Without intents the moment is that of the last ask.
      if (!has_intents_) send_store(place, check);
      return;
    case Step::kValidate:
      if (!key.is_intent && runtime_.keeps(Rule::kValidateRead)) send_store(place, check);
      return;
    case Step::kResolve:
      return resolve(place);
    case Step::kRun:
    case Step::kCommit:
      assert(false);
  }
}

void Transaction::send(uint32_t place, Command&& command, size_t bytes) {
  command.id = clients_.front().id;
  command.deadline = step_ == Step::kLock ? locking_until_
                     : step_ == Step::kResolve
                         ? std::max(deadline_, runtime_.now.at + 2 * kLeaseMax)
                         : deadline_;
  command.place = place;
  command.requester = shared_from_this();
  window_.begin(bytes);
  context_.begun.push_back(std::move(command));
}

void Transaction::send_store(uint32_t place, RequestHead head, std::string record, Level level) {
  Part& part = parts_[place];
  part.is_locked = head.verb == Verb::kIntend;
  const size_t bytes = record.size();
  send(place,
       {.request = StoreRequest{std::string(part.key), head, std::move(record), part.epoch, level}},
       bytes);
}

void Transaction::on_outcome(uint32_t place, Outcome& outcome) {
  window_.end();
  if (step_ == Step::kCommit) return on_committed(outcome);
  if (step_ == Step::kResolve) {
    on_resolved(place, outcome);
  } else if (const ErrorReply* const error = outcome.error()) {
    fail(*error, error->code == ErrorReply::kTimeout);
  } else if (!outcome.reply && step_ == Step::kLock) {
    busy_ = std::min<size_t>(busy_, place);
  } else if (!outcome.reply &&
             (!parts_[place].is_intended || runtime_.keeps(Rule::kValidateWritten))) {
    fail();
  }
  fill();
}

void Transaction::on_grant(uint32_t place, Grant& grant) {
  window_.end();
  Part& part = parts_[place];
  if (step_ == Step::kLook) {
    // A key that is absent twice may have been written and flushed in between.
    const storage::Version version = std::max(grant.base.view().version, {grant.facts.flush, {}});
    const bool is_same = std::exchange(part.seen, version) == version && looks_ > 1;
    has_changed_ |= !grant.is_steady && !is_same;
  } else {
    part.is_locked = true;
    part.ballot = grant.facts.ballot;
    part.epoch = grant.epoch;
  }
  if (!has_failed_) {
    // It is fetched once, and stored in the intent.
    extend(4 * carrying_time(grant.base.record.size()));
    count(part, grant.base.record.size());
    run_->keys[place] = {part.key, std::move(grant.base), grant.facts};
  }
  fill();
}

void Transaction::end_step() {
  if (step_ == Step::kResolve) return end_resolving();
  if (has_failed_) return begin(Step::kResolve);
  switch (step_) {
    case Step::kLook:
      return end_look();
    case Step::kLock:
      return end_locking();
    case Step::kStore:
      return has_intents_ ? begin(Step::kValidate) : end();
    default:
      return commit();
  }
}

// ---- Ask

void Transaction::look() {
  ++looks_;
  has_changed_ = false;
  reads_ = context_.group_reads();
  begin(Step::kLook);
}

void Transaction::end_look() {
  constexpr uint32_t kLooksMax = 3;
  if (!has_changed_ || !runtime_.keeps(Rule::kReadTwice)) return run();
  if (looks_ == kLooksMax) {
    fail();
    return end();
  }
  for (size_t place = 0; place < parts_.size(); ++place) forget(place);
  look();
}

void Transaction::lock(std::function<void()> on_locked) {
  on_locked_ = std::move(on_locked);
  lease_ = lease_for(parts_.size());
  renew_later();
  begin(Step::kLock);
}

// It waits for a key only while it has none that comes later. So no two wait for each other, and
// each gets further with every wait.
void Transaction::end_locking() {
  const size_t busy = std::exchange(busy_, SIZE_MAX);
  if (busy != SIZE_MAX) {
    for (size_t place = busy + 1; place < asked_; ++place) forget(place);
    asked_ = busy;
    waits_ = true;
    return begin(Step::kLock, busy, busy + 1);
  }
  if (std::exchange(waits_, false)) return begin(Step::kLock, last_, parts_.size());
  if (on_locked_) std::exchange(on_locked_, {})();
  std::exchange(lacks_keys_, false) ? lock_others() : run();
}

// Its moment is after the run, so after its request has come.
void Transaction::join(Client client) {
  end_.is_shared |= client.request->keys.size() != parts_.size();
  for (const TransactionRequest::Key& key : client.request->keys)
    lacks_keys_ |= !std::ranges::binary_search(parts_, std::string_view(key.name), {}, &Part::key);
  // One that has looked without locks first can be older than these.
  const Instant earliest = std::ranges::min(clients_, {}, &Client::deadline).deadline;
  deadline_ -= earliest - std::min(earliest, client.deadline);
  locking_until_ = std::min(locking_until_, deadline_ - kCommitTimeMin);
  run_->requests.push_back(client.request);
  clients_.push_back(std::move(client));
}

// It keeps what it has, so that the next run takes the same way.
void Transaction::lock_others() {
  std::map<std::string_view, std::pair<Part, KeyRun>> all;
  for (size_t i = 0; i < parts_.size(); ++i)
    all.emplace(parts_[i].key, std::pair(parts_[i], std::move(run_->keys[i])));
  for (const RequestPointer& request : run_->requests) {
    for (const TransactionRequest::Key& key : request->keys)
      all.try_emplace(key.name, Part{key.name, key.needs_value}, KeyRun());
  }
  for (const auto& names : run_->others) {
    for (const std::string& name : names) all.try_emplace(name, Part{name, true}, KeyRun());
  }
  if (all.size() - parts_.size() >= Window::kCommandsMax)
    extend((all.size() - parts_.size()) * kTimePerKey);
  parts_.clear();
  run_->keys.clear();
  size_t key_bytes = 0;
  for (auto& [name, both] : all) {
    key_bytes += name.size();
    parts_.push_back(both.first);
    run_->keys.push_back(std::move(both.second));
  }
  asked_ = parts_.size();
  end_.is_shared |= clients_.size() > 1;
  lease_ = lease_for(parts_.size());
  if (parts_.size() > TransactionRequest::kKeysMax ||
      key_bytes > TransactionRequest::kKeyBytesMax) {
    fail(ErrorReply{ErrorReply::kTooBig,
                    "the transaction would use more than 100,000 keys, or 8 MiB of them"});
  }
  if (runtime_.now.at >= locking_until_)
    fail(ErrorReply{ErrorReply::kUnavailable,
                    "nothing has happened: it finds ever more keys; name them in KEYS"});
  begin(Step::kLock);
}

void Transaction::extend(Duration more) {
  deadline_ += more;
  locking_until_ += more;
}

void Transaction::count(Part& part, size_t bytes) {
  constexpr size_t kBytesMax = TransactionRequest::kBytesMax;
  constexpr size_t kAlwaysBytes = 64 << 10;
  constexpr size_t kHeadBytes = 128;  // of a record, which do not count for its client
  bytes -= std::min(bytes, kHeadBytes);
  const size_t more = bytes - std::exchange(part.bytes, bytes);
  bytes_ += more;
  needed_bytes_ += part.needs_value ? more : 0;
  context_.transaction_bytes += more;
  if (bytes == 0) return;
  if (needed_bytes_ > kBytesMax) return fail(too_large_error("read", kBytesMax));
  if (bytes_ > 2 * kBytesMax) return fail(too_large_error("read or replace", 2 * kBytesMax));
  if (bytes_ > kAlwaysBytes && context_.transaction_bytes > 2 * kBytesMax) fail();
}

void Transaction::release(Part& part) {
  if (std::exchange(part.is_locked, false))
    context_.tell(part.key, {.time = part.ballot.hlc, .verb = Verb::kRelease});
}

void Transaction::forget(size_t place) {
  release(parts_[place]);
  count(parts_[place], 0);
  run_->keys[place] = {};
}

void Transaction::renew_later() {
  renewal_ = runtime_.inner.at(runtime_.now.at + lease_ / 3, [this] {
    for (const Part& part : parts_) {
      if (!part.is_locked) continue;
      context_.tell(
          part.key,
          {.time = part.ballot.hlc, .lease_ms = lease_ms_of(lease_), .verb = Verb::kRenew});
    }
    renew_later();
  });
}

// ---- Run

void Transaction::run() {
  assert(looks_ > 0 || std::ranges::all_of(parts_, &Part::is_locked));
  step_ = Step::kRun;
  run_->take_time(context_.expiry.now_ms(), context_.expiry.begin_ms());
  run_->limits = runtime_.config.tree;
  if (looks_ == 0 && !parts_.empty()) {
    const Part& first = parts_.front();
    run_->decision =
        storage::decision_key(context_.cluster.view->partition_of(first.key), first.ballot);
  }
  PageSet pages(context_.page_cache.get());
  const Run::Need need = run_->run(pages, false);
  if (!needs_execution(need, pages)) return on_run(need);

  const auto then = [this, alive = weak_from_this()](Execution::End how, const ErrorReply& error) {
    const auto self = alive.lock();
    on_executed(how, error);
  };
  const auto ballot_of = [this](std::string_view key) {
    return std::ranges::lower_bound(parts_, key, {}, &Part::key)->ballot;
  };
  const bool runs_script = std::ranges::any_of(clients_, &Client::runs_script);
  execution_ = std::make_shared<Execution>(
      context_,
      Execution::Work{[run = run_](PageSet& set, bool is_slow) { return run->run(set, is_slow); },
                      runs_script, clients_.front().id, deadline_, ballot_of, then},
      std::move(pages));
  execution_->start(need);
  await_execution();
}

void Transaction::await_execution() {
  run_timer_ = runtime_.inner.at(deadline_ - kCommitTimeMin, [this, alive = weak_from_this()] {
    const auto self = alive.lock();
    if (execution_->extended_until() > deadline_) {
      deadline_ = execution_->extended_until();
      return await_execution();
    }
    execution_->cancel();
    on_executed(
        Execution::End::kFailed,
        {ErrorReply::kUnavailable, "nothing has happened: other work has kept this daemon busy"});
  });
}

void Transaction::on_executed(Execution::End how, const ErrorReply& error) {
  runtime_.inner.cancel(run_timer_);
  deadline_ = std::max(deadline_, execution_->extended_until());
  if (how == Execution::End::kDone) return on_run(run_->need);
  how == Execution::End::kFailed ? fail(error) : fail();
  begin(Step::kResolve);
}

void Transaction::on_run(Run::Need need) {
  execution_.reset();
  if (need == Run::Need::kKeys && looks_ == 0) return lock_others();
  if (need == Run::Need::kKeys) {
    fail();
  } else if (need != Run::Need::kNothing) {
    const char* const why = context_.time.refuses_lifetimes() ? kClocksDifferWords : kNoClocksWords;
    fail(ErrorReply{ErrorReply::kUnavailable, why}, true);
    end_.is_shared |= clients_.size() > 1;  // the others may need no time
  } else if (run_->error) {
    fail(run_->error);
  }
  if (has_failed_) return begin(Step::kResolve);
  if (looks_ > 0) return end();
  for (KeyRun& key : run_->keys) {
    key.base = {};
    has_intents_ |= key.is_intent;
  }
  begin(Step::kStore);
}

// ---- Store

void Transaction::commit() {
  assert(step_ == Step::kValidate && has_intents_ && !has_failed_);
  if (runtime_.now.at + kCommitTimeMin > deadline_) {
    fail(ErrorReply{ErrorReply::kUnavailable, "nothing has happened: its keys took too long"});
    return begin(Step::kResolve);
  }
  step_ = Step::kCommit;
  // Whoever aborts it takes a higher ballot, so this one is the first, and needs no promise.
  const storage::RecordView record{.version = parts_.front().ballot};
  std::string encoded = storage::encode(record) + written_keys();
  send(0, {.request = StoreRequest{run_->decision, {.verb = Verb::kStore}, std::move(encoded)}});
}

// For whoever has to finish it (repair/sweeper.h).
std::string Transaction::written_keys() const {
  storage::CollectionWriter keys;
  for (const Part& part : parts_) {
    if (part.is_intended) keys.add(part.key);
  }
  return keys.take();
}

void Transaction::on_committed(Outcome& outcome) {
  if (!outcome.reply) {
    // Refused: by an abort, or only by a floor.
    return send(0, {.request = PutRequest{run_->decision, written_keys(), false, {}, {}, {}},
                    .commits = parts_.front().ballot.hlc});
  }
  if (const ErrorReply* const error = outcome.error()) {
    is_in_doubt_ = true;
    const bool is_full = error->code == ErrorReply::kDiskFull;
    std::ranges::fill(run_->replies,
                      is_full ? *error
                              : ErrorReply{ErrorReply::kTimeout,
                                           "outcome unknown: the transaction's decision has too "
                                           "few replicas that answer; see torc status"});
  } else if (std::get<PutReply>(*outcome.reply).existed) {
    fail();
  } else if (!runtime_.keeps(Rule::kKeepDecision)) {
    context_.run_aside(deletion(run_->decision));
  }
  begin(Step::kResolve);
}

void Transaction::resolve(uint32_t place) {
  Part& part = parts_[place];
  if (!part.is_intended || is_in_doubt_) return release(part);
  const std::string intent = std::move(run_->keys[place].record);
  std::string unused;
  storage::RecordView record =
      storage::resolved(part.key, *storage::RecordView::parse(intent),
                        has_failed_ ? std::nullopt : std::optional<std::string_view>(""), unused);
  record.version = part.ballot;
  send_store(place, {.verb = Verb::kSettle}, storage::encode(record),
             has_failed_ ? Level() : level());
}

void Transaction::on_resolved(uint32_t place, const Outcome& outcome) {
  if (has_failed_) return;
  is_resolved_ &= outcome.error() == nullptr;
  const bool is_stored = outcome.reply && std::holds_alternative<PutReply>(*outcome.reply);
  if (!outcome.reply) {
    // Another ballot has passed the lock, and may have given up since.
    context_.decisions.note(run_->decision, "");
    Command settle = settling(std::string(parts_[place].key));
    settle.set_level(level());
    send(place, std::move(settle));
  } else if (is_stored && run_->keys[place].needs_checkpoint) {
    context_.run_aside(settling(std::string(parts_[place].key)));
  }
}

void Transaction::end_resolving() {
  if (!is_resolved_) {
    std::ranges::fill(
        run_->replies,
        ErrorReply{ErrorReply::kTimeout,
                   "the transaction has happened, but too few replicas are known to store it"});
  }
  end();
  if (is_resolved_ && !has_failed_ && !is_in_doubt_) context_.run_aside(deletion(run_->decision));
}

// ---- The end

void Transaction::fail(std::optional<ErrorReply> error, bool may_pass) {
  has_failed_ = true;
  if (!error || (end_.error && !end_.may_pass)) return;
  end_.error = as_refusal(*std::move(error));
  // Later clients may have time left.
  end_.may_pass = may_pass || (end_.error->code == ErrorReply::kUnavailable &&
                               runtime_.now.at + kCommitTimeMin >= deadline_);
  end_.is_shared |= clients_.size() > 1 && end_.error->code != ErrorReply::kUnavailable;
}

void Transaction::end() {
  if (!on_end_) return;
  runtime_.inner.cancel(renewal_);
  end_.deadline = deadline_;
  end_.answered = has_failed_ ? 0 : run_->replies.size();
  for (size_t i = 0; i < end_.answered; ++i)
    runtime_.answer(clients_[i].id, std::move(run_->replies[i]), deadline_);
  std::exchange(on_end_, {})(end_);
}

}  // namespace torc::node
