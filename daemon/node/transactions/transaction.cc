#include "daemon/node/transactions/transaction.h"

#include <algorithm>
#include <utility>

#include "daemon/node/values/decision.h"

namespace torc::node {
namespace {

// So many requests may fail before the client hears of it. Conflicts do not count.
constexpr uint32_t kErrorsMax = 3;
// A commit that begins at the last moment would leave the outcome unknown.
constexpr Duration kAttemptMin = std::chrono::milliseconds(200);
// So long clients wait for keys that are not their own.
constexpr Duration kSharedLockingMax = std::chrono::seconds(1);
// Beyond this the new values do not stand in the decision.
constexpr size_t kDecidedBytesMax = 4 << 20;

ErrorReply conflict_error() {
  return {ErrorReply::kUnavailable, "other transactions have kept its keys busy"};
}

// Whatever has become of a request before the commit, the transaction has not happened.
ErrorReply as_refusal(ErrorReply error) {
  constexpr std::string_view kUnknown = "outcome unknown: ";
  if (error.code != ErrorReply::kTimeout) return error;
  if (error.message.starts_with(kUnknown)) error.message.erase(0, kUnknown.size());
  return {ErrorReply::kUnavailable, "nothing has happened: " + error.message};
}

}  // namespace

Transaction::Transaction(TransactionServices& services, std::vector<Client> clients, pb::Lock name)
    : services_(services),
      runtime_(services.runtime),
      clients_(std::move(clients)),
      deadline_(std::ranges::min(clients_, {}, &Client::deadline).deadline),
      name_(std::move(name)),
      bytes_(services) {
  for (const Client& client : clients_) {
    for (const TransactionRequest::Key& key : client.request->keys)
      parts_.push_back({&key, key.needs_value});
  }
  const auto name_of = [](const Part& part) -> const std::string& { return part.key->name; };
  if (clients_.size() > 1) {
    std::ranges::sort(parts_, [&](const Part& a, const Part& b) {
      return std::tie(name_of(a), b.needs_value) < std::tie(name_of(b), a.needs_value);
    });
    parts_.erase(std::ranges::unique(parts_, {}, name_of).begin(), parts_.end());
  }
  are_alike_ = std::ranges::all_of(clients_, [this](const Client& client) {
    return client.request->keys.size() == parts_.size();
  });
  locking_until_ =
      are_alike_ ? deadline_ : std::min(deadline_, runtime_.now.at + kSharedLockingMax);
}

void Transaction::start(std::function<void(size_t)> on_end) {
  on_end_ = std::move(on_end);
  open();
}

void Transaction::open() {
  failure_.reset();
  may_retry_ = is_staged_ = is_clean_ = false;
  slot_ = services_.slots.take();
  name_.set_nonce(runtime_.env.random());
  name_.set_slot(slot_.number);
  lock_ = name_.SerializeAsString();
  decision_.Clear();
  decision_.set_lock(lock_);
  keys_.clear();
  for (Part& part : parts_) {
    part = {part.key, part.needs_value};
    decision_.add_keys()->set_name(part.key->name);
    keys_.push_back({.name = part.key->name});
  }
  decide(pb::Decide::OPEN, &Transaction::lock_all);
}

void Transaction::decide(pb::Decide::Verb verb, void (Transaction::*then)()) {
  AtomicRequest request = decide_request(slot_.number, lock_, verb);
  *decide_of(request).mutable_decision() = decision_;
  const bool is_first = verb == pb::Decide::OPEN;
  if (is_first) decide_of(request).set_spent(slot_.spent);
  const Instant until = verb == pb::Decide::COMMIT ? deadline_ : locking_until_;
  runtime_.inner.ask(std::move(request), until, [this, verb, then, is_first](Reply& reply) {
    const auto* const error = std::get_if<ErrorReply>(&reply);
    if (error == nullptr && std::get<AtomicReply>(reply).outcome.steps(0).is_done())
      return (this->*then)();
    if (verb == pb::Decide::COMMIT && error != nullptr && error->code != ErrorReply::kUnavailable) {
      may_have_happened_ = true;  // the locks stay for those who find out
      fail(*error);
      return end_attempt();
    }
    errors_ += error != nullptr ? 1 : 0;
    fail_for_now(error != nullptr ? *error : conflict_error());
    is_first ? end_attempt() : unlock_all();
  });
}

void Transaction::lock_all() {
  const auto begin = [this](size_t index) {
    if (!failure_) lock(index, kSmallBytesMax);
    return !failure_;
  };
  window_.start(parts_.size(), begin, [this] { failure_ ? unlock_all() : run(); });
}

void Transaction::lock(size_t index, size_t bytes_max) {
  const Part& part = parts_[index];
  AtomicRequest request{.key = part.key->name, .command = part.key->watch};
  request.command.set_returned_bytes_max(bytes_max);
  pb::AtomicStep& step = *request.command.add_steps();
  step.set_kind(pb::AtomicStep::LOCK);
  step.set_value(lock_);
  step.set_wants_value(part.needs_value);
  runtime_.inner.ask(std::move(request), locking_until_,
                     [this, index](Reply& reply) { on_locked(index, reply); });
}

void Transaction::on_locked(size_t index, Reply& reply) {
  const auto count = [this](size_t bytes) {
    const std::optional<ErrorReply> error = bytes_.add(bytes);
    if (error) error->code == ErrorReply::kTooBig ? fail(*error) : fail_for_now(*error);
  };
  if (const auto* const large = std::get_if<LargeReply>(&reply)) {
    count(large->bytes);
    if (!failure_) return lock(index, large->bytes);
  } else if (const auto* const error = std::get_if<ErrorReply>(&reply)) {
    const bool is_unknown =
        error->code == ErrorReply::kTimeout || error->code == ErrorReply::kDiskFull;
    if (is_unknown) parts_[index].held = Held::kPerhaps;
    errors_ += failure_ ? 0 : 1;
    error->code == ErrorReply::kTimeout ? fail_for_now(*error) : fail(*error);
  } else if (pb::AtomicOutcome& outcome = std::get<AtomicReply>(reply).outcome;
             outcome.is_changed()) {
    fail(std::move(reply));
  } else {
    parts_[index].held = Held::kYes;
    pb::StepOutcome& found = *outcome.mutable_steps(0);
    if (found.value().size() <= kSmallBytesMax) count(found.value().size());
    if (found.existed()) {
      keys_[index].state = {std::move(*found.mutable_value()),
                            static_cast<uint64_t>(found.expires_at_ms()),
                            static_cast<ValueType>(found.type())};
    }
  }
  window_.done();
}

void Transaction::run() {
  StepsRun steps{.requests = {}, .keys = std::move(keys_)};
  for (const Client& client : clients_) steps.requests.push_back(client.request);
  run_steps(services_, std::move(steps), deadline_ - kAttemptMin,
            [this](std::expected<StepsRun, ErrorReply> done) {
              if (done) return on_run(*done);
              fail_for_now(done.error());
              unlock_all();
            });
}

void Transaction::on_run(StepsRun& run) {
  replies_ = std::move(run.replies);
  size_t bytes = 0;
  for (size_t i = 0; i < parts_.size(); ++i) {
    if (!run.keys[i].is_written) continue;
    bytes += parts_[i].written.emplace(written_of(std::move(run.keys[i].state))).value().size();
  }
  if (bytes > TransactionRequest::kBytesMax) {
    fail(too_large_error("write"));
    return unlock_all();
  }
  if (bytes <= kDecidedBytesMax) return commit();
  // The decision names them first, so that none is ever left behind.
  is_staged_ = true;
  for (size_t i = 0; i < parts_.size(); ++i) {
    if (parts_[i].written && parts_[i].written->has_value())
      decision_.mutable_keys(static_cast<int>(i))->set_staged_at(staged_key(name_.nonce(), i));
  }
  decide(pb::Decide::AMEND, &Transaction::stage);
}

void Transaction::stage() {
  const auto begin = [this](size_t index) {
    const std::string& key = decision_.keys(static_cast<int>(index)).staged_at();
    if (key.empty() || failure_) return false;
    runtime_.inner.ask(staging_request(key, parts_[index].written->value()), deadline_,
                       [this](Reply& reply) {
                         if (const auto* const error = std::get_if<ErrorReply>(&reply))
                           fail(as_refusal(*error));
                         window_.done();
                       });
    return true;
  };
  window_.start(parts_.size(), begin, [this] { failure_ ? unlock_all() : commit(); });
}

// Also where nothing is written: only this shows that all locks have stood at one moment.
void Transaction::commit() {
  for (size_t i = 0; i < parts_.size(); ++i) {
    if (!parts_[i].written) continue;
    pb::Decision::Key& key = *decision_.mutable_keys(static_cast<int>(i));
    if (key.staged_at().empty()) {
      *key.mutable_written() = *parts_[i].written;
    } else {
      key.mutable_written()->set_type(parts_[i].written->type());
      key.mutable_written()->set_expires_at_ms(parts_[i].written->expires_at_ms());
    }
  }
  decide(pb::Decide::COMMIT, &Transaction::unlock_all);
}

void Transaction::unlock_all() {
  may_have_happened_ = !failure_;
  is_clean_ = true;
  // After a failure this takes its own time, which a client that has waited long does not have.
  const Deadlines::Handle timer =
      failure_ && is_failure_of_all()
          ? runtime_.inner.at(may_retry_ ? deadline_ : runtime_.now.at, [this] { answer(); })
          : 0;
  const auto on_unlocked = [this](Reply& reply) {
    const Level::Kind level = clients_.front().request->level.kind;
    if (std::holds_alternative<ErrorReply>(reply)) {
      is_clean_ = !runtime_.keeps(Rule::kKeepDecision);
      if ((level == Level::kAll || level == Level::kCount) && may_have_happened_) {
        std::ranges::fill(
            replies_,
            ErrorReply{ErrorReply::kTimeout,
                       "the transaction has happened, but too few replicas are known to store it"});
      }
    }
    window_.done();
  };
  // Several clients are yet to try alone, and a lock that stays is resolved by whoever meets it.
  const Instant until = !failure_     ? deadline_
                        : !are_alike_ ? runtime_.now.at + kSharedLockingMax
                                      : Instant();
  const auto begin = [this, on_unlocked, until](size_t index) {
    Part& part = parts_[index];
    if (part.held == Held::kNo) return false;
    if (failure_) part.written.reset();
    const Level level = part.written ? clients_.front().request->level : Level();
    AtomicRequest request = unlock_request(lock_, part.key->name, std::move(part.written));
    request.level = level;
    request.command.mutable_unlock()->set_is_fence(part.held == Held::kPerhaps);
    runtime_.inner.ask(std::move(request), until, on_unlocked);
    return true;
  };
  window_.start(parts_.size(), begin, [this, timer] {
    runtime_.inner.cancel(timer);
    is_staged_&& is_clean_ ? drop_staged() : end_attempt();
  });
}

void Transaction::drop_staged() {
  if (!failure_) answer();
  const auto begin = [this](size_t index) {
    const std::string& key = decision_.keys(static_cast<int>(index)).staged_at();
    if (key.empty() || !is_clean_) return false;
    runtime_.inner.ask(staging_request(key, std::nullopt), {}, [this](Reply& reply) {
      is_clean_ &= !std::holds_alternative<ErrorReply>(reply);
      window_.done();
    });
    return true;
  };
  window_.start(parts_.size(), begin, [this] { end_attempt(); });
}

void Transaction::end_attempt() {
  if (is_clean_) slot_.spent = lock_;
  services_.slots.give_back(std::move(slot_), is_clean_);
  bytes_.clear();
  const Instant again = runtime_.now.at + std::chrono::microseconds(runtime_.env.random() % 2000);
  if (may_retry_ && answered_ == 0 && errors_ < kErrorsMax &&
      again + kAttemptMin < locking_until_) {
    runtime_.inner.at(again, [this] { open(); });
    return;
  }
  if (may_have_happened_ || is_failure_of_all()) answer();
  std::exchange(on_end_, {})(answered_);
}

void Transaction::fail(Reply reply) {
  if (failure_ && !may_retry_) return;
  may_retry_ = false;
  failure_ = std::move(reply);
}

void Transaction::fail_for_now(ErrorReply error) {
  if (failure_) return;
  may_retry_ = true;
  failure_ = as_refusal(std::move(error));
}

bool Transaction::is_failure_of_all() const {
  const auto* const error = std::get_if<ErrorReply>(&*failure_);
  return clients_.size() == 1 || (are_alike_ && error->code == ErrorReply::kUnavailable);
}

void Transaction::answer() {
  if (answered_ > 0) return;
  answered_ = may_have_happened_ ? replies_.size() : clients_.size();
  for (size_t i = 0; i < answered_; ++i)
    runtime_.answer(clients_[i].id, failure_ ? *failure_ : std::move(replies_[i]), deadline_);
}

}  // namespace torc::node
