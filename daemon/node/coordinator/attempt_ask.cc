// The first step of an Attempt: promises, locks and records from the owners.
#include <algorithm>
#include <cassert>
#include <utility>

#include "daemon/node/coordinator/attempt.h"
#include "daemon/node/coordinator/causal_write.h"
#include "storage/intent.h"
#include "storage/reconcile.h"

namespace torc::node {
namespace {

using storage::Wanted;

constexpr Duration kTimerMin = std::chrono::milliseconds(2);
constexpr Duration kFirstLeaseMax = std::chrono::milliseconds(100);

}  // namespace

void Attempt::ask_first(Wanted wanted) {
  const ReplicaSet first = heal() != nullptr ? round_.reachable()
                           : locked_ != 0    ? locked_
                                             : round_.fastest(quorum_);
  next_round(Stage::kAsking);
  wanted_ = wanted;
  copies_.clear();
  closed_lowest_ = floor_lowest_ = time_lowest_ = UINT64_MAX;
  closed_highest_ = 0;
  room_ = runtime_.config.summary_bytes_min;
  whole_ = wanted == Wanted::kWhole ? round_.all() : 0;
  fetched_ = fetching_ = unsteady_ = restarted_ = 0;
  if (mode_ == Mode::kRead) {
    // One owner sends the value. A client with a permit knows that it is large.
    if (const auto* const get = commands_.front().as<GetRequest>())
      room_ = std::max(room_, get->bytes_max);
    if (wanted == Wanted::kWhole)
      whole_ = fetched_ = fetching_ = 1u << round_.best_of(first & round_.compared());
    fetching_since_ = now();
  }
  ask(first);
  wake_after(std::clamp(usual(&Link::read_limit, first), kTimerMin, kResendAfter));
}

void Attempt::ask(ReplicaSet owners) {
  if (owners == 0) return;
  RequestHead head{.round = round_id_};
  if (mode_ == Mode::kWrite) {
    const Duration cycle = usual(&Link::read_limit, owners) + usual(&Link::store_limit, owners);
    head.verb = Verb::kAsk;
    head.time = ballot_.hlc;
    // A daemon that stalls takes its own pauses for slow rounds.
    const Duration lease =
        std::clamp(4 * cycle, kLeaseMin, tries_ == 0 ? kFirstLeaseMax : kLeaseMax);
    head.lease_ms = lease_ms_of(renewed_at_ != Instant() || group_ != nullptr
                                    ? kLeaseMax
                                    : std::min(lease * (1 << std::min(tries_ / 2, 6u)), kLeaseMax));
    if (const AskRequest* const request = asked()) {
      head.lease_ms = lease_ms_of(request->lease);
      head.gives_way = request->waits ? 0 : 1;
    } else {
      head.may_retry = are_all_blind() ? 0 : 1;
    }
    head.holds = group_ != nullptr ? 1 : 0;
    locked_ |= owners;
  } else {
    head.holds = heal() == nullptr && quorum_.are_majorities() ? 1 : 0;
  }
  const ReadGroup* const reads = commands_.front().reads.get();
  round_.asked |= owners;
  round_.later &= ~owners;
  for_each_of(owners, [&](uint32_t owner) {
    if (reads != nullptr) head.time = reads->writes_at(round_.link(owner).number);
    const bool is_whole = (whole_ >> owner & 1) != 0;
    head.wanted = is_whole ? Wanted::kWhole : std::min(wanted_, Wanted::kHead);
    head.record_bytes = static_cast<uint32_t>(is_whole ? room_ : runtime_.config.summary_bytes_min);
    context_.links.send(round_.link(owner), round_.epoch(), head, key());
  });
}

void Attempt::take_record(uint32_t owner, const ReplyHead& head, std::string_view record,
                          const pb::BatchReply& reply) {
  const ReplicaSet bit = 1u << owner;
  if (record.size() == head.record_bytes || head.record_bytes > room_) fetching_ &= ~bit;
  if (record.empty() && head.record_bytes != 0 && head.record_bytes <= kRecordBytesMax) {
    // Its siblings alone are large, so it has to come whole from each owner.
    if ((fetching_ & bit) != 0) return;
    round_.later |= bit;
    if (has_room_for(head.record_bytes)) fetch(owner);
    return;
  }
  if (head.record_bytes > kRecordBytesMax || !copies_.add(owner, record, head.record_bytes)) {
    round_.failed |= bit;
    return;
  }
  round_.answered |= bit;
  if (head.is_unsteady != 0) unsteady_ |= bit;
  if (reply.may_lack_holds() && runtime_.keeps(Rule::kDoubtRestarted)) restarted_ |= bit;
  closed_lowest_ = std::min(closed_lowest_, reply.closed());
  closed_highest_ = std::max(closed_highest_, reply.closed());
  floor_lowest_ = std::min(floor_lowest_, reply.expiry_floor());
  if (reply.expiry_time() != 0) time_lowest_ = std::min(time_lowest_, reply.expiry_time());
}

void Attempt::advance_asking() {
  if (!quorum_.is_met_by(round_.possible())) {
    if (!quorum_.is_met_by(round_.all() & ~round_.failed))
      return fail({ErrorReply::kError, "storage failed: " + round_.who_answered()});
    if (round_.refused != 0) return retry();
    if (round_.failed == 0) return start_round();  // owners have died
  }
  if (!is_enough(round_.answered)) {
    if (!quorum_.is_met_by(round_.answered | round_.awaited())) ask(round_.unasked());
    return;
  }
  if (mode_ == Mode::kWrite) return conclude_ask();
  heal() != nullptr ? conclude_heal() : conclude_read();
}

bool Attempt::hears_others() {
  if (const ReplicaSet others = round_.unasked()) {
    ask(others);
    is_late_ = false;
    wake_after(std::clamp(usual(&Link::read_limit, others), kTimerMin, kResendAfter));
  }
  return round_.awaited() != 0 && !is_late_;
}

bool Attempt::rules_out_hold(const Copy& copy) const {
  // If all owners have it, those that have lost a hold refuse its store, and are a majority.
  return (copy.holders & restarted_) == 0 || copy.holders == round_.all() ||
         round_.majority().is_met_by(copy.holders & ~restarted_);
}

void Attempt::conclude_read() {
  assert(!ballot_ && locked_ == 0);
  const bool is_weak = !quorum_.are_majorities() || !runtime_.keeps(Rule::kReadAgreed) ||
                       storage::is_page_key(key());
  const Quorum majority = round_.majority();
  // Above a majority it is to see what a weak write has left with one owner.
  Copy* held = is_weak || level_.kind != Level::kQuorum
                   ? &copies_.newest(round_.compared(), runtime_.keeps(Rule::kPreferBytes))
                   : copies_.held_by(majority);
  if (held == nullptr ||
      (!is_weak && !(majority.is_met_by(held->holders) && rules_out_hold(*held)))) {
    if (!hears_others()) go_on_with_ballot();
    return;
  }
  Command& command = commands_.front();
  const GetRequest* const get = command.as<GetRequest>();
  RunFacts known;
  std::optional<Copy> before;  // an intent
  bool is_over = false;
  if (get == nullptr || !storage::is_bare_value(held->record)) {
    known = facts();
    if (!held->view().lock.empty()) {
      if (!is_weak && runtime_.keeps(Rule::kWaitForDecision)) return go_on_with_ballot();
      if (!held->is_whole()) return fetch_value(*held);
      held = &before.emplace(resolve(key(), *held, std::nullopt));
    }
    const storage::RecordView record = held->view();
    const uint64_t expires_at = record.expires_at();
    if (expires_at > known.past_ms && !known.knows_time && !is_weak) return wait_for_time();
    is_over = expires_at != 0 && !record.is_live(known.past_ms);
    // Once the floors of all owners have passed it, none holds a renewal or will take one.
    const bool may_stay_over = floor_lowest_ >= expires_at;
    if (is_over && !is_weak && runtime_.keeps(Rule::kEndIsWritten) &&
        (!may_stay_over || held->holders != round_.all())) {
      if (!may_stay_over || !hears_others()) go_on_with_ballot();
      return;
    }
  }
  const bool is_too_large = get != nullptr && get->bytes_max != 0 && held->bytes > get->bytes_max;
  if (!held->is_whole() && !is_over && !is_too_large && wanted_ == Wanted::kWhole)
    return fetch_value(*held);
  if (!is_weak && held->bytes != 0 && !before) {
    for_each_of(round_.answered & ~held->holders, [&](uint32_t owner) {
      ++runtime_.metrics.read_repairs;
      if (!held->is_whole() || runtime_.is_large(key().size() + held->bytes))
        return context_.missed.missed(round_.link(owner).member, key());
      context_.links.send(round_.link(owner), round_.epoch(),
                          {.time = closed_lowest_, .verb = Verb::kRepair}, key(), held->record);
    });
  }
  is_steady_ = command.reads != nullptr && (majority.is_met_by(held->holders & ~unsteady_) ||
                                            !runtime_.keeps(Rule::kSteadyReads));
  if (asked() != nullptr) return grant(std::move(*held), known);
  if (get == nullptr) return run(*held, known);
  deliver(command, read_outcome(command, std::move(*held), known));
  end(1);
}

uint64_t Attempt::closed_by_all() const {
  return round_.answered == round_.all() && round_.compared() == round_.all() ? closed_lowest_ : 0;
}

void Attempt::conclude_heal() {
  Copy& newest = copies_.newest(round_.all());
  if (can_trim(newest.view(), closed_by_all())) return go_on_with_ballot();
  const ReplicaSet lacking = round_.answered & ~newest.holders;
  if (lacking == 0) return end_heal(round_.answered);
  // Else it may be a write that has failed, and a round that has not seen it may be under way.
  if (!quorum_.is_met_by(newest.holders) && runtime_.keeps(Rule::kRepairFromMajority) &&
      !storage::is_page_key(key())) {
    return go_on_with_ballot();
  }
  if (!newest.is_whole()) return fetch_value(newest);
  record_ = std::move(newest.record);
  const ReplicaSet holders = newest.holders;
  const ReplicaSet failed = round_.failed;
  // A page cannot go on with a ballot if one owner's fence lags. At worst it comes back as garbage.
  begin_storing(Verb::kRepair, storage::is_page_key(key()) ? closed_highest_ : closed_lowest_,
                lacking);
  round_.asked |= round_.answered = holders;
  round_.asked |= round_.failed = failed;
}

void Attempt::conclude_ask() {
  assert(ballot_ && round_.majority().is_met_by(round_.answered));
  // Blind writes may count as just before another, which could have ended before the later ones
  // came. Before a flush the later ones would turn the store into a timeout.
  if (!are_all_blind() && now() >= context_.cluster.flush_expected_until) take_more();
  RunFacts known = facts();
  if (wanted_ == Wanted::kIfTyped) return run({}, known);
  Copy& base = copies_.newest(round_.compared(), runtime_.keeps(Rule::kPreferBytes));
  // Since this record was read, its deletion may have reached all owners and been purged.
  if (const ReplicaSet absent = copies_.absent() & round_.compared();
      base.bytes != 0 && (absent & ~were_absent_) != 0 && !quorum_.is_met_by(base.holders) &&
      runtime_.keeps(Rule::kAskAfterAbsent)) {
    were_absent_ |= absent;
    return ask_first(wanted_);
  }
  const storage::RecordView record = base.view();
  // A weak write has passed the promises.
  if (const uint64_t newest = storage::newest_hlc(record); newest >= ballot_.hlc) {
    if (runtime_.observe(newest)) return retry();
    return fail(
        {ErrorReply::kUnavailable, "the key was written by a clock that is far ahead of this one"});
  }
  if (!record.lock.empty()) return pass_intent(base, known);
  if (!look_up_sent(record)) return;
  // Else another record, or an earlier store of these commands, could yet win.
  const bool is_settled = is_enough(base.holders) && rules_out_hold(base) &&
                          (unsteady_ == 0 || !runtime_.keeps(Rule::kReadsWait)) &&
                          (sent_.empty() || record.version.hlc >= sent_.back().ballot);
  known.must_store = !is_settled && runtime_.keeps(Rule::kStoreUnlessAgreed);
  known.is_agreed = is_enough(base.holders);
  if (asked() == nullptr) return run(base, known);
  base.is_whole() ? grant(std::move(base), known) : fetch_value(base);
}

void Attempt::pass_intent(const Copy& intent, RunFacts facts) {
  if (group_ != nullptr) return give_way(first_place());
  if (!intent.is_whole()) return fetch_value(intent);
  const std::string decision_key = storage::decision_key_of(intent.view());
  if (const Decisions::Value* const decision = context_.decisions.find(decision_key)) {
    Copy base = resolve(key(), intent, *decision);
    if (!look_up_sent(base.view())) return;
    facts.must_store = true;
    return asked() != nullptr ? grant(std::move(base), facts) : run(base, facts);
  }
  stage_ = Stage::kRunning;
  hold_locks();
  context_.decisions.settle(decision_key, [this, run = runs_](const ErrorReply* error) {
    if (run != runs_) return;
    stop_running();
    error != nullptr ? fail({ErrorReply::kUnavailable,
                             "a transaction holds the key, and its decision cannot be had: " +
                                 as_refusal(*error).message})
                     : advance();
    context_.on_changed(slot_);
  });
}

void Attempt::grant(Copy&& base, const RunFacts& facts) {
  const Command& command = commands_.front();
  if (command.is_answered) return end(1);
  context_.finished.push_back({command.requester, command.place,
                               Grant{std::move(base), facts, round_.epoch(), is_steady_}});
  locked_ = 0;
  end(1);
}

void Attempt::fetch_value(const Copy& copy) {
  if (asked() != nullptr && !commands_.front().requester->wants_values()) return give_back();
  // This daemon's own reads do not get lost; to read elsewhere, too, would make all of them slower.
  const bool is_large = runtime_.is_large(copy.bytes);
  bool is_coming = false;
  for_each_of(fetching_ & round_.reachable(), [&](uint32_t owner) {
    // It is busy with this record, or with those before it.
    const Address address = context_.cluster.address_of(round_.link(owner).member);
    const Instant moved =
        std::max({fetching_since_, moved_at(owner), runtime_.parcels.moved_at(address)});
    is_coming |= is_large ? now() < moved + kLeaseMax + carrying_time(copy.bytes) / 4 : !is_late_;
  });
  if (is_coming || !has_room_for(copy.bytes)) return;
  if (const ReplicaSet sources = copy.sources & round_.reachable() & ~fetched_)
    return fetch(round_.best_of(sources));
  // All are sending it. To ask for more would make a slow link slower.
  const ReplicaSet senders = copy.sources & round_.reachable();
  if (!is_large && senders != 0 && (senders & ~fetching_) == 0) {
    // A slow link brings other answers meanwhile. If none comes, it has been lost.
    Instant heard = fetching_since_;
    for_each_of(senders,
                [&](uint32_t owner) { heard = std::max(heard, round_.link(owner).heard_at); });
    if (now() - heard >= 8 * kResendAfter) fetch(round_.best_of(senders));
    return;
  }
  if ((fetching_ & round_.reachable() & copy.sources) != 0 &&
      (is_large || now() - fetching_since_ < kResendAfter)) {
    if (now() - fetching_since_ < 4 * kLeaseMax || now() < extended_until_) return;
  }
  // They hold another one by now. Under a lock it stands still.
  mode_ == Mode::kRead ? go_on_with_ballot() : retry();
}

void Attempt::fetch(uint32_t owner) {
  whole_ = fetched_ |= 1u << owner;
  fetching_ |= 1u << owner;
  fetching_since_ = now();
  is_late_ = false;
  if (runtime_.is_large(room_)) hold_locks();
  ask(1u << owner);
  wake_after(std::clamp(2 * round_.link(owner).read_limit, kTimerMin, kResendAfter));
}

bool Attempt::has_room_for(size_t bytes) {
  if (bytes <= room_) return true;
  if (group_ != nullptr) {
    give_way(first_place());
    return false;
  }
  Command& command = commands_.front();
  if (const auto* const get = command.as<GetRequest>(); get != nullptr && mode_ == Mode::kRead) {
    if (get->bytes_max != 0) {
      deliver(command, {LargeReply{bytes}});
      end(1);
      return false;
    }
  } else if (bytes > permit_.bytes()) {
    Permits& permits = runtime_.permits;
    const auto on_grant = [this] {
      wake_after({});
      context_.on_changed(slot_);
    };
    // Twice as much if it has grown, or a record that keeps growing would never fit.
    const size_t wanted = std::max(bytes, std::min(2 * permit_.bytes(), kRecordBytesMax));
    if (permit_.is_waiting() ||
        !(heal() != nullptr ? permits.repairs : permits.records)
             .acquire(permit_, wanted, connection_of(command.id), on_grant)) {
      return false;
    }
  }
  room_ = std::max(bytes, permit_.bytes());
  fetched_ &= fetching_;  // the others may have sent the head for lack of room
  return true;
}

void Attempt::wait_for_time() {
  const TimeState& time = context_.time;
  lacks_time_ = true;
  const bool hears = stage_ == Stage::kAsking && hears_others();
  if (!hears && sent_.empty() && (time.has_no_time || time.refuses_lifetimes()))
    return fail_alone(overdue_error(commands_.front()));
  wake_after(std::min(wake_at_ - now(), retry_delay_));
}

void Attempt::tell_owners(Verb verb, Duration lease) {
  const RequestHead head{
      .round = round_id_ - 1, .time = ballot_.hlc, .lease_ms = lease_ms_of(lease), .verb = verb};
  for_each_of(locked_ & ~round_.refused, [&](uint32_t owner) {
    context_.links.send(round_.link(owner), round_.epoch(), head, key());
  });
}

void Attempt::hold_locks() {
  if (locked_ == 0 || (renewed_at_ != Instant() && now() - renewed_at_ < kResendAfter)) return;
  renewed_at_ = now();
  tell_owners(Verb::kRenew, asked() != nullptr ? asked()->lease : kLeaseMax);
}

void Attempt::release() {
  stop_holding();
  stop_running();
  // A store ends the lock.
  if (stage_ != Stage::kStoring && locked_ != 0) tell_owners(Verb::kRelease);
  locked_ = 0;
  renewed_at_ = {};
  outcomes_ = nullptr;
  ballot_ = {};
}

}  // namespace torc::node
