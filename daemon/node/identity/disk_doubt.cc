#include "daemon/node/identity/disk_doubt.h"

#include <algorithm>
#include <vector>

#include "daemon/node/base/messages/frame.h"
#include "daemon/node/base/util/text.h"
#include "daemon/node/identity/doubles.h"
#include "daemon/node/identity/spare_copies.h"
#include "storage/engine/engine.h"
#include "storage/engine/remedy.h"

namespace torc::node {
namespace {

// For a name of which no loss is known.
std::string why_not(const Runtime& runtime, const ClusterState& cluster, const std::string& name) {
  const std::string called = "'" + printable(name, 300) + "'";
  const pb::TopologyMember* const member = cluster.view->topology().find(name);
  if (member == nullptr) return "no member is called " + called;
  if (!cluster.is_live({member->id()})) {
    return called +
           " is down, or has set its store aside: only a daemon that runs on its store can accept "
           "a loss";
  }
  if (is_heir(cluster.view->topology().body(), *member))
    return called +
           " has a new store, and gets a copy: the loss of its former one cannot be accepted";
  return "the disk of " + called + " has no loss to accept, as far as " + runtime.config.name +
         " knows; after new damage, wait until torc status offers it";
}

}  // namespace

// In place of a mark that others saw: the store itself shows that something may be missing.
constexpr uint64_t kSeenByItself = 1;

std::string DiskDoubt::note_loss(const std::string& stored) {
  pb::DiskHistory history;
  static_cast<void>(history.ParseFromString(stored));
  history.set_seen(std::max<uint64_t>(history.seen(), kSeenByItself));
  return history.SerializeAsString();
}

void DiskDoubt::start() {
  disk_.is_doubtful = true;
  const std::string& repairs = runtime_.config.repairs;
  const bool awaits_copy = !repairs.empty() && runtime_.config.weight != 0;
  runtime_.conditions.set(Symptom::kStoreSetAside, awaits_copy, {.detail = repairs});
  runtime_.submit(storage::ReadMeta{{std::string(kName), std::string(DiskMarks::kName)}},
                  [this](const auto& result) { on_read(result); });
}

void DiskDoubt::on_read(const storage::StorageResult& result) {
  if (result.status.ok()) {
    const auto& values = std::get<storage::ReadMetaResult>(result.value).values;
    static_cast<void>(history_.ParseFromString(values[0].value_or("")));
    marks_.start(values[1].value_or(""));
  }
  runtime_.disk_mark.start = static_cast<uint32_t>(runtime_.env.random()) | 1;
  if (history_.starts_size() == kStartsMax) {
    history_.mutable_starts()->erase(history_.starts().begin() + kStartsMax / 2);
  }
  pb::DiskMark& present = *history_.add_starts();
  present.set_start(runtime_.disk_mark.start);
  present.set_mark(result.disk_mark);
  store([this](const auto&) { ready_ = true; });  // if it fails, the next write stops the daemon
}

void DiskDoubt::store(Runtime::Stored then) {
  runtime_.submit(
      storage::WriteMeta{{{std::string(kName), history_.SerializeAsString()}}, {}, disk_mark_min_},
      std::move(then));
}

void DiskDoubt::on_view_changed() {
  if (is_sound() || timer_ != 0) return show();
  since_ = runtime_.now.at;
  judge();
  if (!is_sound()) keep_asking();
}

bool DiskDoubt::has_its_data() const {
  const pb::TopologyMember* const self = cluster_.named_in_topology(cluster_.self);
  if (self == nullptr || !is_sound()) return false;
  if (membership::is_dataless(*self)) return true;
  if (self->role() != pb::ACTIVE || self->out()) return false;
  const ClusterView& view = *cluster_.view;
  for (uint32_t p = 0; p < view.partitions() && view.transition_id() != 0; ++p) {
    if (view.is_new_owner(p, cluster_.self)) return false;
  }
  return find_renamed(view.topology().body(), self->name()) == nullptr;
}

// ---- Asking

void DiskDoubt::ask() {
  has_told_damage_ = !disk_.unreadable.empty();
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    if (member.id() != cluster_.self.value) ask({member.id()});
  }
  timer_ = runtime_.deadlines.set(runtime_.now.at + interval_, *this, kAskTimer);
  interval_ = std::min(interval_ * 2, kAskLast);
}

