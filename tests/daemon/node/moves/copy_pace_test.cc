// The pace of the CopyReceiver: what its disk, its sources and the cluster's settings allow.
#include <algorithm>
#include <optional>
#include <set>
#include <vector>

#include "daemon/node/moves/catch_up.h"
#include "tests/daemon/node/moves/receiver_bench.h"

namespace torc::node::copy_pace_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using storage::ReadMeta;
using storage::StoreBlock;

TEST_CASE("copy pace: it asks for one block ahead of its disk and no more") {
  ReceiverBench bench;
  bench.load();
  const auto first = bench.asked().at(0);
  const auto next = [&] {
    for (const auto& asked : bench.asked()) {
      if (asked.source == first.source) return std::optional(asked);
    }
    return std::optional<ReceiverBench::Asked>();
  };
  bench.reply(bench.answer(first, 0, "b", "one"));
  const auto second = next();
  REQUIRE(second);
  CHECK(second->request.after() == "b");
  bench.reply(bench.answer(*second, 0, "c", "two"));
  CHECK(!next());
  bench.advance(seconds(10));
  CHECK(!next());
  CHECK(bench.env.submitted.size() == 1);

  CHECK(bench.store().block == "one");
  const auto third = next();
  REQUIRE(third);
  CHECK(third->request.after() == "c");
  CHECK(bench.store().block == "two");
}

TEST_CASE("copy pace: a block that the disk refuses is copied again, and people are told") {
  ReceiverBench bench;
  bench.load();
  const auto first = bench.asked().at(0);
  bench.reply(bench.answer(first, 0, "b"));
  bench.store();
  const auto second = bench.only_asked();
  bench.reply(bench.answer(second, 0, "c"));
  bench.asked();
  bench.store(Status(StatusCode::kIoError, "no space"));
  CHECK(bench.context.runtime.conditions.alarms() ==
        std::vector<std::string>{"data that moves here cannot be stored: no space"});
  bench.advance(CopyReceiver::kAskAgainMax);
  std::optional<ReceiverBench::Asked> again;
  for (const auto& asked : bench.asked()) {
    if (asked.source == first.source) again = asked;
  }
  REQUIRE(again);
  CHECK(again->request.session() > second.request.session());
  CHECK(again->request.after() == "b");
  bench.reply(bench.answer(*again, 0, "c"));
  bench.store();
  CHECK(bench.context.runtime.conditions.alarms().empty());
}

TEST_CASE("copy pace: a full storage queue is tried again, ever more rarely, and is no alarm") {
  ReceiverBench bench(joining(*founded(77, 1), {4}));
  bench.load();
  auto asked = bench.only_asked();
  for (Duration wait = CopyReceiver::kNotYet; wait < seconds(1); wait *= 2) {
    bench.reply(bench.answer(asked, 0, "b"));
    bench.asked();  // the next block
    bench.store(Status(StatusCode::kBusy, "the storage queue is full"));
    CHECK(bench.context.runtime.conditions.alarms().empty());
    bench.advance(wait - milliseconds(1));
    CHECK(bench.asked().empty());
    bench.advance(milliseconds(1));
    asked = bench.only_asked();
    CHECK(!asked.request.has_after());
  }
  bench.reply_all(asked);
  bench.store();
  CHECK(bench.asked().empty());
}

void fail(ReceiverBench& bench, const ReceiverBench::Asked& asked) {
  pb::Envelope failed = bench.answer(asked, 0);
  failed.mutable_copy_reply()->set_status(pb::CopyReply::FAILED);
  bench.reply(failed);
}

// What it writes of its progress is never durable.
void advance_and_forget(ReceiverBench& bench, Duration time) {
  bench.advance(time);
  std::erase_if(bench.env.submitted, [](const auto& request) {
    return std::holds_alternative<storage::WriteMeta>(request.op);
  });
}

TEST_CASE("copy pace: a source that cannot read what is wanted is named as damaged") {
  ReceiverBench bench(joining(*founded(77, 1, 16), {4}));
  bench.load();
  fail(bench, bench.only_asked());
  pb::StatusReply status;
  bench.receiver.describe(status);
  CHECK(status.copy_waits_for() == "n1 (damaged)");
}

TEST_CASE("copy pace: however many partitions cannot be read, the others are copied") {
  ReceiverBench bench(joining(*founded(77, 1, 4096), {4}));
  bench.load();
  const auto wanted = moving_to(*bench.context.cluster.view, id_of(4));
  constexpr size_t kLost = CopyReceiver::kSessionPartitionsMax + 100;
  REQUIRE(wanted.size() > kLost + 100);
  std::set<uint32_t> left(wanted.begin(), wanted.end());
  std::set<uint32_t> failed;
  const auto answer_until = [&](const auto& is_done, bool is_mended) {
    for (size_t answers = 0; !is_done(); ++answers) {
      REQUIRE(answers < 10 * wanted.size());
      for (const auto& asked : bench.asked()) {
        const uint32_t partition = asked.request.partitions(0);
        if (!is_mended && partition <= wanted.at(kLost - 1)) {
          failed.insert(partition);
          fail(bench, asked);
          continue;
        }
        bench.reply(bench.answer(asked, 1));
        bench.store();
        left.erase(partition);
      }
      advance_and_forget(bench, CopyReceiver::kNotYet);
    }
  };
  answer_until([&] { return left.size() == kLost; }, false);
  CHECK(failed.size() == kLost);
  answer_until([&] { return left.empty(); }, true);
}

