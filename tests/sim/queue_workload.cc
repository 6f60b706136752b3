#include "tests/sim/queue_workload.h"

#include <algorithm>
#include <array>
#include <ranges>
#include <utility>
#include <vector>

namespace torc::sim {
namespace {

constexpr std::array<const char*, 3> kQueues = {"queue:high", "queue:low", "queue:stream"};

// A daemon has stopped watching a key so long after its last waiter. It polls the key 850 ms after
// the next one has come, and no sooner: well after kIdleMax and kWokenMax together.
constexpr Duration kUnwatchedAfter = std::chrono::seconds(6);
constexpr Duration kIdleMax = std::chrono::milliseconds(100);
// From a push until each of kWorkersAtOnce workers has its job. Their daemons take turns, so a
// larger cluster is checked in groups.
constexpr size_t kWorkersAtOnce = 6;
constexpr Duration kWokenMax = std::chrono::milliseconds(400);
// What a lost wake-up may add (docs/QUEUES.md).
constexpr Duration kLostDelayMax = std::chrono::seconds(1);

bool is_stream_queue(const std::string& queue) {
  return queue == kQueues.back();
}

node::BlockingRequest pop_request(const Words& queues, int64_t timeout_ms) {
  Words words{"BLPOP"};
  words.insert(words.end(), queues.begin(), queues.end());
  words.emplace_back("0");
  if (is_stream_queue(queues.front()))
    words = {"XREADGROUP", "GROUP", "workers", "one", "COUNT", "1", "STREAMS", queues.front(), ">"};
  return blocking_request(words, queues, timeout_ms);
}

}  // namespace

void QueueWorkload::start() {
  if (workers_ > 0) produce();
  for (size_t worker = 0; worker < workers_; ++worker) work();
}

void QueueWorkload::later(void (QueueWorkload::*act)(), Duration pause_max) {
  cluster_.queue().after(random_.between(std::chrono::milliseconds(1), pause_max), [this, act] {
    if (!is_stopped_) (this->*act)();
  });
}

void QueueWorkload::produce() {
  push(random_.below(cluster_.size()), kQueues.at(random_.below(kQueues.size())),
       1 + random_.below(3));
  later(&QueueWorkload::produce, std::chrono::milliseconds(random_.coin() ? 20 : 1000));
}

void QueueWorkload::work() {
  const Words queues = random_.chance(250'000) ? Words{kQueues[0], kQueues[1]}
                                               : Words{kQueues.at(random_.below(kQueues.size()))};
  pop(random_.below(cluster_.size()), queues, random_.range(1, 2000));
}

void QueueWorkload::push(size_t i, const std::string& queue, size_t jobs) {
  Words names;
  std::vector<pb::Step> steps;
  if (is_stream_queue(queue))
    steps.push_back(call_step({"XGROUP", "CREATE", queue, "workers", "0", "MKSTREAM"}));
  for (size_t job = 0; job < jobs; ++job) {
    names.push_back("job" + std::to_string(++jobs_));
    steps.push_back(is_stream_queue(queue) ? call_step({"XADD", queue, "1-*", "job", names.back()})
                                           : call_step({"RPUSH", queue, names.back()}));
  }
  ++running_;
  cluster_.submit(i, request_on({queue}, steps), [this, names](const node::Reply* reply) {
    --running_;
    if (std::get_if<node::StepsReply>(reply) != nullptr)
      accepted_.insert(names.begin(), names.end());
  });
}

void QueueWorkload::pop(size_t i, const Words& queues, int64_t timeout_ms) {
  if (!cluster_.node(i).takes_commands())
    return later(&QueueWorkload::work, std::chrono::milliseconds(100));
  ++running_;
  cluster_.submit(
      i, pop_request(queues, timeout_ms),
      [this](const node::Reply* reply) {
        --running_;
        on_popped(reply);
        later(&QueueWorkload::work, std::chrono::milliseconds(50));
      },
      ++connections_);
  if (is_stopped_ || !random_.chance(200'000)) return;
  // As when its connection closes: a try that is under way is withdrawn.
  const node::UnblockRequest unblock{node::UnblockRequest::Verb::kTimeout, connections_};
  cluster_.queue().after(random_.between(Duration(0), std::chrono::milliseconds(20)),
                         [=, this] { cluster_.submit(i, unblock, [](const node::Reply*) {}); });
}

void QueueWorkload::on_popped(const node::Reply* reply) {
  const auto* const error = std::get_if<node::ErrorReply>(reply);
  if (reply == nullptr || (error != nullptr && error->code == node::ErrorReply::kTimeout))
    ++unknown_pops_;
  const auto* const done = std::get_if<node::StepsReply>(reply);
  if (done == nullptr || done->outcome.steps(0).error().starts_with("NOGROUP")) return;
  const Words words = words_in(done->outcome.steps(0).value());
  if (words.empty() || !words.back().starts_with("job"))
    return cluster_.verdict().fail(Outcome::kWrong, "a worker has got something that is no job");
  if (!taken_.insert(words.back()).second)
    cluster_.verdict().fail(Outcome::kWrong, words.back() + " was taken twice");
}

bool QueueWorkload::finish(Duration limit) {
  return cluster_.run_until([this] { return running_ == 0; }, limit);
}

void QueueWorkload::take_leftovers(size_t i, const std::string& queue) {
  for (size_t before = SIZE_MAX; std::exchange(before, taken_.size()) != taken_.size();) {
    pop(i, {queue}, 1);
    finish(2 * Cluster::kRequestTimeout);
  }
}

void QueueWorkload::check_wakeups(const std::vector<size_t>& members, const std::string& queue,
                                  Duration idle_max, Duration limit, std::string_view failure) {
  if (!cluster_.verdict().clean()) return;
  const size_t expected = taken_.size() + members.size();
  for (const size_t i : members) pop(i, {queue}, 120'000);
  cluster_.run_for(random_.between(Duration(0), idle_max));
  push(members.at(random_.below(members.size())), queue, members.size());
  if (!finish(limit) || taken_.size() != expected) {
    cluster_.verdict().fail(Outcome::kStuck,
                            "a worker sleeps beside a job in " + queue + std::string(failure));
  }
}

void QueueWorkload::check() {
  if (workers_ == 0 || !cluster_.verdict().clean()) return;
  std::vector<size_t> members;
  for (size_t i = 0; i < cluster_.size(); ++i) {
    if (!cluster_.is_gone(i)) members.push_back(i);
  }
  for (const char* const queue : kQueues) {
    const size_t i = members.at(random_.below(members.size()));
    push(i, queue, 1);  // a stream needs its group
    finish(2 * Cluster::kRequestTimeout);
    take_leftovers(i, queue);
  }

  // On slow links or disks the pops alone take longer than a poll.
  cluster_.network().config().latency_min = NetworkConfig().latency_min;
  cluster_.network().config().latency_max = NetworkConfig().latency_max;
  for (const size_t i : members) {
    cluster_.node(i).disk().config().sync_min = DiskConfig().sync_min;
    cluster_.node(i).disk().config().sync_max = DiskConfig().sync_max;
  }
  const auto groups = members | std::views::chunk(kWorkersAtOnce) |
                      std::ranges::to<std::vector<std::vector<size_t>>>();
  cluster_.run_for(kUnwatchedAfter);
  for (const std::vector<size_t>& group : groups) {
    for (const char* const queue : kQueues)
      check_wakeups(group, queue, kIdleMax, kWokenMax, ": no wake-up has come");
  }

  for (const size_t i : members) {
    cluster_.node(i).set_sieve(
        [](const pb::Envelope& message) { return message.has_publications(); });
  }
  for (const std::vector<size_t>& group : groups) {
    for (const char* const queue : kQueues) {
      check_wakeups(group, queue, 2 * kLostDelayMax, kWokenMax + kLostDelayMax,
                    ": no poll has come");
    }
  }
  for (const size_t i : members) cluster_.node(i).set_sieve({});

  const auto is_lost = [this](const std::string& job) { return !taken_.contains(job); };
  if (std::cmp_greater(std::ranges::count_if(accepted_, is_lost), unknown_pops_))
    cluster_.verdict().fail(Outcome::kWrong, "accepted jobs have vanished");
}

}  // namespace torc::sim
