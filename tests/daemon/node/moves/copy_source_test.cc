#include "daemon/node/moves/copy_source.h"

#include "tests/daemon/node/moves/moves_bench.h"

namespace torc::node::copy_source_test {
namespace {

using storage::CloseSnapshot;
using storage::OpenSnapshot;
using storage::OpenSnapshotResult;
using storage::ReadBlock;
using storage::ReadBlockResult;

// n1 of three, which own everything, while n4, n5 and n6 join.
struct SourceBench : MovesBench {
  SourceBench() : MovesBench(joining(*joined(*founded(), {2, 3}), {4, 5, 6}), 1) {}

  pb::CopyRequest request(uint64_t session) {
    pb::CopyRequest request;
    request.set_transition(context.cluster.view->transition_id());
    request.set_epoch(context.cluster.view->epoch());
    request.set_session(session);
    request.add_partitions(5);
    request.add_partitions(2);
    return request;
  }
  void ask(uint32_t from, const pb::CopyRequest& request) {
    pb::Envelope message = Bench::message(from);
    *message.mutable_copy_request() = request;
    source.on_request(message);
    context.runtime.scheduler.run();
  }
  void ask(uint32_t from, uint64_t session) { ask(from, request(session)); }
  void open_snapshot(uint64_t snapshot) {
    const auto [tag, op] = take_op<OpenSnapshot>();
    complete({tag, Status(), OpenSnapshotResult{snapshot}});
  }
  void read(ReadBlockResult result) {
    const auto [tag, op] = take_op<ReadBlock>();
    complete({tag, Status(), std::move(result)});
  }
  pb::CopyReply reply_to(uint32_t i) {
    const auto replies = replies_to(i);
    REQUIRE(replies.size() == 1);
    return replies[0];
  }

