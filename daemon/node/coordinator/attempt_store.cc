// The second and third step of an Attempt: its commands run, and the owners store the new record.
#include <algorithm>
#include <cassert>
#include <memory>
#include <utility>

#include "daemon/node/base/key_log.h"
#include "daemon/node/coordinator/attempt.h"
#include "daemon/node/values/steps.h"

namespace torc::node {

using storage::Wanted;

// ---- Run

RunFacts Attempt::facts() const {
  const ExpiryClock& expiry = context_.expiry;
  const bool has_read = round_.answered != 0;
  std::optional<uint64_t> now_ms = expiry.now_ms();
  if (const auto& reads = commands_.front().reads; reads != nullptr && reads->now_ms())
    now_ms = reads->now_ms();
  if (!now_ms && has_read && time_lowest_ != UINT64_MAX) now_ms = time_lowest_;
  return {
      .ballot = ballot_,
      .writer = writer(),
      .is_blind = mode_ != Mode::kRead && wanted_ == Wanted::kIfTyped,
      .is_weak = mode_ == Mode::kWeak,
      .may_stop_early = sent_.empty(),
      .may_be_out = commands_.front().id >> 32 == kInnerConnection && context_.cluster.may_be_out(),
      .purged = has_read ? closed_highest_ : 0,
      .closed_by_all = has_read ? closed_by_all() : 0,
      .flush = last_flush(),
      .clock = runtime_.hlc.read(0),
      .past_ms = std::max(now_ms.value_or(0), has_read ? floor_lowest_ : 0),
      .knows_time = now_ms.has_value(),
      .begin_ms = expiry.begin_ms(),
      .rules = runtime_.config.rules,
      .limits = runtime_.config.tree};
}

bool Attempt::look_up_sent(const storage::RecordView& base) {
  outcomes_ = nullptr;
  if (sent_.empty() && hold_ == 0) return true;
  // The log has gone with the record. Blind writes count as just before the flush.
  if (flush_ != last_flush() && runtime_.keeps(Rule::kUnknownAfterFlush)) {
    if (hold_ != 0 || !are_all_blind()) {
      fail({ErrorReply::kTimeout, "the database was flushed meanwhile"});
      return false;
    }
    outcomes_ = &sent_.front().outcomes;
    return true;
  }
  const KeyLog log = KeyLog::of(base, closed_highest_);
  const uint64_t own = log.last_of(writer());
  const auto found = std::ranges::find_if(
      sent_, [&](const Sent& sent) { return sent.ballot == own || sent.ballot == log.base; });
  // Whoever has passed the hold may have seen later commands of the pipeline without these.
  if (found == sent_.end() && hold_ != 0 && base.version.hlc >= hold_ &&
      base.version != storage::Version{hold_, context_.cluster.self} &&
      runtime_.keeps(Rule::kRetryUnderHold)) {
    fail_in_order();
    return false;
  }
  if (sent_.empty()) return true;
  const uint64_t first = sent_.front().ballot;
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

void Attempt::run(const Copy& base, RunFacts facts) {
  // Commands that have happened only need their record to stay.
  const auto commands =
      std::span<const Command>(commands_).first(outcomes_ == nullptr ? taken_ : 0);
  PageSet pages(context_.page_cache.get());
  facts.pages = &pages;
  Run done = run_commands(key(), commands, base, facts);
  if (done.need == Run::Need::kValue) return fetch_value(base);
  if (needs_execution(done.need, pages)) return execute(commands, base, facts, std::move(done));
  on_run(std::move(done));
}

void Attempt::execute(std::span<const Command> commands, const Copy& base, RunFacts facts,
                      Run first) {
  if (group_ != nullptr && first.need == Run::Need::kThread) return give_way(first_place());
  stage_ = Stage::kRunning;
  if (group_ == nullptr) hold_locks();
  const auto done = std::make_shared<Run>(std::move(first));
  const bool runs_script = std::ranges::any_of(commands, [](const Command& command) {
    const auto* const atomic = command.as<AtomicRequest>();
    return atomic != nullptr && has_script(atomic->command);
  });
  std::vector own(commands.begin(), commands.end());
  for (Command& command : own) command.requester.reset();  // another thread may end them
  PageSet& first_pages = *facts.pages;
  auto run = [done, name = key(), own = std::move(own), base, facts](PageSet& pages,
                                                                     bool may_take_long) mutable {
    facts.pages = &pages;
    facts.may_take_long = may_take_long;
    *done = run_commands(name, own, base, facts);
    return done->need;
  };
  const Command& last = commands_[taken_ - 1];
  execution_ = std::make_shared<Execution>(
      context_,
      Execution::Work{std::move(run), runs_script, last.id,
                      std::max(last.deadline, extended_until_),
                      [this](std::string_view) { return ballot_; },
                      [this, done](Execution::End how, const ErrorReply& error) {
                        on_executed(how, error, *done);
                        context_.on_changed(slot_);
                      }},
      std::move(first_pages));
  execution_->start(done->need);
}

void Attempt::on_executed(Execution::End how, const ErrorReply& error, Run& run) {
  constexpr uint32_t kOvertakenMax = 8;
  extended_until_ = std::max(extended_until_, execution_->extended_until());
  stop_running();
  switch (how) {
    case Execution::End::kDone:
      return on_run(std::move(run));
    case Execution::End::kBusy:  // it runs again when it wakes
      return;
    case Execution::End::kFailed:
      return error.code == ErrorReply::kTooBig ? fail_alone(error) : fail(error);
    case Execution::End::kOvertaken:
      ++overtaken_;
      // Under a lock the pages stand still.
      if (mode_ == Mode::kRead && overtaken_ > 1) return go_on_with_ballot();
      if (overtaken_ < kOvertakenMax) return retry();
      return fail({ErrorReply::kUnavailable, "nothing has happened: no owner has a page of it"});
  }
}

void Attempt::stop_running() {
  if (stage_ != Stage::kRunning) return;
  stage_ = Stage::kAsking;
  ++runs_;
  if (execution_ != nullptr) std::exchange(execution_, nullptr)->cancel();
}

void Attempt::on_run(Run run) {
  // On another thread it may have got further, to a command that needs the value.
  if (run.need == Run::Need::kValue)
    return fetch_value(copies_.newest(round_.compared(), runtime_.keeps(Rule::kPreferBytes)));
  if (run.need != Run::Need::kNothing) return wait_for_time();
  if (run.error) return fail(*run.error);
  // A blind write's value has its client's permit.
  if (wanted_ == Wanted::kWhole && runtime_.is_large(run.record.size()) &&
      !has_room_for(run.record.size())) {
    return;
  }
  if (group_ != nullptr && runtime_.keeps(Rule::kHoldAll)) return hold(std::move(run));
  if (hold_ != 0 && (std::ranges::any_of(run.outcomes, &Outcome::is_obstructed) ||
                     (outcomes_ == nullptr && run.outcomes.size() < taken_))) {
    return fail_in_order();
  }
  leave_group();
  take_run(std::move(run));
}

void Attempt::take_run(Run run) {
  assert(run.need == Run::Need::kNothing && group_ == nullptr);
  assert(run.record.empty() || ballot_);
  // One store for each ballot, and none of commands that have happened.
  assert(!run.has_effect ||
         (outcomes_ == nullptr && (sent_.empty() || sent_.back().ballot < ballot_.hlc)));
  if (!run.warning.empty()) runtime_.warn_of_client(run.warning);
  if (outcomes_ == nullptr) {
    taken_ = run.outcomes.size();
    // Without a store nothing shows that the record still stood when the later ones came.
    if (run.record.empty()) run.outcomes.resize(std::min(taken_, early_));
    outcomes_ = run.has_effect ? &sent_.emplace_back(ballot_.hlc).outcomes : &unsent_;
    *outcomes_ = std::move(run.outcomes);
  }
  if (run.record.empty() && hold_ != 0 && hold_ == ballot_.hlc)
    return begin_storing(Verb::kCheck, hold_, round_.reachable());
  if (run.record.empty())
    return heal() != nullptr ? end_heal(round_.answered) : deliver(*outcomes_);
  assert(mode_ == Mode::kWeak || quorum_.is_met_by(round_.answered) ||
         !runtime_.keeps(Rule::kBlindAsks));
  record_ = std::move(run.record);
  if (auto* const causal = std::get_if<CausalPutRequest>(&commands_.front().request);
      causal != nullptr && mode_ == Mode::kWeak) {
    causal->sent = storage::RecordView::parse(record_)->causal;
  }
  needs_checkpoint_ = run.needs_checkpoint;
  runtime_.metrics.read_repairs += !run.has_effect && heal() == nullptr;
  if (runtime_.is_large(record_.size())) hold_locks();
  begin_storing(mode_ == Mode::kWeak ? Verb::kWeak
                : run.has_effect     ? Verb::kStore
                                     : Verb::kSettle,
                run.alive_until, round_.reachable());
  if (!quorum_.is_met_by(round_.reachable())) advance_storing();
}

// ---- Store

void Attempt::store_given() {
  auto& request = std::get<StoreRequest>(commands_.front().request);
  const uint64_t changed_at = context_.cluster.newest_view().changed_at(round_.partition());
  if (std::max(changed_at, last_flush()) > request.epoch) return give_back();
  if (!has_enough_owners()) return;
  if (record_.empty()) record_ = std::move(request.record);
  unsent_.assign(1, {PutReply()});
  outcomes_ = &unsent_;
  const RequestHead& head = request.head;
  if (head.verb != Verb::kIntend) return begin_storing(head.verb, head.time, round_.reachable());
  // The others get the resolved record, and the intent only if one of these is late.
  const ReplicaSet first = round_.fastest(quorum_);
  begin_storing(head.verb, head.time, first, head.lease_ms);
  wake_after(std::clamp(2 * usual(&Link::store_limit, first), kRetrySoon / 4, kResendAfter) +
             carrying_time(record_.size()));
}

void Attempt::begin_storing(Verb verb, uint64_t time, ReplicaSet owners, uint16_t lease_ms) {
  next_round(Stage::kStoring);
  copies_.clear();
  fetching_ = 0;
  store_ = {.round = round_id_, .time = time, .lease_ms = lease_ms, .verb = verb};
  // A command that has joined after the ask may have come after the flush.
  store_.passes_flush = mode_ == Mode::kWrite && taken_ <= early_ ? 1 : 0;
  store(owners);
  wake_after(kResendAfter);
}

void Attempt::store(ReplicaSet owners) {
  round_.repeated |= owners & round_.asked;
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
    if (const ReplicaSet doubted = doubted_holders()) {
      if ((doubted & round_.awaited()) == 0) fail_in_order();
      return;
    }
    note_missed();
    if (mode_ == Mode::kWeak && commands_.front().as<CausalPutRequest>() != nullptr &&
        !round_.majority().is_met_by(round_.answered)) {
      context_.stand_ins.await_majority(round_id_, round_, take_kept_write());
    }
    // Else each read would bring a large root until the next write.
    if (needs_checkpoint_ && commands_.size() == taken_) context_.run_aside(settling(key()));
    return deliver(*outcomes_);
  }
  // It may have been purged since it was read.
  if (store_.verb == Verb::kRepair && round_.refused != 0) return go_on_with_ballot();
  if (store_.verb == Verb::kIntend && !quorum_.is_met_by(round_.answered | round_.awaited()))
    store(round_.unasked());
  if (leaves_to_stand_ins() || quorum_.is_met_by(round_.possible())) return;
  if (round_.refused != 0 && quorum_.is_met_by(round_.reachable() & ~round_.failed)) return retry();
  if (round_.failed == 0 || round_.awaited() != 0) return;
  if (round_.full != 0) {
    return fail({ErrorReply::kDiskFull,
                 "too few replicas have room on their disks: " + round_.who_answered()});
  }
  fail({ErrorReply::kTimeout, round_.who_answered() + "; torc status tells if a store is damaged"});
}

// The store has ended the locks, so to wait for a slow sync holds up nobody.
bool Attempt::is_store_hopeful() const {
  if (stage_ != Stage::kStoring) return false;
  // Its retry may well end in a timeout.
  if (hold_ != 0) return now() - began_ < 3 * kLeaseMax && quorum_.is_met_by(round_.possible());
  if (now() - sent_at_ >= kResendAfter) return false;
  ReplicaSet hopeful = round_.answered;
  for_each_of(round_.awaited(), [&](uint32_t owner) {
    if (now() - round_.link(owner).heard_at < kRetrySoon) hopeful |= 1u << owner;
  });
  return quorum_.is_met_by(hopeful);
}

// What a stand-in keeps can come back after a deletion, so none is asked without need.
bool Attempt::leaves_to_stand_ins() {
  if (level_.kind != Level::kSloppy || mode_ != Mode::kWeak) return false;
  if ((round_.awaited() != 0 && !is_late_) || round_.refused != 0) return false;
  std::vector<NodeId> members = context_.stand_ins.for_partition(round_.partition());
  const size_t needed = quorum_.lacks(round_.answered);
  if (members.size() < needed) return false;
  note_missed();
  const Command& command = commands_.front();
  context_.stand_ins.keep({command.id, command.deadline, take_kept_write(), std::move(members),
                           needed, std::get<PutReply>(*outcomes_->front().reply)});
  end(1);
  return true;
}

pb::KeptWrite Attempt::take_kept_write() {
  pb::KeptWrite write;
  write.set_partition(round_.partition());
  write.set_key(key());
  write.set_record(std::move(record_));
  return write;
}

void Attempt::note_missed() {
  if (store_.verb == Verb::kCheck || store_.verb == Verb::kIntend) return;
  // One that has promised a higher ballot gets that record.
  const ReplicaSet open = round_.all() & ~round_.answered;
  const ReplicaSet hopeful =
      quorum_.is_met_by(round_.answered) ? round_.awaited() | round_.refused : 0;
  if ((open & hopeful) != 0) context_.missed.unanswered(round_.partition());
  for_each_of(open & ~hopeful,
              [&](uint32_t owner) { context_.missed.missed(round_.link(owner).member, key()); });
}

}  // namespace torc::node