void DiskDoubt::ask(NodeId member) {
  if (cluster_.named_in_topology(member) == nullptr) return;
  pb::Envelope message;
  pb::DiskQuestion& question = *message.mutable_disk_question();
  question.set_asker(runtime_.disk_mark.start);
  question.set_is_doubtful(disk_.is_doubtful);
  question.set_is_damaged(is_damaged());
  question.set_has_open_loss(has_loss_to_accept() || is_storing_acceptance_);
  if (!lost_.empty() || !runtime_.config.self_repair) {
    question.set_unreadable(disk_.unreadable.bytes());
  }
  const auto answer = answers_.find(member);
  const bool is_judged = answer != answers_.end() && !disk_.is_doubtful && !twin_.is_contested();
  question.set_judged_start(is_judged ? answer->second.seen.start : 0);
  runtime_.send(cluster_.address_of(member), Channel::kStream, message);
}

void DiskDoubt::on_deadline(uint64_t cookie) {
  if (cookie == kAcceptTimer) return expire_acceptances();
  if (cookie == kStoreTimer) return store_acceptance();
  timer_ = 0;
  if (wants_all()) update_doubt();  // a source may have died
  judge();
  repair();
  show();
  if (!is_sound() || has_told_damage_) keep_asking();
}

void DiskDoubt::keep_asking() {
  if (timer_ == 0) ask();
}

void DiskDoubt::on_message(const pb::Envelope& message) {
  message.has_disk_question() ? on_question(message) : on_answer(message);
}

void DiskDoubt::on_answer(const pb::Envelope& message) {
  const pb::DiskAnswer& answer = message.disk_answer();
  const NodeId member{message.from()};
  const bool is_for_another = answer.asker() != runtime_.disk_mark.start;
  if (is_for_another || cluster_.named_in_topology(member) == nullptr) return;
  marks_.learn(answer.others());
  if (answer.is_sound()) end_sparing(member);
  const auto before = answers_.find(member);
  // Otherwise it hears of the verdict when the doubt ends.
  const bool wants_verdict =
      (answer.is_unasked() || before == answers_.end()) && !disk_.is_doubtful;
  answers_[member] = {.seen = {answer.seen(), answer.start()},
                      .is_sound = answer.is_sound(),
                      .skips_damage = answer.skips_damage(),
                      .at = runtime_.now.at,
                      .epoch = answer.epoch()};
  for (const uint64_t id : answer.unreached()) {
    if (cluster_.named_in_topology({id}) != nullptr) answers_[member].unreached.insert({id});
  }
  if (!answer.is_unasked() && silent_.erase(member) > 0) catch_up_with(member);
  if (answer.accepts_loss()) return accept();
  judge();
  if (wants_verdict && !disk_.is_doubtful) ask(member);
}

void DiskDoubt::on_answer_across_fork(const pb::Envelope& message) {
  const pb::DiskAnswer& answer = message.disk_answer();
  const NodeId from{message.from()};
  const pb::RemovedMember* const removed = cluster_.view->topology().find_removed(from);
  const DiskMark seen{answer.seen(), answer.start()};
  if (removed != nullptr && removed->by_force()) return;
  if (answer.asker() != runtime_.disk_mark.start || !is_behind(seen)) return;
  answers_[from] = {.seen = seen};  // as an old answer: it can give no copy
  judge();
}

bool DiskDoubt::knows_start(uint32_t start) const {
  return std::ranges::count(history_.starts(), start, &pb::DiskMark::start) > 0;
}

uint64_t DiskDoubt::held_of(uint32_t start) const {
  const auto& starts = history_.starts();
  if (start == 0) return starts.rbegin()->mark();  // that member does not tell starts apart
  const auto known = std::ranges::find(starts, start, &pb::DiskMark::start);
  if (known == starts.end()) return starts.begin()->mark();
  const auto next = std::next(known);
  return next != starts.end() ? next->mark() : runtime_.disk_mark.stored;
}

