#include "daemon/shell/report_queue.h"

#include <doctest/doctest.h>

namespace torc::shell::report_queue_test {
namespace {

using std::chrono::milliseconds;

constexpr Instant kStart = Instant{} + std::chrono::hours(1);
constexpr bool kRoom = true;
constexpr bool kNoRoom = false;

TEST_CASE("reports: plans run one at a time, with pauses, and hold up no other report") {
  ReportQueue queue;
  for (const node::RequestId id : {1, 2, 3}) queue.add(id, node::PlanRequest{}, kStart);
  queue.add(4, node::InfoRequest{}, kStart);
  queue.add_urgent(5);
  for (const node::RequestId id : {1, 5, 4}) CHECK(queue.take(kStart, kRoom).value().id == id);
  CHECK(queue.is_planning(1));
  CHECK_FALSE(queue.take(kStart, kRoom));

  queue.end_plan(kStart + milliseconds(100));
  CHECK(queue.next_at(kRoom) == kStart + milliseconds(200));
  CHECK_FALSE(queue.take(kStart + milliseconds(199), kRoom));
  CHECK(queue.take(kStart + milliseconds(200), kRoom).value().id == 2);

  const Instant late = kStart + ReportQueue::kPlanWaitMax;
  CHECK(queue.next_at(kRoom) == late);
  CHECK(queue.take(late, kRoom).value().late_at == late);
  CHECK(queue.next_at(kRoom) == kNever);

  queue.end_plan(late);
  queue.add(6, node::PlanRequest{}, late);
  CHECK(queue.next_at(kRoom) == late + ReportQueue::kRestMax);
}

TEST_CASE("reports: while they are held only plans begin, and those that are late are refused") {
  ReportQueue queue;
  queue.add(1, node::SizeRequest{}, kStart);
  queue.add(2, node::StatusRequest{}, kStart + milliseconds(1));
  queue.add(3, node::PlanRequest{}, kStart);
  CHECK(queue.take(kStart, kNoRoom).value().id == 3);
  CHECK_FALSE(queue.take(kStart, kNoRoom));

  const Instant late = kStart + ReportQueue::kWaitMax;
  CHECK(queue.next_at(kNoRoom) == late);
  CHECK(queue.take(late, kNoRoom).value().id == 1);
  CHECK_FALSE(queue.take(late, kNoRoom));
  CHECK(queue.take(late, kRoom).value().id == 2);
}

TEST_CASE("reports: each line has a limit") {
  ReportQueue queue;
  size_t added = 0;
  while (added <= ReportQueue::kWaitingMax && queue.add(added, node::PlanRequest{}, kStart))
    ++added;
  CHECK(added == ReportQueue::kWaitingMax);
  CHECK(queue.add(added, node::StatusRequest{}, kStart));
}

}  // namespace
}  // namespace torc::shell::report_queue_test
