// ReportQueue: requests whose answers take long to compute wait here, so that a flood of them
// leaves the loop time for everything else. A plain value of the EventLoop.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>

#include "daemon/node/base/request.h"
#include "membership/instant.h"

namespace torc::shell {

class ReportQueue {
 public:
  static constexpr size_t kWaitingMax = 16'384;  // those of clients that have gone wait, too
  static constexpr Duration kWaitMax = std::chrono::seconds(4);
  // A plan can take a tenth of a second at a stretch. So plans have a line of their own, one runs
  // at a time, and a pause follows it that is as long, up to kRestMax.
  static constexpr Duration kPlanWaitMax = std::chrono::seconds(2);
  static constexpr Duration kRestMax = std::chrono::milliseconds(200);

  struct Report {
    node::RequestId id;
    node::Request request;
    Instant late_at;  // from then on it is to be refused
  };

  static bool is_report(const node::Request& request) {
    if (const auto* migration = std::get_if<node::MigrationRequest>(&request))
      return migration->is_question();
    if (const auto* autopilot = std::get_if<node::AutopilotRequest>(&request))
      return autopilot->is_question();
    return std::holds_alternative<node::InfoRequest>(request) ||
           std::holds_alternative<node::RingRequest>(request) ||
           std::holds_alternative<node::StatusRequest>(request) ||
           std::holds_alternative<node::SizeRequest>(request) ||
           std::holds_alternative<node::PlanRequest>(request) ||
           std::holds_alternative<node::CommitRequest>(request);
  }

  // False: its line is full.
  bool add(node::RequestId id, node::Request request, Instant now);
  // A status that goes before all others.
  void add_urgent(node::RequestId id) { others_.push_front({id, node::StatusRequest{}, kNever}); }
  // The next one that may begin, or is late. While the Node has no room for reports, all but plans
  // wait.
  std::optional<Report> take(Instant now, bool has_room);
  // The plan that runs; its answer is to be told by end_plan().
  bool is_planning(node::RequestId id) const { return planning_ == id; }
  void end_plan(Instant now);
  // From when take() has something.
  Instant next_at(bool has_room) const;

 private:
  Instant next_plan_at() const;
  Instant next_other_at(bool has_room) const;

  std::deque<Report> plans_;
  std::deque<Report> others_;
  std::optional<node::RequestId> planning_;
  Instant began_at_;     // that plan
  Instant rests_until_;  // after the last one
};

}  // namespace torc::shell
