#include "daemon/node/identity/disk_marks.h"

#include <algorithm>
#include <utility>

#include "daemon/node/identity/identity.pb.h"

namespace torc::node {
namespace {

bool is_unknown(DiskMark mark) {
  return mark.start == 0 && mark.stored == 0;
}

void fill_mark(pb::DiskMark& entry, NodeId member, DiskMark mark) {
  entry.set_member(member.value);
  entry.set_mark(mark.stored);
  entry.set_start(mark.start);
}

}  // namespace

DiskMark DiskMarks::Seen::to_judge(uint32_t start) const {
  if (mark.start != start && !is_unknown(mark)) return mark;
  for (const DiskMark& other : reported) {
    if (other.start != start) return other;
  }
  return mark;
}

bool DiskMarks::Seen::report(DiskMark other) {
  if (other.start == judged) return false;
  const auto known = std::ranges::find(reported, other.start, &DiskMark::start);
  if (known != reported.end()) {
    known->stored = std::max(known->stored, other.stored);
    return false;
  }
  if (reported.size() == kReportedMax) reported.erase(reported.begin());
  reported.push_back(other);
  tell_at = {};
  return true;
}

void DiskMarks::start(const std::string& stored) {
  pb::DiskMarks parsed;
  if (!parsed.ParseFromString(stored)) return;
  for (const pb::DiskMark& mark : parsed.marks()) {
    marks_[{mark.member()}].mark = {mark.mark(), mark.start()};
  }
  for (const pb::DiskMark& mark : parsed.reported()) {
    marks_[{mark.member()}].report({mark.mark(), mark.start()});
  }
}

bool DiskMarks::note(NodeId sender, DiskMark mark) {
  auto at = marks_.find(sender);
  if (at == marks_.end()) {
    if (cluster_.named_in_topology(sender) == nullptr) return false;
    at = marks_.emplace(sender, Seen{}).first;
  }
  Seen& seen = at->second;
  const auto is_due = [this](Instant& due_at) {
    if (runtime_.now.at < due_at) return false;
    due_at = runtime_.now.at + kTellInterval;
    return true;
  };
  if (mark.start != seen.to_judge(mark.start).start) return is_due(seen.tell_at);
  // Mostly this is a message that was overtaken; its sender can tell.
  if (mark.stored != 0 && mark.stored < seen.mark.stored) return is_due(seen.tell_lower_at);
  if (mark.stored > seen.mark.stored) {
    seen.mark = mark;
    store_later();
  }
  return false;
}

void DiskMarks::follow(NodeId member, uint32_t judged, DiskMark present) {
  Seen& known = marks_[member];
  DiskMark& seen = known.mark;
  // What was seen in the last second before a restart is not stored, and may have been all.
  if (judged != seen.start && present.start != seen.start && !is_unknown(seen)) return;
  if (judged != 0 && judged != present.start && std::exchange(known.judged, judged) != judged) {
    known.tell_at = {};  // the next one, if any
  }
  std::erase_if(known.reported, [&](const DiskMark& other) {
    return other.start == judged || other.start == present.start;
  });
  if (present.start == seen.start) return;
  if (is_unknown(std::exchange(seen, present))) return store_later();
  // At once: the former start may only be frozen, and would count again after a restart here.
  store_now();
}

std::string DiskMarks::of_others() const {
  pb::DiskMarks marks;
  const auto add_all = [&](bool are_alive) {
    for (const auto& [member, seen] : marks_) {
      const bool is_alive = cluster_.liveness_of(member) == membership::Liveness::kAlive;
      if (is_alive == are_alive && seen.mark.start != 0 && marks.marks_size() < kOthersMax)
        fill_mark(*marks.add_marks(), member, seen.mark);
    }
  };
  add_all(false);
  if (std::ranges::count(membership::voters(cluster_.view->topology()), cluster_.self) > 0)
    add_all(true);
  return marks.SerializeAsString();
}

void DiskMarks::learn(const std::string& others) {
  pb::DiskMarks marks;
  if (others.empty() || !marks.ParseFromString(others)) return;
  for (const pb::DiskMark& entry : marks.marks()) {
    const NodeId member{entry.member()};
    if (member == cluster_.self || cluster_.named_in_topology(member) == nullptr) continue;
    const DiskMark mark{entry.mark(), entry.start()};
    Seen& known = marks_[member];
    // One that is alive tells of itself, and would have to be asked a second time.
    const bool is_new =
        is_unknown(known.mark) && cluster_.liveness_of(member) != membership::Liveness::kAlive;
    if (!is_new && mark.start != known.mark.start) {
      if (known.report(mark)) is_unknown(known.mark) ? store_later() : store_now();
    } else if (is_new || mark.stored > known.mark.stored) {
      known.mark = mark;
      store_later();
    }
  }
}

DiskMark DiskMarks::to_judge(NodeId member, uint32_t start) const {
  const auto at = marks_.find(member);
  return at != marks_.end() ? at->second.to_judge(start) : DiskMark{};
}

DiskMark DiskMarks::seen(NodeId member) const {
  const auto at = marks_.find(member);
  return at != marks_.end() ? at->second.mark : DiskMark{};
}

void DiskMarks::store_later() {
  if (timer_ == 0) timer_ = runtime_.deadlines.set(runtime_.now.at + kStoreDelay, *this, 0);
}

void DiskMarks::store_now() {
  runtime_.deadlines.cancel(timer_);
  timer_ = runtime_.deadlines.set(runtime_.now.at, *this, 0);
}

void DiskMarks::on_deadline(uint64_t /*cookie*/) {
  timer_ = 0;
  std::erase_if(marks_, [this](const auto& entry) {
    return cluster_.named_in_topology(entry.first) == nullptr;
  });
  pb::DiskMarks marks;
  for (const auto& [member, seen] : marks_) {
    fill_mark(*marks.add_marks(), member, seen.mark);
    for (const DiskMark& other : seen.reported) fill_mark(*marks.add_reported(), member, other);
  }
  // A WriteMeta would be synced, raise this daemon's own mark, and so make the others write.
  runtime_.submit(*this, 0,
                  storage::StoreBlock{.values = {{std::string(kName), marks.SerializeAsString()}}});
}

}  // namespace torc::node
