#include "tests/sim/rolling_upgrade.h"

#include <string>
#include <variant>

namespace torc::sim {

RollingUpgrade::RollingUpgrade(Cluster& cluster, bool restarts, Random random)
    : cluster_(cluster), restarts_(restarts), random_(random) {
  for (size_t i = 0; i < cluster.size(); ++i)
    cluster.node(i).install_previous_release(i == 0 || random_.coin());
}

void RollingUpgrade::start() {
  cluster_.queue().after(random_.between(Duration(0), std::chrono::seconds(2)), [this] {
    if (is_stopped_) return;
    check_marks();
    act();
    start();
  });
}

void RollingUpgrade::act() {
  const size_t i = random_.below(cluster_.size());
  SimNode& node = cluster_.node(i);
  // The previous release does not know the command.
  if (node.takes_commands() && !node.runs_previous_release() && random_.chance(300'000)) {
    cluster_.note(i, "is told to finalize the upgrade");
    may_be_marked_ = true;
    cluster_.submit(i, node::FinalizeRequest{}, [](const node::Reply*) {});
    // A daemon goes back just when it is being asked, or is told to mark its store.
    if (!random_.coin()) return;
    const size_t other = random_.below(cluster_.size());
    cluster_.queue().after(random_.between(Duration(0), std::chrono::milliseconds(20)), [=, this] {
      if (is_stopped_) return;
      cluster_.node(other).install_previous_release(true);
      restart(other);
    });
    return;
  }
  const bool goes_back = random_.chance(200'000);
  node.install_previous_release(goes_back);
  if (goes_back != node.runs_previous_release()) restart(i);
}

void RollingUpgrade::restart(size_t i) {
  SimNode& node = cluster_.node(i);
  if (!restarts_ || !node.takes_commands() || node.paused()) return;
  cluster_.note(i, "is killed, to change its release");
  node.crash();
  cluster_.start(i);
}

void RollingUpgrade::check_marks() {
  const auto view = cluster_.newest_view();
  const bool is_finalized = view != nullptr && view->version() == node::kNewestVersion;
  for (size_t i = 0; i < cluster_.size(); ++i) {
    const std::string name = "n" + std::to_string(i + 1);
    const bool is_marked = cluster_.node(i).disk().format() == storage::kFormat;
    if (is_marked && !may_be_marked_)
      cluster_.verdict().fail(Outcome::kWrong, name + " cannot go back, though nobody finalized");
    if (!is_marked && is_finalized && view->topology().find(name) != nullptr)
      cluster_.verdict().fail(Outcome::kWrong, name + " can go back in a finalized cluster");
  }
}

void RollingUpgrade::stop() {
  is_stopped_ = true;
  check_marks();
  for (size_t i = 0; i < cluster_.size(); ++i) {
    cluster_.node(i).install_previous_release(false);
    if (!cluster_.node(i).runs_previous_release()) continue;
    cluster_.node(i).stop();
    cluster_.start(i);
  }
}

void RollingUpgrade::finish() {
  if (!cluster_.verdict().clean()) return;
  may_be_marked_ = true;
  const auto reply = cluster_.call(0, node::FinalizeRequest{});
  if (const auto* const error = reply ? std::get_if<node::ErrorReply>(&*reply) : nullptr)
    cluster_.verdict().fail(Outcome::kWrong,
                            "a healed cluster is not finalized: " + error->message);
  check_marks();
}

}  // namespace torc::sim
