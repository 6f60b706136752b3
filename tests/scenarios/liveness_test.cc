// Every experiment at a size of a second or so. The figures for people come from torc_gossip_sim.
#include <doctest/doctest.h>

#include "tests/gossip_sim/experiment.h"

namespace torc::sim::liveness_test {
namespace {

void run_quickly(const char* name) {
  const Experiment* experiment = find_experiment(name);
  REQUIRE(experiment != nullptr);
  const Figures figures = experiment->run({.seed = 1, .quick = true});
  CHECK(!figures.empty());
  for (const Figure& figure : figures) {
    CAPTURE(figure.what);
    CAPTURE(figure.asked);
    CAPTURE(figure.measured);
    CHECK(figure.holds);
  }
}

}  // namespace

TEST_CASE("liveness: a killed process is known to all within a second") {
  run_quickly("kill");
}
TEST_CASE("liveness: a silent machine is known to all no later than by serf") {
  run_quickly("silence");
}
TEST_CASE("liveness: a firewall that rejects connections kills nobody") {
  run_quickly("firewall");
}
TEST_CASE("liveness: an update reaches everybody within a second or so") {
  run_quickly("spread");
}
TEST_CASE("liveness: an update reaches everybody though a quarter of all packets is lost") {
  run_quickly("spread-loss");
}
TEST_CASE("liveness: gossip costs a member about a kilobyte a second") {
  run_quickly("bytes");
}
TEST_CASE("liveness: slow and paused members seldom get healthy ones called dead") {
  run_quickly("false-positives");
}
TEST_CASE("liveness: of members that lose most packets only they are called dead, and once") {
  run_quickly("lossy");
}
TEST_CASE("liveness: a link that flaps in one direction kills nobody") {
  run_quickly("flap");
}
TEST_CASE("liveness: ten crashes at once are known to all, and nobody else is called dead") {
  run_quickly("ten-crashes");
}
TEST_CASE("liveness: after all have restarted with their incarnations reset all are alive") {
  run_quickly("mass-restart");
}
TEST_CASE("liveness: a partition heals by itself, half a minute after the network") {
  run_quickly("partition");
}
TEST_CASE("liveness: everybody finds everybody through one seed") {
  run_quickly("bootstrap");
}
TEST_CASE("liveness: a member's memory is small") {
  run_quickly("memory");
}

}  // namespace torc::sim::liveness_test