bool DiskDoubt::is_behind(const DiskMark& seen) const {
  const bool is_given_up = std::ranges::any_of(history_.given_up(), [&](const pb::DiskMark& lost) {
    return lost.start() == seen.start && lost.mark() >= seen.stored;
  });
  return !is_given_up && seen.stored > held_of(seen.start);
}

void DiskDoubt::judge() {
  if (disk_.has_lost_writes) return;
  uint64_t seen = history_.seen();
  for (const auto& [member, answer] : answers_) {
    if (is_behind(answer.seen)) seen = std::max(seen, answer.seen.stored);
  }
  disk_.is_behind = seen > 0 && !was_confirmed_;
  if (seen > 0) {
    set_confirmed(false);
    // Others may have seen another process, which is still there.
    if (twin_.is_contested()) return keep_asking();
    disk_.has_lost_writes = true;
    if (seen > history_.seen()) {
      history_.set_seen(seen);
      store();
    }
    return lose(
        seen == kSeenByItself
            ? "the disk of this daemon may have gone back in time: its "
              "store was not whole when it opened (see the daemon's log), or had a file ACCEPT-LOSS"
            : "the disk of this daemon has gone back in time: it lacks "
              "writes that others saw it store");
  }
  if (twin_.is_contested() || twin_.awaits_search()) return;
  if (is_confirmed_) return forget_starts();

  const membership::Topology& topology = cluster_.view->topology();
  const auto is_heard = [this](NodeId id) { return id == cluster_.self || answers_.contains(id); };
  if (!membership::holds_for_most_voters(topology, is_heard)) return;
  const bool may_hear_more = std::ranges::any_of(membership::electorate(topology), [&](NodeId id) {
    return !is_heard(id) && cluster_.may_live(id);
  });
  if (may_hear_more && runtime_.now.at - since_ < kPatience) return;
  set_confirmed(true);
  show();
  // From now on the marks of this start count.
  for (const auto& [member, answer] : answers_) ask(member);
}

void DiskDoubt::set_confirmed(bool is_confirmed) {
  is_confirmed_ = is_confirmed;
  was_confirmed_ |= is_confirmed;
  update_doubt();
}

void DiskDoubt::update_doubt() {
  const bool is_doubtful = !is_confirmed_ || awaited_source();
  if (disk_.is_doubtful == is_doubtful) return;
  disk_.is_doubtful = is_doubtful;
  changed_ = true;
  since_ = runtime_.now.at;
  if (is_doubtful || !history_.wants_all()) return;
  history_.clear_wants_all();
  store();
}

void DiskDoubt::forget_starts() {
  if (history_.starts_size() == 1) return;
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    const auto answer = answers_.find({member.id()});
    const bool knows_present =
        answer != answers_.end() && answer->second.seen.start == runtime_.disk_mark.start;
    if (member.id() != cluster_.self.value && !knows_present) return;
  }
  auto& starts = *history_.mutable_starts();
  starts.erase(starts.begin(), std::prev(starts.end()));
  store();
}

// ---- A loss

void DiskDoubt::on_damage(const std::string& words) {
  // Whether the others can give a copy, their answers tell later.
  if (remedy_for(storage::Verdict::kDamaged, runtime_.config.self_repair) ==
      storage::Remedy::kServe)
    return keep_asking();  // the questions tell of the damage
  if (lost_.empty()) lose(words);
}

void DiskDoubt::lose(std::string words) {
  if (remedy_for(storage::Verdict::kBehind, runtime_.config.self_repair) ==
      storage::Remedy::kWaitForOperator) {
    return runtime_.env.stop(
        ExitCode::kFailed, words + ". " + std::string(storage::kDamageAdvice) + kSelfRepairAdvice);
  }
  runtime_.env.log(LogLevel::kError, words);
  lost_ = std::move(words);
  since_ = runtime_.now.at;
  interval_ = kAskFirst;
  runtime_.deadlines.cancel(std::exchange(timer_, 0));
  ask();
}

