#include "daemon/node/repair/comparer.h"

#include <algorithm>
#include <bit>
#include <ranges>
#include <utility>
#include <vector>

#include "daemon/node/base/state/owners.h"
#include "storage/keys/key_codec.h"
#include "storage/requests/record_block.h"

namespace torc::node {
namespace {

constexpr size_t kSalvagedMax = 1024;  // keys that are read at once

}  // namespace

void Comparer::start() {
  // Numbers of an earlier life match no round of this one.
  last_number_ = runtime_.env.random();
  // Among others, the first pass follows when they are heard.
  const RepairConfig& repair = runtime_.config.repair;
  const bool is_alone = cluster_.view->has_one_member();
  pass_at_ = runtime_.now.at + (is_alone ? repair.pass_delay : repair.pass_interval);
  timer_.wake_at(pass_at_);
  tasks_.start(begin_rounds());
}

void Comparer::on_view_changed() {
  hold_.on_view_changed();
  const uint32_t partitions = cluster_.view->partitions();
  if (equal_at_.size() != partitions) {
    suspects_ = failed_ = found_equal_ = unproven_ = PartitionSet(partitions);
  } else if (cluster_.view->transition_id() == 0 && waiting() > 0) {
    pass_soon();  // passes have left out what was moving
  }
  // What moved may have lost a late write.
  equal_at_.assign(partitions, 0);
  first_expiry_ms_.assign(partitions, 0);
  healed_at_.clear();
  give_up_if([this](const Round& round) {
    return round.epoch < cluster_.view->changed_at(round.partition);
  });
}

void Comparer::suspect(uint32_t partition) {
  suspects_.insert(partition);
  unproven_.insert(partition);
  found_equal_.erase(partition);
  healed_at_.erase(partition);
  for (Round& round : rounds_) round.is_suspected |= round.partition == partition;
  equal_at_[partition] = 0;
  timer_.wake_at(runtime_.now.at + kAskAgain);
}

void Comparer::suspect_all() {
  std::ranges::fill(equal_at_, 0);
  found_equal_ = PartitionSet(cluster_.view->partitions());
  healed_at_.clear();
  for (Round& round : rounds_) round.is_suspected = true;
  pass_soon();
}

void Comparer::pass_soon() {
  pass_at_ = std::min(pass_at_, runtime_.now.at + runtime_.config.repair.pass_delay);
  is_next_due_ = next_ != 0;
  timer_.wake_at(pass_at_);
}

void Comparer::on_request(RequestId id, const RepairRequest& request) {
  if (request.partition && *request.partition >= cluster_.view->partitions()) {
    return runtime_.env.answer(
        id, ErrorReply{ErrorReply::kError, "there are only " +
                                               std::to_string(cluster_.view->partitions()) +
                                               " partitions, from 0 on"});
  }
  pb::Envelope message;
  pb::RepairOrder& order = *message.mutable_repair_order();
  if (request.partition) order.set_partition(*request.partition);
  for (const NodeId member : living_) {
    if (member != cluster_.self) {
      runtime_.send(cluster_.address_of(member), Channel::kStream, message);
    }
  }
  on_order(order);
  runtime_.env.answer(id, IntegerReply{request.partition ? 1 : cluster_.view->partitions()});
}

void Comparer::on_order(const pb::RepairOrder& order) {
  if (!order.has_partition()) {
    pass_at_ = runtime_.now.at;
    return suspect_all();
  }
  const uint32_t partition = order.partition();
  if (partition < cluster_.view->partitions() && is_mine(partition)) suspect(partition);
}

uint32_t Comparer::waiting() const {
  if (disk_.is_doubtful) return static_cast<uint32_t>(equal_at_.size());
  uint32_t waiting = 0;
  for (uint32_t partition = 0; partition < equal_at_.size(); ++partition) {
    waiting +=
        unproven_.contains(partition) || (!found_equal_.contains(partition) && is_mine(partition));
  }
  return waiting;
}

std::optional<uint32_t> Comparer::next_partition() {
  if (runtime_.now.at >= retry_at_ && !failed_.empty()) {
    suspects_.insert(std::exchange(failed_, PartitionSet(cluster_.view->partitions())));
    retry_at_ = runtime_.now.at + runtime_.config.repair.pass_delay;
  }
  // Those of compare_own() go first: under load others are suspected again and again.
  for (const auto& [partition, after] : own_) {
    if (!suspects_.contains(partition) || !cluster_.view->is_settled(partition)) continue;
    suspects_.erase(partition);
    return partition;
  }
  for (const uint32_t partition : suspects_.partitions()) {
    suspects_.erase(partition);
    if (cluster_.view->is_settled(partition)) return partition;
    unproven_.erase(partition);  // its new owners compare it
    note_compared(partition);
  }
  if (runtime_.now.at < pass_at_ && next_ == 0) return std::nullopt;
  if (next_ == 0) {
    pass_began_ = runtime_.now.at;
    pass_bytes_ = pass_waste_bytes_ = 0;
    read_before_pass_ = runtime_.metrics.compared_bytes;
  }
  const uint64_t past_ms = expiry_.past_ms();
  while (next_ < cluster_.view->partitions()) {
    const uint32_t partition = next_++;
    const bool is_known = equal_at_[partition] == uint64_t{replica_.writes_of(partition)} + 1 &&
                          first_expiry_ms_[partition] > std::max<uint64_t>(past_ms, 1);
    if (is_mine(partition) && !is_known) return partition;
  }
  // Their time counts for the rest, or a large partition would be read without a pause.
  if (std::ranges::any_of(rounds_, [](const Round& round) { return round.slices > 1; }))
    return std::nullopt;
  next_ = 0;
  const Duration interval = runtime_.config.repair.pass_interval;
  // Without the time of its reads, a large store would be read many times before it got its rest.
  const Duration reading = std::chrono::seconds(
      (runtime_.metrics.compared_bytes - read_before_pass_) / cluster_.view->migration_rate());
  pass_took_ =
      std::min(runtime_.now.at - pass_began_, std::max(pass_took_ * 2 + kShortPass, reading));
  const bool is_due = std::exchange(is_next_due_, false);
  const double waste =
      static_cast<double>(pass_waste_bytes_) / static_cast<double>(pass_bytes_ + 1);
  const auto rest = std::chrono::round<Duration>(kRest * pass_took_ * (1 - waste / kWasteMax));
  pass_at_ = runtime_.now.at + (is_due ? Duration(0) : std::max(interval, rest));
  // A write that reached only other owners, through a daemon that has died since, shows nowhere.
  if (++passes_ % kWholePass == 0) std::ranges::fill(equal_at_, 0);
  return std::nullopt;
}

Task<> Comparer::begin_rounds() {
  while (true) {
    co_await timer_.wait();  // the end of a round sets it, too
    ended_.clear();
    if (disk_.skips_damage && runtime_.now.at - own_advanced_at_ >= kOwnPatience) own_.clear();
    while (has_room() && begin_next()) {
    }
  }
}

bool Comparer::has_room() const {
  const bool has_garbage = !to_purge_.empty() || std::ranges::any_of(rounds_, &Round::purges);
  return rounds_.size() < (has_garbage ? kRoundsMax : 1);
}

bool Comparer::begin_next() {
  const auto has_round = [this](uint32_t partition) {
    return std::ranges::find(rounds_, partition, &Round::partition) != rounds_.end();
  };
  if (!to_purge_.empty() && to_purge_.front().close < purge_hlc()) {
    const uint32_t due = to_purge_.front().partition;
    // A round of many slices would hold up this purge, and all behind it, for too long.
    give_up_if([due](const Round& round) { return round.partition == due && round.slices > 1; });
    if (has_round(due)) return false;
    rounds_.splice(rounds_.end(), to_purge_, to_purge_.begin());
    (rounds_.back().task = run(rounds_.back())).start();
    return true;
  }
  if (!to_purge_.empty())
    timer_.wake_at(runtime_.now.at + std::chrono::milliseconds(kFenceStepMs) / 4);
  if (runtime_.now.at < bucket_.free_at()) {
    timer_.wake_at(bucket_.free_at());
    return false;
  }
  const std::optional<uint32_t> partition = next_partition();
  if (!partition) {
    if (next_ == 0) timer_.wake_at(failed_.empty() ? pass_at_ : std::min(pass_at_, retry_at_));
    return false;
  }
  if (has_round(*partition)) {
    suspects_.insert(*partition);
    return false;
  }
  begin(*partition);
  return true;
}

void Comparer::give_up_if(const std::function<bool(const Round&)>& holds) {
  for (auto next = rounds_.begin(); next != rounds_.end();) {
    Round& round = *next++;
    if (!holds(round)) continue;
    round.task = {};
    finish(round, Outcome::kFailed);
  }
}

uint64_t Comparer::purge_hlc() {
  const auto age =
      std::chrono::duration_cast<std::chrono::milliseconds>(runtime_.config.repair.purge_age);
  constexpr auto kStep = static_cast<int64_t>(kFenceStepMs);
  const int64_t ms = std::max<int64_t>(storage::Hlc::to_ms(hold_.limit()) - age.count(), 0);
  return storage::Hlc::from_ms(ms / kStep * kStep);
}

std::vector<uint64_t> Comparer::starts_of(const std::vector<NodeId>& owners) const {
  std::vector<uint64_t> starts;
  for (const NodeId owner : owners) {
    const membership::MemberInfo* const heard = cluster_.gossiped_about(owner);
    starts.push_back(heard != nullptr ? heard->start : 0);
  }
  return starts;
}

uint32_t Comparer::slices_of(uint32_t partition) const {
  if (!knows_slices()) return 1;
  uint64_t bytes = runtime_.metrics.partition_sizes.of(partition);
  // This daemon may have missed most of it.
  for (const NodeId owner : cluster_.view->owners(partition)) {
    const auto disk = health_.disks.find(owner);
    if (disk != health_.disks.end() && disk->second.large.contains(partition))
      bytes = std::max(bytes, disk->second.large.at(partition));
  }
  if (bytes <= runtime_.config.repair.unsliced_bytes_max) return 1;
  const uint64_t wanted = bytes / runtime_.config.repair.slice_bytes + 1;
  return static_cast<uint32_t>(std::bit_ceil(std::min<uint64_t>(wanted, kSlicesMax)));
}

void Comparer::begin(uint32_t partition) {
  const ClusterView& view = *cluster_.view;
  Round& round = rounds_.emplace_back(runtime_);
  round.partition = partition;
  round.epoch = view.epoch();
  round.writes = replica_.writes_of(partition);
  round.began = runtime_.now.at;
  round.ends_at = runtime_.now.at + kRoundMax;
  round.slices = slices_of(partition);
  round.owners = living_owners(partition);
  round.starts = starts_of(round.owners);
  if (round.owners.empty()) return finish(round, Outcome::kFailed);
  const auto now_ms = expiry_.now_ms();
  if (round.owners.size() == view.owners(partition).size() && now_ms) {
    round.mark.hlc = purge_hlc();
    // So that the floor follows the time, though nothing is read.
    if (*now_ms >= expiry_.floor() + kFenceStepMs) expiry_.judge(*now_ms);
    round.mark.expired_ms =
        std::min({expiry_.floor(), *now_ms, disk_.reaped_until_ms}) / kFenceStepMs * kFenceStepMs;
  }
  (round.task = run(round)).start();
}

Task<> Comparer::run(Round& round) {
  Task<Outcome> work = round.purges ? purge(round) : compare(round);
  finish(round, co_await work);
}

pb::Envelope Comparer::message_of(const Round& round) const {
  pb::Envelope message;
  message.set_from(cluster_.self.value);
  if (round.purges) {
    pb::PurgeRequest& order = *message.mutable_purge_request();
    order.set_round(*round.question);
    order.set_epoch(round.epoch);
    order.set_partition(round.partition);
    order.set_purge_hlc(round.mark.hlc);
    order.set_purge_expired_ms(round.mark.expired_ms);
    order.set_close(round.close);
  } else {
    pb::DigestRequest& question = *message.mutable_digest_request();
    question.set_round(*round.question);
    question.set_epoch(round.epoch);
    question.set_partition(round.partition);
    question.set_leaves(round.leaves);
    if (round.slice.count > 1) {
      question.set_slice(round.slice.index);
      question.set_slices(round.slice.count);
    }
    question.set_is_from_memory(round.is_from_memory);
    question.set_purge_hlc(round.mark.hlc);
    question.set_purge_expired_ms(round.mark.expired_ms);
    question.set_swept_hlc(round.swept.hlc);
    question.set_swept_expired_ms(round.swept.expired_ms);
  }
  return message;
}

Task<bool> Comparer::ask(Round& round) {
  round.question = ++last_number_;
  round.comparison.clear();
  round.refuser = {};
  pb::Envelope message = message_of(round);
  do {
    for (const NodeId owner : round.owners) {
      if (round.comparison.has(owner)) continue;
      if (owner == cluster_.self) {
        desk_.on_request(message);
      } else {
        runtime_.send(cluster_.address_of(owner), Channel::kStream, message);
      }
    }
    co_await round.timer.wait(runtime_.now.at + kAskAgain);
  } while (round.question && runtime_.now.at < round.ends_at);
  co_return !round.question;
}

void Comparer::on_reply(const pb::Envelope& message) {
  const pb::DigestReply& reply = message.digest_reply();
  const NodeId from{message.from()};
  const auto round = std::ranges::find(rounds_, std::optional(reply.round()), &Round::question);
  if (round == rounds_.end() || !contains(round->owners, from)) return;
  if (reply.status() == pb::DigestReply::REFUSED) {
    round->refuser = from;
  } else {
    if (reply.status() != (round->purges ? pb::DigestReply::PURGED : pb::DigestReply::OK)) return;
    if (!round->purges && reply.live_size() != static_cast<int>(round->leaves)) return;
    round->comparison.add(from, reply);
    if (round->comparison.size() < round->owners.size()) return;
  }
  round->question.reset();
  round->timer.wake();
}

Task<Comparer::Outcome> Comparer::compare(Round& round) {
  using enum Outcome;
  if (round.slices > 1 && co_await is_remembered_equal(round)) co_return kEqual;
  Outcome outcome = kEqual;
  for (uint32_t index = 0; index < round.slices && outcome != kFailed; ++index) {
    if (index > 0 && bucket_.free_at() > runtime_.now.at)
      co_await wait_until(runtime_, bucket_.free_at());
    // One timeout must not undo the work of hundreds of slices.
    const uint32_t old_equal_before = round.old_equal_slices;
    Outcome of_slice = kFailed;
    for (int tries = index > 0 ? kSliceTriesMax : 1; tries > 0 && of_slice == kFailed; --tries) {
      round.old_equal_slices = old_equal_before;
      round.ends_at = runtime_.now.at + kRoundMax;
      of_slice = co_await compare_slice(round, {index, round.slices});
      if (round.is_given_up) co_return of_slice;
    }
    if (of_slice != kFailed && round.slices > 1 && own_.contains(round.partition))
      own_advanced_at_ = runtime_.now.at;
    if (of_slice != kEqual) outcome = of_slice;
  }
  if (round.old_equal_slices == round.slices && can_purge(round)) queue_purge(round);
  if (outcome == kUnequal) {
    if (!round.is_suspected) healed_at_[round.partition] = replica_.writes_of(round.partition);
    // The next round sees whether they are equal; once, or a busy partition would never end.
    if (std::exchange(healed_, round.partition) != round.partition)
      suspects_.insert(round.partition);
  }
  co_return outcome == kEqual && !round.left_out.empty() ? kUnequal : outcome;
}

Task<bool> Comparer::is_remembered_equal(Round& round) {
  round.is_from_memory = true;
  const bool is_told = co_await ask(round) && !round.refuser;
  round.is_from_memory = false;
  if (!is_told) co_return false;
  Findings findings;
  findings.add(round.comparison);
  if (findings.has_differed || findings.has_garbage || !findings.is_swept_alike) co_return false;
  round.findings = findings;
  pass_bytes_ += round.comparison.bytes_max();
  co_return true;
}

Task<Comparer::Outcome> Comparer::compare_slice(Round& round, storage::Slice slice) {
  using enum Outcome;
  const Comparison& told = round.comparison;
  round.slice = slice;
  round.leaves = 1;
  while (co_await ask(round)) {
    if (round.refuser) {
      if (goes_on_without_refuser(round)) continue;
      round.is_given_up = true;
      co_return kUnequal;
    }
    // Waste is read as fast as it was written, or it would pile up.
    const uint64_t waste = std::min(told.waste_bytes_max(), told.bytes_max());
    throttle_.take(bucket_, told.bytes_max() - (round.mark.hlc != 0 ? waste : 0));
    round.is_given_up = round.is_damaged;
    if (round.is_damaged && round.left_out.empty()) co_return kUnequal;
    if (round.is_damaged) co_return co_await salvage(round);
    const bool differs = !told.differing_leaves().empty();
    if (differs && !told.is_swept_alike() && round.swept != told.swept_max()) {
      // An owner has missed a purge, and no repair could give its garbage back to the others.
      round.swept = told.swept_max();
      continue;
    }
    if (round.leaves == 1) {
      pass_bytes_ += told.bytes_max();
      pass_waste_bytes_ += waste;
    }
    round.findings.add(told);
    // Under load the newest records always differ. If they still do when they are old, they are
    // healed.
    if (!differs || (is_routine(round) && told.is_old_equal()) ||
        (can_purge(round) && !runtime_.keeps(Rule::kEqualGarbage))) {
      ++round.old_equal_slices;
      co_return kEqual;
    }
    if (round.leaves > 1) co_return co_await heal(round);
    const uint64_t wanted = told.records_max() / kRecordsPerLeaf + 1;
    round.leaves =
        static_cast<uint32_t>(std::bit_ceil(std::clamp<uint64_t>(wanted, 2, storage::kLeavesMax)));
  }
  co_return kFailed;
}

Task<Comparer::Likeness> Comparer::compare_leaf(Round& round, storage::Slice leaf) {
  if (!knows_slices()) co_return Likeness::kUnequal;
  round.slice = leaf;
  round.leaves = 2;  // with one, the owners would add it to their digest of the partition
  if (!co_await ask(round) || round.refuser) co_return Likeness::kUnequal;
  const Comparison& told = round.comparison;
  round.findings.add(told);
  if (told.differing_leaves().empty()) co_return Likeness::kEqual;
  co_return told.is_old_equal() ? Likeness::kOldEqual : Likeness::kUnequal;
}

bool Comparer::is_routine(const Round& round) {
  // A partition that is written all the time is never found equal. Healing it again and again would
  // leave no time for purges.
  const auto healed = healed_at_.find(round.partition);
  const bool is_sound =
      found_equal_.contains(round.partition) ||
      (healed != healed_at_.end() && healed->second != replica_.writes_of(round.partition));
  // Records never get old while purges wait for a member.
  const auto lag = std::chrono::milliseconds(storage::Hlc::to_ms(runtime_.clock()) -
                                             storage::Hlc::to_ms(hold_.limit()));
  return is_sound && round.mark.hlc != 0 && lag < runtime_.config.repair.purge_age;
}

bool Comparer::can_purge(const Round& round) {
  const Findings& found = round.findings;
  return (found.has_garbage || !found.is_swept_alike) && round.mark.hlc != 0 &&
         round.mark.covers(found.swept_max);
}

void Comparer::queue_purge(const Round& round) {
  std::erase_if(to_purge_, [&](const Round& old) { return old.partition == round.partition; });
  Round& purging = to_purge_.emplace_back(runtime_);
  purging.partition = round.partition;
  purging.epoch = round.epoch;
  purging.purges = true;
  purging.owners = round.owners;
  purging.starts = round.starts;
  purging.mark = round.mark;
  // Above all that repairs on their way may have been read under.
  purging.close = round.findings.closed_max;
  timer_.wake_at(runtime_.now.at + kAskAgain);  // there is room for more rounds now
}

Task<Comparer::Outcome> Comparer::purge(Round& round) {
  // An owner that has restarted since the comparison began may have lost unsynced tombstones.
  if (round.starts != starts_of(round.owners)) co_return Outcome::kFailed;
  round.close = purge_hlc();
  round.began = runtime_.now.at;
  round.ends_at = runtime_.now.at + kRoundMax;
  if (!co_await ask(round)) co_return Outcome::kFailed;
  co_return round.refuser ? Outcome::kUnequal : Outcome::kEqual;
}

Task<Comparer::Outcome> Comparer::heal(Round& round) {
  const storage::Slice slice = round.slice;
  const uint32_t leaves = round.leaves;
  const std::vector<uint32_t> differing = round.comparison.differing_leaves();
  const bool was_old_equal = round.comparison.is_old_equal();
  if (was_old_equal) ++round.old_equal_slices;
  const bool may_differ = is_routine(round);  // in the newest records
  Likeness worst = Likeness::kEqual;
  for (const uint32_t number : differing | std::views::reverse) {
    const storage::Slice leaf = slice.part(number, leaves);
    if (may_differ && co_await compare_leaf(round, leaf) != Likeness::kUnequal) continue;
    if (co_await heal_leaf(round, leaf)) {
      worst = std::min(worst, co_await compare_leaf(round, leaf));
      continue;
    }
    if (runtime_.now.at >= round.ends_at || !disk_.unreadable.contains(round.partition))
      co_return Outcome::kFailed;
    round.is_given_up = true;
    if (!own_.contains(round.partition)) co_return Outcome::kUnequal;
    co_return co_await salvage(round);
  }
  if (!was_old_equal && worst != Likeness::kUnequal) ++round.old_equal_slices;
  const Likeness enough = may_differ ? Likeness::kOldEqual : Likeness::kEqual;
  co_return worst >= enough ? Outcome::kEqual : Outcome::kUnequal;
}

Task<bool> Comparer::heal_leaf(Round& round, storage::Slice leaf) {
  const auto goes_on = [&](const Reply& reply) {
    return has_succeeded(reply) && runtime_.now.at < round.ends_at;
  };
  RangeQuery range{.keys_max = 2 * kRecordsPerLeaf, .left_out = round.left_out};
  for (uint64_t position = leaf.begin(); position < leaf.end();) {
    range.from = static_cast<uint32_t>(position);
    const Reply reply = co_await healer_.find_differences(round.partition, range);
    if (!goes_on(reply)) co_return false;
    const auto& found = std::get<ScanReply>(reply);
    position = found.cursor;
    range.after = found.after;
    if (!co_await healer_.heal(found.keys, round.left_out, kHealingMax, goes_on)) co_return false;
  }
  co_return true;
}

void Comparer::finish(const Round& round, Outcome outcome) {
  if (outcome == Outcome::kUnequal) note_round(round);
  if (outcome != Outcome::kEqual) {
    failed_.insert(round.partition);
    // By as long as it took: rounds that fail slowly must leave time for the other partitions.
    retry_at_ += runtime_.now.at - round.began;
  }
  // When garbage goes, the digests may be old. So may those of the first slices.
  const bool is_fresh = !round.purges && !(round.is_suspected && round.slices > 1);
  if (outcome == Outcome::kEqual && !round.purges) note_round(round);
  if (outcome == Outcome::kEqual && !round.purges && !is_fresh &&
      unproven_.contains(round.partition)) {
    suspects_.insert(round.partition);
  }
  if (outcome == Outcome::kEqual && is_fresh) {
    found_equal_.insert(round.partition);
    if (!suspects_.contains(round.partition)) unproven_.erase(round.partition);
    const bool is_whole = round.owners.size() == cluster_.view->owners(round.partition).size();
    if (is_whole && !round.findings.has_differed && round.findings.is_swept_alike) {
      equal_at_[round.partition] = uint64_t{round.writes} + 1;
      first_expiry_ms_[round.partition] = round.findings.first_expiry_ms;
    }
  }
  ended_.splice(ended_.end(), rounds_,
                std::ranges::find(rounds_, round.partition, &Round::partition));
  timer_.wake_at(runtime_.now.at);
}

// ---- Which members take part in a Comparer's rounds, and which of them runs those of a partition.

void Comparer::on_liveness_changed() {
  std::vector<NodeId> living;
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (takes_part(id)) living.push_back(id);
  }
  if (living == living_) return;
  living_ = std::move(living);
  // A dead owner does not purge, and the others would wait for it.
  const auto has_other_owners = [this](const Round& round) {
    return round.owners != living_owners(round.partition);
  };
  std::erase_if(to_purge_, has_other_owners);
  give_up_if(has_other_owners);
  suspect_all();
}

