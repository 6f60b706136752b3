#include "membership/local_health.h"

#include <doctest/doctest.h>

namespace torc::membership::local_health_test {

TEST_CASE("local health: signs of being slow make patient, answers less so, within bounds") {
  LocalHealth health;
  CHECK(health.patience() == 1);
  health.on_answer();
  CHECK(health.score() == 0);
  health.on_silence(0);
  CHECK(health.score() == 1);
  health.on_refutation();
  CHECK(health.patience() == 3);
  health.on_silence(3);
  CHECK(health.score() == 6);
  health.on_answer();
  CHECK(health.score() == 5);
  for (int i = 0; i < 10; ++i) health.on_silence(3);
  CHECK(health.score() == kLocalHealthMax);
  CHECK(health.patience() == 9);
  for (int i = 0; i < 20; ++i) health.on_answer();
  CHECK(health.score() == 0);
}

}  // namespace torc::membership::local_health_test
