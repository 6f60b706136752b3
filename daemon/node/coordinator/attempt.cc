#include "daemon/node/coordinator/attempt.h"

#include <algorithm>
#include <cassert>
#include <memory>
#include <utility>

#include "daemon/node/coordinator/key_log.h"
#include "daemon/node/coordinator/request_rules.h"
#include "daemon/node/time/clock_alarms.h"
#include "storage/reconcile.h"

namespace torc::node {
namespace {

using storage::Wanted;

constexpr size_t kCommandsMax = 1024;  // of one attempt
constexpr Duration kTimerMin = std::chrono::milliseconds(2);
// A lock lapses after four usual rounds, within these limits. Slow work renews it for the longer.
constexpr Duration kLeaseMin = std::chrono::milliseconds(20);
constexpr Duration kLeaseMax = std::chrono::seconds(1);
constexpr const char* kDamageWords = "; torc status tells if a store is damaged";

// At a rate that even a slow network reaches.
constexpr Duration carrying_time(size_t bytes) {
  return std::chrono::milliseconds(bytes / 8192);
}

uint16_t lease_ms_of(Duration lease) {
  return static_cast<uint16_t>(std::min(lease, kLeaseMax) / std::chrono::milliseconds(1));
}

}  // namespace

// ---- From round to round

void Attempt::add(Command&& command, Mode mode) {
  assert(is_idle() || (mode == Mode::kWrite && mode_ == mode));
  context_.commands += command.as<HealRequest>() == nullptr;
  commands_.push_back(std::move(command));
  if (!is_idle()) return;
  mode_ = mode;
  begin();
}

void Attempt::begin() {
  level_ = commands_.front().level();
  taken_ = 1;
  tries_ = 0;
  began_ = now();
  extended_until_ = {};
  must_read_ = false;
  start_round();
}

void Attempt::take_more() {
  if (!sent_.empty()) return;
  while (taken_ < std::min(commands_.size(), kCommandsMax) && commands_[taken_].level() == level_)
    ++taken_;
}

void Attempt::start_round() {
  release();
  const HealRequest* const healed = heal();
  round_.address(context_.cluster.view->partition_of(key()),
                 mode_ == Mode::kRead ? Rule::kJointReads : Rule::kJointWrites,
                 healed != nullptr ? std::span(healed->left_out) : std::span<const NodeId>());
  next_round(Stage::kWaiting);
  wake_after(kRetrySoon);
  take_more();
  early_ = taken_;
  if (!has_enough_owners() || (mode_ != Mode::kRead && !take_ballot())) return;
  const auto commands = std::span(commands_).first(taken_);
  const bool is_blind = !must_read_ && sent_.empty() && are_all_blind();
  if (mode_ == Mode::kWeak || (is_blind && !runtime_.keeps(Rule::kBlindAsks))) {
    wanted_ = Wanted::kIfTyped;
    return run({}, facts());
  }
  const auto is_put = [](const Command& command) { return command.as<PutRequest>() != nullptr; };
  ask_first(is_blind                              ? Wanted::kIfTyped
            : std::ranges::all_of(commands, is_put) ? Wanted::kHead
                                                    : Wanted::kWhole);
}

bool Attempt::are_all_blind() const {
  return std::ranges::all_of(std::span(commands_).first(taken_), &Command::is_blind);
}

bool Attempt::has_enough_owners() {
  const bool needs_majority = mode_ == Mode::kWrite || commands_.front().as<AtomicRequest>();
  const auto quorum = round_.quorum_of(level_, needs_majority);
  if (!quorum) {
    fail({ErrorReply::kError, quorum.error()});
    return false;
  }
  // New owners may not have their copy yet.
  const bool of_old = mode_ == Mode::kRead && (heal() != nullptr || !quorum->are_majorities());
  quorum_ = of_old ? quorum->of_old() : *quorum;
  if (quorum_.is_met_by(round_.reachable())) return true;
  if (level_.kind == Level::kSloppy && mode_ == Mode::kWeak &&
      context_.stand_ins.for_partition(round_.partition()).size() >=
          quorum_.lacks(round_.reachable())) {
    return true;
  }
  // Once an owner may have a record, waiting until the deadline is better than an unknown outcome.
  if (const auto error = round_.redial(quorum_, began_); error && sent_.empty()) fail(*error);
  return false;
}

bool Attempt::take_ballot() {
  // Nothing but its version orders a weak write.
  if (mode_ == Mode::kWeak && context_.clock.may_lag()) return false;
  if (tries_ > 1) {
    // From afar a ballot is old when it arrives, and would lose to those of the neighbours for ever.
    const Duration lead = std::min(usual(&Link::read_limit, round_.reachable()), kLeaseMax);
    const uint64_t ticks = uint64_t{1} << std::min(2 * tries_, 12u);
    runtime_.hlc.observe(
        std::max(storage::Hlc::from_ms(runtime_.time_ms() + lead / std::chrono::milliseconds(1)),
                 runtime_.clock() + ticks));
  }
  const std::optional<uint64_t> hlc = context_.clock.mint();
  ballot_ = {hlc.value_or(0), context_.cluster.self};
  return hlc.has_value();
}

void Attempt::next_round(Stage stage) {
  stage_ = stage;
  round_id_ = ++context_.rounds << kSlotBits | slot_;
  round_.clear();
  sent_at_ = now();
  retry_delay_ = kRetrySoon;
  is_late_ = lacks_time_ = false;
}

void Attempt::retry() {
  ++tries_;
  ++runtime_.metrics.stale_retries;
  if (drop_overdue()) start_round();
}

void Attempt::advance() {
  if (stage_ == Stage::kAsking) return advance_asking();
  if (stage_ == Stage::kStoring) advance_storing();
}

bool Attempt::is_enough(ReplicaSet owners) const {
  return quorum_.is_met_by(owners) &&
         (heal() == nullptr || (round_.reachable() & ~round_.failed & ~owners) == 0);
}

// ---- Events

void Attempt::on_answer(NodeId from, const ReplyHead& head, std::string_view record,
                        const pb::BatchReply& reply) {
  const std::optional<uint32_t> owner = round_.index_of(from);
  if (!owner || (stage_ != Stage::kAsking && stage_ != Stage::kStoring)) return;
  const ReplicaSet bit = 1u << *owner;
  round_.later &= ~bit;
  if (head.status != ReplyHead::kOk) fetching_ &= ~bit;
  switch (head.status) {
    case ReplyHead::kOk:
      if (stage_ == Stage::kAsking) {
        take_record(*owner, head, record, reply);
        break;
      }
      round_.answered |= bit;
      if (head.existed != 0 && mode_ == Mode::kWeak)
        std::get<PutReply>(*outcomes_->front().reply).existed = true;
      break;
    case ReplyHead::kMustRead:
      if (mode_ == Mode::kWeak) return go_on_with_ballot();
      if (stage_ != Stage::kAsking || wanted_ != Wanted::kIfTyped) return;
      must_read_ = true;
      return ask_first(Wanted::kHead);
    case ReplyHead::kRefused:
      round_.refused |= bit;
      // The owners that are left may be silent, and others wait for this attempt's locks.
      wake_after(std::min(wake_at_ - now(), std::max(usual(stage_ == Stage::kStoring ? &Link::store_limit : &Link::read_limit, round_.reachable() & ~bit),
                                                     kRetrySoon / 2)));
      break;
    case ReplyHead::kLater:
      round_.later |= bit;
      fetched_ &= ~bit;
      wake_after(std::min(wake_at_ - now(), retry_delay_));
      if ((round_.answered & bit) != 0) return;  // it is asked for the value again then
      break;
    case ReplyHead::kDiskFull:
      round_.full |= bit;
      [[fallthrough]];
    default:
      round_.failed |= bit;
  }
  advance();
}

void Attempt::on_wake() {
  wake_at_ = kNever;
  ReplicaSet moving = 0;
  for_each_of(round_.asked, [&](uint32_t owner) {
    const Instant moved = moved_at(owner);
    if (moved == Instant()) return;
    moving |= 1u << owner;
    // Not for ever: it may be refused each time that it has arrived.
    if (tries_ < 2)
      extended_until_ = std::max(extended_until_, moved + request_timeout(*context_.cluster.view));
  });
  if (!drop_overdue()) return;
  if (stage_ == Stage::kWaiting) return start_round();
  round_.judge_liveness();
  wake_after(lacks_time_ || round_.later != 0 ? retry_delay_ : kResendAfter);
  retry_delay_ = std::min(2 * retry_delay_, kResendAfter);
  if (renewed_at_ != Instant()) hold_locks();
  if (stage_ == Stage::kRunning) return;
  if (round_.refused != 0 && moving == 0 && !is_enough(round_.answered)) return retry();

  const bool is_asking = stage_ == Stage::kAsking;
  const bool was_late = std::exchange(is_late_, true);
  ReplicaSet again = (round_.later & ~round_.answered) | (is_asking ? 0 : round_.unasked());
  // To repeat a message that is still in a queue would make a slow link slower.
  const Duration patience =
      std::clamp(2 * usual(is_asking ? &Link::read_limit : &Link::store_limit, round_.awaited()),
                 kResendAfter, 8 * kResendAfter) +
      carrying_time(is_asking ? 0 : record_.size());
  if (now() - sent_at_ >= patience) {
    again |= round_.awaited() & ~moving;
    if (const auto self = round_.index_of(context_.cluster.self); self && !is_asking)
      again &= ~(1u << *self) | round_.later;  // its disk always answers
    sent_at_ = now();
  }
  again &= round_.reachable();
  if (!is_asking) {
    store(again);
  } else if (!is_enough(round_.answered)) {
    for_each_of(was_late ? 0 : round_.awaited(), [&](uint32_t owner) {
      if ((fetching_ >> owner & 1) == 0) context_.links.on_silence(round_.link(owner), sent_at_);
    });
    ask(again | round_.unasked());
  }
  advance();
}

void Attempt::on_view_changed() {
  if (!round_.is_outdated()) return;
  if (runtime_.keeps(Rule::kFreshTally) || stage_ == Stage::kWaiting || stage_ == Stage::kRunning)
    return start_round();
  const ReplicaSet answered = round_.answered;
  const Stage stage = stage_;
  if (stage == Stage::kAsking) return start_round();
  round_.address(round_.partition(), Rule::kJointWrites);
  quorum_ = round_.majority();
  round_.asked = round_.answered = answered & round_.all();
  store(round_.unasked());
  advance();
}

void Attempt::on_doubt_changed() {
  start_round();
}

void Attempt::on_clock_ready() {
  if (stage_ == Stage::kWaiting) start_round();
}

void Attempt::on_liveness_changed() {
  if (stage_ == Stage::kWaiting) return start_round();
  round_.judge_liveness();
  advance();
}

void Attempt::on_peer_lost(const Address& peer) {
  if (stage_ == Stage::kWaiting) return start_round();
  for_each_of(round_.awaited() | fetching_, [&](uint32_t owner) {
    if (context_.cluster.address_of(round_.link(owner).member) != peer) return;
    round_.later |= 1u << owner;
    fetching_ &= ~(1u << owner);
  });
  advance();
}

// ---- Ask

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
  fetched_ = fetching_ = 0;
  if (mode_ == Mode::kRead) {
    // One owner sends the value. A client with a permit knows that it is large.
    if (const auto* const get = commands_.front().as<GetRequest>())
      room_ = std::max(room_, get->bytes_max);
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
    head.lease_ms = lease_ms_of(renewed_at_ != Instant()
                                    ? kLeaseMax
                                    : std::max(4 * cycle, kLeaseMin) * (1 << std::min(tries_ / 2, 6u)));
    head.may_retry = are_all_blind() ? 0 : 1;
    locked_ |= owners;
  }
  round_.asked |= owners;
  round_.later &= ~owners;
  for_each_of(owners, [&](uint32_t owner) {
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
  if (record.empty() && head.record_bytes != 0) {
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

void Attempt::conclude_read() {
  const bool is_weak = !quorum_.are_majorities() || !runtime_.keeps(Rule::kReadAgreed);
  const Quorum majority = round_.majority();
  // Above a majority it is to see what a weak write has left with one owner.
  Copy* const held = is_weak || level_.kind != Level::kQuorum
                         ? &copies_.newest(round_.compared(), runtime_.keeps(Rule::kPreferBytes))
                         : copies_.held_by(majority);
  if (held == nullptr || (!is_weak && !majority.is_met_by(held->holders))) {
    if (!hears_others()) go_on_with_ballot();
    return;
  }
  Command& command = commands_.front();
  const GetRequest* const get = command.as<GetRequest>();
  RunFacts known;
  bool is_over = false;
  if (get == nullptr || !storage::is_bare_value(held->record)) {
    known = facts();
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
  if (!held->is_whole() && !is_over && !is_too_large) return fetch_value(*held);
  if (!is_weak && held->bytes != 0) {
    for_each_of(round_.answered & ~held->holders, [&](uint32_t owner) {
      ++runtime_.metrics.read_repairs;
      if (!held->is_whole() || runtime_.is_large(key().size() + held->bytes))
        return context_.missed.missed(round_.link(owner).member, key());
      context_.links.send(round_.link(owner), round_.epoch(),
                          {.time = closed_lowest_, .verb = Verb::kRepair}, key(), held->record);
    });
  }
  if (get == nullptr) return run(*held, known);
  Outcome outcome = read_outcome(command, std::move(*held), known);
  if (is_weak) outcome.lock.clear();
  deliver(command, std::move(outcome));
  end(1);
}

void Attempt::conclude_heal() {
  Copy& newest = copies_.newest(round_.all());
  const ReplicaSet lacking = round_.answered & ~newest.holders;
  if (lacking == 0) return end_heal(round_.answered);
  // Else it may be a write that has failed, and a round that has not seen it may be under way.
  if (!quorum_.is_met_by(newest.holders) && runtime_.keeps(Rule::kRepairFromMajority))
    return go_on_with_ballot();
  if (!newest.is_whole()) return fetch_value(newest);
  record_ = std::move(newest.record);
  const ReplicaSet holders = newest.holders;
  const ReplicaSet failed = round_.failed;
  begin_storing(Verb::kRepair, closed_lowest_, lacking);
  round_.asked |= round_.answered = holders;
  round_.asked |= round_.failed = failed;
}

void Attempt::conclude_ask() {
  // Blind writes may count as just before another, which could have ended before the later ones came.
  if (!are_all_blind()) take_more();
  RunFacts known = facts();
  if (wanted_ == Wanted::kIfTyped) return run({}, known);
  const Copy& base = copies_.newest(round_.compared(), runtime_.keeps(Rule::kPreferBytes));
  const storage::RecordView record = base.view();
  // A weak write has passed the promises.
  if (const uint64_t newest = storage::newest_hlc(record); newest >= ballot_.hlc) {
    if (runtime_.observe(newest)) return retry();
    return fail(
        {ErrorReply::kUnavailable, "the key was written by a clock that is far ahead of this one"});
  }
  if (!look_up_sent(record)) return;
  // Else another record, or an earlier store of these commands, could yet win.
  const bool is_settled =
      is_enough(base.holders) && (sent_.empty() || record.version.hlc >= sent_.back().ballot);
  known.must_store = !is_settled && runtime_.keeps(Rule::kStoreUnlessAgreed);
  run(base, known);
}

void Attempt::fetch_value(const Copy& copy) {
  // This daemon's own reads do not get lost; to read elsewhere, too, would make all of them slower.
  const bool is_large = runtime_.is_large(copy.bytes);
  bool is_coming = false;
  for_each_of(fetching_ & round_.reachable(), [&](uint32_t owner) {
    is_coming |= is_large ? now() < std::max(fetching_since_, moved_at(owner)) + kLeaseMax +
                                        carrying_time(copy.bytes) / 4
                          : !is_late_;
  });
  if (is_coming || !has_room_for(copy.bytes)) return;
  if (const ReplicaSet sources = copy.sources & round_.reachable() & ~fetched_)
    return fetch(round_.best_of(sources));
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
    if (permit_.is_waiting() || !(heal() != nullptr ? permits.repairs : permits.records)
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
    return fail(overdue_error(commands_.front()));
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
  tell_owners(Verb::kRenew, kLeaseMax);
}

void Attempt::release() {
  if (job_ != 0) runtime_.jobs.cancel(std::exchange(job_, 0));
  // A store ends the lock.
  if (stage_ != Stage::kStoring) tell_owners(Verb::kRelease);
  locked_ = 0;
  renewed_at_ = {};
  outcomes_ = nullptr;
  ballot_ = {};
}

// ---- Run

RunFacts Attempt::facts() const {
  const ExpiryClock& expiry = context_.expiry;
  const bool has_read = round_.answered != 0;
  std::optional<uint64_t> now_ms = expiry.now_ms();
  if (!now_ms && has_read && time_lowest_ != UINT64_MAX) now_ms = time_lowest_;
  return {.ballot = ballot_,
          .is_blind = mode_ != Mode::kRead && wanted_ == Wanted::kIfTyped,
          .may_stop_early = sent_.empty(),
          .may_be_out = commands_.front().id >> 32 == kInnerConnection && context_.cluster.may_be_out(),
          .purged = has_read ? closed_highest_ : 0,
          .clock = runtime_.hlc.read(0),
          .past_ms = std::max(now_ms.value_or(0), has_read ? floor_lowest_ : 0),
          .knows_time = now_ms.has_value(),
          .begin_ms = expiry.begin_ms(),
          .rules = runtime_.config.rules};
}

bool Attempt::look_up_sent(const storage::RecordView& base) {
  outcomes_ = nullptr;
  if (sent_.empty()) return true;
  const KeyLog log = KeyLog::of(base, closed_highest_);
  const uint64_t first = sent_.front().ballot;
  const uint64_t own = log.last_of(context_.cluster.self);
  const auto found = std::ranges::find(sent_, own, &Sent::ballot);
  if (found != sent_.end()) {
    if (runtime_.keeps(Rule::kFindInLog)) outcomes_ = &found->outcomes;
  } else if (log.base >= first && are_all_blind()) {
    // Whether or not they were stored: they count as just before that write, and nobody saw them.
    if (runtime_.keeps(Rule::kFindBase)) outcomes_ = &sent_.front().outcomes;
  } else if (std::max({log.base, log.forgotten, own}) >= first &&
             runtime_.keeps(Rule::kUnknownAfterSet)) {
    fail({ErrorReply::kTimeout, "the key was overwritten meanwhile"});
    return false;
  }
  return true;
}

void Attempt::run(const Copy& base, const RunFacts& facts) {
  // Commands that have happened only need their record to stay.
  const auto commands = std::span<const Command>(commands_).first(outcomes_ == nullptr ? taken_ : 0);
  Run done = run_commands(commands, base, facts);
  if (done.need == Run::Need::kValue) return fetch_value(base);
  if (done.need == Run::Need::kThread) return run_elsewhere(commands, base, facts);
  on_run(std::move(done));
}

void Attempt::run_elsewhere(std::span<const Command> commands, const Copy& base, RunFacts facts) {
  facts.may_take_long = true;
  stage_ = Stage::kRunning;
  hold_locks();
  const auto done = std::make_shared<Run>();
  job_ = runtime_.jobs.run(
      [done, own = std::vector(commands.begin(), commands.end()), base, facts] {
        *done = run_commands(own, base, facts);
      },
      [this, done](bool has_run) {
        job_ = 0;
        stage_ = Stage::kAsking;
        if (has_run) on_run(std::move(*done));
        context_.on_changed(slot_);
      });
}

void Attempt::on_run(Run run) {
  // On another thread it may have got further, to a command that needs the value.
  if (run.need == Run::Need::kValue)
    return fetch_value(copies_.newest(round_.compared(), runtime_.keeps(Rule::kPreferBytes)));
  if (run.need != Run::Need::kNothing) return wait_for_time();
  // A blind write's value has its client's permit.
  if (wanted_ == Wanted::kWhole && runtime_.is_large(run.record.size()) &&
      !has_room_for(run.record.size())) {
    return;
  }
  if (!run.warning.empty()) runtime_.warn_of_client(run.warning);
  if (outcomes_ == nullptr) {
    taken_ = run.outcomes.size();
    // Without a store nothing shows that the record still stood when the later ones came.
    if (run.record.empty()) run.outcomes.resize(std::min(taken_, early_));
    outcomes_ = run.has_effect ? &sent_.emplace_back(ballot_.hlc).outcomes : &unsent_;
    *outcomes_ = std::move(run.outcomes);
  }
  if (run.record.empty()) return heal() != nullptr ? end_heal(round_.answered) : deliver(*outcomes_);
  record_ = std::move(run.record);
  runtime_.metrics.read_repairs += !run.has_effect && heal() == nullptr;
  if (runtime_.is_large(record_.size())) hold_locks();
  begin_storing(mode_ == Mode::kWeak ? Verb::kWeak
                : run.has_effect     ? Verb::kStore
                                     : Verb::kSettle,
                run.alive_until, round_.reachable());
  if (!quorum_.is_met_by(round_.reachable())) advance_storing();
}

// ---- Store

void Attempt::begin_storing(Verb verb, uint64_t time, ReplicaSet owners) {
  next_round(Stage::kStoring);
  copies_.clear();
  fetching_ = 0;
  store_ = {.round = round_id_, .time = time, .verb = verb};
  store(owners);
  wake_after(kResendAfter);
}

void Attempt::store(ReplicaSet owners) {
  round_.asked |= owners;
  round_.later &= ~owners;
  if (heal() != nullptr) runtime_.metrics.healed_records += count_of(owners);
  for_each_of(owners, [&](uint32_t owner) {
    context_.links.send(round_.link(owner), round_.epoch(), store_, key(), record_);
  });
}

void Attempt::advance_storing() {
  if (is_enough(round_.answered)) {
    if (heal() != nullptr) return end_heal(round_.answered);
    note_missed();
    return deliver(*outcomes_);
  }
  // It may have been purged since it was read.
  if (store_.verb == Verb::kRepair && round_.refused != 0) return go_on_with_ballot();
  if (leaves_to_stand_ins() || quorum_.is_met_by(round_.possible())) return;
  if (round_.refused != 0 && quorum_.is_met_by(round_.reachable() & ~round_.failed)) return retry();
  if (round_.failed == 0 || round_.awaited() != 0) return;
  if (round_.full != 0) {
    return fail({ErrorReply::kDiskFull,
                 "too few replicas have room on their disks: " + round_.who_answered()});
  }
  fail({ErrorReply::kTimeout, round_.who_answered() + kDamageWords});
}

// What a stand-in keeps can come back after a deletion, so none is asked without need.
bool Attempt::leaves_to_stand_ins() {
  if (level_.kind != Level::kSloppy || mode_ != Mode::kWeak) return false;
  if ((round_.awaited() != 0 && !is_late_) || round_.refused != 0) return false;
  std::vector<NodeId> members = context_.stand_ins.for_partition(round_.partition());
  const size_t needed = quorum_.lacks(round_.answered);
  if (members.size() < needed) return false;
  note_missed();
  pb::KeptWrite write;
  write.set_partition(round_.partition());
  write.set_key(key());
  write.set_record(std::move(record_));
  const Command& command = commands_.front();
  context_.stand_ins.keep({command.id, command.deadline, std::move(write), std::move(members),
                           needed, std::get<PutReply>(*outcomes_->front().reply)});
  end(1);
  return true;
}

void Attempt::note_missed() {
  // One that has promised a higher ballot gets that record.
  const ReplicaSet open = round_.all() & ~round_.answered;
  const ReplicaSet hopeful = quorum_.is_met_by(round_.answered) ? round_.awaited() | round_.refused : 0;
  if ((open & hopeful) != 0) context_.missed.unanswered(round_.partition());
  for_each_of(open & ~hopeful,
              [&](uint32_t owner) { context_.missed.missed(round_.link(owner).member, key()); });
}

// ---- The end

void Attempt::deliver(std::vector<Outcome>& outcomes) {
  const size_t count = outcomes.size();
  if (tries_ == 0) runtime_.metrics.batched += count;
  for (size_t i = 0; i < count; ++i) deliver(commands_[i], std::move(outcomes[i]));
  end(count);
}

void Attempt::deliver(Command& command, Outcome&& outcome) {
  if (!outcome.lock.empty()) {
    // The key is still needed for the release.
    return context_.locked.push_back({command, std::move(outcome)});
  }
  if (command.as<HealRequest>() != nullptr) return runtime_.reply(command.id, *std::move(outcome.reply));
  const bool is_strict = std::holds_alternative<ErrorReply>(*outcome.reply) &&
                         exceeds_majority(command.level(), *context_.cluster.view);
  runtime_.answer(command.id, *std::move(outcome.reply), command.deadline, is_strict);
}

void Attempt::end_heal(ReplicaSet equal) {
  if (round_.failed != 0) {
    return fail({round_.full != 0 ? ErrorReply::kDiskFull : ErrorReply::kError,
                 "storage failed: " + round_.names(round_.failed)});
  }
  if (const auto member = round_.index_of(heal()->member); member && (equal >> *member & 1) == 0)
    return fail({ErrorReply::kUnavailable, round_.names(1u << *member) + " does not answer"});
  deliver(commands_.front(), {IntegerReply{stage_ == Stage::kStoring ? 1 : 0}});
  end(1);
}

void Attempt::go_on_with_ballot() {
  if (heal() != nullptr) {
    mode_ = Mode::kWrite;
    return start_round();
  }
  context_.need_ballot.push_back(std::move(commands_.front()));
  end(1);
}

void Attempt::fail(const ErrorReply& error) {
  const bool may_count = !sent_.empty();
  if (may_count && stage_ == Stage::kStoring && (round_.answered != 0 || round_.full == 0))
    note_missed();
  for (size_t i = 0; i < taken_; ++i) {
    const bool is_unknown = may_count && error.code != ErrorReply::kDiskFull &&
                            commands_[i].as<GetRequest>() == nullptr;
    deliver(commands_[i], {is_unknown ? ErrorReply{ErrorReply::kTimeout,
                                                   "outcome unknown: " + error.message}
                                      : error});
  }
  end(taken_);
}

void Attempt::end(size_t count) {
  release();
  if (heal() == nullptr) context_.commands -= count;
  commands_.erase(commands_.begin(), commands_.begin() + static_cast<std::ptrdiff_t>(count));
  sent_.clear();
  unsent_.clear();
  copies_.clear();
  std::string().swap(record_);
  permit_ = {};
  stage_ = Stage::kIdle;
  round_id_ = 0;
  wake_at_ = kNever;
  if (!commands_.empty()) return begin();
  constexpr size_t kKeptCommandsMax = 4;
  if (commands_.capacity() > kKeptCommandsMax) commands_.shrink_to_fit();
}

bool Attempt::drop_overdue() {
  const auto is_in_time = [this](const Command& command) { return now() < command.deadline; };
  if (std::ranges::all_of(commands_, is_in_time)) return true;
  const auto waiting = commands_.begin() + static_cast<std::ptrdiff_t>(taken_);
  const auto overdue = std::stable_partition(waiting, commands_.end(), is_in_time);
  for (Command& command : std::span(overdue, commands_.end())) {
    deliver(command, {ErrorReply{ErrorReply::kUnavailable,
                                 "nothing has happened: earlier commands on the key took too long"}});
    --context_.commands;
  }
  commands_.erase(overdue, commands_.end());
  const auto taken = std::span(commands_).first(taken_);
  if (now() < extended_until_ || std::ranges::all_of(taken, is_in_time)) return true;
  if (!sent_.empty()) {
    fail(overdue_error(commands_.front()));
    return false;
  }
  const auto late = std::stable_partition(taken.begin(), taken.end(), std::not_fn(is_in_time));
  for (Command& command : std::span(taken.begin(), late)) deliver(command, {overdue_error(command)});
  end(static_cast<size_t>(late - taken.begin()));
  return false;
}

ErrorReply Attempt::overdue_error(const Command& command) const {
  const auto unavailable = [](std::string why) {
    return ErrorReply{ErrorReply::kUnavailable, std::move(why)};
  };
  const bool is_read = command.as<GetRequest>() != nullptr;
  if (lacks_time_ || (mode_ == Mode::kWeak && context_.clock.may_lag())) {
    if (is_read) return no_time_error();
    return unavailable(context_.time.refuses_lifetimes() ? kClocksDifferWords : kNoClocksWords);
  }
  if (stage_ == Stage::kWaiting) {
    if (!quorum_.is_met_by(round_.reachable())) return round_.too_few_error(quorum_);
    return unavailable(context_.disk.is_doubtful        ? kDoubtWords
                       : context_.disk.is_disk_stuck() ? "this daemon's disk hangs"
                                                       : "this daemon's disk is too slow or too full");
  }
  std::string why = round_.who_answered();
  if (stage_ == Stage::kRunning) why = "other scripts have kept this daemon busy";
  if (fetching_ != 0 && is_enough(round_.answered)) why += "; the large value itself has not come";
  if (permit_.is_waiting()) why += "; there is no room for the record";
  if (is_read || !sent_.empty()) return {ErrorReply::kTimeout, std::move(why)};
  return unavailable("nothing has happened: " + why);
}

void Attempt::wake_after(Duration delay) {
  wake_at_ = now() + delay;
  if (const Instant deadline = commands_.front().deadline; deadline > now())
    wake_at_ = std::min(wake_at_, deadline);
}

Duration Attempt::usual(Duration Link::*limit, ReplicaSet owners) const {
  Duration longest{};
  for_each_of(owners, [&](uint32_t owner) { longest = std::max(longest, round_.link(owner).*limit); });
  return longest;
}

Instant Attempt::moved_at(uint32_t owner) const {
  if (runtime_.parcels.is_idle()) return {};
  const Address address = context_.cluster.address_of(round_.link(owner).member);
  return runtime_.parcels.moved_at(address, round_id_).value_or(Instant());
}

}  // namespace torc::node