void Comparer::on_links_probed() {
  auto cuts = health_.others_without_streams;
  if (!health_.without_streams.empty()) cuts[cluster_.self] = health_.without_streams;
  if (cuts == cuts_) return;
  cuts_ = std::move(cuts);
  suspect_all();
}

bool Comparer::takes_part(NodeId member) const {
  if (member == cluster_.self) return !disk_.is_doubtful;
  return cluster_.is_live(member) && !health_.doubtful_members.contains(member);
}

bool Comparer::is_mine(uint32_t partition) const {
  const ClusterView& view = *cluster_.view;
  if (!view.is_settled(partition)) return false;
  const auto owners = view.owners(partition);
  NodeId first;
  for (const NodeId owner : owners) {
    if (!takes_part(owner)) continue;
    // By either end: what a member behind a cut has told is old.
    const auto is_cut = [&](NodeId other) {
      return health_.cuts_of(owner).contains(other) || health_.cuts_of(other).contains(owner);
    };
    if (std::ranges::none_of(owners, is_cut)) return owner == cluster_.self;
    if (!first) first = owner;
  }
  return first == cluster_.self;
}

std::vector<NodeId> Comparer::living_owners(uint32_t partition) const {
  std::vector<NodeId> living;
  for (const NodeId owner : cluster_.view->owners(partition)) {
    if (takes_part(owner)) living.push_back(owner);
  }
  return living;
}

