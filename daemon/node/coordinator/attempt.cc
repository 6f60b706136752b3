#include "daemon/node/coordinator/attempt.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "daemon/node/coordinator/request_rules.h"
#include "daemon/node/time/clock_alarms.h"

namespace torc::node {
namespace {

using storage::Wanted;

}  // namespace

// ---- From round to round

void Attempt::enqueue(Command&& command) {
  context_.commands += command.as<HealRequest>() == nullptr;
  commands_.push_back(std::move(command));
}

void Attempt::add(Command&& command, Mode mode) {
  assert(is_idle() || (mode == Mode::kWrite && mode_ == mode));
  enqueue(std::move(command));
  if (!is_idle()) {
    wake_at_ = std::min(wake_at_, commands_.back().deadline);
    return;
  }
  mode_ = mode;
  begin();
}

void Attempt::begin() {
  // Commands that end at once are followed by this loop, not by recursion.
  if (std::exchange(is_beginning_, true)) return;
  do {
    level_ = commands_.front().level();
    taken_ = group_ != nullptr ? commands_.size() : 1;
    tries_ = overtaken_ = 0;
    began_ = now();
    extended_until_ = {};
    must_read_ = is_steady_ = needs_checkpoint_ = false;
    start_round();
  } while (is_idle() && !commands_.empty());
  is_beginning_ = false;
}

void Attempt::take_more() {
  constexpr size_t kCommandsMax = 1024;
  if (!sent_.empty() || group_ != nullptr || hold_ != 0 || alone_ > 0) return;
  while (taken_ < std::min(commands_.size(), kCommandsMax) && commands_[taken_].level() == level_)
    ++taken_;
}

void Attempt::start_round() {
  release();
  for_each_of(std::exchange(held_by_, 0),
              [this](uint32_t owner) { holders_.push_back(round_.link(owner).member); });
  const HealRequest* const healed = heal();
  round_.address(context_.cluster.view->partition_of(key()),
                 mode_ == Mode::kRead ? Rule::kJointReads : Rule::kJointWrites,
                 healed != nullptr ? std::span(healed->left_out) : std::span<const NodeId>());
  next_round(Stage::kWaiting);
  wake_after(kRetrySoon);
  take_more();
  early_ = taken_;
  were_absent_ = 0;
  if (sent_.empty() && hold_ == 0) flush_ = last_flush();
  if (!has_kept_hold()) return fail_in_order();
  if (mode_ == Mode::kStore) return store_given();
  if (!has_enough_owners() || (mode_ != Mode::kRead && !take_ballot())) return;
  const auto commands = std::span(commands_).first(taken_);
  const bool is_blind = !must_read_ && sent_.empty() && are_all_blind();
  if (mode_ == Mode::kWeak || (is_blind && !runtime_.keeps(Rule::kBlindAsks))) {
    wanted_ = Wanted::kIfTyped;
    return run({}, facts());
  }
  const auto is_put = [](const Command& command) { return command.as<PutRequest>() != nullptr; };
  const bool needs_value =
      asked() != nullptr ? asked()->needs_value : !std::ranges::all_of(commands, is_put);
  ask_first(is_blind ? Wanted::kIfTyped : needs_value ? Wanted::kWhole : Wanted::kHead);
}

bool Attempt::are_all_blind() const {
  return std::ranges::all_of(std::span(commands_).first(taken_), &Command::is_blind);
}

bool Attempt::has_enough_owners() {
  const auto* const atomic = commands_.front().as<AtomicRequest>();
  const bool needs_majority = mode_ == Mode::kWrite || mode_ == Mode::kStore ||
                              (atomic != nullptr && !atomic->is_single_read) || asked() != nullptr;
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
  // Nothing but its time orders a write against weak, backdated and handed-over ones.
  if (heal() == nullptr && context_.clock.may_lag()) return false;
  if (tries_ > 1) {
    // From afar a ballot is old when it arrives, and would lose to those of the neighbours for
    // ever. With equal leads, each would always have just promised itself more than the others ask
    // for.
    const auto times = static_cast<uint32_t>(1 + runtime_.env.random() % std::min(tries_, 8u));
    const Duration lead = std::min(times * usual(&Link::read_limit, round_.reachable()), kLeaseMax);
    const uint64_t ticks = uint64_t{times} << std::min(2 * tries_, 12u);
    runtime_.hlc.observe(
        std::max(storage::Hlc::from_ms(runtime_.time_ms() + lead / std::chrono::milliseconds(1)),
                 runtime_.clock() + ticks));
  }
  const std::optional<uint64_t> hlc =
      context_.clock.mint(mode_ == Mode::kWeak && runtime_.keeps(Rule::kWeakApart));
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
  if (mode_ == Mode::kStore) return give_back();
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
    case ReplyHead::kHeld:
      if (mode_ == Mode::kRead) return go_on_with_ballot();
      if (asked() != nullptr) return give_back();
      if (group_ != nullptr) give_way(first_place());
      return;
    case ReplyHead::kRefused:
      // An update keeps its version, so it would be refused again.
      if (mode_ == Mode::kWeak && commands_.front().as<CausalPutRequest>() != nullptr)
        return go_on_with_ballot();
      // A rival may have come between two copies of a store, of which the first is being synced.
      if (hold_ != 0 && (round_.repeated & bit) != 0 && is_store_hopeful()) return;
      round_.refused |= bit;
      // The owners that are left may be silent, and others wait for this attempt's locks.
      wake_after(std::min(
          wake_at_ - now(),
          std::max(usual(stage_ == Stage::kStoring ? &Link::store_limit : &Link::read_limit,
                         round_.reachable() & ~bit),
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
    if (tries_ < 2 && (round_.repeated >> owner & 1) == 0)
      extended_until_ = std::max(extended_until_, moved + request_timeout(*context_.cluster.view));
  });
  if (execution_ != nullptr)
    extended_until_ = std::max(extended_until_, execution_->extended_until());
  if (!drop_overdue()) return;
  if (stage_ == Stage::kWaiting) return start_round();
  if (stage_ == Stage::kHolding) {
    group_->is_impatient = true;
    return note_group();
  }
  round_.judge_liveness();
  wake_after(lacks_time_ || round_.later != 0 ? retry_delay_ : kResendAfter);
  retry_delay_ = std::min(2 * retry_delay_, kResendAfter);
  if (renewed_at_ != Instant()) hold_locks();
  if (stage_ == Stage::kRunning) return;
  if (round_.refused != 0 && moving == 0 && !is_enough(round_.answered)) {
    if (!is_store_hopeful()) return retry();
    wake_after(kRetrySoon);
  }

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
  const bool passes_flush = stage_ == Stage::kStoring && store_.passes_flush != 0;
  if (!round_.is_outdated(passes_flush ? 0 : last_flush())) return;
  if (runtime_.keeps(Rule::kFreshTally) || stage_ == Stage::kWaiting || stage_ == Stage::kRunning)
    return start_round();
  const ReplicaSet answered = round_.answered;
  const Stage stage = stage_;
  if (stage != Stage::kStoring) return start_round();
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

// ---- The end

void Attempt::deliver(std::vector<Outcome>& outcomes) {
  size_t count = outcomes.size();
  // The rest of a pipeline that the run has cut comes again, and so has a deadline of its own.
  const uint32_t pipeline = commands_[count - 1].pipeline;
  for (size_t i = 0; i < count; ++i) deliver(commands_[i], std::move(outcomes[i]));
  for (; pipeline != 0 && count < commands_.size() && commands_[count].pipeline == pipeline;
       ++count)
    deliver(commands_[count], {.way = Outcome::Way::kReturned});
  end(count);
}

void Attempt::deliver(Command& command, Outcome&& outcome) {
  if (command.is_answered) return;
  if (command.reads == nullptr || command.requester != nullptr)
    return context_.pass_on(command, std::move(outcome));
  outcome.is_steady |= is_steady_ || !runtime_.keeps(Rule::kSteadyReads);
  const std::shared_ptr<ReadGroup> group = std::move(command.reads);
  group->add(command, std::move(outcome),
             [this](Command& read, Outcome&& its) { context_.pass_on(read, std::move(its)); });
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

void Attempt::give_back() {
  deliver(commands_.front(), {.way = Outcome::Way::kReturned});
  end(1);
}

void Attempt::go_on_with_ballot() {
  // Only checkpoints give a page its version, and the last one wins.
  if (storage::is_page_key(key())) {
    if (heal() == nullptr) return give_back();
    return fail({ErrorReply::kUnavailable, "the page has changed meanwhile"});
  }
  if (heal() != nullptr) {
    mode_ = Mode::kWrite;
    return start_round();
  }
  is_steady_ = false;
  commands_.front().deadline = std::max(commands_.front().deadline, extended_until_);
  deliver(commands_.front(), {.way = Outcome::Way::kNeedsBallot});
  end(1);
}

void Attempt::fail(const ErrorReply& error) {
  if ((!sent_.empty() || mode_ == Mode::kStore) && stage_ == Stage::kStoring &&
      (round_.answered != 0 || round_.full == 0))
    note_missed();
  for (Command& command : std::span(commands_).first(taken_))
    deliver(command, {.reply = failure_of(command, error), .is_steady = true});
  end(taken_);
}

void Attempt::fail_alone(const ErrorReply& error) {
  if (taken_ == 1 || !sent_.empty() || group_ != nullptr || hold_ != 0) return fail(error);
  alone_ = std::exchange(taken_, 1);
  start_round();
}

ErrorReply Attempt::failure_of(const Command& command, const ErrorReply& error) const {
  if (sent_.empty() || error.code == ErrorReply::kDiskFull || command.as<GetRequest>() != nullptr)
    return error;
  return {ErrorReply::kTimeout, "outcome unknown: " + error.message};
}

void Attempt::end(size_t count) {
  release();
  if (group_ != nullptr || hold_ != 0) {
    leave_group();
    hold_ = held_by_ = 0;
    holders_.clear();
    held_run_ = {};
  }
  if (heal() == nullptr) context_.commands -= count;
  commands_.erase(commands_.begin(), commands_.begin() + static_cast<std::ptrdiff_t>(count));
  alone_ = std::min(alone_ - std::min(alone_, count), commands_.size());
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
    deliver(command,
            {ErrorReply{ErrorReply::kUnavailable,
                        "nothing has happened: earlier commands on the key took too long"}});
    --context_.commands;
  }
  commands_.erase(overdue, commands_.end());
  const auto taken = std::span(commands_).first(taken_);
  if (now() < extended_until_ || std::ranges::all_of(taken, is_in_time)) return true;
  if (!sent_.empty() && std::ranges::none_of(taken, is_in_time)) {
    fail(overdue_error(taken.back()));
    return false;
  }
  // The round goes on for the others. If it began anew, the next deadline could end it again.
  for (Command& command : taken) {
    if (is_in_time(command)) continue;
    deliver(command, {.reply = failure_of(command, overdue_error(command)), .is_steady = true});
    command.is_answered = true;
  }
  if (!sent_.empty()) return true;
  early_ -= std::ranges::count_if(taken.first(std::min(early_, taken_)), &Command::is_answered);
  const auto late = std::stable_partition(taken.begin(), taken.end(), std::not_fn(is_in_time));
  const auto count = static_cast<size_t>(late - taken.begin());
  if (early_ == 0 || count == taken_ || stage_ != Stage::kAsking) {
    end(count);
    return false;
  }
  context_.commands -= count;
  taken_ -= count;
  commands_.erase(commands_.begin(), commands_.begin() + static_cast<std::ptrdiff_t>(count));
  return true;
}

ErrorReply Attempt::overdue_error(const Command& command) const {
  const auto unavailable = [](std::string why) {
    return ErrorReply{ErrorReply::kUnavailable, std::move(why)};
  };
  const bool is_read = command.as<GetRequest>() != nullptr;
  if (lacks_time_ || (stage_ == Stage::kWaiting && !is_read && context_.clock.may_lag())) {
    if (is_read) return no_time_error();
    return unavailable(context_.time.refuses_lifetimes() ? kClocksDifferWords : kNoClocksWords);
  }
  if (stage_ == Stage::kWaiting) {
    if (!quorum_.is_met_by(round_.reachable())) return round_.too_few_error(quorum_);
    return unavailable(context_.disk.is_doubtful ? kDoubtWords
                       : context_.disk.is_disk_stuck()
                           ? "this daemon's disk hangs"
                           : "this daemon's disk is too slow or too full");
  }
  std::string why = round_.who_answered();
  if (stage_ == Stage::kRunning) {
    why = execution_ != nullptr ? "other scripts or large commands have kept this daemon busy"
                                : "a transaction holds the key, and the owners of its decision do "
                                  "not answer: see torc status";
  }
  if (fetching_ != 0 && is_enough(round_.answered)) why += "; the large value itself has not come";
  if (permit_.is_waiting()) why += "; there is no room for the record";
  if (is_read || !sent_.empty()) return {ErrorReply::kTimeout, std::move(why)};
  return unavailable("nothing has happened: " + why);
}

void Attempt::wake_after(Duration delay) {
  wake_at_ = now() + delay;
  // A read that goes on as a write can be older than those before it.
  for (size_t i = 0; i < commands_.size(); ++i) {
    if (commands_[i].is_answered) continue;
    const Instant extended = i < taken_ ? extended_until_ : Instant();
    wake_at_ = std::min(wake_at_, std::max(commands_[i].deadline, extended));
  }
}

Duration Attempt::usual(Duration Link::* limit, ReplicaSet owners) const {
  Duration longest{};
  for_each_of(owners,
              [&](uint32_t owner) { longest = std::max(longest, round_.link(owner).*limit); });
  return longest;
}

Instant Attempt::moved_at(uint32_t owner) const {
  if (runtime_.parcels.is_idle()) return {};
  const Address address = context_.cluster.address_of(round_.link(owner).member);
  return runtime_.parcels.moved_at(address, round_id_).value_or(Instant());
}

}  // namespace torc::node