TEST_CASE("copy pace: what a source cannot read is merged from the other owners") {
  ReceiverBench bench;
  bench.load();
  const auto lost = bench.asked().at(0);
  const uint32_t partition = lost.request.partitions(0);
  std::set<uint32_t> sources;
  for (auto all = std::vector{lost}; sources.size() < 2; all = bench.asked()) {
    REQUIRE(bench.context.runtime.now.at < Instant(seconds(100)));
    for (const auto& asked : all) {
      if (asked.request.partitions(0) == partition && asked.source == lost.source) {
        fail(bench, asked);
        continue;
      }
      const auto partitions = partitions_of(asked.request);
      if (std::ranges::find(partitions, partition) != partitions.end() &&
          asked.source != lost.source) {
        sources.insert(asked.source);
      }
      // All but the one that is lost, which comes last.
      const bool is_lost = asked.source == lost.source && partitions.back() == partition;
      bench.reply(bench.answer(asked, static_cast<uint32_t>(partitions.size() - is_lost)));
      bench.store();
    }
    advance_and_forget(bench, milliseconds(500));
  }
  CHECK(!sources.contains(lost.source));
}

TEST_CASE("copy pace: a partition that its source cannot read does not hold up the others") {
  ReceiverBench bench;
  bench.load();
  const auto first = bench.asked().at(0);
  const auto wanted = partitions_of(first.request);
  REQUIRE(wanted.size() > 2);
  fail(bench, first);
  bench.advance(CopyReceiver::kNotYet);
  const auto second = bench.only_asked();
  CHECK(second.source == first.source);
  CHECK(partitions_of(second.request).front() == wanted.at(1));
  CHECK(partitions_of(second.request).back() == wanted.at(0));

  // It alone is left, and fails again. Another session asks for what has not been asked for yet.
  const auto others = static_cast<uint32_t>(wanted.size() - 1);
  bench.reply(bench.answer(second, others));
  bench.store();
  const auto last = bench.only_asked();
  CHECK(partitions_of(last.request) == std::vector<uint32_t>{wanted.at(0)});
  fail(bench, last);
  bench.advance(CopyReceiver::kAskAgainMax);
  for (const auto& asked : bench.asked()) {
    if (asked.source == first.source) CHECK(asked.request.session() > first.request.session());
  }
}

TEST_CASE("copy pace: a source that is silent or not ready is asked again, ever more rarely") {
  // Of one owner there is one stream.
  ReceiverBench bench(joining(*founded(77, 1), {4}));
  bench.load();
  auto asked = bench.only_asked();
  const auto times_asked = [&](Duration time) {
    bench.advance(time);
    return bench.requests_to(1).size();
  };
  SUBCASE("silent") {
    CHECK(times_asked(CopyReceiver::kAskAgain - milliseconds(1)) == 0);
    CHECK(times_asked(milliseconds(1)) == 1);
    CHECK(times_asked(CopyReceiver::kAskAgain * 2 - milliseconds(1)) == 0);
    CHECK(times_asked(milliseconds(1)) == 1);
    CHECK(times_asked(seconds(60)) >= 14);
  }
  SUBCASE("not ready") {
    for (Duration wait = CopyReceiver::kNotYet; wait < seconds(1); wait *= 2) {
      pb::Envelope message = bench.answer(asked, 0);
      message.mutable_copy_reply()->set_status(pb::CopyReply::NOT_YET);
      bench.reply(message);
      CHECK(times_asked(wait - milliseconds(1)) == 0);
      bench.advance(milliseconds(1));
      asked = bench.only_asked();
    }
    CHECK(bench.env.submitted.empty());
  }
  bench.reply_all(asked);
  bench.store();
}

TEST_CASE("copy pace: while moves are paused it asks for nothing, and then goes on") {
  ReceiverBench bench(joining(*founded(77, 1), {4}));
  bench.load();
  const auto asked = bench.only_asked();
  bench.adopt(throttled(*bench.context.cluster.view, 0, true));
  SUBCASE("with the block that came meanwhile") {
    bench.reply(bench.answer(asked, 0, "m"));
    bench.store();
  }
  SUBCASE("though the answer was lost") {}
  bench.advance(seconds(60));
  CHECK(bench.asked().empty());
  bench.adopt(throttled(*bench.context.cluster.view, 0, false));
  const auto next = bench.only_asked();
  CHECK(next.request.session() == asked.request.session());
  bench.reply_all(next);
  bench.store();
  CHECK(bench.asked().empty());
}

