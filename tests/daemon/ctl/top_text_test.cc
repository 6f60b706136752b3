#include "daemon/ctl/top_text.h"

#include <doctest/doctest.h>

#include <nlohmann/json.hpp>

namespace torc::ctl::top_text_test {
namespace {

using Json = nlohmann::json;

constexpr std::string_view kInfo =
    "# Stats\r\ntorc_gets:100\r\ntorc_puts:30\r\ntorc_unavailable:2\r\ntorc_timeouts:1\r\n\r\n"
    "# Latency\r\nlatency_reads_us:50=90,1000=9,inf=1\r\nlatency_writes_us:\r\n";

TEST_CASE("top: what a daemon counts is read from its INFO, and nonsense counts as nothing") {
  const Traffic traffic = Traffic::parse(kInfo);
  CHECK(traffic.reads == 100);
  CHECK(traffic.writes == 30);
  CHECK(traffic.errors == 3);
  CHECK(quantile_us(traffic.read_latencies, 0.5) == 50);
  CHECK(quantile_us(traffic.read_latencies, 0.99) == 1000);
  CHECK(quantile_us(traffic.write_latencies, 0.99) == 0);
  CHECK(Traffic::parse("nonsense\r\nlatency_reads_us:a,=,x=y").reads == 0);
}

TEST_CASE("top: only what came between two looks counts, and a restart begins anew") {
  TrafficByMember before{{"n1", {.reads = 90, .read_latencies = {{50, 80}, {1000, 9}}}},
                         {"n2", {.reads = 500}}};
  const TrafficByMember now{{"n1", Traffic::parse(kInfo)}, {"n2", {.reads = 7}}, {"n3", {9}}};
  const TrafficByMember between = since(now, before);
  CHECK(between.at("n1").reads == 10);
  CHECK(quantile_us(between.at("n1").read_latencies, 0.5) == 50);
  CHECK(between.at("n2").reads == 7);
  CHECK_FALSE(between.contains("n3"));
}

TEST_CASE("top: the screen and the line tell of the service, the traffic, members and alarms") {
  const Json status = {{"service", "all keys can be read"},
                       {"alarms", {"n2: its disk is nearly full"}},
                       {"transition", nullptr},
                       {"members",
                        {{{"name", "n1"}, {"liveness", "alive"}, {"state", "active"}},
                         {{"name", "n2"}, {"liveness", "dead"}, {"since_s", 5}}}}};
  const TrafficByMember traffic{
      {"n1", {.reads = 20, .writes = 4, .read_latencies = {{50, 19}, {1500, 1}}}}};
  CHECK(top_line(status, traffic, 2) ==
        "10 reads/s (p50 0.05 ms, p99 1.5 ms), 2 writes/s (p50 - ms, p99 - ms), 0 errors/s; "
        "all keys can be read; 1 alarm\n");
  const std::string picture = top_picture(status, traffic, 2);
  for (const char* words :
       {"ALARM  its disk is nearly full (reported by n2)\n", "\nn1", "active", "dead 5 s"}) {
    CAPTURE(words);
    CHECK(picture.find(words) != std::string::npos);
  }
  CHECK_FALSE(top_picture(Json::object(), {}, 1).empty());
}

TEST_CASE("top: the hottest keys of all members are added up, and stay text") {
  const TrafficByMember traffic{{"n1", {.hot_keys = {{"a", 50}, {"b\x1b[2J", 40}}}},
                                {"n2", {.hot_keys = {{"b\x1b[2J", 30}}}}};
  CHECK(top_line(Json::object(), traffic, 1).ends_with("; hottest key, 70/s: b?[2J\n"));
  CHECK(top_picture(Json::object(), traffic, 1)
            .ends_with("REQUESTS/S  HOTTEST KEYS\n        70  b?[2J\n        50  a\n"));
}

}  // namespace
}  // namespace torc::ctl::top_text_test
