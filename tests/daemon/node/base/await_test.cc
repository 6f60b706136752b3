#include "daemon/node/base/runtime/await.h"

#include <doctest/doctest.h>

#include <vector>

#include "tests/daemon/node/fake_env.h"

namespace torc::node::await_test {
namespace {

using std::chrono::seconds;

struct AwaitBench : Bench {
  Task<> note_after(Duration time, int number) {
    co_await wait_for(runtime, time);
    noted.push_back(number);
  }
  Task<> note_write(int number) {
    const storage::StorageResult result = co_await result_of(runtime, storage::WriteMeta{});
    noted.push_back(result.status.ok() ? number : -number);
  }
  Task<> note_reply() {
    const Reply reply =
        co_await reply_of(runtime, [this](InnerRequests::Then then) { answer = std::move(then); });
    noted.push_back(static_cast<int>(std::get<IntegerReply>(reply).value));
  }
  Task<> note_wakes() {
    for (int wakes = 1;; ++wakes) {
      co_await timer.wait(runtime.now.at + seconds(10));
      noted.push_back(wakes);
    }
  }
  Task<> two_at_once(std::vector<Duration> times) {
    TaskGroup running(runtime);
    for (int number = 1; const Duration time : times) {
      co_await running.fewer_than(2);
      running.start(note_after(time, number++));
    }
    co_await running.join();
    noted.push_back(0);
  }

  Runtime& runtime = context.runtime;
  std::vector<int> noted;
  InnerRequests::Then answer;
  Timer timer{runtime};
  TaskGroup tasks{runtime};
};

TEST_CASE("await: each task gets its own answer, when the scheduler runs") {
  AwaitBench bench;
  bench.tasks.start(bench.note_write(1));
  bench.tasks.start(bench.note_write(2));
  bench.tasks.start(bench.note_reply());
  Reply reply = IntegerReply{3};
  bench.answer(reply);
  CHECK(bench.noted.empty());
  std::swap(bench.env.submitted.at(0), bench.env.submitted.at(1));
  bench.refuse();
  bench.write();
  CHECK(bench.noted == std::vector{3, -2, 1});
  CHECK(bench.tasks.empty());
}

TEST_CASE("await: a cancelled task leaves no timer, and its answers are dropped") {
  AwaitBench bench;
  bench.tasks.start(bench.note_after(seconds(1), 1));
  bench.tasks.start(bench.note_write(2));
  bench.tasks.start(bench.note_reply());
  bench.tasks.start(bench.two_at_once({seconds(1), seconds(1), seconds(1)}));
  Reply reply = IntegerReply{3};
  SUBCASE("that come later") {
    bench.tasks.cancel();
    bench.answer(reply);
  }
  SUBCASE("or have just come") {
    bench.answer(reply);
    bench.tasks.cancel();
  }
  CHECK(bench.runtime.deadlines.size() == 0);
  bench.write();
  CHECK(bench.noted.empty());
}

TEST_CASE("await: a timer can be brought forward, and not put off") {
  AwaitBench bench;
  bench.tasks.start(bench.note_wakes());
  bench.timer.wake_at(bench.runtime.now.at + seconds(2));
  bench.timer.wake_at(bench.runtime.now.at + seconds(5));
  bench.advance(seconds(2));
  CHECK(bench.noted == std::vector{1});
  bench.advance(seconds(9));
  CHECK(bench.noted == std::vector{1});
  bench.timer.wake();
  bench.runtime.scheduler.run();
  bench.advance(seconds(9));
  CHECK(bench.noted == std::vector{1, 2});
}

TEST_CASE("await: the end of any task of a group makes room for the next") {
  AwaitBench bench;
  bench.tasks.start(bench.two_at_once({seconds(9), seconds(2), seconds(1), seconds(1)}));
  bench.advance(seconds(8));
  CHECK(bench.noted == std::vector{2, 3, 4});
  bench.advance(seconds(1));
  CHECK(bench.noted == std::vector{2, 3, 4, 1, 0});
}

}  // namespace
}  // namespace torc::node::await_test
