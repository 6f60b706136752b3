// The part of Rounds that both rounds share: opening and closing a row, its events, and the timer.
#include "daemon/node/coordinator/rounds.h"

#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <cassert>
#include <utility>

#include "daemon/node/time/clock_alarms.h"

namespace torc::node {

Rounds::~Rounds() {
  for (size_t i = open_from_; i < std::min(open_until_, rows.size()); ++i) {
    if (rows[i].is_open()) context_.open_rows.erase(rows[i].id);
  }
  runtime_.deadlines.cancel(timer_);
  if (awaits_other_store_) std::erase(context_.piggybacked, this);
}

// ---- From round to round

void Rounds::begin(Row& row) {
  const bool stores = row.store.verb != Verb::kRead;
  if (stores && row.is_asked) {
    row.round.judge_liveness();
  } else {
    unlock(row, Verb::kRelease);
    row.locked = row.were_absent = 0;
    row.is_asked = !stores;
    row.doubts = context_.doubts;
    const bool only_reads = !stores && terms.ballot == Terms::Ballot::kNone;
    row.round.address(context_.cluster.view->partition_of(row.key),
                      only_reads ? Rule::kJointReads : Rule::kJointWrites,
                      terms.heal != nullptr ? terms.heal->left_out : std::span<const NodeId>());
  }
  next_round(row, Stage::kWaiting);
  if (stores && row.is_asked && is_outdated(row)) return touch(row, News::kRefused);
  if (!has_enough_owners(row) || (!stores && !take_ballot(row))) return wake_after(row, kRetrySoon);
  stores ? begin_storing(row) : begin_asking(row);
}

bool Rounds::has_enough_owners(Row& row) {
  row.quorum = row.round.majority();
  if (terms.level.kind != Level::kQuorum) {
    const auto quorum = row.round.quorum_of(terms.level, terms.needs_majority);
    if (!quorum) {
      fail(row, {ErrorReply::kError, quorum.error()});
      return false;
    }
    row.quorum = *quorum;
  }
  // A heal or a read below a majority counts only the old owners, since the new ones may not have
  // their copy yet.
  if (terms.ballot == Terms::Ballot::kNone && row.is_asked &&
      (terms.heal != nullptr || !row.quorum.are_majorities())) {
    row.quorum = row.quorum.of_old();
  }
  const size_t lacking = row.quorum.lacks(row.round.reachable());
  if (lacking == 0 ||
      (terms.level.kind == Level::kSloppy && terms.ballot == Terms::Ballot::kWeak &&
       context_.handoff_sender.fallbacks_for(row.round.partition()).size() >= lacking)) {
    return true;
  }
  auto error = row.round.redial(context_.redialer, row.quorum, began);
  if (error && !terms.has_sent) fail(row, *std::move(error));
  return false;
}

void Rounds::next_round(Row& row, Stage stage) {
  enter(row, stage);
  row.round.clear();
  row.sent_at = now();
  row.retry_delay = kRetrySoon;
  row.is_late = row.has_awaited_stores = false;
}

void Rounds::enter(Row& row, Stage stage) {
  if (row.is_open()) {
    context_.open_rows.erase(row.id);
  } else {
    const size_t index = index_of(row);
    open_from_ = open_ == 0 ? index : std::min(open_from_, index);
    open_until_ = open_++ == 0 ? index + 1 : std::max(open_until_, index + 1);
  }
  row.id = context_.open_rows.insert({this, &row});
  row.stage = stage;
  row.news = News::kNone;
}

InnerRequests::Then Rounds::park(Row& row, size_t replies, InnerRequests::Then then) {
  enter(row, Stage::kParked);
  row.wake_at = kNever;
  row.awaited_replies = static_cast<uint32_t>(replies);
  return [this, &context = context_, id = row.id, then = std::move(then)](Reply& reply) {
    const auto* const open = context.open_rows.find(id);
    if (open == nullptr) return;
    if (const auto* const error = std::get_if<ErrorReply>(&reply)) return fail(*open->row, *error);
    if (then) then(reply);
    if (--open->row->awaited_replies == 0) touch(*open->row, News::kEnough);
  };
}

void Rounds::close(Row& row) {
  if (!row.is_open()) return;
  if (row.stage == Stage::kStoring) {
    note_missed(row);
    if (row.store.verb != Verb::kIntend) row.locked = 0;  // A store ends the lock.
  }
  if (rows.size() > kOpenMax && row.quorum.is_met_by(row.round.answered))
    extended_until_ = now() + request_timeout(*context_.cluster.view);
  context_.open_rows.erase(row.id);
  row.stage = Stage::kClosed;
  if (--open_ == 0) open_bytes_ = 0;
}

void Rounds::release(Row& row) {
  close(row);
  unlock(row, Verb::kRelease);
  row.locked = 0;
  row.is_asked = false;
  row.permit = {};
}

void Rounds::notice(Row& row) {
  unlock(row, Verb::kNotice);
  row.locked = 0;
}

void Rounds::truncate(size_t size) {
  for (Row& row : std::span(rows).subspan(size)) release(row);
  rows.erase(rows.begin() + static_cast<std::ptrdiff_t>(size), rows.end());
  signal_.raise();
}

void Rounds::unlock(const Row& row, Verb verb) {
  for_each_of(row.locked & ~row.round.refused, [&](uint32_t owner) {
    context_.links.send(row.round.link(owner), row.round.epoch(),
                        {.ballot = row.ballot.hlc, .verb = verb}, row.key);
  });
}

void Rounds::renew() {
  // Locks must lapse while a row waits for a permit, since the batch that has the permit may be
  // waiting for one of them.
  if (std::ranges::any_of(rows, [](const Row& row) { return row.permit.is_waiting(); })) return;
  // Each pair of a ballot and a link's number is renewed once.
  absl::flat_hash_set<std::pair<uint64_t, uint32_t>> sent;
  for (const Row& row : rows) {
    for_each_of(row.locked & ~row.round.refused, [&](uint32_t owner) {
      Link& link = row.round.link(owner);
      if (!sent.emplace(row.ballot.hlc, link.number).second) return;
      context_.links.send(link, row.round.epoch(),
                          {.ballot = row.ballot.hlc,
                           .lease_ms = lease_ms_of(terms.lease),
                           .verb = Verb::kRenew,
                           .flag = {.runs_long = terms.runs_long}},
                          {});
    });
  }
}

void Rounds::keep_locks() {
  if (renew_at_ != kNever) return;
  if (terms.lease == Duration()) {
    terms.lease = kLeaseMax;
    renew();
  }
  wake_at(renew_at_ = now() + terms.lease / 4);
}

bool Rounds::is_enough(const Row& row, ReplicaSet owners) const {
  return row.quorum.is_met_by(owners) &&
         (terms.heal == nullptr || (row.round.reachable() & ~row.round.failed & ~owners) == 0);
}

bool Rounds::is_outdated(const Row& row) const {
  const ClusterView& view = context_.cluster.newest_view();
  return row.doubts != context_.doubts ||
         (row.round.epoch() != view.epoch() &&
          row.round.is_outdated(flush_for(view, row.store, row.key, runtime_.config.rules)));
}

// ---- News

void Rounds::touch(Row& row, News news) {
  if (row.news == News::kNone) row.news = news;
  if (std::exchange(row.is_touched, true)) return;
  if (touched_.empty()) touched_.reserve(open_);
  touched_.push_back(static_cast<uint32_t>(index_of(row)));
  signal_.raise();
}

void Rounds::fail(Row& row, ErrorReply error) {
  row.error = std::make_unique<ErrorReply>(std::move(error));
  touch(row, News::kFailed);
}

Row* Rounds::next_with_news() {
  while (looked_at_ < touched_.size()) {
    const size_t index = touched_[looked_at_++];
    if (index >= rows.size()) continue;
    Row& row = rows[index];
    if (row.news == News::kNone && row.stage == Stage::kAsking) advance_asking(row);
    if (row.news == News::kNone && row.stage == Stage::kStoring) advance_storing(row);
    row.is_touched = false;
    if (row.is_open() && row.news != News::kNone) return &row;
  }
  touched_.clear();
  looked_at_ = 0;
  return nullptr;
}

// ---- Events

void Rounds::on_answer(Row& row, NodeId from, const ReplyHead& head, std::string_view record,
                       const pb::BatchReply& reply) {
  Round& round = row.round;
  const std::optional<uint32_t> owner = round.index_of(from);
  const bool is_asking = row.stage == Stage::kAsking;
  if (!owner || (!is_asking && row.stage != Stage::kStoring)) return;
  const ReplicaSet bit = 1u << *owner;
  round.later &= ~bit;
  if (head.status != ReplyHead::kOk) row.fetch.awaited &= ~bit;
  if (reply.has_met_lock() || head.status == ReplyHead::kWaits) met_lock_at_ = now();
  switch (head.status) {
    case ReplyHead::kOk:
      if (is_asking) {
        take_record(row, *owner, head, record, reply);
      } else {
        round.answered |= bit;
        row.had_value |= head.existed != 0;
      }
      // Most rounds go as planned, so the row is judged only when its round can end.
      if (!row.quorum.is_met_by(round.answered) && round.awaited() != 0 && !row.is_late &&
          (round.answered & bit) != 0) {
        return;
      }
      break;
    case ReplyHead::kMustRead:
      if (terms.ballot == Terms::Ballot::kWeak) return touch(row, News::kBusy);
      if (!is_asking || row.wanted != storage::Wanted::kIfTyped) return;
      row.wanted = storage::Wanted::kHead;
      return ask_again(row);
    case ReplyHead::kWaits:
      kept_waiting_until_ = now() + request_timeout(*context_.cluster.view);
      return;
    case ReplyHead::kBusy:
      return touch(row, News::kBusy);
    case ReplyHead::kRefused: {
      // The refusal may concern only a repeated copy of the store. A rival may have come between
      // the two copies, while the first one is being synced.
      if (terms.is_ordered && (round.repeated & bit) != 0 && is_store_hopeful(row)) return;
      round.refused |= bit;
      // The row waits only briefly for the remaining owners, since they may be silent, and other
      // batches wait for its locks.
      const Duration usual =
          round.usual(is_asking ? &Link::read_limit : &Link::store_limit, round.reachable() & ~bit);
      wake_after(row, std::min(row.wake_at - now(), std::max(usual, kRetrySoon / 2)));
      break;
    }
    case ReplyHead::kLater:
      round.later |= bit;
      row.fetch.asked &= ~bit;
      wake_after(row, std::min(row.wake_at - now(), row.retry_delay));
      // This owner has sent the head already, and fetch() will ask it for the value again.
      if ((round.answered & bit) != 0) return;
      break;
    case ReplyHead::kDiskFull:
      round.full |= bit;
      [[fallthrough]];
    case ReplyHead::kFailed:
      round.failed |= bit;
      break;
    default:
      runtime_.note_unknown(from, "a status");
      round.failed |= bit;
  }
  touch(row);
}

void Rounds::on_view_changed(Row& row) {
  if (row.stage == Stage::kParked || !is_outdated(row)) return;
  if (row.stage != Stage::kStoring || !row.is_asked) return begin(row);
  if (terms.holds && terms.is_ordered && finish_at_holders(row)) return;
  if (runtime_.keeps(Rule::kFreshTally)) return touch(row, News::kRefused);
  const ReplicaSet answered = row.round.answered;
  row.round.address(row.round.partition(), Rule::kJointWrites);
  row.quorum = row.round.majority();
  row.round.asked = row.round.answered = answered & row.round.all();
  send_store(row, row.round.unasked());
  touch(row);
}

void Rounds::on_clock_ready(Row& row) {
  if (row.stage == Stage::kWaiting) begin(row);
}

void Rounds::on_liveness_changed(Row& row) {
  if (row.stage == Stage::kParked) return;
  if (row.stage == Stage::kWaiting) return begin(row);
  row.round.judge_liveness();
  touch(row);
}

void Rounds::on_peer_lost(Row& row, const Address& peer) {
  if (row.stage == Stage::kWaiting) return begin(row);
  for_each_of(row.round.awaited() | row.fetch.awaited, [&](uint32_t owner) {
    if (context_.cluster.address_of(row.round.link(owner).member) != peer) return;
    row.round.later |= 1u << owner;
    row.fetch.awaited &= ~(1u << owner);
  });
  touch(row);
}

// ---- Time

Task<> Rounds::pause(Duration duration) {
  wake_at(paused_until_ = now() + duration);
  while (now() < paused_until_) co_await signal_;
}

Task<> Rounds::await_other_store(Duration longest) {
  awaits_other_store_ = true;
  context_.piggybacked.push_back(this);
  co_await pause(longest);
  if (std::exchange(awaits_other_store_, false)) std::erase(context_.piggybacked, this);
}

void Rounds::send_piggybacked() {
  for (Rounds* const waiting : context_.piggybacked) {
    waiting->awaits_other_store_ = false;
    waiting->paused_until_ = {};
    waiting->signal_.raise();
  }
  context_.piggybacked.clear();
}

// The timer only ever moves to an earlier time, so most batches set it once.
void Rounds::wake_at(Instant time) {
  if (time >= timer_at_) return;
  runtime_.deadlines.cancel(timer_);
  timer_ = runtime_.deadlines.set(timer_at_ = time, *this, 0);
}

void Rounds::on_deadline(uint64_t /*cookie*/) {
  timer_at_ = kNever;
  const auto for_open = [this](auto visit) {
    while (open_from_ < std::min(open_until_, rows.size()) && !rows[open_from_].is_open())
      ++open_from_;
    for (size_t i = open_from_; i < std::min(open_until_, rows.size()); ++i) {
      if (rows[i].is_open()) visit(rows[i]);
    }
  };
  for_open([this](const Row& row) {
    // A large message in transit extends the deadline only in the first two tries, since it may be
    // refused each time that it arrives.
    const auto [owners, moved_at] = moving(row, row.round.asked & ~row.round.repeated);
    if (owners == 0 || terms.tries + row.tries >= 2) return;
    extended_until_ = std::max(extended_until_, moved_at + request_timeout(*context_.cluster.view));
  });
  if (on_wake) on_wake();
  if (now() >= renew_at_) {
    renew();
    renew_at_ = now() + terms.lease / 4;
  }
  Instant next = std::min(renew_at_, now() < paused_until_ ? paused_until_ : kNever);
  for_open([&](Row& row) {
    if (row.wake_at <= now()) wake(row);
    next = std::min(next, row.wake_at);
  });
  wake_at(std::max(next, now() + std::chrono::milliseconds(1)));
  signal_.raise();
}

void Rounds::wake(Row& row) {
  if (row.stage == Stage::kWaiting) return begin(row);
  Round& round = row.round;
  round.judge_liveness();
  wake_after(row, round.later != 0 ? row.retry_delay : kResendAfter);
  row.retry_delay = std::min(2 * row.retry_delay, kResendAfter);
  const bool is_asking = row.stage == Stage::kAsking;
  const ReplicaSet in_transit = moving(row, round.asked).first;
  if (round.refused != 0 && in_transit == 0 && !is_enough(row, round.answered)) {
    if (is_asking) return retry(row);
    if (!is_store_hopeful(row)) return touch(row, News::kRefused);
    wake_after(row, kRetrySoon);
  }
  const bool was_late = std::exchange(row.is_late, true);
  ReplicaSet again = round.later & ~round.answered;
  // A silent owner gets the request again only after a long time, since repeating a message that is
  // still in a queue would make a slow link slower.
  const Duration usual =
      round.usual(is_asking ? &Link::read_limit : &Link::store_limit, round.awaited());
  if (now() - row.sent_at >=
      std::clamp(2 * usual, kResendAfter, 8 * kResendAfter) + carrying_time(row.record.size())) {
    again |= round.awaited() & ~in_transit;
    if (const auto self = round.index_of(context_.cluster.self); self && !is_asking)
      again &= ~(1u << *self) | round.later;  // A store to this daemon's own disk cannot be lost.
    row.sent_at = now();
  }
  again = (again & round.reachable()) | round.unasked();
  if (!is_asking) {
    send_store(row, again);
  } else if (row.permit.is_waiting()) {
    // Another ask would keep the lock alive, which renew() avoids during this wait.
  } else if (!is_enough(row, round.answered) || row.bytes_to_admit) {
    for_each_of(was_late ? 0 : round.awaited() & ~row.fetch.awaited,
                [&](uint32_t owner) { context_.links.on_silence(round.link(owner), row.sent_at); });
    send_ask(row, again);
  }
  touch(row);
}

std::pair<ReplicaSet, Instant> Rounds::moving(const Row& row, ReplicaSet owners) const {
  std::pair<ReplicaSet, Instant> found{};
  for_each_of(runtime_.parcels.is_idle() ? 0 : owners, [&](uint32_t owner) {
    const Address address = context_.cluster.address_of(row.round.link(owner).member);
    if (const auto moved_at = runtime_.parcels.moved_at(address, row.id))
      found = {found.first | 1u << owner, std::max(found.second, *moved_at)};
  });
  return found;
}

ErrorReply Rounds::overdue_error(const Row& row) const {
  if (row.stage == Stage::kParked && row.is_in_doubt)
    return {ErrorReply::kTimeout, std::string(kWriteBackWords) + "see torc status"};
  if (row.stage == Stage::kParked) {
    return {ErrorReply::kTimeout,
            "a transaction holds the key, and the owners of its other keys do not answer: see torc "
            "status"};
  }
  if (row.stage != Stage::kWaiting) {
    std::string why = row.round.who_answered();
    if (row.fetch.awaited != 0 && is_enough(row, row.round.answered))
      why += "; the large value itself has not come";
    if (row.permit.is_waiting()) why += "; there is no room for the record";
    return {ErrorReply::kTimeout, std::move(why)};
  }
  const bool lacks_clocks = terms.ballot != Terms::Ballot::kNone && context_.clock.may_lag();
  if (!lacks_clocks && !row.quorum.is_met_by(row.round.reachable()))
    return row.round.too_few_error(row.quorum);
  return {ErrorReply::kUnavailable,
          lacks_clocks ? (context_.time.refuses_lifetimes() ? kClocksDifferWords : kNoClocksWords)
          : context_.disk.is_doubtful     ? kDoubtWords
          : context_.disk.is_disk_stuck() ? "this daemon's disk hangs"
                                          : "this daemon's disk is too slow or too full"};
}

}  // namespace torc::node
