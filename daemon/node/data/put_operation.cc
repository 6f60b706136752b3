#include "daemon/node/data/put_operation.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "daemon/node/data/causal_context.h"
#include "daemon/node/time/clock_alarms.h"
#include "storage/record.h"

namespace torc::node {

storage::RecordView plain_record(const storage::Version& version, bool tombstone,
                                 std::string_view value, uint64_t expires_at) {
  // Without an expiry the record has no expiry register. An expiry stored earlier belongs to an
  // older value and is void.
  storage::RecordView record{.version = version, .tombstone = tombstone, .value = value};
  if (expires_at != 0 && !tombstone) record.expiry = {version, version, expires_at};
  return record;
}

PutOperation::PutOperation(OperationServices& services, RequestId request_id, uint32_t partition,
                           PutRequest request)
    : Operation(services, request_id, partition),
      level_(request.level),
      tombstone_(request.tombstone),
      expiry_of_(request.expiry_of),
      value_(std::move(request.value)),
      expires_in_ms_(request.expires_in_ms),
      is_handoff_(request.kept_under.has_value()),
      is_kept_version_(is_handoff_),
      version_(request.kept_under.value_or(storage::Version())),
      stale_is_stored_(request.expiry_of.has_value() || is_handoff_ ||
                       request.written_at_ms.has_value()),
      written_at_ms_(request.written_at_ms) {
  // The value that it is about is with the owners.
  if (expiry_of_ && level_.kind == Level::kSloppy) level_ = {};
  if (request.expires_at_ms) expires_at_ = expiry_at(*request.expires_at_ms);
  merge_.mutable_merge()->set_key(std::move(request.key));
}

void PutOperation::take_over(const SentWrite& sent) {
  taken_over_ = sent;
  version_ = first_version_ = sent.version;
  counted_from_ = sent.counted_from;
  if (expires_in_ms_) expires_at_ = expiry_in(*expires_in_ms_, counted_from_);
  merge_.mutable_merge()->set_record(make_record(version_));
  needs_version_ = false;
  was_taken_ = sent.owners == 0;
  note_version_sent();
}

void PutOperation::advance() {
  while (!finished()) {
    switch (stage_) {
      case Stage::kAddressing:
        if (!choose_owners()) return;
        stage_ = Stage::kMinting;
        break;

      case Stage::kMinting:
        if (needs_version_ && !mint()) return;
        stage_ = Stage::kPlacing;
        place();
        break;

      case Stage::kPlacing:
        if (tally_.state() != QuorumTally::State::kMet && !may_go_on() && replace_full()) {
          break;
        }
        switch (tally_.state()) {
          case QuorumTally::State::kMet:
            // The few that took it may have missed that the key is atomic; then it would lose.
            if (is_promised() && !is_causal_ && level_.kind != Level::kSloppy && !is_on_majority())
              return ask_leader();
            if (waits_for_time()) return;
            note_missed();
            return succeed();
          case QuorumTally::State::kLost:
            if (may_go_on()) break;
            // Those that have not answered may yet allow a newer version: see may_be_newer().
            if (stale_ != 0 && !met_newer_ && (expected() & reachable()) != 0) return;
            return give_up();
          case QuorumTally::State::kPending:
            if (!may_go_on()) {
              if (lacks_room(quorum_)) give_up();
              return;
            }
            // Those that have not answered may make up for the stale ones.
            if (quorum_.is_met_by(tally_.agreed_set() | (expected() & reachable()))) return;
            break;
        }
        if (is_promised()) return ask_leader();
        if (met_causal_) {
          if (tally_.agreed_set() == 0 && (expected() & reachable()) != 0) return;
          // Where it is stored it can win: the others may have missed the deletion of their values.
          if (may_be_taken()) return give_up();
          return fail(ErrorReply::kWrongType, wrong_type_text(true));
        }
        try_a_newer_version();
        break;
    }
  }
}

void PutOperation::on_merge_outcome(NodeId from, const MergeOutcome& outcome) {
  const auto index = index_of(from);
  if (stage_ != Stage::kPlacing || !index) return;
  heard_from(*index);
  const bool is_overwritten = outcome.status == pb::STALE && is_above_earlier_;
  if (!is_overwritten) note_before(outcome);
  const bool is_void = outcome.status == pb::OUTDATED && is_handoff_ && !written_at_ms_;
  const bool is_covered = is_overwritten || (stale_is_stored_ && outcome.status == pb::STALE);
  if (outcome.status == pb::OK || is_covered || is_void) {
    met_newer_ |= outcome.status == pb::STALE;
    tally_.agree(*index);
  } else if (outcome.status == pb::STALE || (outcome.status == pb::CLOSED && may_get_newer()) ||
             (outcome.status == pb::OUTDATED && is_kept_version_)) {
    tally_.fail(*index);
    if (outcome.status == pb::OUTDATED) purged_hlc_ = std::max(purged_hlc_, outcome.stale.hlc);
    // The next version will be above it.
    if (runtime().observe(outcome.stale.hlc) && tally_.failed(*index)) stale_ |= 1u << *index;
    if (outcome.status == pb::STALE) told_version_ |= stale_ & 1u << *index;
  } else if (!note_refusal(*index, outcome.status, outcome.epoch)) {
    tally_.fail(*index);
    met_causal_ |= outcome.status == pb::WRONG_TYPE;
    if (outcome.status == pb::PROMISED) note_promise();
    if (outcome.status == pb::DISK_FULL) note_full_disks(1u << *index);
  }
  advance();
}

void PutOperation::restart() {
  is_above_earlier_ = false;
  silent_ = 0;
  without_room_ = 0;
  stage_ = Stage::kAddressing;
}

void PutOperation::resend() {
  if (stage_ != Stage::kPlacing || tally_.state() == QuorumTally::State::kMet) return;
  if (stale_ != 0 && may_be_newer()) {
    // The other replicas have not replied in time. The STALE ones are up and accept a newer
    // version.
    try_a_newer_version();
    return;
  }
  if (replace_silent()) return;
  const size_t bytes = merge_.merge().record().size();
  // A leader can do without the silent owners.
  const bool may_be_led = is_promised() && !is_causal_;
  if (may_be_led && are_silent_for(kRetryDelayFirst / 2 + carrying_time(bytes)))
    return ask_leader();
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if (!tally_.agreed(i) && !tally_.failed(i) && reachable(i) && may_resend(i, bytes)) {
      send_to(i);
    }
  }
}

