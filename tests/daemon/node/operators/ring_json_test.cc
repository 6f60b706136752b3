#include "daemon/node/operators/ring_json.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <ctime>
#include <limits>
#include <nlohmann/json.hpp>

#include "tests/daemon/node/data_env.h"

namespace torc::node::ring_json_test {
namespace {

using nlohmann::json;

// Returns the least CPU time of some attempts, to which other programs add nothing.
template <typename Work>
std::clock_t least_time(Work work) {
  auto least = std::numeric_limits<std::clock_t>::max();
  for (int i = 0; i < 5; ++i) {
    const std::clock_t begin = std::clock();
    work();
    least = std::min(least, std::clock() - begin);
  }
  return least;
}

}  // namespace

TEST_CASE("ring: the text is that of the epoch, and of the members as they are now") {
  DataEnv env;
  RingJson ring(env.context.runtime, env.context.cluster);
  const json first = json::parse(ring.text());
  CHECK(first["epoch"] == 1);
  CHECK(first["owners"].size() == 16);
  CHECK(first["members"][1]["liveness"] == "alive");
  env.set_liveness(2, pb::DEAD);
  CHECK(json::parse(ring.text())["members"][1]["liveness"] == "dead");
  env.add_members(1);
  env.set_view(2);
  const json second = json::parse(ring.text());
  CHECK(second["epoch"] == 2);
  CHECK(second["owners"] != first["owners"]);
  CHECK(second["table_digest"] != first["table_digest"]);
  CHECK(ring.text() == RingJson(env.context.runtime, env.context.cluster).text());
}

TEST_CASE("ring: a large table is written once for an epoch, not for each client") {
  DataEnv env(3, 1, 65536);
  RingJson known(env.context.runtime, env.context.cluster);
  static_cast<void>(known.text());
  const auto anew = least_time(
      [&] { static_cast<void>(RingJson(env.context.runtime, env.context.cluster).text()); });
  const auto again = least_time([&] { static_cast<void>(known.text()); });
  CHECK(again < anew / 3);
}

}  // namespace torc::node::ring_json_test
