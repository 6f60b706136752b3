#include "daemon/node/epochs/disk_marks.h"

#include "daemon/node/epochs/identity.pb.h"

namespace torc::node {

void DiskMarks::start(const std::string& stored) {
  pb::DiskMarks parsed;
  if (!parsed.ParseFromString(stored)) return;
  for (const pb::DiskMark& mark : parsed.marks()) {
    marks_[{mark.member()}].mark = {mark.mark(), mark.start()};
  }
}

bool DiskMarks::note(NodeId sender, DiskMark mark) {
  auto at = marks_.find(sender);
  if (at == marks_.end()) {
    if (context_.named_in_topology(sender) == nullptr) return false;
    at = marks_.emplace(sender, Seen{}).first;
  }
  Seen& seen = at->second;
  const auto is_due = [this](Instant& due_at) {
    if (context_.now.at < due_at) return false;
    due_at = context_.now.at + kTellInterval;
    return true;
  };
  if (mark.start != seen.mark.start) return is_due(seen.tell_at);
  // Mostly this is a message that was overtaken; its sender can tell.
  if (mark.stored != 0 && mark.stored < seen.mark.stored) return is_due(seen.tell_lower_at);
  if (mark.stored > seen.mark.stored) {
    seen.mark = mark;
    store_later();
  }
  return false;
}

void DiskMarks::follow(NodeId member, uint32_t judged, DiskMark present) {
  DiskMark& seen = marks_[member].mark;
  // What was seen in the last second before a restart is not stored, and may have been all.
  const bool knows_nothing = seen.start == 0 && seen.stored == 0;
  if ((judged != seen.start && !knows_nothing) || present.start == seen.start) return;
  seen = present;
  store_later();
}

DiskMark DiskMarks::seen(NodeId member) const {
  const auto at = marks_.find(member);
  return at != marks_.end() ? at->second.mark : DiskMark{};
}

void DiskMarks::store_later() {
  if (timer_ == 0) timer_ = context_.deadlines.set(context_.now.at + kStoreDelay, *this, 0);
}

void DiskMarks::on_deadline(uint64_t /*cookie*/) {
  timer_ = 0;
  std::erase_if(marks_, [this](const auto& entry) {
    return context_.named_in_topology(entry.first) == nullptr;
  });
  pb::DiskMarks marks;
  for (const auto& [member, seen] : marks_) {
    pb::DiskMark& added = *marks.add_marks();
    added.set_member(member.value);
    added.set_mark(seen.mark.stored);
    added.set_start(seen.mark.start);
  }
  // A WriteMeta would be synced, raise this daemon's own mark, and so make the others write.
  context_.submit(*this, 0,
                  storage::StoreBlock{.values = {{std::string(kName), marks.SerializeAsString()}}});
}

}  // namespace torc::node