  TopologyKeeper keeper{context.runtime, context.cluster};
  CopySource source{context.runtime, context.cluster, context.disk, expiry, keeper, throttle};
};

TEST_CASE("copy source: a session reads all its blocks from one snapshot") {
  SourceBench bench;
  bench.ask(4, 1);
  CHECK(bench.env.submitted.size() == 1);  // the snapshot comes first
  bench.open_snapshot(71);
  const auto [tag, first] = bench.take_op<ReadBlock>();
  CHECK(first.snapshot == 71);
  CHECK(first.partitions == std::vector<uint32_t>{5, 2});
  CHECK(!first.after);
  bench.complete({tag, Status(), ReadBlockResult{"bytes", {3, 99}, 1, "m"}});
  REQUIRE(bench.env.sent.size() == 1);
  CHECK(bench.env.sent[0].channel == Channel::kBulk);
  const pb::CopyReply reply = bench.reply_to(4);
  CHECK(reply.status() == pb::CopyReply::OK);
  CHECK(reply.session() == 1);
  CHECK(reply.partition() == 5);
  CHECK(!reply.has_after());
  CHECK(reply.block() == "bytes");
  CHECK(reply.records() == 3);
  CHECK(reply.digest() == 99);
  CHECK(reply.finished() == 1);
  CHECK(reply.last_key() == "m");

  pb::CopyRequest next = bench.request(1);
  next.clear_partitions();
  next.add_partitions(2);
  next.set_after("m");
  bench.ask(4, next);
  bench.ask(4, next);  // it was impatient, and the disk is asked once
  const auto [next_tag, second] = bench.take_op<ReadBlock>();
  CHECK(second.snapshot == 71);
  CHECK(second.partitions == std::vector<uint32_t>{2});
  CHECK(second.after == "m");
  CHECK(bench.env.submitted.empty());
  bench.complete({next_tag, Status(), ReadBlockResult{.finished = 1}});
  CHECK(bench.reply_to(4).after() == "m");
  // That was all, so another receiver can have its place.
  CHECK(bench.take_op<CloseSnapshot>().second.snapshot == 71);
}

TEST_CASE("copy source: what it does not move, or not yet, is asked for again later") {
  SourceBench bench;
  pb::CopyRequest request = bench.request(1);
  SUBCASE("a transition that it has not heard of, which it asks for") {
    request.set_transition(request.transition() + 2);
    request.set_epoch(request.epoch() + 2);
    bench.ask(4, request);
    CHECK(bench.take(4, &pb::Envelope::has_topology_pull, &pb::Envelope::topology_pull).size() ==
          1);
  }
  SUBCASE("one that has ended") {
    bench.context.cluster.view = settled(bench.context.cluster.view);
    bench.ask(4, request);
  }
  SUBCASE("a partition that does not exist") {
    request.add_partitions(64);
    bench.ask(4, request);
  }
  CHECK(bench.reply_to(4).status() == pb::CopyReply::NOT_YET);
  CHECK(bench.env.submitted.empty());
}

TEST_CASE("copy source: strangers and empty requests get no answer") {
  SourceBench bench;
  bench.ask(9, 1);
  pb::CopyRequest nothing = bench.request(1);
  nothing.clear_partitions();
  bench.ask(4, nothing);
  CHECK(bench.env.sent.empty());
  CHECK(bench.env.submitted.empty());
}

TEST_CASE("copy source: a receiver's newer session ends its older one, and not the reverse") {
  SourceBench bench;
  bench.ask(4, 7);
  SUBCASE("with its snapshot") {
    bench.open_snapshot(71);
    bench.read({.finished = 1});
    bench.replies_to(4);
    bench.ask(4, 8);
    CHECK(bench.take_op<CloseSnapshot>().second.snapshot == 71);
  }
  SUBCASE("even while that is being taken") {
    bench.ask(4, 8);
    bench.open_snapshot(71);
    std::swap(bench.env.submitted.at(0), bench.env.submitted.at(1));
    CHECK(bench.take_op<CloseSnapshot>().second.snapshot == 71);
  }
  bench.open_snapshot(72);
  bench.read({.finished = 1});
  CHECK(bench.reply_to(4).session() == 8);
  bench.ask(4, 7);  // it was late
  CHECK(bench.env.sent.empty());
  CHECK(bench.env.submitted.empty());
}

TEST_CASE("copy source: it serves two receivers at a time, and the next when one is silent") {
  SourceBench bench;
  bench.ask(4, 1);
  bench.ask(5, 1);
  bench.open_snapshot(71);
  bench.open_snapshot(72);
  bench.read({.finished = 1});
  bench.read({.finished = 1});
  bench.ask(6, 1);
  CHECK(bench.reply_to(6).status() == pb::CopyReply::NOT_YET);
  bench.advance(CopySource::kIdleMax / 2);
  bench.ask(5, 1);
  bench.read({.finished = 1});
  bench.advance(CopySource::kIdleMax / 2);
  CHECK(bench.take_op<CloseSnapshot>().second.snapshot == 71);
  bench.ask(6, 1);
  bench.take_op<OpenSnapshot>();
}

TEST_CASE("copy source: the blocks of a session keep to the cluster's rate") {
  SourceBench bench;
  const uint64_t rate = bench.context.cluster.view->migration_rate();
  bench.ask(4, 1);
  bench.open_snapshot(71);
  bench.read({.block = std::string(rate, 'x'), .finished = 1});
  bench.ask(4, 1);
  CHECK(bench.env.submitted.empty());
  bench.advance(std::chrono::milliseconds(890));
  CHECK(bench.env.submitted.empty());
  bench.advance(std::chrono::milliseconds(20));
  bench.take_op<ReadBlock>();
}

TEST_CASE("copy source: a disk that cannot read is told, and asked again") {
  SourceBench bench;
  bench.ask(4, 1);
  SUBCASE("a block") {
    bench.open_snapshot(71);
    bench.complete({bench.take_op<ReadBlock>().first, Status(StatusCode::kIoError, "gone"), {}});
    CHECK(bench.reply_to(4).status() == pb::CopyReply::FAILED);
    bench.ask(4, 1);
  }
  SUBCASE("or take a snapshot") {
    bench.complete({bench.take_op<OpenSnapshot>().first, Status(StatusCode::kBusy, "full"), {}});
    CHECK(bench.reply_to(4).status() == pb::CopyReply::NOT_YET);
    bench.ask(4, 1);
    bench.open_snapshot(71);
  }
  bench.read({.finished = 1});
  CHECK(bench.reply_to(4).status() == pb::CopyReply::OK);
}

TEST_CASE("copy source: with the transition all its sessions end") {
  SourceBench bench;
  bench.ask(4, 1);
  bench.ask(5, 1);
  bench.open_snapshot(71);
  bench.open_snapshot(72);
  bench.read({.finished = 1});
  bench.read({.finished = 1});
  bench.context.cluster.view = settled(bench.context.cluster.view);
  bench.source.on_view_changed();
  CHECK(bench.take_op<CloseSnapshot>().second.snapshot == 71);
  CHECK(bench.take_op<CloseSnapshot>().second.snapshot == 72);
  bench.advance(10 * CopySource::kIdleMax);
  CHECK(bench.env.submitted.empty());
}

}  // namespace
}  // namespace torc::node::copy_source_test
