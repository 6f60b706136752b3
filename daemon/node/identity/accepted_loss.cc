// What DiskDoubt does when an operator accepts a loss.
#include <algorithm>

#include "daemon/node/base/text.h"
#include "daemon/node/identity/disk_doubt.h"
#include "daemon/node/identity/doubles.h"

namespace torc::node {
namespace {

// For a name of which no loss is known.
std::string why_not(const NodeContext& context, const std::string& name) {
  const std::string called = "'" + printable(name, 300) + "'";
  const pb::TopologyMember* const member = context.view->topology().find(name);
  if (member == nullptr) return "no member is called " + called;
  if (!context.is_live({member->id()})) {
    return called +
           " is down, or has set its store aside: only a daemon that runs on its store can accept "
           "a loss";
  }
  if (is_heir(context.view->topology().body(), *member))
    return called +
           " has a new store, and gets a copy: the loss of its former one cannot be accepted";
  return "the disk of " + called + " has no loss to accept, as far as " + context.config.name +
         " knows; after new damage, wait until torc status offers it";
}

}  // namespace

void DiskDoubt::accept_loss(RequestId client, const std::string& name) {
  // While one member takes the place of another, both have the name.
  NodeId id;
  for (const auto& [member, asker] : askers_) {
    if (context_.name_of(member) == name && context_.now.at - asker.at < kFresh) id = member;
  }
  if (context_.name_of(context_.self) == name && (context_.is_doubtful || is_damaged()))
    id = context_.self;
  if (!id)
    return context_.env.answer(client, ErrorReply{ErrorReply::kError, why_not(context_, name)});
  if (acceptances_.size() == kAcceptancesMax) {
    return context_.env.answer(
        client, ErrorReply{ErrorReply::kUnavailable, "too many such commands are waiting"});
  }
  const Instant until = context_.now.at + kAcceptTimeout;
  const uint64_t start = id == context_.self ? context_.disk_mark.start : askers_.at(id).start;
  acceptances_.push_back({client, id, start, until});
  context_.deadlines.set(until, *this, kAcceptTimer);
  if (id == context_.self) {
    accept();
    if (!is_storing_acceptance_) confirm_acceptances(id, start);
  } else {
    askers_.at(id).forgiven_until = context_.now.at + kFresh;
  }
}

void DiskDoubt::on_acceptance_stored(const Status& status) {
  if (!status.ok()) {
    context_.deadlines.set(context_.now.at + kAskLast, *this, kStoreTimer);
    return;
  }
  is_storing_acceptance_ = false;
  confirm_acceptances(context_.self, context_.disk_mark.start);
  for (const auto& [member, answer] : answers_) ask(member);
}

void DiskDoubt::confirm_acceptances(NodeId member, uint64_t start) {
  std::erase_if(acceptances_, [&](const Acceptance& one) {
    if (one.member != member || one.start != start) return false;
    context_.env.answer(one.client, TextReply{"{\"accepted\":true}"});
    return true;
  });
}

void DiskDoubt::expire_acceptances() {
  while (!acceptances_.empty() && acceptances_.front().until <= context_.now.at) {
    const Acceptance& late = acceptances_.front();
    const pb::RemovedMember* const removed = context_.view->topology().find_removed(late.member);
    const std::string words =
        (removed != nullptr ? removed->name() : context_.name_of(late.member)) +
        " has not confirmed it; try again if `torc status` still offers it";
    context_.env.answer(late.client, ErrorReply{ErrorReply::kTimeout, words});
    acceptances_.pop_front();
  }
}

void DiskDoubt::accept() {
  if (!has_loss_to_accept()) return;
  context_.alarm("an operator has accepted that this daemon lost data: " +
                 (lost_.empty() ? "nobody could confirm its disk" : lost_));
  if (is_damaged()) {
    context_.skips_damage = true;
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
  if (std::exchange(context_.has_lost_writes, false)) {
    // As if the starts known so far had left all that others told.
    // Unless the memory went back with the disk, the present start has lost nothing.
    const bool has_gone_back = std::ranges::any_of(answers_, [&](const auto& answer) {
      const DiskMark& seen = answer.second.seen;
      return seen.start == present.start() && seen.stored > context_.disk_mark.stored;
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
    for (const pb::TopologyMember& member : context_.view->topology().body().members()) {
      if (member.id() != context_.self.value) history_.add_to_catch_up(member.id());
    }
    *history_.mutable_spared() = history_.to_catch_up();
  }
  is_storing_acceptance_ = true;
  disk_mark_min_ = held + kMarkLeap;
  store(kAcceptance);
  for (const auto& [member, answer] : answers_) {
    if (context_.now.at - answer.at < kFresh) catch_up_with(member);
  }
  since_ = context_.now.at;
  set_confirmed(true);
}

void DiskDoubt::end_sparing(NodeId member) {
  auto& members = *history_.mutable_spared();
  const auto found = std::ranges::find(members, member.value);
  if (found == members.end()) return;
  members.erase(found);
  store(kNote);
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
  if (!sources_.empty() || !wants_all() || context_.is_forked) return catches_up_with();
  for (const uint64_t id : history_.to_catch_up()) {
    const auto answer = answers_.find({id});
    const bool is_older = answer != answers_.end() && !answer->second.serves_catch_up;
    if (!is_older && context_.named_in_topology({id}) != nullptr && context_.reaches({id}))
      return {id};
  }
  return {};
}

void DiskDoubt::on_caught_up(NodeId source, bool is_whole) {
  auto& members = *history_.mutable_to_catch_up();
  if (is_whole) {
    members.erase(std::remove(members.begin(), members.end(), source.value), members.end());
    store(kNote);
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

void DiskDoubt::show_catch_up() {
  std::vector<std::string> names;
  for (const uint64_t id : history_.to_catch_up()) {
    if (context_.named_in_topology({id}) == nullptr || sources_.contains({id})) continue;
    names.push_back(context_.view->distinct_name({id}));
  }
  std::string words;
  if (!names.empty()) {
    words = "deleted keys can come back if only these members know of it: " + list_of(names);
  }
  context_.restate(behind_, std::move(words));
}

}  // namespace torc::node
