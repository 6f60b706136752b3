#include "daemon/shell/peers/seed_names.h"

#include <doctest/doctest.h>

#include <memory>
#include <thread>

namespace torc::shell::seed_names_test {
namespace {

using Addresses = std::vector<Address>;

std::vector<SeedNames::Change> await_changes(SeedNames& names) {
  for (int i = 0; i < 1000; ++i) {
    if (auto changes = names.take_changes(); !changes.empty()) return changes;
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  return {};
}

TEST_CASE("seed names: a new address is told, a failure is not, and no call waits for a lookup") {
  const Address here = *Address::parse("10.0.0.1:1");
  const Address there = *Address::parse("10.0.0.2:1");
  std::promise<Addresses> server;
  const auto slow = [answer = server.get_future().share()] { return answer.get(); };
  SeedNames names({{{here}, [] { return Addresses(); }},
                   {{here}, [=] { return Addresses{here}; }},
                   {{here}, slow}});
  names.look_up({});
  CHECK(names.take_changes().empty());
  SeedNames({{{here}, slow}}).look_up({});

  server.set_value({there});
  const auto changes = await_changes(names);
  REQUIRE(changes.size() == 1);
  CHECK(changes[0].former == here);
  CHECK(changes[0].present == there);
}

TEST_CASE("seed names: one whose lookup hangs holds up no other") {
  std::promise<Addresses> server;
  const auto hangs = [answer = server.get_future().share()] { return answer.get(); };
  const auto moves = [host = std::make_shared<int>(0)] {
    return Addresses{*Address::parse("10.0.0." + std::to_string(++*host) + ":1")};
  };
  SeedNames names({{{}, hangs}, {{}, moves}});
  for (int round = 0; round < 3; ++round) {
    names.look_up(Instant{} + round * SeedNames::kInterval);
    const auto changes = await_changes(names);
    REQUIRE(changes.size() == 1);
    CHECK(!changes[0].former == (round == 0));  // the name had no address at first
  }
  server.set_value({});
}

TEST_CASE("seed names: of several addresses, new ones take the places of lost ones") {
  const auto at = [](int host) { return *Address::parse("10.0.0." + std::to_string(host) + ":1"); };
  SeedNames names({{{at(1), at(2)}, [=] { return Addresses{at(3), at(1), at(4)}; }}});
  names.look_up({});
  const auto changes = await_changes(names);
  REQUIRE(changes.size() == 2);
  CHECK(changes[0].former == at(2));
  CHECK(changes[0].present == at(3));
  CHECK(!changes[1].former);
  CHECK(changes[1].present == at(4));
}

}  // namespace
}  // namespace torc::shell::seed_names_test