// ---- How a Comparer hands on what a damaged store holds, before that is set aside.

void Comparer::compare_own() {
  compares_own_ = true;
  own_advanced_at_ = runtime_.now.at;
  for (uint32_t partition = 0; partition < cluster_.view->partitions(); ++partition) {
    if (!contains(cluster_.view->owners(partition), cluster_.self)) continue;
    own_[partition].reset();
    suspect(partition);
  }
}

void Comparer::note_compared(uint32_t partition) {
  if (own_.erase(partition) > 0) own_advanced_at_ = runtime_.now.at;
}

bool Comparer::goes_on_without_refuser(Round& round) {
  const bool is_self = round.refuser == cluster_.self;
  // This store is about to be set aside, and may have the last copy of what that owner has lost.
  if (!own_.contains(round.partition) || (is_self && !disk_.unreadable.contains(round.partition)))
    return false;
  std::erase(round.owners, round.refuser);
  round.is_damaged |= is_self;
  if (!is_self) round.left_out.push_back(round.refuser);
  round.mark = {};
  return !round.owners.empty();
}

Task<Comparer::Outcome> Comparer::salvage(Round& round) {
  // A key that some disk cannot read has reached the other owners all the same.
  const auto is_salvaged = [](const Reply& reply) {
    return has_succeeded(reply) || std::get<ErrorReply>(reply).code == ErrorReply::kError;
  };
  while (own_.contains(round.partition)) {
    round.ends_at = runtime_.now.at + kRoundMax;
    const storage::ReadBlock next{.partitions = {round.partition},
                                  .after = own_.at(round.partition),
                                  .records_max = kSalvagedMax,
                                  .skips_damage = true};
    const storage::StorageResult result = co_await result_of(runtime_, next);
    if (!result.status.ok()) break;
    const auto& read = std::get<storage::ReadBlockResult>(result.value);
    std::vector<std::string> keys;
    storage::RecordBlockReader block(read.block);
    for (std::string_view engine_key, record; block.next(engine_key, record);) {
      if (const auto key = storage::decode_data_key(engine_key)) keys.emplace_back(key->key);
    }
    if (!co_await healer_.heal(std::move(keys), round.left_out, kHealingMax, is_salvaged)) break;
    if (!own_.contains(round.partition)) break;
    if (read.finished > 0) co_return Outcome::kUnequal;
    own_[round.partition] = read.last_key;
    own_advanced_at_ = runtime_.now.at;
  }
  co_return Outcome::kFailed;
}

void Comparer::note_round(const Round& round) {
  if (!own_.contains(round.partition)) return;
  const size_t others =
      round.owners.size() + round.left_out.size() - contains(round.owners, cluster_.self);
  // No other owner can read the partition: this copy stays until an operator gives it up.
  const bool is_last = round.owners.size() == 1 && !round.left_out.empty() && !disk_.skips_damage &&
                       !disk_.unreadable.contains(round.partition);
  if (others >= read_quorum(cluster_.view->owners(round.partition).size()) && !is_last) {
    note_compared(round.partition);
  } else {
    failed_.insert(round.partition);
  }
}

}  // namespace torc::node