void DiskDoubt::repair() {
  if (runtime_.planned_end) return;
  if (disk_.has_lost_writes && cluster_.is_forked && !history_.is_forked()) {
    history_.set_is_forked(true);
    store();
  }
  // In a fork, those who would give the copy may have theirs from this old disk.
  if (lost_.empty() || cluster_.is_forked || history_.is_forked()) return;
  // A copy must not take the place of an original that can object only through others.
  if (twin_.is_contested() || (twin_.may_be_copy() && runtime_.now.at - since_ < kFresh)) return;
  const auto can_give = [&](NodeId member) {
    if (!answers(member)) return false;
    if (answers_.at(member).is_sound) return true;
    // A disk that is behind hands nothing on, and may hold what that member cannot read.
    if (!answers_.at(member).skips_damage || disk_.has_lost_writes) return false;
    // Of two that would copy from each other, the one with the lower id goes first.
    return !disk_.skips_damage || cluster_.self < member;
  };
  // If all sources lack some blocks, this store may have the last copy of what was in them.
  const auto is_whole = [&](NodeId member) {
    return answers(member) && answers_.at(member).is_sound;
  };
  const bool may_be_last = is_damaged() && !has_spare_copy(*cluster_.view, cluster_.self, is_whole);
  // A store with a bad block serves nearly all keys, and an empty one none.
  const bool is_needed =
      is_damaged() &&
      (would_copy_wait() || !has_spare_quorum(*cluster_.view, cluster_.self, can_give));
  if (others_majority() != Majority::kLinked || may_be_last || is_needed ||
      !has_spare_copies(*cluster_.view, cluster_.self, can_give)) {
    comparison_ = Comparison::kNone;
    return;
  }
  // A store that is only damaged may hold writes that the others lack.
  if (!disk_.has_lost_writes && comparison_ != Comparison::kDone) {
    if (!disk_.is_doubtful && comparison_ == Comparison::kNone) comparison_ = Comparison::kDue;
    return;
  }
  // The comparison has made the others read their copies, which may have turned out damaged.
  for (const auto& [member, answer] : answers_) {
    if (answers(member) && answer.at <= compared_at_) return;
  }
  if (lacks_epoch()) return;  // in that one it may be the only owner
  // Nobody can take the place of one that leaves; the others have its data. But if its place was
  // being taken at its own address, that daemon has ended, and the copy begins again.
  const pb::TopologyMember& holder =
      *cluster_.view->topology().find(cluster_.name_of(cluster_.self));
  const bool is_here = holder.id() == cluster_.self.value ||
                       cluster_.address_of({holder.id()}) == runtime_.config.peer;
  const bool leaves = holder.role() == pb::LEAVING || !is_here;
  if (holder.role() == pb::LEAVING) {
    lost_ += "; it was leaving, and the others have its data";
  } else if (!is_here) {
    lost_ += "; the daemon at " + cluster_.address_of({holder.id()}).to_string() +
             " takes its place. If that one is lost: `torc abort`, and start this one again";
  }
  runtime_.planned_end = {leaves ? ExitCode::kRefused : ExitCode::kDataLost, lost_};
}

bool DiskDoubt::answers(NodeId member) const {
  const auto answer = answers_.find(member);
  return answer != answers_.end() && answer->second.at > since_ &&
         runtime_.now.at - answer->second.at < kFresh && cluster_.may_live(member);
}

DiskDoubt::Majority DiskDoubt::others_majority() const {
  std::vector<NodeId> voters = membership::voters(cluster_.view->topology());
  const size_t majority = membership::majority_of(voters.size());
  std::erase_if(voters, [this](NodeId voter) { return !answers(voter); });
  if (voters.size() < majority) return Majority::kMissing;
  for (const NodeId proposer : voters) {
    const auto votes = std::ranges::count_if(voters, [&](NodeId voter) {
      return !answers_.at(proposer).unreached.contains(voter) &&
             !answers_.at(voter).unreached.contains(proposer);
    });
    if (std::cmp_greater_equal(votes, majority)) return Majority::kLinked;
  }
  return Majority::kCut;
}

bool DiskDoubt::lacks_epoch() const {
  return std::ranges::any_of(answers_, [this](const auto& answer) {
    return runtime_.now.at - answer.second.at < kFresh &&
           answer.second.epoch > cluster_.view->epoch();
  });
}

bool DiskDoubt::take_wants_comparison() {
  if (comparison_ != Comparison::kDue) return false;
  comparison_ = Comparison::kRuns;
  return true;
}

