#include "daemon/shell/report_queue.h"

#include <algorithm>
#include <utility>

namespace torc::shell {

bool ReportQueue::add(node::RequestId id, node::Request request, Instant now) {
  const bool is_plan = std::holds_alternative<node::PlanRequest>(request);
  std::deque<Report>& line = is_plan ? plans_ : others_;
  if (line.size() >= kWaitingMax) return false;
  line.push_back({id, std::move(request), now + (is_plan ? kPlanWaitMax : kWaitMax)});
  return true;
}

std::optional<ReportQueue::Report> ReportQueue::take(Instant now, bool has_room) {
  const bool is_plan = next_plan_at() <= now;
  if (!is_plan && next_other_at(has_room) > now) return std::nullopt;
  std::deque<Report>& line = is_plan ? plans_ : others_;
  Report report = std::move(line.front());
  line.pop_front();
  if (is_plan && now < report.late_at) {
    planning_ = report.id;
    began_at_ = now;
  }
  return report;
}

void ReportQueue::end_plan(Instant now) {
  planning_.reset();
  rests_until_ = now + std::min<Duration>(now - began_at_, kRestMax);
}

Instant ReportQueue::next_plan_at() const {
  if (plans_.empty()) return kNever;
  return std::min(plans_.front().late_at, planning_ ? kNever : rests_until_);
}

Instant ReportQueue::next_other_at(bool has_room) const {
  if (others_.empty()) return kNever;
  return has_room ? Instant{} : others_.front().late_at;
}

Instant ReportQueue::next_at(bool has_room) const {
  return std::min(next_plan_at(), next_other_at(has_room));
}

}  // namespace torc::shell
