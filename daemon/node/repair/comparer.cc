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
  if (timer_ != 0 && looks_at_ <= time) return;
  runtime_.deadlines.cancel(timer_);
  looks_at_ = time;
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
  look_at(runtime_.now.at + kAskAgain);
}

void Comparer::suspect_all() {
  std::ranges::fill(equal_at_, 0);
  found_equal_ = PartitionSet(cluster_.view->partitions());
  healed_at_.clear();
  for (Round& round : rounds_) round.is_suspected = true;
  pass_soon();
}

void Comparer::pass_soon() {
  pass_at_ = std::min(pass_at_, runtime_.now.at + runtime_.config.repair.settle_time);
  is_next_due_ = next_ != 0;
  look_at(pass_at_);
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
  if (next_ == 0) {
    pass_began_ = runtime_.now.at;
    pass_bytes_ = pass_waste_bytes_ = 0;
  }
  const uint64_t past_ms = expiry_.past_ms();
  while (next_ < cluster_.view->partitions()) {
    const uint32_t partition = next_++;
    const bool is_known = equal_at_[partition] == uint64_t{replica_.writes_of(partition)} + 1 &&
                          first_expiry_ms_[partition] > std::max<uint64_t>(past_ms, 1);
    if (is_mine(partition) && !is_known) return partition;
  }
  next_ = 0;
  const Duration interval = runtime_.config.repair.pass_interval;
  pass_took_ = std::min(runtime_.now.at - pass_began_, pass_took_ * 2 + kShortPass);
  const bool is_due = std::exchange(is_next_due_, false);
  const double waste =
      static_cast<double>(pass_waste_bytes_) / static_cast<double>(pass_bytes_ + 1);
  const auto rest = std::chrono::round<Duration>(kRest * pass_took_ * (1 - waste / kWasteMax));
  pass_at_ = runtime_.now.at + (is_due ? Duration(0) : std::max(interval, rest));
  // A write that reached only other owners, through a daemon that has died since, shows nowhere.
  if (++passes_ % kWholePass == 0) std::ranges::fill(equal_at_, 0);
  return std::nullopt;
}

void Comparer::on_deadline(uint64_t /*cookie*/) {
  timer_ = 0;
  const Instant now = runtime_.now.at;
  if (disk_.skips_damage && now - own_advanced_at_ >= kOwnPatience) own_.clear();
  give_up_if([now](const Round& round) { return round.is_asking() && now >= round.ends_at; });
  for (Round& round : rounds_) {
    if (!round.is_asking()) continue;  // the Healer and the disk always answer
    round.ask_at <= now ? ask(round) : look_at(round.ask_at);
  }
  // The end of a round makes it look again.
  while (has_room() && begin_next()) {
  }
}

bool Comparer::has_room() const {
  const auto purges = [](const Round& round) { return round.stage == Stage::kPurging; };
  const bool has_garbage = !to_purge_.empty() || std::ranges::any_of(rounds_, purges);
  return rounds_.size() < (has_garbage ? kRoundsMax : 1);
}

bool Comparer::begin_next() {
  const auto has_round = [this](uint32_t partition) {
    return std::ranges::find(rounds_, partition, &Round::partition) != rounds_.end();
  };
  if (!to_purge_.empty() && to_purge_.front().close < purge_hlc()) {
    if (has_round(to_purge_.front().partition)) return false;
    rounds_.splice(rounds_.end(), to_purge_, to_purge_.begin());
    purge(rounds_.back());
    return true;
  }
  if (!to_purge_.empty()) look_at(runtime_.now.at + std::chrono::milliseconds(kFenceStepMs) / 4);
  if (runtime_.now.at < bucket_.free_at()) {
    look_at(bucket_.free_at());
    return false;
  }
  const std::optional<uint32_t> partition = next_partition();
  if (!partition) {
    look_at(failed_.empty() ? pass_at_ : std::min(pass_at_, retry_at_));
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
    const Round& round = *next++;
    if (holds(round)) finish(round, false);
  }
}

Comparer::Round* Comparer::find_round(uint64_t number, uint64_t mask) {
  const auto found = std::ranges::find(rounds_, number,
                                       [mask](const Round& round) { return round.number & mask; });
  return found == rounds_.end() ? nullptr : &*found;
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
  Round& round = rounds_.emplace_back(Round{});
  round.number = ++last_number_;
  round.partition = partition;
  round.epoch = view.epoch();
  round.writes = replica_.writes_of(partition);
  round.ends_at = runtime_.now.at + kRoundMax;
  round.owners = living_owners(partition);
  if (round.owners.empty()) return finish(round, false);
  const auto now_ms = expiry_.now_ms();
  if (round.owners.size() == view.owners(partition).size() && now_ms) {
    round.mark.hlc = purge_hlc();
    // So that the floor follows the time, though nothing is read.
    if (*now_ms >= expiry_.floor() + kFenceStepMs) expiry_.judge(*now_ms);
    round.mark.expired_ms =
        std::min({expiry_.floor(), *now_ms, disk_.reaped_until_ms}) / kFenceStepMs * kFenceStepMs;
  }
  ask(round);
}

