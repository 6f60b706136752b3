#include "daemon/shell/seed_names.h"

#include <doctest/doctest.h>

#include <thread>

namespace torc::shell::seed_names_test {
namespace {

TEST_CASE("seed names: a new address is told, a failure is not, and no call waits for a lookup") {
  const Address here = *Address::parse("10.0.0.1:1");
  const Address there = *Address::parse("10.0.0.2:1");
  std::promise<Address> server;
  const auto slow = [answer = server.get_future().share()] { return answer.get(); };
  SeedNames names(
      {{here, [] { return Address(); }}, {here, [=] { return here; }}, {here, slow}, {{}, slow}});
  names.look_up({});
  std::vector<SeedNames::Change> changes = names.take_changes();
  CHECK(changes.empty());
  SeedNames({{here, slow}}).look_up({});

  server.set_value(there);
  for (int i = 0; i < 1000 && changes.empty(); ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
    changes = names.take_changes();
  }
  REQUIRE(changes.size() == 2);
  CHECK(changes[0].former == here);
  CHECK(changes[0].present == there);
  CHECK(!changes[1].former);
}

}  // namespace
}  // namespace torc::shell::seed_names_test
