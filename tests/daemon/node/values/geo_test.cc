// Of the geo commands, what tests/integration/compare_test cannot see: the edges of the map, where
// Valkey's searches miss members, and rights.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <format>
#include <random>
#include <string>
#include <vector>

#include "daemon/node/values/types/geohash.h"
#include "tests/sim/calls.h"

namespace torc::node::geo_test {
namespace {

using geo::Position;
using sim::Words;

// Its error, or the words of its reply.
Words ask(const Words& words, KeyState& state, bool may_read = true) {
  pb::StepList command = sim::command_from({words});
  command.mutable_steps(0)->set_denies_read(!may_read);
  const pb::StepOutcome outcome = sim::apply_to(state, command).steps(0);
  return outcome.error().empty() ? sim::words_in(outcome.value()) : Words{outcome.error()};
}

// Often on an edge of the map, or near one.
Position random_position(std::mt19937_64& random) {
  const auto within = [&](double limit) {
    const double part = std::uniform_real_distribution(0.0, 1.0)(random);
    const double sign = random() % 2 == 0 ? 1 : -1;
    return sign * limit * (random() % 5 == 0 ? 1 : 1 - part * part * part);
  };
  return {within(geo::kLongitudeMax), within(geo::kLatitudeMax)};
}

TEST_CASE("geo: a search finds what a look at every member finds") {
  for (uint64_t seed = 0; seed < 4; ++seed) {
    std::mt19937_64 random(seed);
    std::vector<Position> stored;
    Words add{"GEOADD", "k"};
    for (int i = 0; i < 150; ++i) {
      const Position at = random_position(random);
      add.append_range(Words{std::format("{}", at.longitude), std::format("{}", at.latitude),
                             std::to_string(i)});
      stored.push_back(geo::position_of(geo::score_of(at)));
    }
    KeyState state;
    REQUIRE(ask(add, state) == Words{"150"});
    for (size_t from = 0; from < stored.size(); ++from) {
      const auto meters = static_cast<double>(random() % (uint64_t{1} << random() % 27));
      const Position centre = stored[from];
      const bool is_box = random() % 2 == 0;
      Words wanted;
      for (size_t i = 0; i < stored.size(); ++i) {
        const Position turn{centre.longitude, stored[i].latitude};
        const double away = is_box ? std::max(geo::meters_between(centre, turn),
                                              geo::meters_between(stored[i], turn))
                                   : geo::meters_between(centre, stored[i]);
        if (away <= meters) wanted.push_back(std::to_string(i));
      }
      const std::string side = std::format("{}", 2 * meters);
      Words search{"GEOSEARCH", "k", "FROMMEMBER", std::to_string(from)};
      search.append_range(is_box ? Words{"BYBOX", side, side, "m"}
                                 : Words{"BYRADIUS", std::format("{}", meters), "m"});
      INFO("seed ", seed, ", from ", from, ", meters ", meters, ", box ", is_box);
      REQUIRE(std::ranges::is_permutation(ask(search, state), wanted));
      search.append_range(Words{"COUNT", "3", "ANY"});
      const Words some = ask(search, state);
      CHECK(some.size() == std::min<size_t>(wanted.size(), 3));
      for (const std::string& member : some) CHECK(std::ranges::contains(wanted, member));
    }
  }
}

TEST_CASE("geo: without the right to read, a search may store but not answer") {
  KeyState state;
  CHECK(ask({"GEOADD", "k", "1", "1", "a", "9", "9", "b"}, state, false) == Words{"2"});
  for (const char* const longitude : {"1", "100"})
    CHECK(
        ask({"GEORADIUS", "k", longitude, "1", "5", "km"}, state, false)[0].starts_with("NOPERM"));
  CHECK(ask({"GEOSEARCHSTORE", "k", "k", "FROMLONLAT", "1", "1", "BYRADIUS", "5", "km"}, state,
            false) == Words{"1"});
}

TEST_CASE("geo: the key of STORE must be one that the user may use") {
  KeyState state;
  ask({"GEOADD", "k", "1", "1", "a"}, state);
  pb::StepList command =
      sim::command_from({{"GEORADIUS", "k", "1", "1", "5", "km", "STORE", "other"}});
  command.mutable_steps(0)->set_denies_channels(true);
  command.mutable_steps(0)->add_key_patterns("k*");
  CHECK(sim::apply_to(state, command).steps(0).error() ==
        "NOPERM this user may not use the key 'other'");
}

}  // namespace
}  // namespace torc::node::geo_test