void Comparer::ask(Round& round) {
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
    question.set_swept_hlc(round.swept.hlc);
    question.set_swept_expired_ms(round.swept.expired_ms);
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
  round.ask_at = runtime_.now.at + kAskAgain;
  look_at(round.ask_at);
}

void Comparer::on_reply(const pb::Envelope& message) {
  const pb::DigestReply& reply = message.digest_reply();
  const NodeId from{message.from()};
  Round* const asking = find_round(reply.round());
  if (asking == nullptr || !contains(asking->owners, from)) return;
  Round& round = *asking;
  if (!round.is_asking()) return;  // to a question that was sent twice
  const bool purges = round.stage == Stage::kPurging;
  if (reply.status() == pb::DigestReply::REFUSED) {
    // This store is about to be set aside, and may have the last copy of what that owner has lost.
    const bool hands_over = own_.contains(round.partition) && !purges &&
                            (from != cluster_.self || disk_.unreadable.contains(round.partition));
    return hands_over ? go_on_without(round, from) : finish_unequal(round);
  }
  if (reply.status() != (purges ? pb::DigestReply::PURGED : pb::DigestReply::OK)) return;
  if (!purges && reply.live_size() != static_cast<int>(round.leaves)) return;  // a late one
  round.comparison.add(from, reply);
  if (round.comparison.size() < round.owners.size()) return;
  if (purges) return finish(round, true);
  on_digests(round);
}

