#include "daemon/node/health/availability.h"

#include <ctime>
#include <nlohmann/json.hpp>

#include "daemon/node/health/service_watch.h"
#include "daemon/node/operators/status_json.h"
#include "tests/daemon/node/moves/moves_bench.h"

namespace torc::node::availability_test {
namespace {

using nlohmann::json;

PartitionSet set_of(const ClusterView& view, std::initializer_list<uint32_t> partitions) {
  PartitionSet set(view.partitions());
  for (const uint32_t partition : partitions) set.insert(partition);
  return set;
}

TEST_CASE("availability: a copy that cannot be read counts as one that is missing") {
  const auto view = joined(*founded(), {2, 3});
  const auto all = [](NodeId) { return true; };
  const auto all_but_n3 = [](NodeId member) { return member != id_of(3); };
  std::map<NodeId, Refusals> refusals{{id_of(2), {.reads = set_of(*view, {4, 40})}}};

  Availability found = availability_of(*view, all, refusals);
  CHECK(found.is_whole());
  CHECK(found.to_string() ==
        "n2 cannot read all of its data, but all keys can be read and written; one more failure "
        "can make keys unavailable");

  found = availability_of(*view, all_but_n3, refusals);
  CHECK(found.unavailable == 2);
  CHECK(found.unreadable == std::vector<uint32_t>{4, 40});
  CHECK(found.failures_survived == 0);
  CHECK(found.to_string() ==
        "some keys cannot be read at quorum, in the partitions 4, 40: n3 is down, and n2 cannot "
        "read all of its data. Writes can fail, too");

  refusals = {{id_of(2), {.reads = set_of(*view, {7})}}, {id_of(3), {.reads = set_of(*view, {7})}}};
  CHECK(availability_of(*view, all, refusals).to_string() ==
        "some keys cannot be read at quorum, in partition 7: n2, n3 cannot read all of their data. "
        "Writes can fail, too");
  CHECK(availability_of(*view, all, refusals).copies_missing == 2);
  refusals = {{id_of(2), {.is_damaged = true}}};
  CHECK(availability_of(*view, all_but_n3, refusals)
            .to_string()
            .starts_with("some keys may be unreadable"));
  refusals = {{id_of(2), {.reads = all_partitions(*view), .is_damaged = true}}};
  CHECK(availability_of(*view, all_but_n3, refusals)
            .to_string()
            .find("in the partitions 0, 1, 2, 3, 4 and 59 more: ") != std::string::npos);
  CHECK(availability_of(*view, all_but_n3, refusals).to_string().ends_with("Writes can fail, too"));
  refusals[id_of(2)].is_damaged = false;
  CHECK(availability_of(*view, all, refusals)
            .to_string()
            .starts_with(
                "n2 serves no reads until its disk is confirmed after a start, or repaired, but"));
}

TEST_CASE("availability: disks in doubt stop the writes that members which are down have left") {
  const auto view = joined(*founded(), {2, 3, 4, 5});
  const Refusals in_doubt{.reads = all_partitions(*view)};
  const std::map<NodeId, Refusals> two{{id_of(1), in_doubt}, {id_of(2), in_doubt}};
  const auto runs = [&](NodeId member) { return two.contains(member); };
  CHECK(availability_of(*view, runs, two)
            .to_string()
            .starts_with("64 of 64 partitions can be neither"));
}

TEST_CASE("availability: the sets that members tell do not make its work quadratic") {
  const auto view = founded(77, 3, 65536);
  const auto cpu_time = [&](PartitionSet reads) {
    const std::map<NodeId, Refusals> refusals{{id_of(1), {.reads = std::move(reads)}}};
    const std::clock_t began = std::clock();
    for (int i = 0; i < 3; ++i)
      CHECK(availability_of(*view, [](NodeId) { return true; }, refusals).is_whole());
    return std::clock() - began;
  };
  // Usually they take the same time.
  CHECK(cpu_time(PartitionSet(view->partitions())) < 20 * cpu_time({}) + CLOCKS_PER_SEC / 10);
}

TEST_CASE("availability: a full disk counts as well") {
  const auto view = joined(*founded(), {2, 3});
  const std::map<NodeId, Refusals> refusals{{id_of(2), {.reads = {}, .values = true}}};
  Availability found = availability_of(*view, [](NodeId) { return true; }, refusals);
  CHECK(found.is_whole());
  CHECK(found.failures_survived == 0);
  found = availability_of(*view, [](NodeId member) { return member != id_of(3); }, refusals);
  CHECK(found.unavailable == 0);
  CHECK(found.full == 64);
  CHECK(found.to_string() ==
        "64 of 64 partitions take no new values at quorum, and reads can fail: n3 is down, and n2 "
        "cannot store new values");
}

TEST_CASE("availability: so does one that does not answer") {
  const auto view = joined(*founded(), {2, 3});
  const std::map<NodeId, Refusals> refusals{
      {id_of(2), {.reads = {}, .values = false, .pace = DiskPace::kStuck}}};
  CHECK(availability_of(
            *view, [](NodeId) { return true; }, refusals)
            .to_string() ==
        "n2 waits for its disk, but all keys can be read and written; one more failure can make "
        "keys unavailable");
  const auto all_but_n3 = [](NodeId member) { return member != id_of(3); };
  CHECK(availability_of(*view, all_but_n3, refusals).to_string() ==
        "64 of 64 partitions take no new values at quorum, and reads can fail: n3 is down, and n2 "
        "waits for its disk");
}

TEST_CASE("availability: a member that is being replaced is told from the one with its name") {
  EpochChange change;
  change.replaces = {*joined(*founded(), {2, 3})->topology().find("n3")};
  change.replaces[0].set_id(id_of(9).value);
  const auto moving = next_epoch(*joined(*founded(), {2, 3}), change);
  REQUIRE_MESSAGE(moving, moving.error());
  const auto view = ClusterView::build(*moving);
  REQUIRE(view);
  const std::map<NodeId, Refusals> refusals{{id_of(9), {.reads = {}, .values = true}}};
  const auto runs = [](NodeId member) { return member != id_of(3); };
  const std::string words = availability_of(**view, runs, refusals).to_string();
  CHECK(words.contains("the former n3 is down, and n3 cannot store new values"));
}

TEST_CASE("availability: a dead newcomer is among the reasons why the cluster is not settled") {
  EpochChange change;
  change.joins = {*joined(*founded(), {2, 3, 4})->topology().find("n4")};
  const auto moving = next_epoch(*joined(*founded(), {2, 3}), change);
  REQUIRE_MESSAGE(moving, moving.error());
  MovesBench bench(*ClusterView::build(*moving), 1);
  bench.set_liveness(id_of(4), pb::DEAD);
  CHECK(json::parse(status_json(bench.context.runtime, bench.context.cluster, bench.context.time,
                                bench.context.health, bench.context.disk, {}))["unsettled_because"]
            .back() == "n4 is dead");
}

TEST_CASE("availability: the status counts what each member says that it refuses") {
  MovesBench bench(joined(*founded(), {2, 3}), 1);
  bench.set_liveness(id_of(3), pb::DEAD);
  StatusReplies replies;
  replies[id_of(1)];
  replies[id_of(2)].set_unreadable(set_of(*bench.context.cluster.view, {9}).bytes());
  json status =
      json::parse(status_json(bench.context.runtime, bench.context.cluster, bench.context.time,
                              bench.context.health, bench.context.disk, replies));
  CHECK(status["partitions_unavailable"] == 1);
  CHECK(status["partitions_unreadable"] == json({9}));
  CHECK(status["partitions_full"] == 0);
  CHECK(status["service"].get<std::string>().starts_with("some keys cannot be read at quorum"));
  replies[id_of(1)].set_is_disk_low(true);
  status = json::parse(status_json(bench.context.runtime, bench.context.cluster, bench.context.time,
                                   bench.context.health, bench.context.disk, replies));
  CHECK(status["partitions_full"] == 64);

  // n2 lives, but is late with its answer.
  replies = {{id_of(1), {}}};
  bench.context.health.refusals[id_of(2)].values = true;
  CHECK(json::parse(status_json(bench.context.runtime, bench.context.cluster, bench.context.time,
                                bench.context.health, bench.context.disk,
                                replies))["partitions_full"] == 64);
}

TEST_CASE("availability: a member raises an alarm while others lack what it cannot read") {
  MovesBench bench(joined(*founded(), {2, 3}), 1);
  ServiceWatch watch{bench.context.runtime, bench.context.cluster, bench.context.time,
                     bench.context.health, bench.context.disk};
  bench.set_liveness(id_of(3), pb::DEAD);
  bench.context.disk.note_read(5, Status(StatusCode::kCorruption, "block 7"), false);
  bench.context.disk.note_read(6, Status(StatusCode::kBusy, "the queue is full"), false);
  bench.context.disk.note_read(5, {}, false);  // another key
  watch.start();
  bench.advance(ServiceWatch::kPatience);
  CHECK(bench.context.runtime.metrics.partitions_unavailable == 1);
  REQUIRE(bench.context.runtime.conditions.alarms().size() == 1);
  CHECK(bench.context.runtime.conditions.alarms()[0].find("in partition 5: ") != std::string::npos);
  bench.context.disk.note_read(5, {}, true);
  bench.advance(ServiceWatch::kInterval);
  CHECK(bench.context.runtime.metrics.partitions_unavailable == 0);
  bench.context.disk.is_doubtful = true;
  bench.advance(ServiceWatch::kInterval);
  CHECK(bench.context.runtime.metrics.partitions_unavailable == 64);
}

TEST_CASE("availability: keys with a lifetime need a majority that agrees on the time") {
  MovesBench bench(joined(*founded(), {2, 3}), 1);
  StatusReplies replies;
  for (const int member : {1, 2, 3}) replies[id_of(member)].set_is_time_ahead(false);
  const auto status = [&] {
    return json::parse(status_json(bench.context.runtime, bench.context.cluster, bench.context.time,
                                   bench.context.health, bench.context.disk, replies));
  };
  replies[id_of(2)].set_is_time_ahead(true);
  CHECK(status()["partitions_without_time"] == 0);
  CHECK(status()["failures_survived"] == 0);
  replies[id_of(3)].set_has_no_time(true);
  CHECK(status()["partitions_without_time"] == 64);
  CHECK(status()["service"] ==
        "64 of 64 partitions cannot decide which keys have expired: n3 does not know the time, and "
        "n2 expires keys ahead of the clocks");
  replies[id_of(1)].set_is_time_ahead(true);
  CHECK(status()["partitions_without_time"] == 0);
}

TEST_CASE("availability: the status fails while a clock makes requests through this daemon fail") {
  MovesBench bench(joined(*founded(), {2, 3}), 1);
  StatusReplies replies;
  for (const int member : {1, 2, 3}) replies[id_of(member)];
  const auto status = [&] {
    return json::parse(status_json(bench.context.runtime, bench.context.cluster, bench.context.time,
                                   bench.context.health, bench.context.disk, replies));
  };
  CHECK(status()["serves_all"] == true);
  SUBCASE("another member hears clocks that differ") {
    Bench other;
    other.context.time.cluster_ahead = {0, 3'600'000};
    tell_refusals(other.context.time, other.context.disk, replies[id_of(2)]);
    CHECK(status()["service"].get<std::string>().ends_with("n2 refuses new lifetimes"));
  }
  SUBCASE("its own clock is ahead") {
    bench.context.time.clock_lead_ms = 3'600'000;
    CHECK(status()["service"].get<std::string>().contains("it refuses weak writes"));
  }
  CHECK(status()["serves_all"] == false);
}

TEST_CASE("availability: different faults of two owners add up") {
  const auto view = joined(*founded(), {2, 3});
  const auto with = [&](const Refusals& of_n2, const Refusals& of_n3) {
    return availability_of(*view, [](NodeId) { return true; },
                           {{id_of(2), of_n2}, {id_of(3), of_n3}});
  };
  const Refusals stuck{.pace = DiskPace::kStuck};
  const Refusals in_doubt{.reads = all_partitions(*view)};
  for (const auto time : {Refusals::Time::kUnknown, Refusals::Time::kAhead}) {
    CHECK(with(stuck, {.time = time}).without_time == view->partitions());
    CHECK(with(in_doubt, {.time = time}).without_time == view->partitions());
    CHECK(with({.reads = set_of(*view, {7})}, {.time = time}).without_time == 1);
  }
  CHECK(with(in_doubt, stuck).full == view->partitions());
  CHECK(with(in_doubt, {.values = true}).full == view->partitions());
  // A fault that nobody has is not named.
  CHECK(with(in_doubt, in_doubt).full == 0);
  CHECK(with(in_doubt, stuck).without_time == 0);
}

TEST_CASE("availability: a slow disk is named, and is no spare") {
  const Availability found =
      availability_of(*joined(*founded(), {2, 3}), [](NodeId) { return true; },
                      {{id_of(2), {.pace = DiskPace::kSlow}}});
  CHECK(found.is_whole());
  CHECK(found.failures_survived == 0);
  CHECK(found.to_string().starts_with("n2 has a disk so slow that writes can time out, but"));
  CHECK(found.serves_all());
}

TEST_CASE("availability: a quorum that needs a slow disk does not serve all") {
  const auto view = joined(*founded(), {2, 3});
  const Refusals slow{.pace = DiskPace::kSlow};
  const Availability both =
      availability_of(*view, [](NodeId) { return true; }, {{id_of(2), slow}, {id_of(3), slow}});
  CHECK_FALSE(both.serves_all());
  CHECK(both.to_string().starts_with("writes at quorum can time out: n2"));
  const auto all_but_n3 = [](NodeId member) { return member != id_of(3); };
  CHECK_FALSE(availability_of(*view, all_but_n3, {{id_of(2), slow}}).serves_all());
}

}  // namespace
}  // namespace torc::node::availability_test