TEST_CASE("copy pace: while the disk is nearly full it asks for nothing, also within a stream") {
  ReceiverBench bench;
  bench.load();
  const auto first = bench.asked().at(0);
  bench.context.disk.space = DiskSpace{.free = 9, .total = 100};
  bench.reply(bench.answer(first, 0, "b"));
  bench.store();
  CHECK(bench.asked().empty());
  CHECK(bench.context.runtime.conditions.alarms().size() == 1);
  bench.advance(seconds(20));
  CHECK(bench.asked().empty());

  bench.context.disk.space->free = DiskSpace{.total = 100}.reserve_for_moves();
  bench.advance(CopyReceiver::kAskAgainMax);
  CHECK(!bench.asked().empty());
  CHECK(bench.context.runtime.conditions.alarms().size() ==
        1);  // the next block would raise it again

  bench.context.disk.space->free = 50;
  bench.advance(CopyReceiver::kAskAgainMax);
  CHECK(bench.context.runtime.conditions.alarms().empty());
}

TEST_CASE("copy pace: blocks take their room before the disk is looked at again") {
  ReceiverBench bench(joining(*founded(77, 1), {4}));
  constexpr uint64_t kTotal = uint64_t{1} << 40;
  bench.context.disk.space = {.free = DiskSpace{.total = kTotal}.reserve_for_moves() + 3000,
                              .total = kTotal};
  bench.load();
  for (const char* last_key : {"a", "b"}) {
    bench.reply(bench.answer(bench.only_asked(), 0, last_key, std::string(1000, 'x')));
    bench.store();
  }
  CHECK(bench.asked().empty());
}

TEST_CASE("copy pace: sessions with sources that no stream reaches keep no others from beginning") {
  ReceiverBench bench;
  bench.load();
  for (const auto& asked : bench.asked())
    bench.context.health.without_streams.insert(id_of(asked.source));
  REQUIRE(bench.context.health.without_streams.size() == CopyReceiver::kStreamsMax);
  bench.advance(CopyReceiver::kAskAgain);
  CHECK(bench.asked().size() == 3);
}

TEST_CASE("copy pace: it keeps to the cluster's rate, whatever its sources send") {
  const auto view = joining(*founded(77, 1), {4});
  ReceiverBench bench(throttled(*view, 1000, false));
  bench.load();
  bench.reply(bench.answer(bench.only_asked(), 0, "m", std::string(2100, 'x')));
  bench.store();
  bench.advance(milliseconds(1990));
  CHECK(bench.asked().empty());
  bench.advance(milliseconds(20));
  CHECK(bench.only_asked().request.after() == "m");
}

TEST_CASE("copy pace: a disk that cannot tell what was copied before is asked again") {
  ReceiverBench bench(joining(*founded(77, 1), {4}));
  bench.complete({bench.take_op<ReadMeta>().first, Status(StatusCode::kIoError, "gone"), {}});
  CHECK(bench.asked().empty());
  bench.advance(CopyReceiver::kAskAgainMax);
  bench.load();
  bench.reply_all(bench.only_asked());
  bench.store();
  CHECK(bench.asked().empty());
}

TEST_CASE("copy pace: the blocks of a catch-up take their room, and leave the reserve") {
  MovesBench bench(joined(*founded(), {2, 3}), 1);
  PurgeFence fence(bench.context.runtime);
  CatchUp catch_up(bench.context.runtime, bench.context.cluster, bench.context.health,
                   bench.context.disk, fence);
  bench.context.disk.space = {.free = DiskSpace::kReserveMax + 1000, .total = uint64_t{1} << 40};
  catch_up.begin(id_of(2), true);
  bench.complete({bench.take_op<storage::ReadMeta>().first, Status(), storage::ReadMetaResult{}});
  const auto answer = [&] {
    const pb::CopyRequest request = bench.env.sent.back().message.catch_up();
    pb::Envelope message = bench.message(2);
    pb::CopyReply& reply = *message.mutable_catch_up_reply();
    reply.set_session(request.session());
    reply.set_partition(request.partitions(0));
    reply.set_block(std::string(1000, 'x'));
    reply.set_records(1);
    reply.set_finished(1);
    catch_up.on_reply(message);
    bench.context.runtime.scheduler.run();
  };
  answer();
  bench.complete(
      {bench.take_op<storage::StoreBlock>().first, Status(), storage::StoreBlockResult{1000}});
  CHECK(bench.context.disk.space->free == DiskSpace::kReserveMax - 1000);
  answer();
  CHECK(bench.context.disk.space->free == DiskSpace::kReserveMax - 1000);
  for (const bool is_low : {false, true}) {  // as measured
    bench.context.disk.is_disk_low = is_low;
    bench.advance(CatchUp::kAskAgain);
    CHECK(bench.env.sent.back().message.catch_up().wants_all() != is_low);
  }
}

}  // namespace
}  // namespace torc::node::copy_pace_test