void PutOperation::succeed() {
  answer(PutReply{.existed = has_existed(), .version = version_, .kept_by = kept_by()});
  finish();
}

void PutOperation::give_up() {
  // It is stored, and has only waited for the time.
  if (stage_ == Stage::kPlacing && tally_.state() == QuorumTally::State::kMet) return advance();
  if (full() != 0) {
    if (tally_.agreed_set() != 0) note_missed();
    return fail_for_room(tally_);
  }
  if (sent_.empty()) {
    if (disk().is_doubtful) return fail(ErrorReply::kUnavailable, kDoubtWords);
    const bool lacks_time = expires_in_ms_ > 0 && counted_from_ == 0;
    if (lacks_time && time().refuses_lifetimes())
      return fail(ErrorReply::kUnavailable, kClocksDifferWords);
    if (lacks_time || services().clock.may_lag())
      return fail(ErrorReply::kUnavailable, kNoClocksWords);
    if (disk().is_disk_stuck()) return fail(ErrorReply::kUnavailable, "this daemon's disk hangs");
    return fail(ErrorReply::kUnavailable,
                "this daemon's disk is too slow or too full, or it found the time too late");
  }
  note_missed();
  const std::string who = who_answered(tally_.agreed_set() | stale_, tally_.failed_set() & ~stale_);
  const char* const why = met_causal_ ? "; the key is causal at some owners"
                          : (tally_.failed_set() & ~stale_) != 0 ? kDamageWords
                                                                 : "";
  fail(ErrorReply::kTimeout, "outcome unknown: " + who + why);
}

