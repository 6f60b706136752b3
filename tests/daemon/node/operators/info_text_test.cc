#include "daemon/node/operators/info_text.h"

#include <doctest/doctest.h>

#include "tests/daemon/node/fake_env.h"

namespace torc::node::info_text_test {
namespace {

TEST_CASE("status: INFO has the fields that Redis clients look at, before and after joining") {
  Bench bench;
  bench.config.version = "1.2.3";
  NodeMetrics metrics;
  std::string text = info_text(bench.context.runtime, bench.context.cluster, bench.context.time,
                               metrics, bench.context.runtime.now.at - std::chrono::hours(1), {});
  CHECK(text.find("# Server\r\nredis_version:7.2.4\r\n") == 0);
  CHECK(text.find("torc_version:1.2.3\r\n") != text.npos);
  CHECK(text.find("uptime_in_seconds:3600\r\n") != text.npos);
  CHECK(text.find("role:master\r\n") != text.npos);
  CHECK(text.find("torc_epoch:0\r\n") != text.npos);
  CHECK(text.find("db0") == text.npos);

  bench.context.cluster.view = founded();
  metrics.epoch = 1;
  text = info_text(bench.context.runtime, bench.context.cluster, bench.context.time, metrics,
                   bench.context.runtime.now.at, {}, false, storage::KeyTally{12, 5});
  CHECK(text.find("torc_cluster_id:000000000000004d\r\n") != text.npos);
  CHECK(text.find("torc_epoch:1\r\n") != text.npos);
  CHECK(text.find("db0:keys=12,expires=5,") != text.npos);
}

TEST_CASE("status: INFO has another run_id after each start") {
  Bench bench;
  const auto run_id = [&](uint32_t start) {
    bench.context.runtime.disk_mark.start = start;
    const std::string text = info_text(bench.context.runtime, bench.context.cluster,
                                       bench.context.time, {}, bench.context.runtime.now.at, {});
    const size_t at = text.find("run_id:");
    return text.substr(at, text.find('\r', at) - at);
  };
  CHECK(run_id(1) != run_id(3));
}

TEST_CASE("status: INFO tells the sections that are wanted, and what the clients' server knows") {
  Bench bench;
  InfoRequest request{.sections = {"clients", "stats", "nosuch"}};
  request.clients_connected = 3;
  request.commands = 70;
  request.system_memory_bytes = 3 << 29;
  request.user_cpu_us = 2'000'050;
  const std::string text = info_text(bench.context.runtime, bench.context.cluster,
                                     bench.context.time, {}, bench.context.runtime.now.at, request);
  CHECK(text.find("# Clients\r\nconnected_clients:3\r\n") == 0);
  CHECK(text.find("\r\n\r\n# Stats\r\n") != text.npos);
  CHECK(text.find("total_commands_processed:70\r\n") != text.npos);
  CHECK(text.find("# Server") == text.npos);
  request.sections = {"everything"};
  const std::string all = info_text(bench.context.runtime, bench.context.cluster,
                                    bench.context.time, {}, bench.context.runtime.now.at, request);
  CHECK(all.starts_with("# Server"));
  CHECK(all.contains("total_system_memory:1610612736\r\ntotal_system_memory_human:1.50G\r\n"));
  CHECK(all.contains("used_cpu_user:2.000050\r\n"));
}

}  // namespace
}  // namespace torc::node::info_text_test