void Comparer::on_digests(Round& round) {
  const Comparison& told = round.comparison;
  // Waste is read as fast as it was written, or it would pile up.
  const uint64_t waste = std::min(told.waste_bytes_max(), told.bytes_max());
  throttle_.take(bucket_, told.bytes_max() - (round.mark.hlc != 0 ? waste : 0));
  if (round.is_damaged) return round.left_out.empty() ? finish_unequal(round) : salvage(round);
  round.differing = round.comparison.differing_leaves();
  if (!round.differing.empty() && !told.is_swept_alike() && round.swept != told.swept_max()) {
    // An owner has missed a purge, and no repair could give its garbage back to the others.
    round.swept = told.swept_max();
    round.number = ++last_number_;
    round.comparison.clear();
    return ask(round);
  }
  if (round.stage == Stage::kDigests) {
    pass_bytes_ += told.bytes_max();
    pass_waste_bytes_ += waste;
  }
  const bool purges = queue_purge(round);
  if (round.differing.empty())
    return round.left_out.empty() ? finish(round, true) : finish_unequal(round);
  // Under load the newest records always differ. If they still do when they are old, they are
  // healed.
  if ((is_routine(round) && told.is_old_equal()) ||
      (purges && !runtime_.keeps(Rule::kEqualGarbage)))
    return finish(round, true);
  if (round.stage == Stage::kDigests) {
    const uint64_t wanted = round.comparison.records_max() / kRecordsPerLeaf + 1;
    round.stage = Stage::kLeaves;
    round.leaves =
        static_cast<uint32_t>(std::bit_ceil(std::clamp<uint64_t>(wanted, 2, storage::kLeavesMax)));
    round.number = ++last_number_;
    round.comparison.clear();
    return ask(round);
  }
  round.stage = Stage::kHealing;
  round.position = storage::leaf_begin(round.differing.back(), round.leaves);
  heal_on(round);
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

bool Comparer::queue_purge(Round& round) {
  const Comparison& told = round.comparison;
  const bool is_equal =
      round.differing.empty() || told.is_old_equal() || !runtime_.keeps(Rule::kEqualGarbage);
  const bool has_garbage = told.garbage_records() > 0 || !told.is_swept_alike();
  if (!is_equal || !has_garbage || round.mark.hlc == 0 || !round.mark.covers(told.swept_max()))
    return false;
  // Above all that repairs on their way may have been read under.
  round.close = told.closed_max();
  std::erase_if(to_purge_, [&](const Round& old) { return old.partition == round.partition; });
  to_purge_.push_back(round);
  return true;
}

void Comparer::purge(Round& round) {
  round.stage = Stage::kPurging;
  round.close = purge_hlc();
  round.number = ++last_number_;
  round.comparison.clear();
  round.ends_at = runtime_.now.at + kRoundMax;
  ask(round);
}

void Comparer::heal_keys(Round& round) {
  while (!round.keys.empty() && round.running < kHealingMax) {
    ++round.running;
    healer_.heal(*this, round.number,
                 {.key = std::move(round.keys.back()), .left_out = round.left_out});
    round.keys.pop_back();
  }
}

void Comparer::heal_on(Round& round) {
  heal_keys(round);
  if (round.running > 0) return;
  if (round.differing.empty()) {
    if (!round.is_suspected) healed_at_[round.partition] = replica_.writes_of(round.partition);
    // The next round sees whether they are equal; once, or a busy partition would never end.
    if (std::exchange(healed_, round.partition) != round.partition)
      suspects_.insert(round.partition);
    return finish_unequal(round);
  }
  ++round.running;
  healer_.find_differences(*this, round.number, round.partition,
                           {.from = static_cast<uint32_t>(round.position),
                            .keys_max = 2 * kRecordsPerLeaf,
                            .left_out = round.left_out,
                            .after = round.after});
}

void Comparer::take_differences(Round& round, const ScanReply& found) {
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
  Round* const healing = find_round(cookie);
  if (healing == nullptr) return;
  Round& round = *healing;
  if (round.stage == Stage::kSalvaging) return on_salvaged(round, reply);
  if (round.stage != Stage::kHealing) return;
  --round.running;
  round.has_failed |= std::holds_alternative<ErrorReply>(reply);
  if (round.has_failed || runtime_.now.at >= round.ends_at) {
    if (round.running > 0) return;  // else the next round would send their values again
    const bool is_damaged = round.has_failed && disk_.unreadable.contains(round.partition);
    if (is_damaged && own_.contains(round.partition)) return salvage(round);
    return is_damaged ? finish_unequal(round) : finish(round, false);
  }
  if (const auto* found = std::get_if<ScanReply>(&reply)) take_differences(round, *found);
  heal_on(round);
}

void Comparer::finish_unequal(const Round& round) {
  note_round(round);
  finish(round, false);
}

void Comparer::finish(const Round& round, bool is_equal) {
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
    if (is_whole && round.stage == Stage::kDigests && round.differing.empty() &&
        round.comparison.is_swept_alike()) {
      equal_at_[round.partition] = uint64_t{round.writes} + 1;
      first_expiry_ms_[round.partition] = round.comparison.first_expiry_ms();
    }
  }
  rounds_.remove_if([&round](const Round& other) { return &other == &round; });
  look_at(runtime_.now.at);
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

void Comparer::go_on_without(Round& round, NodeId owner) {
  std::erase(round.owners, owner);
  if (owner == cluster_.self) {
    round.is_damaged = true;
  } else {
    round.left_out.push_back(owner);
  }
  if (round.owners.empty()) return finish_unequal(round);
  round.mark = {};
  round.number = ++last_number_;
  round.comparison.clear();
  ask(round);
}

void Comparer::salvage(Round& round) {
  const auto own = own_.find(round.partition);
  if (own == own_.end()) return finish(round, false);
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
  Round* const salvaging = find_round(cookie, kCookieMask);
  if (salvaging == nullptr) return;
  Round& round = *salvaging;
  if (!result.status.ok()) return finish(round, false);
  const auto& read = std::get<storage::ReadBlockResult>(result.value);
  storage::RecordBlockReader block(read.block);
  for (std::string_view engine_key, record; block.next(engine_key, record);) {
    if (const auto key = storage::decode_data_key(engine_key)) round.keys.emplace_back(key->key);
  }
  round.after = read.last_key;
  round.is_salvaged = read.finished > 0;
  salvage_on(round);
}

void Comparer::on_salvaged(Round& round, const Reply& reply) {
  --round.running;
  // A key that some disk cannot read has reached the other owners all the same.
  const auto* const error = std::get_if<ErrorReply>(&reply);
  round.has_failed |= error != nullptr && error->code != ErrorReply::kError;
  salvage_on(round);
}

void Comparer::salvage_on(Round& round) {
  if (!round.has_failed) heal_keys(round);
  if (round.running > 0) return;
  if (round.has_failed || !own_.contains(round.partition)) return finish(round, false);
  if (round.is_salvaged) return finish_unequal(round);
  own_[round.partition] = round.after;
  own_advanced_at_ = runtime_.now.at;
  salvage(round);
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
