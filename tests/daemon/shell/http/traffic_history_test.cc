#include "daemon/shell/http/traffic_history.h"

#include <doctest/doctest.h>

#include <nlohmann/json.hpp>

namespace torc::shell::traffic_history_test {

using namespace std::chrono_literals;

TEST_CASE("latency: a quantile is the end of the bucket that holds it") {
  node::Latency latency;
  CHECK(latency.quantile_us(0.5) == 0);
  latency.add(40, 98);
  latency.add(1'000, 1);
  latency.add(60'000'000, 1);
  CHECK(latency.count() == 100);
  CHECK(latency.sum_us() == 98 * 40 + 1'000 + 60'000'000);
  CHECK(latency.quantile_us(0.5) == 50);
  CHECK(latency.quantile_us(0.99) == 1'000);
  CHECK(latency.quantile_us(1) == 7'000'000);  // beyond the last end
}

TEST_CASE("traffic history: steps hold what came in them, and the oldest goes") {
  TrafficHistory history;
  TrafficHistory::Time now{1h};
  Traffic traffic;
  const auto steps = [&] { return nlohmann::json::parse(history.to_json())["steps"]; };
  history.add(now, traffic);
  CHECK(steps().empty());
  for (uint64_t step = 1; step <= TrafficHistory::kStepsMax + 5; ++step) {
    traffic.reads += 10 * step;
    traffic.errors["ERR"] += 5;
    traffic.read_latency.add(step == 1 ? 1'000 : 90, 10 * step);
    history.add(now + 1s, traffic);  // in the middle of a step
    now += TrafficHistory::kStep;
    history.add(now, traffic);
    if (step != 1) continue;
    CHECK(steps()[0]["reads_per_s"] == 2);
    CHECK(steps()[0]["errors_per_s"] == 1);
    CHECK(steps()[0]["writes_per_s"] == 0);
    CHECK(steps()[0]["read_p99_ms"] == 1);
  }
  CHECK(steps().size() == TrafficHistory::kStepsMax);
  CHECK(steps().back()["reads_per_s"] == 2 * (TrafficHistory::kStepsMax + 5));
  CHECK(steps().back()["read_p99_ms"] == 0.1);
}

TEST_CASE("traffic history: rare requests have a rate and a duration, and a load ends at once") {
  TrafficHistory history;
  TrafficHistory::Time now{1h};
  Traffic traffic;
  const auto step = [&](uint64_t reads) {
    traffic.reads += reads;
    traffic.read_latency.add(300, reads);
    history.add(now += TrafficHistory::kStep, traffic);
    return nlohmann::json::parse(history.to_json());
  };
  traffic.errors["ERR"] = 1;  // before the first step
  CHECK(step(0)["now"]["reads_per_s"] == 0);
  CHECK(step(1)["steps"][0]["reads_per_s"] == 0.2);
  const nlohmann::json quiet = step(0);
  CHECK(quiet["now"]["reads_per_s"] == 0.1);
  CHECK(quiet["now"]["read_p50_ms"] == 0.3);
  CHECK(quiet["now"]["write_p50_ms"].is_null());
  CHECK(quiet["steps"][1]["read_p99_ms"].is_null());
  CHECK(step(5000)["now"]["reads_per_s"] == 1000);
  CHECK(step(0)["now"]["reads_per_s"] == 0);
  CHECK(step(0)["errors"] == 1);
}

TEST_CASE("traffic history: errors are counted by their first word until their step goes") {
  TrafficHistory history;
  TrafficHistory::Time now{1h};
  Traffic traffic;
  const auto step = [&] {
    history.add(now += TrafficHistory::kStep, traffic);
    return nlohmann::json::parse(history.to_json())["errors_by_word"];
  };
  CHECK(step().empty());
  traffic.errors = {{"OOM", 2}, {"TIMEOUT", 1}};
  CHECK(step() == nlohmann::json{{"OOM", 2}, {"TIMEOUT", 1}});
  traffic.errors["OOM"] += 3;
  for (size_t i = 1; i < TrafficHistory::kStepsMax; ++i) step();
  CHECK(step() == nlohmann::json{{"OOM", 3}});
}

// A daemon that reports each second.
struct Reports {
  TrafficHistory history;
  TrafficHistory::Time now{1h};
  Traffic traffic;

  Reports() { history.add(now, traffic); }
  nlohmann::json run(int seconds, uint64_t writes_per_s) {
    for (int i = 0; i < seconds; ++i) {
      traffic.writes += writes_per_s;
      history.add(now += 1s, traffic);
    }
    return nlohmann::json::parse(history.to_json());
  }
};

TEST_CASE("traffic history: one write a second shows as that from its first step") {
  Reports reports;
  reports.run(60, 0);
  for (int step = 0; step < 15; ++step) CHECK(reports.run(5, 1)["now"]["writes_per_s"] == 1);
}

TEST_CASE("traffic history: a stall has as many steps as it lasts") {
  Reports reports;
  reports.run(10, 100);
  reports.now += 60s;
  const nlohmann::json steps = reports.run(10, 100)["steps"];
  REQUIRE(steps.size() == 16);
  CHECK(steps[1]["writes_per_s"] == 100);
  for (size_t i = 2; i < 13; ++i) CHECK(steps[i]["writes_per_s"] == 0);
  CHECK(steps[13]["writes_per_s"] == 16.67);  // it ends with the first report after the stall
  CHECK(steps[14]["writes_per_s"] == 100);
}

}  // namespace torc::shell::traffic_history_test