void DiskDoubt::on_compared() {
  if (comparison_ != Comparison::kRuns) return;
  comparison_ = Comparison::kDone;
  compared_at_ = runtime_.now.at;
}

// ---- What a DiskDoubt tells other members about their disks.

void DiskDoubt::note_mark(const pb::Envelope& message) {
  const DiskMark mark{message.disk_mark(), message.disk_start()};
  if (marks_.note({message.from()}, mark)) tell(message, message.disk_start(), true);
  if (history_.to_catch_up().empty()) return;
  if (!may_be_datagram(message)) catch_up_with({message.from()});  // it takes a stream
}

bool DiskDoubt::is_unjudged(const pb::Envelope& message) const {
  const NodeId sender{message.from()};
  const uint32_t start = message.disk_start();
  const uint32_t other = marks_.to_judge(sender, start).start;
  if (other == start || other == 0 || start == 0) return false;
  // One that has served may still answer what it took on before its doubt began.
  return message.disk_mark() != 0 || marks_.seen(sender).start == start;
}

void DiskDoubt::on_question(const pb::Envelope& message) {
  const NodeId asker{message.from()};
  if (cluster_.named_in_topology(asker) == nullptr) return;
  const pb::DiskQuestion& question = message.disk_question();
  if (!question.is_doubtful()) {
    marks_.follow(asker, question.judged_start(), {message.disk_mark(), message.disk_start()});
    end_sparing(asker);
  }
  if (question.is_doubtful() || question.is_damaged()) {
    // What an operator has accepted covers no other loss.
    Asker& known = askers_[asker];
    const bool is_same =
        known.start == question.asker() && known.is_doubtful == question.is_doubtful();
    known = {question.asker(), question.is_doubtful(), runtime_.now.at,
             is_same ? known.forgiven_until : Instant{}};
  } else {
    askers_.erase(asker);
  }
  if (!question.has_open_loss()) confirm_acceptances(asker, question.asker());
  tell(message, question.asker(), false);
}

void DiskDoubt::tell(const pb::Envelope& message, uint64_t asker, bool is_unasked) {
  const NodeId member{message.from()};
  const DiskMark seen = marks_.to_judge(member, message.disk_start());
  const auto known = askers_.find(member);
  pb::Envelope reply;
  pb::DiskAnswer& answer = *reply.mutable_disk_answer();
  answer.set_asker(asker);
  answer.set_seen(seen.stored);
  answer.set_start(seen.start);
  // A read has met damage, and on_damage() is yet to come.
  const bool has_met_damage = !disk_.unreadable.empty() && runtime_.config.self_repair;
  answer.set_is_sound(is_sound() && !has_met_damage && !disk_.awaits_damage_report &&
                      std::ranges::count(history_.spared(), member.value) == 0);
  answer.set_skips_damage(disk_.skips_damage && !disk_.is_doubtful);
  answer.set_epoch(cluster_.view->epoch());
  answer.set_accepts_loss(!is_unasked && known != askers_.end() &&
                          runtime_.now.at < known->second.forgiven_until);
  for (const NodeId other : health_.without_streams) answer.add_unreached(other.value);
  for (const NodeId other : health_.with_bad_links) answer.add_unreached(other.value);
  answer.set_is_unasked(is_unasked);
  if (!is_unasked) answer.set_others(marks_.of_others());
  runtime_.send(Address::from_bytes(message.sender()), Channel::kStream, reply);
}

// ---- What DiskDoubt does when an operator accepts a loss.

void DiskDoubt::accept_loss(RequestId client, const std::string& name) {
  // While one member takes the place of another, both have the name.
  NodeId id;
  for (const auto& [member, asker] : askers_) {
    if (cluster_.name_of(member) == name && runtime_.now.at - asker.at < kFresh) id = member;
  }
  if (cluster_.name_of(cluster_.self) == name && (disk_.is_doubtful || is_damaged()))
    id = cluster_.self;
  if (!id)
    return runtime_.env.answer(client,
                               ErrorReply{ErrorReply::kError, why_not(runtime_, cluster_, name)});
  if (acceptances_.size() == kAcceptancesMax) {
    return runtime_.env.answer(
        client, ErrorReply{ErrorReply::kUnavailable, "too many such commands are waiting"});
  }
  const Instant until = runtime_.now.at + kAcceptTimeout;
  const uint64_t start = id == cluster_.self ? runtime_.disk_mark.start : askers_.at(id).start;
  acceptances_.push_back({client, id, start, until});
  runtime_.deadlines.set(until, *this, kAcceptTimer);
  if (id == cluster_.self) {
    accept();
    if (!is_storing_acceptance_) confirm_acceptances(id, start);
  } else {
    askers_.at(id).forgiven_until = runtime_.now.at + kFresh;
  }
}

