// The first round of Rounds: it gets promises, locks and records from the owners, and fetches large
// values.
#include <algorithm>
#include <cassert>
#include <utility>

#include "daemon/node/coordinator/rounds.h"

namespace torc::node {

using storage::Wanted;

void Rounds::ask(Row& row) {
  assert(!row.is_open());
  row.store = {};
  begin(row);
}

void Rounds::retry(Row& row) {
  ++row.tries;
  ++runtime_.metrics.stale_retries;
  begin(row);
}

void Rounds::reopen(Row& row) {
  enter(row, Stage::kAsking);
  wake_after(row, kRetrySoon);
  touch(row);
}

bool Rounds::take_ballot(Row& row) {
  if (terms.ballot == Terms::Ballot::kNone) return true;
  // A write waits while this daemon's clock may lag, since only its time orders it against weak,
  // backdated and handed-over writes.
  if (terms.heal == nullptr && context_.clock.may_lag()) return false;
  if (const uint32_t tries = terms.tries + row.tries; tries > 1) {
    // A retry takes its ballot from a little in the future. A distant coordinator's ballot is old
    // when it arrives, and would otherwise lose to those of nearer ones for ever. The lead is
    // random: with equal leads, each daemon would always have just promised itself more than the
    // others ask for.
    const auto times = static_cast<uint32_t>(1 + runtime_.env.random() % std::min(tries, 8u));
    const Duration lead =
        std::min(times * row.round.usual(&Link::read_limit, row.round.reachable()), kLeaseMax);
    runtime_.hlc.observe(
        std::max(storage::Hlc::from_ms(runtime_.time_ms() + lead / std::chrono::milliseconds(1)),
                 runtime_.clock() + (uint64_t{times} << std::min(2 * tries, 12u))));
  }
  uint64_t hlc = shared_ballot_.value_or(0);
  if (hlc == 0) {
    const bool is_odd = terms.ballot == Terms::Ballot::kWeak && runtime_.keeps(Rule::kWeakApart);
    hlc = context_.clock.mint(is_odd).value_or(0);
  }
  if (shared_ballot_) shared_ballot_ = hlc;
  row.ballot = {hlc, context_.cluster.self};
  return hlc != 0;
}

void Rounds::ask_again(Row& row) {
  next_round(row, Stage::kAsking);
  begin_asking(row);
}

void Rounds::begin_asking(Row& row) {
  row.stage = Stage::kAsking;
  if (terms.ballot == Terms::Ballot::kWeak ||
      (row.wanted == Wanted::kIfTyped && !runtime_.keeps(Rule::kBlindAsks))) {
    return touch(row, News::kEnough);
  }
  const ReplicaSet first = terms.heal != nullptr ? row.round.reachable()
                           : row.locked != 0     ? row.locked
                                                 : first_to_ask(row);
  row.copies.clear();
  row.heard = {};
  row.fetch = {.since = now()};
  row.room =
      std::max(row.payer == Row::Payer::kClient ? row.room : 0, runtime_.config.summary_bytes_min);
  if (row.wanted == Wanted::kWhole && terms.ballot == Terms::Ballot::kNone) {
    const ReplicaSet sender = 1u << row.round.best_of(first & row.round.compared());
    row.fetch.whole = row.fetch.asked = row.fetch.awaited = sender;
  } else if (row.wanted == Wanted::kWhole) {
    row.fetch.whole = row.round.all();
  }
  send_ask(row, first);
  wake_after(row, patience_for(row.round.usual(&Link::read_limit, first)));
}

// Returns the fastest majority, or all reachable owners if the answers of that majority are
// unlikely to be enough for a write.
ReplicaSet Rounds::first_to_ask(const Row& row) const {
  const Round& round = row.round;
  const ReplicaSet fastest = round.fastest(row.quorum);
  if (terms.ballot == Terms::Ballot::kNone) return fastest;
  // An ask that waits for no lock does not go to all owners, since it would only be turned away
  // more often.
  const bool may_disagree = row.wanted == Wanted::kWhole && !terms.holds && !terms.gives_way &&
                            context_.links.asks_all(round.partition());
  return may_disagree || (round.low_on_room() & fastest) != 0 ? round.reachable() : fastest;
}

void Rounds::send_ask(Row& row, ReplicaSet owners) {
  constexpr Duration kFirstLeaseMax = std::chrono::milliseconds(100);
  Round& round = row.round;
  RequestHead head{
      .round = row.id,
      .steady_since = 0,
      .flag = {.waits_for_hold = terms.heal == nullptr && row.quorum.are_majorities()}};
  if (terms.ballot != Terms::Ballot::kNone) {
    Duration lease = terms.lease;
    if (const uint32_t tries = terms.tries + row.tries; lease == Duration()) {
      const Duration cycle =
          round.usual(&Link::read_limit, owners) + round.usual(&Link::store_limit, owners);
      // The first lease has a low limit, since a daemon that stalls mistakes its own pauses for
      // slow rounds.
      lease = std::clamp(4 * cycle, kLeaseMin, tries == 0 ? kFirstLeaseMax : kLeaseMax);
      lease = std::min(lease * (1 << std::min(tries / 2, 6u)), kLeaseMax);
    }
    head = {.round = row.id,
            .ballot = row.ballot.hlc,
            .lease_ms = lease_ms_of(lease),
            .verb = Verb::kAsk,
            .remark = row.may_retry ? Remark::kMayRetry : Remark::kNone,
            .flag = {.holds = terms.holds},
            .gives_way = terms.gives_way};
    row.locked |= owners;
  }
  round.asked |= owners;
  round.later &= ~owners;
  for_each_of(owners, [&](uint32_t owner) {
    Link& link = round.link(owner);
    // The count is never 0, which would ask for no check.
    if (!terms.writes.empty())
      head.steady_since =
          std::max<uint64_t>(link.number < terms.writes.size() ? terms.writes[link.number] : 0, 1);
    const bool is_whole = (row.fetch.whole >> owner & 1) != 0;
    head.wanted = is_whole ? Wanted::kWhole : std::min(row.wanted, Wanted::kHead);
    head.record_bytes =
        static_cast<uint32_t>(is_whole ? row.room : runtime_.config.summary_bytes_min);
    context_.links.send(link, round.epoch(), head, row.key);
  });
}

void Rounds::take_record(Row& row, uint32_t owner, const ReplyHead& head, std::string_view record,
                         const pb::BatchReply& reply) {
  const ReplicaSet bit = 1u << owner;
  if (record.size() == head.record_bytes || head.record_bytes > row.room) row.fetch.awaited &= ~bit;
  if (record.empty() && head.record_bytes != 0 && head.record_bytes <= kRecordBytesMax) {
    // The record's siblings alone are too large for a head, so each owner has to send the whole
    // record.
    if ((row.fetch.awaited & bit) != 0) return;
    row.round.later |= bit;
    if (has_room_for(row, head.record_bytes)) fetch_from(row, owner);
    return;
  }
  if (head.record_bytes > kRecordBytesMax || !row.copies.add(owner, record, head.record_bytes)) {
    runtime_.note_unknown(row.round.link(owner).member, "a record");
    row.round.failed |= bit;
    return;
  }
  row.round.answered |= bit;
  Row::Heard& heard = row.heard;
  if (head.is_noticed != 0) {
    const auto intent = storage::RecordView::parse(record).value_or(storage::RecordView());
    heard.noticed = std::max(heard.noticed, intent.version.hlc);
  }
  if (head.is_unsteady != 0) heard.unsteady |= bit;
  if (reply.may_lack_holds() && runtime_.keeps(Rule::kDoubtRestarted)) heard.restarted |= bit;
  heard.purge_fence_lowest = std::min(heard.purge_fence_lowest, reply.closed());
  heard.purge_fence_highest = std::max(heard.purge_fence_highest, reply.closed());
  heard.expiry_floor_lowest = std::min(heard.expiry_floor_lowest, reply.expiry_floor());
  if (reply.expiry_time() != 0)
    heard.time_lowest = std::min(heard.time_lowest, reply.expiry_time());
}

void Rounds::advance_asking(Row& row) {
  Round& round = row.round;
  if (is_enough(row, round.answered)) return touch(row, News::kEnough);
  if (!row.quorum.is_met_by(round.possible())) {
    if (!row.quorum.is_met_by(round.all() & ~round.failed))
      return fail(row, {ErrorReply::kError, "storage failed: " + round.who_answered()});
    if (round.refused != 0) return retry(row);
    if (round.failed == 0) return begin(row);  // Owners have died, so the round is addressed anew.
  }
  if (!row.quorum.is_met_by(round.answered | round.awaited())) send_ask(row, round.unasked());
}

bool Rounds::hears_others(Row& row) {
  if (const ReplicaSet others = row.round.unasked()) {
    send_ask(row, others);
    row.is_late = false;
    wake_after(row, patience_for(row.round.usual(&Link::read_limit, others)));
  }
  return row.round.awaited() != 0 && !row.is_late;
}

bool Rounds::awaits_others(Row& row) {
  const Round& round = row.round;
  if (!std::exchange(row.has_awaited_stores, true)) {
    send_ask(row, round.unasked());
    row.is_late = false;
    wake_after(row, patience_for(round.usual(&Link::read_limit, round.awaited()) +
                                 round.usual(&Link::store_limit, round.awaited())));
  }
  return round.awaited() != 0 && !row.is_late;
}

bool Rounds::awaits_room(Row& row, size_t record_bytes) {
  if (admission_among(row, row.round.answered, record_bytes) == Admission::kAll) return false;
  return awaits_others(row) || !is_room_known(row, record_bytes);
}

// ---- Large values

void Rounds::fetch(Row& row, const Copy& copy) {
  const Round& round = row.round;
  if (is_value_coming(row, copy) || !has_room_for(row, copy.bytes)) return;
  const ReplicaSet sources = copy.sources & round.reachable();
  if (const ReplicaSet unasked = sources & ~row.fetch.asked)
    return fetch_from(row, round.best_of(unasked));

  const bool is_large = runtime_.is_large(copy.bytes);
  const ReplicaSet sending = row.fetch.awaited & sources;
  if (!is_large && sources != 0 && sending == sources) {
    // All sources are already sending the value, and asking again would make a slow link slower.
    if (is_small_value_lost(row, sources)) fetch_from(row, round.best_of(sources));
    return;
  }
  const Duration patience = is_large ? 4 * kLeaseMax : kResendAfter;
  if (sending != 0 && (now() - row.fetch.since < patience || (is_large && now() < extended_until_)))
    return;
  // The owners have another record by now. A read goes on under a lock, which keeps the record from
  // changing.
  if (terms.ballot == Terms::Ballot::kNone) {
    touch(row, News::kBusy);
  } else {
    retry(row);
  }
}

// Returns true if an owner was asked for the value, and is not late with it.
bool Rounds::is_value_coming(const Row& row, const Copy& copy) const {
  const ReplicaSet sending = row.fetch.awaited & row.round.reachable();
  if (sending == 0) return false;
  if (!runtime_.is_large(copy.bytes)) return !row.is_late;
  Instant moved = std::max(row.fetch.since, moving(row, sending).second);
  // The link may still be busy with the large records before this one.
  for_each_of(sending, [&](uint32_t owner) {
    const Address address = context_.cluster.address_of(row.round.link(owner).member);
    moved = std::max(moved, runtime_.parcels.moved_at(address));
  });
  return now() < moved + kLeaseMax + carrying_time(copy.bytes) / 4;
}

// A link that is only slow brings other answers meanwhile. So the value counts as lost if no answer
// comes at all, or if few others are due.
bool Rounds::is_small_value_lost(const Row& row, ReplicaSet sources) const {
  constexpr size_t kFewRows = 8;
  Instant heard = row.fetch.since;
  for_each_of(sources,
              [&](uint32_t owner) { heard = std::max(heard, row.round.link(owner).heard_at); });
  return now() - heard >= 8 * kResendAfter ||
         (context_.open_rows.size() <= kFewRows && now() - row.fetch.since >= 4 * kResendAfter);
}

void Rounds::fetch_from(Row& row, uint32_t owner) {
  row.fetch.whole = row.fetch.asked |= 1u << owner;
  row.fetch.awaited |= 1u << owner;
  row.fetch.since = now();
  row.is_late = false;
  if (runtime_.is_large(row.room) && row.locked != 0) keep_locks();
  send_ask(row, 1u << owner);
  wake_after(row, patience_for(2 * row.round.link(owner).read_limit));
}

bool Rounds::has_room_for(Row& row, size_t bytes) {
  if (bytes <= row.room) return true;
  if (row.payer == Row::Payer::kClient || (row.payer == Row::Payer::kRow && terms.is_shared)) {
    row.lacked_bytes = bytes;
    touch(row, News::kLarge);
    return false;
  }
  if (row.payer == Row::Payer::kRow && bytes > row.permit.bytes()) {
    Semaphore& bytes_of_all =
        terms.heal != nullptr ? runtime_.permits.repairs : runtime_.permits.records;
    // The permit is doubled if the record has grown, or else a record that keeps growing would
    // never fit.
    const size_t wanted = std::max(bytes, std::min(2 * row.permit.bytes(), kRecordBytesMax));
    const auto on_grant = [this, index = index_of(row)] {
      if (rows[index].stage == Stage::kAsking) wake_after(rows[index], {});
    };
    if (row.permit.is_waiting() ||
        !bytes_of_all.acquire(row.permit, wanted, terms.connection, on_grant)) {
      return false;
    }
  }
  row.room = std::max(bytes, row.permit.bytes());
  // The owners that have answered may have sent only the head for lack of room, so they can be
  // asked again.
  row.fetch.asked &= row.fetch.awaited;
  return true;
}

}  // namespace torc::node
