#include "daemon/node/blocking/waiters.h"

#include <algorithm>
#include <cassert>
#include <memory>
#include <utility>

#include "daemon/node/values/reply.h"

namespace torc::node {
namespace {

constexpr uint64_t kPollCookie = 0;  // any other is a waiter whose time is over

size_t watch_bytes(std::string_view key) {
  return 512 + key.size();
}

size_t waiter_bytes(const BlockingRequest& request) {
  return 1024 + 3 * request.attempt.command.steps(0).value().size() + 512 * request.keys.size();
}

Reply timeout_reply(const BlockingRequest& request) {
  const bool is_resp3 = request.attempt.command.steps(0).is_resp3();
  TextReply reply;
  ReplyWriter(reply.text, is_resp3 ? Protocol::kResp3 : Protocol::kResp2).null_array();
  return reply;
}

bool is_null_reply(std::string_view resp) {
  return resp == "*-1\r\n" || resp == "$-1\r\n" || resp == "_\r\n";
}

Request try_of(const TransactionRequest& attempt) {
  if (attempt.keys.size() > 1) return attempt;
  return StepsRequest{.key = attempt.keys.front().name,
                      .command = attempt.command,
                      .level = attempt.level,
                      .withdrawal = attempt.withdrawal};
}

}  // namespace

Waiters::Waiters(Runtime& runtime, const ClusterState& cluster, Broker& broker)
    : runtime_(runtime),
      wakeups_(runtime, cluster, broker,
               [this](std::string_view name, uint64_t supply) { wake(name, supply); }) {}

// ---- Arrival

void Waiters::on_request(RequestId id, BlockingRequest request) {
  if (is_draining_ || request.is_cancelled) return runtime_.reply(id, timeout_reply(request));
  const size_t bytes = waiter_bytes(request);
  if (bytes_ + bytes > kBytesMax) {
    return runtime_.reply(
        id, ErrorReply{ErrorReply::kTooBig, "blocked commands wait for too many keys here"});
  }
  bytes_ += bytes;
  if (request.arrival == 0) {
    request.arrival = ++tick_;
    if (request.timeout_ms != 0)
      request.ends_at = runtime_.now.at + std::chrono::milliseconds(request.timeout_ms);
  }
  const Tick number = request.arrival;
  assert(!by_connection_.contains(connection_of(id)));
  by_connection_[connection_of(id)] = number;
  Waiter& waiter = waiters_.emplace(number, Waiter{id, std::move(request), bytes}).first->second;
  if (waiter.request.ends_at != kNever)
    waiter.timer = runtime_.deadlines.set(waiter.request.ends_at, *this, number);
  enter_lines(waiter);

  const bool is_its_turn = std::ranges::any_of(waiter.places, [](const Place& place) {
    const Line& line = *place.line;
    return line.asleep.empty() && (line.awake.empty() || line.tries_left > line.awake.size());
  });
  is_its_turn || waiter.request.line.empty() || waiter.request.reply_bytes != 0
      ? begin_try(number, waiter)
      : suspend(number, waiter);
}

void Waiters::enter_lines(Waiter& waiter) {
  for (const std::string& key : waiter.request.keys) {
    const auto [watch, is_new] = watches_.try_emplace(key);
    if (is_new) {
      bytes_ += watch_bytes(key);
      watch->second.poll_at = runtime_.now.at + kPollEvery;
      if (polls_.empty()) runtime_.deadlines.set(watch->second.poll_at, *this, kPollCookie);
      polls_.push_back(watch);
    }
    Line& line = watch->second.lines[waiter.request.line];
    ++line.waiters;
    waiter.places.push_back({watch, &line});
  }
}

void Waiters::mark_blocked(Waiter& waiter) {
  if (!std::exchange(waiter.is_blocked, true)) ++blocked_;
}

void Waiters::suspend(Tick number, Waiter& waiter) {
  mark_blocked(waiter);
  for (const Place& place : waiter.places) {
    place.line->awake.erase(number);
    place.line->asleep.insert(number);
    if (!std::exchange(place.watch->second.is_told, true)) wakeups_.watch(place.watch->first);
    dispatch_later(place.watch);
  }
}

void Waiters::stand_aside(Tick number, Waiter& waiter) {
  mark_blocked(waiter);
  for (const Place& place : waiter.places) {
    if (place.line->awake.erase(number) > 0) wake(place.watch, 1);
  }
}

// ---- Tries

void Waiters::begin_try(Tick number, Waiter& waiter) {
  waiter.is_trying = true;
  waiter.tried = ++tick_;
  waiter.request.attempt.withdrawal = Withdrawal::possible();
  bool was_asleep = false;
  for (Place& place : waiter.places) {
    auto asleep = place.line->asleep.extract(number);
    // One from outside the line takes no try from those in it.
    place.has_used_try = place.line->tries_left > 0 && (asleep || place.line->asleep.empty());
    if (asleep) {
      place.line->awake.insert(std::move(asleep));
      was_asleep = true;
    }
    place.line->tries_left -= place.has_used_try ? 1 : 0;
  }
  if (was_asleep && !waiter.request.line.empty()) {
    waiter.aside = runtime_.inner.at(runtime_.now.at + kPollEvery,
                                     [this, number] { stand_aside(number, waiters_.at(number)); });
  }
  runtime_.inner.ask(try_of(waiter.request.attempt), {},
                     [this, number](Reply& reply) { on_tried(number, reply); });
}

void Waiters::on_tried(Tick number, Reply& reply) {
  Waiter& waiter = waiters_.at(number);
  waiter.is_trying = false;
  runtime_.inner.cancel(std::exchange(waiter.aside, 0));
  if (const auto* const large = std::get_if<LargeReply>(&reply))
    return hand_back(number, large->bytes);
  const auto* const done = std::get_if<StepsReply>(&reply);
  if (done != nullptr && is_null_reply(done->outcome.steps(0).value()))
    return on_fruitless(number, waiter, &done->outcome);
  // It may have left the element for which it was woken.
  const bool has_failed = done == nullptr || !done->outcome.steps(0).error().empty();
  for (const Place& place : waiter.places) {
    if (place.has_used_try && (has_failed || waiter.places.size() > 1)) wake(place.watch, 1);
  }
  const auto* const error = std::get_if<ErrorReply>(&reply);
  const bool only_reads = waiter.request.attempt.command.steps(0).is_read_only();
  const bool had_no_effect =
      error != nullptr && (error->code == ErrorReply::kUnavailable ||
                           (error->code == ErrorReply::kTimeout && only_reads));
  // A reader of a stream has to learn first where that ends.
  const bool waits_on = (waiter.has_read || !only_reads) && !is_cut_off();
  if (had_no_effect && (waiter.release || waits_on)) return on_fruitless(number, waiter, nullptr);
  runtime_.answer(remove(number).id, std::move(reply));
}

// `empty` is null if the keys could not be read.
void Waiters::on_fruitless(Tick number, Waiter& waiter, const pb::StepListOutcome* empty) {
  const bool is_recalled = waiter.request.attempt.withdrawal.is_made() && !waiter.release;
  bool is_outdated = false;
  if (empty != nullptr) {
    waiter.has_read = true;
    for (const Place& place : waiter.places) {
      Line& line = *place.line;
      line.found_empty = std::max(line.found_empty, waiter.tried);
      if (line.woken < waiter.tried) line.tries_left = 0;
      is_outdated |= line.woken > waiter.tried;
    }
    if (!is_recalled && !waiter.request.line.empty()) recall_those_behind(number, waiter);
    if (!empty->retry_words().empty())
      waiter.request.attempt.command.mutable_steps(0)->set_value(empty->retry_words());
  }
  if (waiter.release) return release(number, *std::move(waiter.release));
  if (waiter.is_overdue) return release(number, timeout_reply(waiter.request));
  if (waiter.request.reply_bytes != 0) return hand_back(number, 0);
  if (empty == nullptr && !is_recalled) {
    waiter.aside = runtime_.inner.at(runtime_.now.at + kPollEvery,
                                     [this, number] { begin_try(number, waiters_.at(number)); });
    return stand_aside(number, waiter);
  }
  if (is_outdated && waiter.request.line.empty()) return begin_try(number, waiter);
  suspend(number, waiter);
}

// Tries that begin together may run apart, and a push may come between them.
void Waiters::recall_those_behind(Tick number, const Waiter& waiter) {
  const auto was_empty = [&](const Place& place) {
    return place.line->found_empty >= waiter.tried;
  };
  // Those with the same keys are in each of its lines, so the shortest will do.
  const auto length = [](const Place& place) { return place.line->awake.size(); };
  const std::set<Tick>& awake = std::ranges::min_element(waiter.places, {}, length)->line->awake;
  for (auto behind = awake.upper_bound(number); behind != awake.end(); ++behind) {
    const Waiter& other = waiters_.at(*behind);
    if (std::ranges::all_of(other.places, was_empty)) other.request.attempt.withdrawal.make();
  }
}

// ---- The end of a waiter

void Waiters::on_timeout(Tick number) {
  Waiter& waiter = waiters_.at(number);
  waiter.is_overdue = true;
  if (waiter.is_trying) return;
  // A null says that the keys were empty at some moment since it came.
  const bool is_proven = std::ranges::all_of(
      waiter.places, [&](const Place& place) { return place.line->found_empty > number; });
  is_proven || waiter.tried != 0 ? release(number, timeout_reply(waiter.request))
                                 : begin_try(number, waiter);
}

void Waiters::on_unblock(RequestId id, const UnblockRequest& request) {
  using enum UnblockRequest::Verb;
  const auto found = by_connection_.find(request.connection);
  if (request.verb != kClose)
    runtime_.reply(id, IntegerReply{found != by_connection_.end() ? 1 : 0});
  if (found == by_connection_.end()) return;
  const Tick number = found->second;
  release(number, request.verb == kError
                      ? TextReply{"-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n"}
                      : timeout_reply(waiters_.at(number).request));
}

void Waiters::drain() {
  is_draining_ = true;
  for (const auto& [connection, number] : std::map(by_connection_))
    release(number, timeout_reply(waiters_.at(number).request));
}

void Waiters::refuse_sleepers(const Watch& watch) {
  const ErrorReply refusal{ErrorReply::kUnavailable, runtime_.metrics.service};
  std::set<Tick> sleepers;
  for (const auto& [name, line] : watch.lines) sleepers.insert_range(line.asleep);
  for (const Tick number : sleepers) runtime_.answer(remove(number).id, refusal);
}

void Waiters::release(Tick number, Reply reply) {
  Waiter& waiter = waiters_.at(number);
  if (waiter.is_trying) {
    waiter.release = std::move(reply);
    return waiter.request.attempt.withdrawal.make();
  }
  runtime_.reply(remove(number).id, std::move(reply));
}

void Waiters::hand_back(Tick number, size_t reply_bytes) {
  // Those behind it would find the same element. If it does not come back, the next poll wakes
  // them.
  for (const Place& place : waiters_.at(number).places) place.watch->second.polled.reset();
  Waiter waiter = remove(number);
  if (waiter.release) return runtime_.reply(waiter.id, *std::move(waiter.release));
  waiter.request.reply_bytes = reply_bytes;
  runtime_.reply(waiter.id, ReturnedReply{std::make_shared<Request>(std::move(waiter.request))});
}

Waiters::Waiter Waiters::remove(Tick number) {
  Waiter waiter = std::move(waiters_.extract(number).mapped());
  by_connection_.erase(connection_of(waiter.id));
  runtime_.deadlines.cancel(waiter.timer);
  runtime_.inner.cancel(waiter.aside);
  blocked_ -= waiter.is_blocked ? 1 : 0;
  bytes_ -= waiter.bytes;
  for (const Place& place : waiter.places) {
    place.line->asleep.erase(number);
    if (place.line->awake.erase(number) > 0) dispatch_later(place.watch);
    place.watch->second.left_at = runtime_.now.at;
    if (--place.line->waiters == 0) place.watch->second.lines.erase(waiter.request.line);
  }
  return waiter;
}

// ---- Wake-ups and polls

void Waiters::wake(std::string_view name, uint64_t supply) {
  for (auto at = watches_.lower_bound(name);
       at != watches_.end() && Wakeups::name_of(at->first) == name; ++at) {
    wake(at, supply);
  }
}

void Waiters::wake(Watches::iterator watch, uint64_t supply) {
  for (auto& [name, line] : watch->second.lines) {
    line.woken = ++tick_;
    if (!name.empty()) line.tries_left = std::max(line.tries_left, supply);
    // Readers take nothing from each other.
    while (name.empty() && !line.asleep.empty())
      begin_try(*line.asleep.begin(), waiters_.at(*line.asleep.begin()));
  }
  dispatch_later(watch);
}

void Waiters::dispatch_later(Watches::iterator watch) {
  if (!std::exchange(watch->second.is_due, true)) due_.push_back(watch);
}

bool Waiters::follow_up() {
  if (wakeups_.follow_up()) return true;
  if (due_.empty()) return false;
  for (const Watches::iterator watch : std::exchange(due_, {})) {
    watch->second.is_due = false;
    for (auto& [name, line] : watch->second.lines) dispatch(line);
  }
  return true;
}

// A try under way may find nothing, and a later one then the element that it was due.
void Waiters::dispatch(Line& line) {
  const Tick end = line.awake.empty() ? tick_ + 1 : *line.awake.begin();
  while (line.tries_left > 0 && !line.asleep.empty() && *line.asleep.begin() < end)
    begin_try(*line.asleep.begin(), waiters_.at(*line.asleep.begin()));
}

void Waiters::on_deadline(uint64_t cookie) {
  cookie == kPollCookie ? poll_due() : on_timeout(cookie);
}

void Waiters::poll_due() {
  constexpr size_t kPollsAtOnce = 1024;  // so keys that came together drift apart
  const Instant now = runtime_.now.at;
  for (size_t left = std::max(kPollsAtOnce, polls_.size() / 4);
       left > 0 && !polls_.empty() && polls_.front()->second.poll_at <= now; --left) {
    const Watches::iterator at = polls_.front();
    polls_.pop_front();
    auto& [key, watch] = *at;
    if (watch.lines.empty() && !watch.is_due &&
        (!watch.is_told || now >= watch.left_at + kLinger)) {
      if (watch.is_told) wakeups_.unwatch(key);
      bytes_ -= watch_bytes(key);
      watches_.erase(at);
      continue;
    }
    watch.poll_at = now + kPollEvery;
    polls_.push_back(at);
    if (watch.is_unread && is_cut_off()) refuse_sleepers(watch);
    if (!watch.lines.empty() && !watch.is_polling) poll(key, watch);
  }
  if (polls_.empty()) return;
  runtime_.deadlines.set(std::max(polls_.front()->second.poll_at, now + kPollPace), *this,
                         kPollCookie);
}

void Waiters::poll(const std::string& key, Watch& watch) {
  watch.is_polling = watch.is_unread = true;
  runtime_.inner.ask(
      RecordRequest{key, {}, ValueKind::kAny, kSmallBytesMax}, {}, [this, key](Reply& reply) {
        const auto at = watches_.find(key);
        if (at == watches_.end()) return;
        Watch& polled = at->second;
        polled.is_polling = false;
        if (std::holds_alternative<ErrorReply>(reply)) return;
        polled.is_unread = false;
        const auto* const read = std::get_if<RecordReply>(&reply);  // else it is large
        if (read == nullptr || std::exchange(polled.polled, read->version) != read->version)
          wake(at, 1);
      });
}

}  // namespace torc::node
