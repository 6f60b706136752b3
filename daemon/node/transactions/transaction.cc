#include "daemon/node/transactions/transaction.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "daemon/node/time/clock_alarms.h"
#include "daemon/node/values/decision.h"
#include "daemon/node/values/steps.h"

namespace torc::node {
namespace {

constexpr size_t kAllLargeBytesMax = 4 * Transaction::kBytesMax;
// So many requests may fail before the client hears of it. Conflicts do not count.
constexpr uint32_t kErrorsMax = 3;
// A commit that begins at the last moment would leave the outcome unknown.
constexpr Duration kAttemptMin = std::chrono::milliseconds(200);

ErrorReply too_large_error(const std::string& verb) {
  return {ErrorReply::kTooBig, "the transaction would " + verb + " more than " +
                                   std::to_string(Transaction::kBytesMax >> 20) + " MiB of values"};
}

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

Transaction::Transaction(TransactionServices& services, RequestId id, TransactionRequest request,
                         pb::Lock lock, Instant deadline)
    : services_(services),
      runtime_(services.runtime),
      id_(id),
      request_(std::move(request)),
      deadline_(deadline),
      name_(std::move(lock)) {}

void Transaction::start(std::function<void()> on_end) {
  on_end_ = std::move(on_end);
  request_.keys.empty() ? go_on() : open();
}

void Transaction::go_on() {
  if (!has_failed_) return run_steps();
  conclude();
}

void Transaction::conclude() {
  if (!request_.keys.empty()) return has_failed_ ? unlock_all() : commit();
  answer();
  std::exchange(on_end_, {})();
}

void Transaction::refuse(std::string why) {
  reply_ = ErrorReply{ErrorReply::kUnavailable, std::move(why)};
  answer();
}

void Transaction::open() {
  has_failed_ = may_retry_ = false;
  slot_ = services_.slots.take();
  name_.set_nonce(runtime_.env.random());
  name_.set_slot(slot_.number);
  lock_ = name_.SerializeAsString();
  decision_.Clear();
  decision_.set_lock(lock_);
  for (const TransactionRequest::Key& key : request_.keys) {
    decision_.add_keys()->set_name(key.name);
    keys_.push_back({.name = key.name});
  }
  held_.assign(keys_.size(), Held::kNo);
  AtomicRequest request = decide_request(slot_.number, lock_, pb::Decide::OPEN);
  *decide_of(request).mutable_decision() = decision_;
  decide_of(request).set_spent(slot_.spent);
  runtime_.inner.ask(std::move(request), deadline_, [this](Reply& reply) { on_opened(reply); });
}

void Transaction::on_opened(Reply& reply) {
  const auto* const done = std::get_if<AtomicReply>(&reply);
  if (done == nullptr || !done->outcome.steps(0).is_done()) {
    errors_ += done == nullptr;
    fail_for_now(done == nullptr ? std::get<ErrorReply>(reply) : conflict_error());
    return end_attempt(false);
  }
  awaited_ = keys_.size();
  for (size_t i = 0; i < keys_.size(); ++i) lock(i, kSmallBytesMax);
}

void Transaction::lock(size_t index, size_t bytes_max) {
  const TransactionRequest::Key& key = request_.keys[index];
  AtomicRequest request{.key = key.name, .command = key.watch};
  request.command.set_returned_bytes_max(bytes_max);
  pb::AtomicStep& step = *request.command.add_steps();
  step.set_kind(pb::AtomicStep::LOCK);
  step.set_value(lock_);
  step.set_wants_value(key.needs_value);
  runtime_.inner.ask(std::move(request), deadline_, [this, index, bytes_max](Reply& reply) {
    on_locked(index, bytes_max, reply);
  });
}

void Transaction::on_locked(size_t index, size_t bytes_max, Reply& reply) {
  if (const auto* const large = std::get_if<LargeReply>(&reply)) {
    const size_t more = large->bytes - (bytes_max > kSmallBytesMax ? bytes_max : 0);
    large_bytes_ += more;
    services_.large_bytes += more;
    if (large_bytes_ > kBytesMax) fail(too_large_error("read"));
    if (services_.large_bytes > kAllLargeBytesMax)
      fail_for_now({ErrorReply::kUnavailable, "other transactions hold too many large values"});
    if (!has_failed_) return lock(index, large->bytes);
  } else if (const auto* const error = std::get_if<ErrorReply>(&reply)) {
    const bool is_unknown =
        error->code == ErrorReply::kTimeout || error->code == ErrorReply::kDiskFull;
    if (is_unknown) held_[index] = Held::kPerhaps;
    errors_ += !has_failed_;
    error->code == ErrorReply::kTimeout ? fail_for_now(*error) : fail(*error);
  } else if (pb::AtomicOutcome& outcome = std::get<AtomicReply>(reply).outcome;
             outcome.is_changed()) {
    fail(std::move(reply));
  } else {
    held_[index] = Held::kYes;
    pb::StepOutcome& found = *outcome.mutable_steps(0);
    if (found.existed()) {
      keys_[index].state = {std::move(*found.mutable_value()),
                            static_cast<uint64_t>(found.expires_at_ms()),
                            static_cast<ValueType>(found.type())};
    }
  }
  if (--awaited_ == 0) go_on();
}

void Transaction::run_steps() {
  const std::optional<uint64_t> now_ms = services_.expiry.now_ms();
  if (!now_ms) {
    fail_for_now({ErrorReply::kUnavailable, kNoClocksWords});
    return conclude();
  }
  const uint64_t margin_ms = services_.expiry.begin_ms().value_or(*now_ms) - *now_ms;
  size_t bytes = 0;
  for (const Key& key : keys_)
    bytes += key.state.type != ValueType::kString ? key.state.value->size() : 0;
  if (!takes_long(request_.command, bytes)) {
    Keyspace keyspace{.keys = keys_, .now_ms = *now_ms, .margin_ms = margin_ms, .is_hurried = true};
    pb::AtomicOutcome outcome = apply(request_.command, keyspace);
    if (!keyspace.is_cut_short) return on_run(keyspace, std::move(outcome));
  }

  struct Job {
    TransactionRequest request;
    std::vector<Key> keys;
    Keyspace keyspace{};
    pb::AtomicOutcome outcome{};
  };
  const auto job = std::make_shared<Job>(request_, std::move(keys_));
  for (size_t i = 0; i < job->keys.size(); ++i) job->keys[i].name = job->request.keys[i].name;
  job->keyspace = {.keys = job->keys, .now_ms = *now_ms, .margin_ms = margin_ms};
  const auto give_up = [this] {
    fail(ErrorReply{ErrorReply::kUnavailable,
                    "nothing has happened: other scripts have kept this daemon busy"});
    conclude();
  };
  const Jobs::Id id = runtime_.jobs.run(
      has_script(request_.command),
      [job] { job->outcome = apply(job->request.command, job->keyspace); },
      [this, job, give_up](bool has_run) {
        runtime_.inner.cancel(job_timer_);
        has_run ? on_run(job->keyspace, std::move(job->outcome)) : give_up();
      });
  job_timer_ = runtime_.inner.at(deadline_ - kAttemptMin, [this, id, give_up] {
    runtime_.jobs.cancel(id);
    give_up();
  });
}

void Transaction::on_run(const Keyspace& keyspace, pb::AtomicOutcome outcome) {
  if (keyspace.has_begun_lifetime && services_.time.refuses_lifetimes())
    fail_for_now({ErrorReply::kUnavailable, kClocksDifferWords});
  if (outcome.refused_bytes() > 0) fail(LargeReply{outcome.refused_bytes()});
  for (size_t i = 0; i < keyspace.keys.size() && !has_failed_; ++i) {
    if (Key& key = keyspace.keys[i]; key.is_written) {
      *decision_.mutable_keys(static_cast<int>(i))->mutable_written() =
          written_of(std::move(key.state));
    }
  }
  if (decision_.ByteSizeLong() > kBytesMax) fail(too_large_error("write"));
  if (!has_failed_) reply_ = AtomicReply{std::move(outcome)};
  conclude();
}

// Also where nothing is written: only this shows that all locks have stood at one moment.
void Transaction::commit() {
  AtomicRequest request = decide_request(slot_.number, lock_, pb::Decide::COMMIT);
  *decide_of(request).mutable_decision() = decision_;
  runtime_.inner.ask(std::move(request), deadline_, [this](Reply& reply) { on_committed(reply); });
}

void Transaction::on_committed(Reply& reply) {
  const auto* const error = std::get_if<ErrorReply>(&reply);
  if (error != nullptr && error->code != ErrorReply::kUnavailable) {
    fail(*error);  // nobody knows yet; the locks stay for those who find out
    return end_attempt(false);
  }
  if (error != nullptr) {
    ++errors_;
    fail_for_now(*error);
  } else if (!std::get<AtomicReply>(reply).outcome.steps(0).is_done()) {
    fail_for_now(conflict_error());
  }
  unlock_all();
}

void Transaction::unlock_all() {
  // After a failure this takes its own time, which a client that has waited long does not have.
  const Deadlines::Handle timer =
      has_failed_
          ? runtime_.inner.at(may_retry_ ? deadline_ : runtime_.now.at, [this] { answer(); })
          : 0;
  const auto is_unlocked = std::make_shared<bool>(true);
  const auto on_unlocked = [this, timer, is_unlocked](Reply& reply) {
    if (std::holds_alternative<ErrorReply>(reply)) {
      *is_unlocked = false;
      const bool is_strict =
          request_.level.kind == Level::kAll || request_.level.kind == Level::kCount;
      if (is_strict && !has_failed_) {
        reply_ =
            ErrorReply{ErrorReply::kTimeout,
                       "the transaction has happened, but too few replicas are known to store it"};
      }
    }
    if (--awaited_ > 0) return;
    runtime_.inner.cancel(timer);
    end_attempt(*is_unlocked || !runtime_.keeps(Rule::kKeepDecision));
  };
  awaited_ = 1;
  for (size_t i = 0; i < held_.size(); ++i) {
    if (held_[i] == Held::kNo) continue;
    pb::Decision::Key& key = *decision_.mutable_keys(static_cast<int>(i));
    if (has_failed_) key.clear_written();
    const Level level = key.has_written() ? request_.level : Level();
    AtomicRequest request = unlock_request(lock_, std::move(key));
    request.level = level;
    request.command.mutable_unlock()->set_is_fence(held_[i] == Held::kPerhaps);
    ++awaited_;
    runtime_.inner.ask(std::move(request), has_failed_ ? Instant() : deadline_, on_unlocked);
  }
  Reply nothing;
  on_unlocked(nothing);
}

void Transaction::end_attempt(bool is_unlocked) {
  if (is_unlocked) slot_.spent = lock_;
  services_.slots.give_back(std::move(slot_), is_unlocked);
  services_.large_bytes -= std::exchange(large_bytes_, 0);
  keys_.clear();
  const Instant again = runtime_.now.at + std::chrono::microseconds(runtime_.env.random() % 2000);
  if (may_retry_ && !is_answered_ && errors_ < kErrorsMax && again + kAttemptMin < deadline_) {
    runtime_.inner.at(again, [this] { open(); });
    return;
  }
  answer();
  std::exchange(on_end_, {})();
}

void Transaction::fail(Reply reply) {
  if (std::exchange(has_failed_, true) && !may_retry_) return;
  may_retry_ = false;
  reply_ = std::move(reply);
}

void Transaction::fail_for_now(ErrorReply error) {
  if (std::exchange(has_failed_, true)) return;
  may_retry_ = true;
  reply_ = as_refusal(std::move(error));
}

void Transaction::answer() {
  if (!std::exchange(is_answered_, true)) runtime_.answer(id_, std::move(reply_), deadline_);
}

}  // namespace torc::node
