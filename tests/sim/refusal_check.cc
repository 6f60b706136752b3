#include "tests/sim/refusal_check.h"

#include <format>
#include <string>
#include <vector>

#include "tests/sim/calls.h"

namespace torc::sim {
namespace {

constexpr size_t kTurnsOfWorkers = 6;

class RefusalCheck {
 public:
  RefusalCheck(Cluster& cluster, DiskTrouble trouble, Random random)
      : cluster_(cluster), trouble_(trouble), random_(random) {
    for (size_t i = 0; i < cluster.size(); ++i) {
      if (!cluster.is_gone(i) && cluster.node(i).running()) members_.push_back(i);
    }
  }

  void run() {
    Words push{"RPUSH", queue_};
    const size_t jobs = kTurnsOfWorkers * members_.size() + 1;
    push.resize(push.size() + jobs, "job");
    if (count(push) != jobs) return fail("a healthy cluster does not take the jobs");
    cluster_.run_for(std::chrono::seconds(1));

    const std::vector<size_t> troubled = majority_of_owners();
    for (const size_t i : troubled) set_trouble(i, true);
    for (size_t turn = 0; turn < kTurnsOfWorkers; ++turn) work();
    for (const size_t i : troubled) set_trouble(i, false);
    judge(jobs, count({"LLEN", queue_}));
  }

 private:
  size_t count(const Words& words) {
    node::StepsRequest request = call_request(words);
    request.level = {node::Level::kAll};  // so that it meets a write which only one owner has
    const auto reply = cluster_.call(members_.front(), std::move(request));
    const auto* const done = reply ? std::get_if<node::StepsReply>(&*reply) : nullptr;
    return done != nullptr ? std::stoul(words_in(done->outcome.steps(0).value()).at(0)) : SIZE_MAX;
  }

  std::vector<size_t> majority_of_owners() {
    const auto reply = cluster_.call(members_.front(), node::OwnersRequest{queue_});
    std::vector<size_t> owners;
    for (const auto& owner : std::get<node::OwnersReply>(*reply).owners)
      owners.push_back(std::stoul(owner.name.substr(1)) - 1);
    const size_t majority = owners.size() / 2 + 1;
    while (owners.size() > majority)
      owners.erase(owners.begin() + static_cast<std::ptrdiff_t>(random_.below(owners.size())));
    return owners;
  }

  void set_trouble(size_t i, bool has_trouble) {
    if (trouble_ == DiskTrouble::kErrors) {
      cluster_.node(i).disk().config().fails_records = has_trouble;
      return;
    }
    node::DiskSpace space{.free = uint64_t{1} << 40, .total = uint64_t{1} << 40};
    if (has_trouble) space.free = trouble_ == DiskTrouble::kFull ? space.reserve() / 10 * 9 : 0;
    cluster_.node(i).tell_disk_space(space);
  }

  // Each daemon gets one command, and all of them run at the same time.
  void work() {
    size_t running = members_.size();
    for (const size_t i : members_) {
      const bool pushes = trouble_ != DiskTrouble::kErrors && random_.chance(300'000);
      const Words words = pushes ? Words{"RPUSH", queue_, "job"} : Words{"LPOP", queue_};
      const Words keys = random_.chance(300'000) ? Words{queue_, "worker"} : Words{queue_};
      cluster_.submit(i, request_on(keys, {call_step(words)}),
                      [&, pushes](const node::Reply* reply) {
                        --running;
                        note(pushes, reply);
                      });
    }
    // The cluster's verdict is "stuck" well before that, if one of them gets no answer.
    cluster_.run_until([&] { return running == 0; }, 4 * Cluster::kRequestTimeout);
  }

  void note(bool pushes, const node::Reply* reply) {
    const auto* const error = std::get_if<node::ErrorReply>(reply);
    if (error == nullptr) {
      ++(pushes ? pushed_ : popped_);
    } else if (error->code == node::ErrorReply::kTimeout) {
      ++unknown_;
    } else if (!pushes) {
      ++refused_pops_;
    }
  }

  void judge(size_t jobs, size_t left) {
    if (left == SIZE_MAX) return fail("the queue cannot be read after its disks have recovered");
    const size_t expected = jobs + pushed_ - popped_;
    const size_t in_doubt = trouble_ == DiskTrouble::kErrors ? std::min<size_t>(unknown_, 1) : 0;
    if (left > expected || left + in_doubt < expected)
      return fail(std::format("{} jobs should be left, and {} are", expected, left));
    if (pushed_ != 0) return fail("full disks have taken new jobs");
    if (trouble_ == DiskTrouble::kFull && refused_pops_ + unknown_ != 0)
      return fail("full disks have not let workers take their jobs");
  }

  void fail(const std::string& words) {
    cluster_.verdict().fail(Outcome::kWrong, "with failing or full disks: " + words);
  }

  Cluster& cluster_;
  const DiskTrouble trouble_;
  Random random_;
  const std::string queue_ = "queue:troubled";
  std::vector<size_t> members_;
  size_t pushed_ = 0;
  size_t popped_ = 0;
  size_t refused_pops_ = 0;
  size_t unknown_ = 0;
};

}  // namespace

void check_refusals(Cluster& cluster, DiskTrouble trouble, Random random) {
  if (cluster.verdict().clean()) RefusalCheck(cluster, trouble, random).run();
}

}  // namespace torc::sim