void DiskDoubt::store_acceptance() {
  store([this](const storage::StorageResult& result) {
    if (!result.status.ok()) {
      runtime_.deadlines.set(runtime_.now.at + kAskLast, *this, kStoreTimer);
      return;
    }
    is_storing_acceptance_ = false;
    confirm_acceptances(cluster_.self, runtime_.disk_mark.start);
    for (const auto& [member, answer] : answers_) ask(member);
  });
}

void DiskDoubt::confirm_acceptances(NodeId member, uint64_t start) {
  std::erase_if(acceptances_, [&](const Acceptance& one) {
    if (one.member != member || one.start != start) return false;
    runtime_.env.answer(one.client, TextReply{"{\"accepted\":true}"});
    return true;
  });
}

void DiskDoubt::expire_acceptances() {
  while (!acceptances_.empty() && acceptances_.front().until <= runtime_.now.at) {
    const Acceptance& late = acceptances_.front();
    const pb::RemovedMember* const removed = cluster_.view->topology().find_removed(late.member);
    const std::string words =
        (removed != nullptr ? removed->name() : cluster_.name_of(late.member)) +
        " has not confirmed it; try again if `torc status` still offers it";
    runtime_.env.answer(late.client, ErrorReply{ErrorReply::kTimeout, words});
    acceptances_.pop_front();
  }
}

void DiskDoubt::accept() {
  if (!has_loss_to_accept()) return;
  runtime_.conditions.raise(Symptom::kOwnLossAccepted,
                            {.detail = lost_.empty() ? "nobody could confirm its disk" : lost_});
  if (is_damaged()) {
    disk_.skips_damage = true;
  } else {
    give_up_writes();
  }
  show();
}

void DiskDoubt::give_up_writes() {
  lost_.clear();
  const pb::DiskMark present = *history_.starts().rbegin();
  uint64_t held = std::max(present.mark(), history_.seen());
  std::set<uint32_t> starts;
  for (const pb::DiskMark& start : history_.starts()) starts.insert(start.start());
  for (const auto& [member, answer] : answers_) {
    held = std::max(held, answer.seen.stored);
    starts.insert(answer.seen.start);
  }
  // If no member has told of a loss, the starts stay known: one that returns may tell yet.
  if (std::exchange(disk_.has_lost_writes, false)) {
    // As if the starts known so far had left all that others told.
    // Unless the memory went back with the disk, the present start has lost nothing.
    const bool has_gone_back = std::ranges::any_of(answers_, [&](const auto& answer) {
      const DiskMark& seen = answer.second.seen;
      return seen.start == present.start() && seen.stored > runtime_.disk_mark.stored;
    });
    if (!has_gone_back) starts.erase(present.start());
    history_.clear_seen();
    history_.clear_is_forked();
    history_.clear_starts();
    *history_.add_starts() = present;
    for (const uint32_t start : starts) {
      pb::DiskMark& given_up = *history_.add_given_up();
      given_up.set_start(start);
      given_up.set_mark(held);
    }
    const int kept = std::max(static_cast<int>(starts.size()), kStartsMax);
    history_.mutable_given_up()->DeleteSubrange(0, std::max(history_.given_up_size() - kept, 0));
    history_.set_wants_all(true);
    history_.clear_to_catch_up();
    for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
      if (member.id() != cluster_.self.value && cluster_.view->counts({member.id()}))
        history_.add_to_catch_up(member.id());
    }
    *history_.mutable_spared() = history_.to_catch_up();
  }
  is_storing_acceptance_ = true;
  disk_mark_min_ = held + kMarkLeap;
  store_acceptance();
  for (const auto& [member, answer] : answers_) {
    if (runtime_.now.at - answer.at < kFresh) catch_up_with(member);
  }
  since_ = runtime_.now.at;
  set_confirmed(true);
}