bool PutOperation::choose_owners() {
  was_taken_ = may_be_taken();
  address_owners(Rule::kJointWrites);
  if (level_.kind == Level::kSloppy) choose_stand_ins();
  note_full_disks(without_room_);
  const auto quorum = quorum_of(level_);
  if (!quorum) {
    if (!sent_.empty()) {
      fail(ErrorReply::kTimeout, "outcome unknown: now it is " + quorum.error());
    } else {
      fail(ErrorReply::kError, quorum.error());
    }
    return false;
  }
  quorum_ = *quorum;
  if (lacks_room(quorum_)) return give_up(), false;
  // Once a replica may have it, waiting until the deadline is better than an unknown outcome.
  return !sent_.empty() || check_reachable(quorum_);
}

bool PutOperation::mint() {
  // Once a replica may have the record, its outcome matters more. A kept write has its time.
  if (time().clock_lead_ms && sent_.empty() && !is_handoff_) {
    fail(ErrorReply::kUnavailable,
         "this daemon's clock runs " + std::to_string(*time().clock_lead_ms / 1000) +
             " s ahead of its peers': it coordinates no plain writes until it is right");
    return false;
  }
  if (services().clock.may_lag() || !prepare()) return false;
  if (!is_kept_version_) {
    const auto hlc = services().clock.mint();
    if (!hlc) return false;
    version_ = {*hlc, cluster().self};
    if (written_at_ms_) {
      const int64_t at_ms = std::max(*written_at_ms_, storage::Hlc::to_ms(purged_hlc_) + 1);
      // A version has one value, and this time may have been given before: so it gets a node id
      // that no other write has.
      version_ = {std::min(*hlc, storage::Hlc::from_ms(at_ms + 1) - 1),
                  NodeId{runtime().env.random()}};
      // It is from before a purge: what the replicas still hold may be newer.
      is_kept_version_ = static_cast<bool>(first_version_);
    }
  }
  if (!first_version_) first_version_ = version_;
  merge_.mutable_merge()->set_record(make_record(version_));
  needs_version_ = false;
  return true;
}

bool PutOperation::may_go_on() const {
  return (stale_ != 0 && may_be_newer()) || met_causal_ || is_promised();
}

bool PutOperation::may_be_newer() const {
  if (!written_at_ms_ || purged_hlc_ == 0) return true;
  if (is_handoff_ && cluster().may_be_out()) return false;  // see repair/handoff.h
  return !met_newer_ && majority().is_met_by(stale_ | tally_.agreed_set());
}

std::string PutOperation::make_record(const storage::Version& version) {
  const std::string previous = std::move(*merge_.mutable_merge()->mutable_record());
  const std::string_view value = previous.empty()
                                     ? std::string_view(value_)
                                     : std::string_view(previous).substr(value_offset_);

  storage::RecordView record = plain_record(version, tombstone_, value, expires_at_);
  if (expiry_of_) {
    record.version = *expiry_of_;
    record.expiry = {version, *expiry_of_, expires_at_};
  }
  std::string encoded = storage::encode(record);
  value_offset_ = encoded.size() - value.size();
  std::string().swap(value_);
  return encoded;
}

void PutOperation::note_causal(bool replaces) {
  before_.existed |= replaces;
  stale_is_stored_ = true;
  note_version_sent();
}

void PutOperation::keep_version(const storage::Version& version) {
  is_kept_version_ = static_cast<bool>(version);
  version_ = version;
}

