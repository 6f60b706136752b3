#include "daemon/node/repair/comparer.h"

#include <algorithm>
#include <bit>
#include <utility>
#include <vector>

#include "daemon/node/base/owners.h"
#include "storage/key_codec.h"
#include "storage/record_block.h"

namespace torc::node {
namespace {

constexpr size_t kSalvagedMax = 1024;  // keys that are read at once
constexpr uint64_t kCookieMask = UINT32_MAX;

}  // namespace

void Comparer::start() {
  // Numbers of an earlier life match no round of this one.
  last_number_ = runtime_.env.random();
  // Among others, the first pass follows when they are heard.
  const RepairConfig& repair = runtime_.config.repair;
  const bool is_alone = cluster_.view->has_one_member();
  pass_at_ = runtime_.now.at + (is_alone ? repair.settle_time : repair.pass_interval);
  look_at(pass_at_);
}

void Comparer::look_at(Instant time) {
  runtime_.deadlines.cancel(timer_);
  timer_ = runtime_.deadlines.set(time, *this, 0);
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
  if (round_ && round_->epoch < cluster_.view->changed_at(round_->partition)) finish(false);
}

void Comparer::suspect(uint32_t partition) {
  suspects_.insert(partition);
  unproven_.insert(partition);
  found_equal_.erase(partition);
  equal_at_[partition] = 0;
  if (!round_) look_at(std::max(runtime_.now.at + kAskAgain, bucket_.free_at()));
}

void Comparer::suspect_all() {
  std::ranges::fill(equal_at_, 0);
  found_equal_ = PartitionSet(cluster_.view->partitions());
  pass_soon();
}

void Comparer::pass_soon() {
  pass_at_ = std::min(pass_at_, runtime_.now.at + runtime_.config.repair.settle_time);
  is_next_due_ = next_ != 0;
  if (!round_ && next_ == 0) look_at(std::max(pass_at_, bucket_.free_at()));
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
    retry_at_ = runtime_.now.at + runtime_.config.repair.settle_time;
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
  if (next_ == 0) pass_began_ = runtime_.now.at;
  while (next_ < cluster_.view->partitions()) {
    const uint32_t partition = next_++;
    const bool is_known = equal_at_[partition] == uint64_t{replica_.writes_of(partition)} + 1;
    if (is_mine(partition) && !is_known) return partition;
  }
  next_ = 0;
  const Duration interval = runtime_.config.repair.pass_interval;
  pass_took_ = std::min(runtime_.now.at - pass_began_, pass_took_ * 2 + kShortPass);
  const bool is_due = std::exchange(is_next_due_, false);
  pass_at_ = runtime_.now.at + (is_due ? Duration(0) : std::max(interval, kRest * pass_took_));
  // A write that reached only other owners, through a daemon that has died since, shows nowhere.
  if (++passes_ % kWholePass == 0) std::ranges::fill(equal_at_, 0);
  return std::nullopt;
}

void Comparer::on_deadline(uint64_t /*cookie*/) {
  timer_ = 0;
  if (disk_.skips_damage && runtime_.now.at - own_advanced_at_ >= kOwnPatience) own_.clear();
  if (!round_) {
    if (!to_purge_.empty() && to_purge_.front().close < purge_hlc()) {
      Round round = std::move(to_purge_.front());
      to_purge_.pop_front();
      return purge(std::move(round));
    }
    if (const auto partition = next_partition()) return begin(*partition);
    Instant next = pass_at_;
    if (!failed_.empty()) next = std::min(next, retry_at_);
    if (!to_purge_.empty()) {
      next = std::min(next, runtime_.now.at + std::chrono::milliseconds(kFenceStepMs) / 4);
    }
    return look_at(next);
  }
  // The Healer and the disk always answer.
  if (round_->stage == Stage::kHealing || round_->stage == Stage::kSalvaging) return;
  if (runtime_.now.at >= round_->ends_at) return finish(false);
  ask();
}

uint64_t Comparer::purge_hlc() {
  const auto age =
      std::chrono::duration_cast<std::chrono::milliseconds>(runtime_.config.repair.purge_age);
  constexpr auto kStep = static_cast<int64_t>(kFenceStepMs);
  const int64_t ms = std::max<int64_t>(storage::Hlc::to_ms(hold_.limit()) - age.count(), 0);
  return storage::Hlc::from_ms(ms / kStep * kStep);
}

void Comparer::begin(uint32_t partition) {
  const ClusterView& view = *cluster_.view;
  Round& round = round_.emplace(Round{});
  round.number = ++last_number_;
  round.partition = partition;
  round.epoch = view.epoch();
  round.writes = replica_.writes_of(partition);
  round.ends_at = runtime_.now.at + kRoundMax;
  round.owners = living_owners(partition);
  if (round.owners.empty()) return finish(false);
  const auto now_ms = expiry_.now_ms();
  if (round.owners.size() == view.owners(partition).size() && now_ms) {
    round.mark.hlc = purge_hlc();
    // So that the floor follows the time, though nothing is read.
    if (*now_ms >= expiry_.floor() + kFenceStepMs) expiry_.judge(*now_ms);
    round.mark.expired_ms = std::min(expiry_.floor(), *now_ms) / kFenceStepMs * kFenceStepMs;
  }
  ask();
}

void Comparer::ask() {
  Round& round = *round_;
  pb::Envelope message;
  if (round.stage == Stage::kPurging) {
    pb::PurgeRequest& order = *message.mutable_purge_request();
    order.set_round(round.number);
    order.set_epoch(round.epoch);
    order.set_partition(round.partition);
    order.set_purge_hlc(round.mark.hlc);
    order.set_purge_expired_ms(round.mark.expired_ms);
    order.set_close(round.close);
  } else {
    pb::DigestRequest& question = *message.mutable_digest_request();
    question.set_round(round.number);
    question.set_epoch(round.epoch);
    question.set_partition(round.partition);
    question.set_leaves(round.leaves);
    question.set_purge_hlc(round.mark.hlc);
    question.set_purge_expired_ms(round.mark.expired_ms);
  }
  for (const NodeId owner : round.owners) {
    if (round.comparison.has(owner)) continue;
    if (owner == cluster_.self) {
      message.set_from(cluster_.self.value);
      desk_.on_request(message);
    } else {
      runtime_.send(cluster_.address_of(owner), Channel::kStream, message);
    }
  }
  look_at(runtime_.now.at + kAskAgain);
}

void Comparer::on_reply(const pb::Envelope& message) {
  const pb::DigestReply& reply = message.digest_reply();
  const NodeId from{message.from()};
  if (!round_ || reply.round() != round_->number || !contains(round_->owners, from)) return;
  // To a question that was sent twice.
  if (round_->stage == Stage::kHealing || round_->stage == Stage::kSalvaging) return;
  const bool purges = round_->stage == Stage::kPurging;
  if (reply.status() == pb::DigestReply::REFUSED) {
    // This store is about to be set aside, and may have the last copy of what that owner has lost.
    const bool hands_over = own_.contains(round_->partition) && !purges &&
                            (from != cluster_.self || disk_.unreadable.contains(round_->partition));
    return hands_over ? go_on_without(from) : finish_unequal();
  }
  if (reply.status() != (purges ? pb::DigestReply::PURGED : pb::DigestReply::OK)) return;
  if (!purges && reply.live_size() != static_cast<int>(round_->leaves)) return;  // a late one
  round_->comparison.add(from, reply);
  if (round_->comparison.size() < round_->owners.size()) return;
  if (purges) return finish(true);
  on_digests();
}

void Comparer::on_digests() {
  Round& round = *round_;
  throttle_.take(bucket_, round.comparison.bytes_max());
  if (round.is_damaged) return round.left_out.empty() ? finish_unequal() : salvage();
  round.differing = round.comparison.differing_leaves();
  const bool is_equal = round.differing.empty() || !runtime_.keeps(Rule::kEqualGarbage);
  if (is_equal && round.mark.hlc != 0 && round.comparison.garbage_records() > 0) {
    // Above all that repairs on their way may have been read under.
    round.close = round.comparison.closed_max();
    std::erase_if(to_purge_, [&](const Round& old) { return old.partition == round.partition; });
    to_purge_.push_back(round);
    return finish(true);
  }
  if (round.differing.empty()) return round.left_out.empty() ? finish(true) : finish_unequal();
  if (round.stage == Stage::kDigests) {
    const uint64_t wanted = round.comparison.records_max() / kRecordsPerLeaf + 1;
    round.stage = Stage::kLeaves;
    round.leaves =
        static_cast<uint32_t>(std::bit_ceil(std::clamp<uint64_t>(wanted, 2, storage::kLeavesMax)));
    round.number = ++last_number_;
    round.comparison.clear();
    return ask();
  }
  round.stage = Stage::kHealing;
  round.position = storage::leaf_begin(round.differing.back(), round.leaves);
  heal_on();
}

void Comparer::purge(Round round) {
  round.stage = Stage::kPurging;
  round.close = purge_hlc();
  round.number = ++last_number_;
  round.comparison.clear();
  round.ends_at = runtime_.now.at + kRoundMax;
  round_ = std::move(round);
  ask();
}

void Comparer::heal_keys() {
  Round& round = *round_;
  while (!round.keys.empty() && round.running < kHealingMax) {
    ++round.running;
    healer_.heal(*this, round.number,
                 {.key = std::move(round.keys.back()), .left_out = round.left_out});
    round.keys.pop_back();
  }
}

void Comparer::heal_on() {
  Round& round = *round_;
  heal_keys();
  if (round.running > 0) return;
  if (round.differing.empty()) {
    // The next round sees whether they are equal; once, or a busy partition would never end.
    if (std::exchange(healed_, round.partition) != round.partition)
      suspects_.insert(round.partition);
    return finish_unequal();
  }
  ++round.running;
  const auto owners = static_cast<uint8_t>(round.owners.size());
  healer_.find_differences(*this, round.number, round.partition,
                           {.from = static_cast<uint32_t>(round.position),
                            .keys_max = 2 * kRecordsPerLeaf,
                            .level = {Level::kCount, owners},
                            .left_out = round.left_out,
                            .after = round.after});
}

void Comparer::take_differences(const ScanReply& found) {
  Round& round = *round_;
  round.keys = found.keys;
  round.position = found.cursor;
  round.after = found.after;
  while (!round.differing.empty() &&
         round.position >= storage::leaf_begin(round.differing.back() + 1, round.leaves)) {
    round.differing.pop_back();
    round.after.reset();
    if (round.differing.empty()) break;
    // From the last leaf to the first; what lies behind this one was compared.
    round.position = storage::leaf_begin(round.differing.back(), round.leaves);
  }
}

void Comparer::on_healed(uint64_t cookie, const Reply& reply) {
  if (!round_ || cookie != round_->number) return;
  if (round_->stage == Stage::kSalvaging) return on_salvaged(reply);
  if (round_->stage != Stage::kHealing) return;
  --round_->running;
  round_->has_failed |= std::holds_alternative<ErrorReply>(reply);
  if (round_->has_failed || runtime_.now.at >= round_->ends_at) {
    if (round_->running > 0) return;  // else the next round would send their values again
    const bool is_damaged = round_->has_failed && disk_.unreadable.contains(round_->partition);
    if (is_damaged && own_.contains(round_->partition)) return salvage();
    return is_damaged ? finish_unequal() : finish(false);
  }
  if (const auto* found = std::get_if<ScanReply>(&reply)) take_differences(*found);
  heal_on();
}

void Comparer::finish_unequal() {
  note_round(*round_);
  finish(false);
}

void Comparer::finish(bool is_equal) {
  const Round round = *std::exchange(round_, std::nullopt);
  if (!is_equal) {
    failed_.insert(round.partition);
    // By as long as it took: rounds that fail slowly must leave time for the other partitions.
    retry_at_ += runtime_.now.at - (round.ends_at - kRoundMax);
  }
  // When garbage goes, the digests may be old.
  if (is_equal && round.stage != Stage::kPurging) {
    found_equal_.insert(round.partition);
    note_round(round);
    if (!suspects_.contains(round.partition)) unproven_.erase(round.partition);
    const bool is_whole = round.owners.size() == cluster_.view->owners(round.partition).size();
    const bool is_timeless = round.stage == Stage::kDigests && !round.comparison.has_passing();
    if (is_whole && is_timeless) equal_at_[round.partition] = uint64_t{round.writes} + 1;
  }
  look_at(std::max(runtime_.now.at, bucket_.free_at()));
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
  std::erase_if(to_purge_, [this](const Round& round) {
    return round.owners != living_owners(round.partition);
  });
  if (round_ && round_->owners != living_owners(round_->partition)) finish(false);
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

void Comparer::go_on_without(NodeId owner) {
  Round& round = *round_;
  std::erase(round.owners, owner);
  if (owner == cluster_.self) {
    round.is_damaged = true;
  } else {
    round.left_out.push_back(owner);
  }
  if (round.owners.empty()) return finish_unequal();
  round.mark = {};
  round.number = ++last_number_;
  round.comparison.clear();
  ask();
}

void Comparer::salvage() {
  Round& round = *round_;
  const auto own = own_.find(round.partition);
  if (own == own_.end()) return finish(false);
  round.stage = Stage::kSalvaging;
  round.has_failed = false;
  round.keys.clear();
  round.ends_at = runtime_.now.at + kRoundMax;
  runtime_.submit(*this, round.number & kCookieMask,
                  storage::ReadBlock{.partitions = {round.partition},
                                     .after = own->second,
                                     .records_max = kSalvagedMax,
                                     .skips_damage = true});
}

void Comparer::on_storage_done(uint64_t cookie, storage::StorageResult& result) {
  if (!round_ || cookie != (round_->number & kCookieMask)) return;
  if (!result.status.ok()) return finish(false);
  const auto& read = std::get<storage::ReadBlockResult>(result.value);
  storage::RecordBlockReader block(read.block);
  for (std::string_view engine_key, record; block.next(engine_key, record);) {
    if (const auto key = storage::decode_data_key(engine_key)) round_->keys.emplace_back(key->key);
  }
  round_->after = read.last_key;
  round_->is_salvaged = read.finished > 0;
  salvage_on();
}

void Comparer::on_salvaged(const Reply& reply) {
  --round_->running;
  // A key that some disk cannot read has reached the other owners all the same.
  const auto* const error = std::get_if<ErrorReply>(&reply);
  round_->has_failed |= error != nullptr && error->code != ErrorReply::kError;
  salvage_on();
}

void Comparer::salvage_on() {
  Round& round = *round_;
  if (!round.has_failed) heal_keys();
  if (round.running > 0) return;
  if (round.has_failed || !own_.contains(round.partition)) return finish(false);
  if (round.is_salvaged) return finish_unequal();
  own_[round.partition] = round.after;
  own_advanced_at_ = runtime_.now.at;
  salvage();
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
