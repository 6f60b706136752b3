// What a DiskDoubt tells other members about their disks.
#include <algorithm>

#include "daemon/node/base/frame.h"
#include "daemon/node/identity/disk_doubt.h"

namespace torc::node {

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
  if (context_.named_in_topology(asker) == nullptr) return;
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
    known = {question.asker(), question.is_doubtful(), context_.now.at,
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
  const bool has_met_damage = !context_.unreadable.empty() && context_.config.self_repair;
  answer.set_is_sound(is_sound() && !has_met_damage && !context_.awaits_damage_report &&
                      std::ranges::count(history_.spared(), member.value) == 0);
  answer.set_skips_damage(context_.skips_damage && !context_.is_doubtful);
  answer.set_serves_catch_up(true);
  answer.set_epoch(context_.view->epoch());
  answer.set_accepts_loss(!is_unasked && known != askers_.end() &&
                          context_.now.at < known->second.forgiven_until);
  for (const NodeId other : context_.without_streams) answer.add_unreached(other.value);
  for (const NodeId other : context_.with_bad_links) answer.add_unreached(other.value);
  answer.set_is_unasked(is_unasked);
  if (!is_unasked) answer.set_others(marks_.of_others());
  context_.send(Address::from_bytes(message.sender()), Channel::kStream, reply);
}

}  // namespace torc::node