void PutOperation::place() {
  tally_ = QuorumTally(quorum_);
  stale_ = told_version_ = 0;
  met_causal_ = false;
  pb::MergeRequest& merge = *merge_.mutable_merge();
  merge.set_operation(id());
  merge.set_epoch(epoch());
  merge.set_partition(partition());
  merge.set_kind(is_kept_version_ ? pb::MergeRequest::REPAIR
                 : expiry_of_     ? pb::MergeRequest::EXPIRY
                                  : pb::MergeRequest::WRITE);
  merge.set_closed(closed_);
  const ReplicaSet have_it = std::exchange(taken_over_.owners, 0);
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if ((have_it >> i & 1) != 0) {
      note_sent(i, taken_over_.at);
    } else if ((without_room_ >> i & 1) != 0) {
      tally_.fail(i);
    } else if (reachable(i)) {
      send_to(i);
    }
  }
}

void PutOperation::send_to(uint32_t index) {
  if (is_stand_in(index)) return send_to_stand_in(index);
  if (!is_self(index)) {
    note_version_sent();
    send(index, merge_);
    return;
  }
  if (is_awaited(index)) return;  // storage always answers
  const pb::MergeRequest& merge = merge_.merge();
  const pb::ReplicaStatus status =
      services().replica.merge_local(id(), epoch(), partition(),
                                     {.kind = merge.kind(),
                                      .version = expiry_of_.value_or(version_),
                                      .newest_hlc = version_.hlc,
                                      .closed = merge.closed(),
                                      .is_deletion = tombstone_,
                                      .is_causal = is_causal_,
                                      .key = merge.key(),
                                      .record = merge.record()});
  if (status == pb::CLOSED) {  // the next version will be above the fence
    tally_.fail(index);
    if (may_get_newer()) stale_ |= 1u << index;
    return;
  }
  if (status == pb::DISK_FULL) {
    tally_.fail(index);
    return note_full_disks(1u << index);
  }
  if (status == pb::PROMISED) {
    tally_.fail(index);
    return note_promise();
  }
  if (note_refusal(index, status, view().epoch())) return;
  note_version_sent();
  await(index);
}

void PutOperation::note_version_sent() {
  if (sent_.empty() || sent_.back() != version_.hlc) sent_.push_back(version_.hlc);
}

void PutOperation::ask_leader() {
  const pb::MergeRequest& merge = merge_.merge();
  pb::AtomicCommand command;
  for (const uint64_t hlc : sent_) command.add_sent_as(hlc);
  if (written_at_ms_ || is_handoff_) {
    command.set_kept_hlc(first_version_.hlc);
    command.set_kept_node(first_version_.node.value);
  }
  pb::AtomicStep& step = *command.add_steps();
  if (expiry_of_) {
    step.set_kind(pb::AtomicStep::EXPIRE);
    command.set_expiry_of(expiry_of_->hlc);
  } else if (tombstone_) {
    step.set_kind(pb::AtomicStep::DELETE);
  } else {
    step.set_kind(pb::AtomicStep::SET);
    step.set_value(merge.record().substr(value_offset_));
  }
  // The leader counts a lifetime itself: this daemon may not have heard any owner yet.
  if (expires_in_ms_) {
    step.set_expires_in_ms(*expires_in_ms_);
  } else if (expires_at_ != 0) {
    step.set_expires_at_ms(static_cast<int64_t>(expires_at_));
  }
  go_on_as(is_handoff_ ? AtomicTurn::As::kHandoff : AtomicTurn::As::kPut, merge.key(),
           std::move(command), level_);
}

void PutOperation::answer(Reply reply) {
  if (!is_handoff_) return Operation::answer(std::move(reply));
  services().healed.emplace_back(request(), std::move(reply));
}

void PutOperation::note_missed() {
  const bool is_late = tally_.state() != QuorumTally::State::kMet;
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if (tally_.agreed(i) || (stale_ >> i & 1) != 0 || is_stand_in(i)) continue;
    const bool may_answer = !is_late && reachable(i) && (expected() >> i & 1) != 0;
    if (may_answer) {
      services().missed.unanswered(partition());
    } else {
      services().missed.missed(owner(i), merge_.merge().key());
    }
  }
}

