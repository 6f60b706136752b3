#include "daemon/node/epochs/disk_doubt.h"

#include <algorithm>
#include <limits>
#include <set>
#include <vector>

#include "daemon/node/base/text.h"
#include "daemon/node/epochs/spare_copies.h"

namespace torc::node {
namespace {

// A member that has not asked, or answered, for so long has nothing to say any more.
constexpr Duration kFresh = DiskDoubt::kAskLast * 3;

}  // namespace

std::string DiskDoubt::note_loss(const std::string& stored) {
  pb::DiskHistory history;
  history.ParseFromString(stored);
  history.set_seen(std::max<uint64_t>(history.seen(), 1));
  return history.SerializeAsString();
}

void DiskDoubt::start() {
  context_.is_doubtful = true;
  context_.restate(repairs_, context_.config.repairs);
  context_.submit(*this, kRead,
                  storage::ReadMeta{{std::string(kName), std::string(DiskMarks::kName)}});
}

void DiskDoubt::on_storage_done(uint64_t cookie, storage::StorageResult& result) {
  if (cookie == kStart) ready_ = true;  // if it failed, the next write stops the daemon
  if (cookie != kRead) return;
  if (result.status.ok()) {
    const auto& values = std::get<storage::ReadMetaResult>(result.value).values;
    history_.ParseFromString(values[0].value_or(""));
    marks_.start(values[1].value_or(""));
  }
  context_.disk_mark.start = static_cast<uint32_t>(context_.env.random()) | 1;
  if (history_.starts_size() == kStartsMax) {
    history_.mutable_starts()->erase(history_.starts().begin());
  }
  pb::DiskMark& present = *history_.add_starts();
  present.set_start(context_.disk_mark.start);
  present.set_mark(result.disk_mark);
  store(kStart);
}

void DiskDoubt::store(Request request) {
  context_.submit(*this, request,
                  storage::WriteMeta{{{std::string(kName), history_.SerializeAsString()}}});
}

void DiskDoubt::on_view_changed() {
  if (is_sound() || timer_ != 0) return show();
  since_ = context_.now.at;
  judge();
  if (!is_sound()) keep_asking();
}

bool DiskDoubt::has_its_data() const {
  const pb::TopologyMember* const self = context_.named_in_topology(context_.self);
  return self != nullptr && self->role() == pb::ACTIVE && context_.view->transition_id() == 0 &&
         is_sound();
}

// ---- Asking

void DiskDoubt::ask() {
  for (const pb::TopologyMember& member : context_.view->topology().body().members()) {
    if (member.id() != context_.self.value) ask({member.id()});
  }
  timer_ = context_.deadlines.set(context_.now.at + interval_, *this, 0);
  interval_ = std::min(interval_ * 2, kAskLast);
}

void DiskDoubt::ask(NodeId member) {
  pb::Envelope message;
  pb::DiskQuestion& question = *message.mutable_disk_question();
  question.set_asker(context_.disk_mark.start);
  question.set_is_doubtful(context_.is_doubtful);
  if (!lost_.empty()) question.set_unreadable(context_.unreadable.bytes());
  const auto answer = answers_.find(member);
  const bool is_judged = answer != answers_.end() && is_sound() && !twin_.is_contested();
  question.set_judged_start(is_judged ? answer->second.seen.start : 0);
  context_.send(context_.address_of(member), Channel::kStream, message);
}

void DiskDoubt::on_deadline(uint64_t /*cookie*/) {
  timer_ = 0;
  judge();
  repair();
  show();
  if (!is_sound()) keep_asking();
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
  const bool is_for_another = answer.asker() != context_.disk_mark.start;
  if (is_for_another || context_.named_in_topology(member) == nullptr) return;
  const auto before = answers_.find(member);
  DiskMark seen{answer.seen(), answer.start()};
  // An older version does not tell starts apart, so only its first answer is about earlier ones.
  if (seen.start == 0 && before != answers_.end()) seen = before->second.seen;
  answers_[member] = {seen, answer.is_sound(), context_.now.at};
  if (answer.accepts_loss()) return accept();
  judge();
  if (answer.is_unasked() && is_sound()) ask(member);
}

uint64_t DiskDoubt::held_of(uint32_t start) const {
  const auto& starts = history_.starts();
  if (start == 0) return starts.rbegin()->mark();  // that member does not tell starts apart
  const auto known = std::ranges::find(starts, start, &pb::DiskMark::start);
  if (known == starts.end()) return starts.begin()->mark();
  const auto next = std::next(known);
  return next != starts.end() ? next->mark() : std::numeric_limits<uint64_t>::max();
}

void DiskDoubt::judge() {
  if (!lost_.empty()) return;
  uint64_t seen = history_.seen();
  for (const auto& [member, answer] : answers_) {
    const bool is_given_up =
        std::ranges::any_of(history_.given_up(), [&](const pb::DiskMark& lost) {
          return lost.start() == answer.seen.start && lost.mark() >= answer.seen.stored;
        });
    if (!is_given_up && answer.seen.stored > held_of(answer.seen.start))
      seen = std::max(seen, answer.seen.stored);
  }
  if (seen > 0) {
    set_doubtful(true);
    // Others may have seen another process, which is still there.
    if (twin_.is_contested()) return keep_asking();
    context_.has_lost_writes = true;
    if (seen > history_.seen()) {
      history_.set_seen(seen);
      store(kNote);
    }
    return lose(
        "the disk of this daemon has gone back in time: it lacks writes that others saw it store");
  }
  if (twin_.is_contested()) return;
  if (!context_.is_doubtful) return forget_starts();

  const std::vector<NodeId> voters = membership::voters(context_.view->topology());
  size_t heard = 0;
  bool may_hear_more = false;
  for (const NodeId voter : voters) {
    const bool is_heard = voter == context_.self || answers_.contains(voter);
    heard += is_heard;
    may_hear_more |= !is_heard && context_.may_live(voter);
  }
  if (heard < membership::majority_of(voters.size())) return;
  if (may_hear_more && context_.now.at - since_ < kPatience) return;
  set_doubtful(false);
  show();
  // From now on the marks of this start count.
  for (const auto& [member, answer] : answers_) ask(member);
}

void DiskDoubt::set_doubtful(bool is_doubtful) {
  if (context_.is_doubtful == is_doubtful) return;
  context_.is_doubtful = is_doubtful;
  changed_ = true;
  since_ = context_.now.at;
}

void DiskDoubt::forget_starts() {
  if (history_.starts_size() == 1) return;
  for (const pb::TopologyMember& member : context_.view->topology().body().members()) {
    const auto answer = answers_.find({member.id()});
    const bool knows_present =
        answer != answers_.end() && answer->second.seen.start == context_.disk_mark.start;
    if (member.id() != context_.self.value && !knows_present) return;
  }
  auto& starts = *history_.mutable_starts();
  starts.erase(starts.begin(), std::prev(starts.end()));
  store(kNote);
}

// ---- A loss

void DiskDoubt::on_damage(const std::string& words) {
  if (!context_.config.self_repair || !lost_.empty()) return;
  lose(words);
}

void DiskDoubt::lose(std::string words) {
  if (!context_.config.self_repair) {
    return context_.stop_damaged(words);
  }
  context_.env.log(LogLevel::kError, words);
  lost_ = std::move(words);
  since_ = context_.now.at;
  interval_ = kAskFirst;
  context_.deadlines.cancel(std::exchange(timer_, 0));
  ask();
}

void DiskDoubt::repair() {
  if (lost_.empty()) return;
  const auto answers = [this](NodeId member) {
    const auto answer = answers_.find(member);
    return answer != answers_.end() && context_.now.at - answer->second.at < kFresh;
  };
  // The others have to admit the empty daemon without this one's vote.
  const std::vector<NodeId> voters = membership::voters(context_.view->topology());
  const auto votes = static_cast<size_t>(std::ranges::count_if(voters, answers));
  if (votes < membership::majority_of(voters.size())) return;
  const auto can_give = [&](NodeId member) {
    return answers(member) && answers_.at(member).is_sound;
  };
  if (!has_spare_copies(*context_.view, context_.self, can_give)) return;
  // Nobody can take the place of one that leaves; the others have its data.
  const bool leaves = context_.named_in_topology(context_.self)->role() == pb::LEAVING;
  context_.gossip->leave(context_.now.at);
  context_.env.stop(leaves ? ExitCode::kRefused : ExitCode::kDataLost, lost_);
}

void DiskDoubt::show() {
  std::string words;
  if (!is_sound() && context_.now.at - since_ >= kAlarmAfter) {
    words = lost_.empty() ? "this daemon serves no reads or writes until a majority of the members "
                            "has confirmed that its disk has not gone back in time"
                          : lost_ +
                                "; it waits until enough other owners of its data can give it "
                                "a copy";
    if (context_.is_doubtful) words += ", or: torc accept-loss " + context_.config.name;
    if (context_.has_lost_writes) words += " (deleted keys can come back then)";
  }
  context_.restate(alarm_, std::move(words));
  if (has_its_data()) context_.restate(repairs_, {});
}

// ---- What others and operators ask

void DiskDoubt::note_mark(const pb::Envelope& message) {
  const DiskMark mark{message.disk_mark(), message.disk_start()};
  if (marks_.note({message.from()}, mark)) tell(message, message.disk_start(), true);
}

void DiskDoubt::on_question(const pb::Envelope& message) {
  const NodeId asker{message.from()};
  if (context_.named_in_topology(asker) == nullptr) return;
  const pb::DiskQuestion& question = message.disk_question();
  if (!question.is_doubtful()) {
    marks_.follow(asker, question.judged_start(), {message.disk_mark(), message.disk_start()});
  }
  // Nobody can accept that data cannot be read.
  if (question.is_doubtful()) {
    askers_[asker] = context_.now.at;
  } else {
    askers_.erase(asker);
  }
  tell(message, question.asker(), false);
}

void DiskDoubt::tell(const pb::Envelope& message, uint64_t asker, bool is_unasked) {
  const NodeId member{message.from()};
  const DiskMark seen = marks_.seen(member);
  const auto forgiven = forgiven_.find(member);
  pb::Envelope reply;
  pb::DiskAnswer& answer = *reply.mutable_disk_answer();
  answer.set_asker(asker);
  answer.set_seen(seen.stored);
  answer.set_start(seen.start);
  answer.set_is_sound(is_sound());
  answer.set_accepts_loss(forgiven != forgiven_.end() &&
                          context_.now.at - forgiven->second < kFresh);
  answer.set_is_unasked(is_unasked);
  context_.send(Address::from_bytes(message.sender()), Channel::kStream, reply);
}

void DiskDoubt::accept_loss(RequestId client, const std::string& name) {
  const pb::TopologyMember* const member = context_.view->topology().find(name);
  const NodeId id{member != nullptr ? member->id() : 0};
  const auto asked = askers_.find(id);
  const bool is_asker = asked != askers_.end() && context_.now.at - asked->second < kFresh;
  if (id == context_.self ? !context_.is_doubtful : !is_asker) {
    return context_.env.answer(
        client, ErrorReply{ErrorReply::kError, "the disk of '" + printable(name, 300) +
                                                   "' is not in doubt, as far as " +
                                                   context_.config.name + " knows"});
  }
  if (id == context_.self) {
    accept();
  } else {
    forgiven_[id] = context_.now.at;
  }
  context_.env.answer(client, TextReply{"{\"accepted\":true}"});
}

void DiskDoubt::accept() {
  if (!context_.is_doubtful) return;
  context_.alarm("an operator has accepted that this daemon lost data: " +
                 (lost_.empty() ? "nobody could confirm its disk" : lost_));
  lost_.clear();
  // As if the starts known so far had left all that others told. Not so for later starts: their
  // marks go on from this disk's, which may be far lower.
  const pb::DiskMark present = *history_.starts().rbegin();
  uint64_t held = std::max(present.mark(), history_.seen());
  std::set<uint32_t> starts;
  for (const pb::DiskMark& start : history_.starts()) starts.insert(start.start());
  for (const auto& [member, answer] : answers_) {
    held = std::max(held, answer.seen.stored);
    starts.insert(answer.seen.start);
  }
  starts.erase(present.start());
  history_.Clear();
  *history_.add_starts() = present;
  for (const uint32_t start : starts) {
    pb::DiskMark& given_up = *history_.add_given_up();
    given_up.set_start(start);
    given_up.set_mark(held);
  }
  context_.has_lost_writes = false;
  store(kNote);
  set_doubtful(false);
  show();
}

}  // namespace torc::node