void DiskDoubt::end_sparing(NodeId member) {
  auto& members = *history_.mutable_spared();
  const auto found = std::ranges::find(members, member.value);
  if (found == members.end()) return;
  members.erase(found);
  store();
}

void DiskDoubt::catch_up_with(NodeId member) {
  if (std::ranges::count(history_.to_catch_up(), member.value) == 0) return;
  if (!silent_.contains(member)) sources_.insert(member);
  update_doubt();
  keep_asking();
}

NodeId DiskDoubt::catches_up_with() const {
  if (sources_.empty()) return {};
  // Disks in doubt go first: the purges of the others then apply to what came from them, too.
  for (const auto& [member, asker] : askers_) {
    if (asker.is_doubtful && sources_.contains(member)) return member;
  }
  return *sources_.begin();
}

NodeId DiskDoubt::awaited_source() const {
  if (!sources_.empty() || !wants_all() || cluster_.is_forked) return catches_up_with();
  for (const uint64_t id : history_.to_catch_up()) {
    if (cluster_.named_in_topology({id}) != nullptr && health_.reaches({id})) return {id};
  }
  return {};
}

void DiskDoubt::on_caught_up(NodeId source, bool is_whole) {
  auto& members = *history_.mutable_to_catch_up();
  if (is_whole) {
    members.erase(std::remove(members.begin(), members.end(), source.value), members.end());
    store();
  } else {
    silent_.insert(source);
  }
  sources_.erase(source);
  update_doubt();
  show();
  // As when the doubt of a start ends: from now on the marks of this start count.
  if (!is_whole || !is_sound()) return;
  for (const auto& [member, answer] : answers_) ask(member);
}

// ---- Telling operators

void DiskDoubt::show() {
  // Where no copy can come, the advice must be there before somebody restarts the daemon.
  const bool is_final = is_damaged() && !has_spare_copies(*cluster_.view, cluster_.self);
  const auto symptoms = {Symptom::kDirectoryOfRemoved,
                         Symptom::kForkedOnOldDisk,
                         Symptom::kCatchingUp,
                         Symptom::kContested,
                         Symptom::kLoss,
                         Symptom::kUnconfirmed};
  if (is_final || (!is_sound() && runtime_.now.at - since_ >= kAlarmAfter)) {
    const DoubtAlarm alarm =
        doubt_alarm(runtime_.config.peer, cluster_, health_, disk_, findings());
    runtime_.conditions.set_one_of(symptoms, alarm.symptom, alarm.facts);
  } else {
    runtime_.conditions.set_one_of(symptoms, std::nullopt);
  }
  show_catch_up();
  if (has_its_data()) runtime_.conditions.clear(Symptom::kStoreSetAside);
}

DoubtFindings DiskDoubt::findings() const {
  DoubtFindings found{.lost = lost_,
                      .is_confirmed = is_confirmed_,
                      .is_damaged = is_damaged(),
                      .is_forked = history_.is_forked(),
                      .is_contested = twin_.is_contested(),
                      .has_moved = twin_.has_moved(),
                      .others_are_cut = others_majority() == Majority::kCut,
                      .lacks_epoch = lacks_epoch(),
                      .hands_over = comparison_ != Comparison::kNone,
                      .would_copy_wait = would_copy_wait(),
                      .awaited_source = awaited_source()};
  for (const auto& [member, answer] : answers_) {
    if (answer.is_sound && runtime_.now.at - answer.at < kFresh) found.sound.insert(member);
    if (answer.skips_damage) found.damaged.insert(member);
  }
  for (const auto& [member, asker] : askers_) {
    if (runtime_.now.at - asker.at < kFresh) found.damaged.insert(member);
  }
  return found;
}

void DiskDoubt::show_catch_up() {
  std::vector<std::string> names;
  for (const uint64_t id : history_.to_catch_up()) {
    if (!cluster_.view->counts({id}) || sources_.contains({id})) continue;
    names.push_back(cluster_.view->distinct_name({id}));
  }
  runtime_.conditions.set_names(Symptom::kDeletionsUnknown, std::move(names));
}

}  // namespace torc::node