void PutOperation::try_a_newer_version() {
  ++runtime().metrics.stale_retries;
  const ReplicaSet known = tally_.agreed_set() | told_version_;
  is_above_earlier_ |=
      asked_to_keep_.empty() && majority().is_met_by(known) && quorum_.is_met_by(known);
  is_kept_version_ = false;
  make_anew();
}

void PutOperation::make_anew() {
  needs_version_ = true;
  stage_ = Stage::kAddressing;
}

// ---- From when a PutOperation counts the lifetime of its value.

bool PutOperation::prepare() {
  if (!expires_in_ms_ || counted_from_ != 0) return true;
  if (*expires_in_ms_ <= 0) {  // it only ends the key, whatever the time is
    expires_at_ = expiry_in(*expires_in_ms_, 0);
    return true;
  }
  if (time().refuses_lifetimes()) {
    give_up();
    return false;
  }
  const auto now = services().expiry.begin_ms();
  if (!now) return false;
  counted_from_ = *now;
  expires_at_ = expiry_in(*expires_in_ms_, *now);
  return true;
}

// ---- How a PutOperation finds out whether its deletion has removed a value.

void PutOperation::note_before(const MergeOutcome& outcome) {
  // A record of an earlier attempt is this request's own.
  const Replaced& found = outcome.before;
  const bool is_own = found.version.node == cluster().self && found.version >= first_version_;
  if (!is_own && found.version) before_.join(found);
  past_ms_ = std::max(past_ms_, services().expiry.past_by(outcome.expiry_floor));
}

bool PutOperation::has_existed() const {
  const auto now = before_.expires_at == 0 ? std::nullopt : services().expiry.now_ms();
  // The time of one owner may be far ahead.
  return now ? before_.expires_at > std::max(*now, past_ms_) : before_.existed;
}

bool PutOperation::waits_for_time() const {
  return before_.existed && !is_handoff_ && services().expiry.cannot_tell(before_.expires_at) &&
         !time().has_no_time && age() + kRetryDelayMax < time_limit() &&
         level_.kind != Level::kSloppy && majority().is_met_by(tally_.agreed_set());
}

// ---- How a PutOperation at level sloppy lets other members stand in for owners.

// What a stand-in keeps can come back after a deletion, so none is asked without need.
void PutOperation::choose_stand_ins() {
  const ReplicaSet away = (majority().members() & ~reachable()) | silent_ | without_room_;
  if (majority().is_met_by(~away)) return;
  address_stand_ins(away);
  if (const ReplicaSet asked = stand_ins() & ~without_room_) asked_to_keep_ = names(asked);
}

std::string PutOperation::kept_by() const {
  const ReplicaSet keepers = tally_.agreed_set() & stand_ins();
  return keepers != 0 ? names(keepers) : asked_to_keep_;
}

bool PutOperation::replace_silent() {
  const ReplicaSet members = reachable() & ~tally_.agreed_set() & ~stale_ & ~without_room_;
  if (level_.kind != Level::kSloppy || (members & ~silent_) == 0) return false;
  silent_ |= members;
  stage_ = Stage::kAddressing;
  return true;
}

bool PutOperation::replace_full() {
  const ReplicaSet members = full() & ~without_room_;
  if (level_.kind != Level::kSloppy || members == 0 || !lacks_room(quorum_)) return false;
  without_room_ |= members;
  stage_ = Stage::kAddressing;
  return true;
}

void PutOperation::send_to_stand_in(uint32_t index) {
  note_version_sent();
  if (!is_self(index)) {
    pb::Envelope message;
    *message.mutable_handoff() = merge_.merge();
    return send(index, message);
  }
  if (is_awaited(index)) return;  // storage always answers
  const pb::ReplicaStatus status = services().missed.keep(merge_.merge());
  if (status == pb::OK) return await(index);
  if (note_refusal(index, status, view().epoch())) return;
  tally_.fail(index);
  if (status == pb::DISK_FULL) note_full_disks(1u << index);
}

}  // namespace torc::node
