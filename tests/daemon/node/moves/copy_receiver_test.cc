#include "daemon/node/moves/copy_receiver.h"

#include <map>
#include <set>

#include "daemon/node/base/util/durable_counter.h"
#include "tests/daemon/node/moves/receiver_bench.h"

namespace torc::node::copy_receiver_test {
namespace {

using std::chrono::seconds;
using storage::StoreBlock;
using storage::WriteMeta;
using storage::WriteMetaResult;

TEST_CASE("copy receiver: it copies each partition from the owner whose place it takes") {
  ReceiverBench bench;
  bench.load();
  std::set<uint32_t> copied;
  for (auto all = bench.asked(); !all.empty(); all = bench.asked()) {
    CHECK(all.size() <= CopyReceiver::kStreamsMax);
    for (const auto& asked : all) {
      CHECK(asked.request.transition() == bench.context.cluster.view->transition_id());
      CHECK(asked.request.epoch() == bench.context.cluster.view->epoch());
      CHECK(asked.request.session() > uint64_t{2} << 32);
      for (const uint32_t partition : asked.request.partitions()) {
        const Move move{bench.context.cluster.view->owners(partition),
                        bench.context.cluster.view->next_owners(partition)};
        CHECK(replaced_by(move, id_of(4)) == id_of(asked.source));
        CHECK(copied.insert(partition).second);
      }
      bench.reply_all(asked);
      bench.store();
    }
  }
  const auto wanted = moving_to(*bench.context.cluster.view, id_of(4));
  CHECK(std::vector<uint32_t>(copied.begin(), copied.end()) == wanted);
  CHECK(wanted.size() > 20);
}

TEST_CASE("copy receiver: what it has copied is told to the voters once it is durable") {
  ReceiverBench bench;
  bench.load();
  const auto told = [&](uint32_t i) {
    uint32_t copied = 0;
    for (const pb::CopyProgress& progress :
         bench.take(i, &pb::Envelope::has_copy_progress, &pb::Envelope::copy_progress)) {
      CHECK(progress.transition() == bench.context.cluster.view->transition_id());
      copied = PartitionSet(progress.copied(), 64).size();
    }
    return copied;
  };
  for (auto all = bench.asked(); !all.empty(); all = bench.asked()) {
    for (const auto& asked : all) {
      bench.reply_all(asked);
      bench.store();
    }
  }
  CHECK(told(1) == 0);
  std::string stored;
  while (!bench.env.submitted.empty() || stored.empty()) {
    bench.advance(CopyReceiver::kConfirmInterval);
    if (bench.env.submitted.empty()) continue;
    CHECK(told(1) == 0);
    const auto [tag, write] = bench.take_op<WriteMeta>();
    REQUIRE(write.values.size() == 1);
    CHECK(write.values[0].first == "copied");
    stored = write.values[0].second;
    bench.complete({tag, Status(), WriteMetaResult{}});
    bench.advance(CopyReceiver::kConfirmInterval);
  }
  const auto wanted =
      static_cast<uint32_t>(moving_to(*bench.context.cluster.view, id_of(4)).size());
  CHECK(told(1) == wanted);
  CHECK(told(3) == wanted);
  // It is said again, since a message may be lost.
  bench.advance(CopyReceiver::kTellInterval);
  CHECK(told(1) == wanted);

  // After a restart it is known.
  pb::CopyState state;
  REQUIRE(state.ParseFromString(stored));
  ReceiverBench later;
  later.load({{"copied", state}});
  CHECK(later.asked().empty());
  pb::StatusReply status;
  later.receiver.describe(status);
  CHECK(status.copies() == wanted);
  CHECK(status.copied() == wanted);
}

TEST_CASE("copy receiver: the place is stored with each block, and a new life goes on there") {
  ReceiverBench bench;
  bench.load();
  const auto first = bench.asked().at(0);
  const std::vector<uint32_t> partitions = partitions_of(first.request);
  REQUIRE(partitions.size() > 2);
  bench.reply(bench.answer(first, 1, "m"));
  const StoreBlock block = bench.store();
  CHECK(block.block == "block");
  CHECK(block.expected == storage::BlockSummary{1, 2});
  REQUIRE(block.values.size() == 1);
  const std::string name = "copied/" + id_of(first.source).to_string();
  CHECK(block.values[0].first == name);
  pb::CopyState state;
  REQUIRE(state.ParseFromString(block.values[0].second));

  const auto first_request = [&](ReceiverBench& later) {
    for (const auto& asked : later.asked()) {
      if (asked.source == first.source) return asked.request;
    }
    FAIL("it is not asked");
    return pb::CopyRequest();
  };
  ReceiverBench later;
  later.load({{name, state}});
  pb::CopyRequest request = first_request(later);
  CHECK(request.after() == "m");
  CHECK(partitions_of(request) == std::vector<uint32_t>(partitions.begin() + 1, partitions.end()));

  // What was copied in an earlier transition means nothing.
  state.set_transition(state.transition() - 1);
  ReceiverBench other;
  other.load({{name, state}});
  request = first_request(other);
  CHECK(!request.has_after());
  CHECK(partitions_of(request) == partitions);
}

TEST_CASE("copy receiver: older writes than the source has purged are refused from then on") {
  ReceiverBench bench;
  bench.load();
  const auto asked = bench.asked().at(0);
  pb::Envelope reply = bench.answer(asked, 1, "m");
  reply.mutable_copy_reply()->add_purged(70);
  reply.mutable_copy_reply()->add_purged(90);
  bench.reply(reply);
  bench.write();
  CHECK(bench.fence.closed() == 90);
  const StoreBlock block = bench.store();
  CHECK(block.purged.size() == 2);
  CHECK(bench.fence.refused() == 90);
  REQUIRE(block.values.size() == 2);
  CHECK(block.values[1] == std::pair(std::string("closed"), encode_counter(90)));
}

TEST_CASE("copy receiver: blocks that it did not ask for, or has already, change nothing") {
  ReceiverBench bench;
  bench.load();
  const auto asked = bench.asked().at(0);
  const pb::Envelope good = bench.answer(asked, 0, "m");
  pb::Envelope wrong = good;
  SUBCASE("of an earlier session") {
    wrong.mutable_copy_reply()->set_session(asked.request.session() - 1);
  }
  SUBCASE("of another place") {
    wrong.mutable_copy_reply()->set_after("a");
  }
  SUBCASE("of a member that owns nothing") {
    wrong.set_from(id_of(9).value);
  }
  SUBCASE("twice") {
    bench.reply(good);
    bench.store();
  }
  bench.reply(wrong);
  CHECK(bench.env.submitted.empty());
}

// Copies all that the receiver asks for. Returns the sources of each partition.
std::map<uint32_t, std::set<uint32_t>> copy_all(ReceiverBench& bench) {
  std::map<uint32_t, std::set<uint32_t>> sources;
  for (auto all = bench.asked(); !all.empty(); all = bench.asked()) {
    for (const auto& asked : all) {
      for (const uint32_t partition : asked.request.partitions()) {
        sources[partition].insert(asked.source);
      }
      bench.reply_all(asked);
      bench.store();
    }
  }
  return sources;
}

// Those that n4 takes over from the member `i`, each copied from `sources`.
std::map<uint32_t, std::set<uint32_t>> replacing(const ClusterView& view, uint32_t i,
                                                 const std::set<uint32_t>& sources) {
  std::map<uint32_t, std::set<uint32_t>> partitions;
  for (const uint32_t partition : moving_to(view, id_of(4))) {
    const Move move{view.owners(partition), view.next_owners(partition)};
    if (replaced_by(move, id_of(4)) == id_of(i)) partitions[partition] = sources;
  }
  return partitions;
}

TEST_CASE("copy receiver: what an owner cannot give is merged from the others") {
  ReceiverBench bench;
  SUBCASE("it is dead") {
    bench.set_liveness(id_of(3), pb::DEAD);
  }
  SUBCASE("its disk hangs") {
    bench.context.health.refusals[id_of(3)].pace = DiskPace::kStuck;
  }
  bench.load();
  auto expected = replacing(*bench.context.cluster.view, 3, {1, 2});
  expected.merge(replacing(*bench.context.cluster.view, 1, {1}));
  expected.merge(replacing(*bench.context.cluster.view, 2, {2}));
  CHECK(copy_all(bench) == expected);
}

TEST_CASE("copy receiver: a merged copy is confirmed once it is healed, any other at once") {
  ReceiverBench bench;
  bench.defers_healing = true;
  bench.set_liveness(id_of(3), pb::DEAD);
  bench.load();
  std::set<uint32_t> merged;
  std::set<uint32_t> expected;
  for (const auto& [partition, sources] : copy_all(bench))
    (sources.size() > 1 ? merged : expected).insert(partition);
  REQUIRE(merged.size() > 1);
  REQUIRE_FALSE(expected.empty());
  const auto confirmed = [&] {
    for (int i = 0; i < 3; ++i) {
      bench.advance(CopyReceiver::kTellInterval);
      while (!bench.env.submitted.empty()) bench.write();
    }
    const auto told = bench.take(1, &pb::Envelope::has_copy_progress, &pb::Envelope::copy_progress);
    REQUIRE_FALSE(told.empty());
    const std::vector<uint32_t> partitions = PartitionSet(told.back().copied(), 64).partitions();
    return std::set(partitions.begin(), partitions.end());
  };
  CHECK(confirmed() == expected);
  CHECK(bench.asked().empty());
  CHECK(bench.healing.size() == merged.size());
  for (const uint32_t partition : merged) {
    bench.healing.at(partition)();
    expected.insert(partition);
    CHECK(confirmed() == expected);
  }
}

TEST_CASE("copy receiver: where the owners become fewer, it also asks one with a hung disk") {
  EpochChange change;
  change.joins.push_back(member(4));
  change.steps.replication = 2;
  ReceiverBench bench(view_of(next_epoch(*joined(*founded(), {2, 3}), change)));
  bench.context.health.refusals[id_of(3)].pace = DiskPace::kStuck;
  bench.load();
  const auto copied = copy_all(bench);
  REQUIRE_FALSE(copied.empty());
  for (const auto& [partition, sources] : copied) CHECK(sources.contains(3));
}

TEST_CASE("copy receiver: just started, it waits a little for a source that it has not heard of") {
  ReceiverBench bench(joining(*joined(*founded(), {2, 3}), {4}), id_of(3));
  bench.load();
  auto expected = replacing(*bench.context.cluster.view, 1, {1});
  expected.merge(replacing(*bench.context.cluster.view, 2, {2}));
  CHECK(copy_all(bench) == expected);
  SUBCASE("it lives") {
    bench.set_liveness(id_of(3), pb::ALIVE);
    bench.receiver.on_liveness_changed();
    CHECK(copy_all(bench) == replacing(*bench.context.cluster.view, 3, {3}));
  }
  SUBCASE("it is dead") {
    bench.advance(CopyReceiver::kHearsAllAfter);
    bench.take_op<WriteMeta>();  // what it has so far
    CHECK(copy_all(bench) == replacing(*bench.context.cluster.view, 3, {1, 2}));
  }
}

TEST_CASE("copy receiver: when its source dies it turns to others, and back when that returns") {
  ReceiverBench bench(joining(*joined(*founded(77, 2), {2}), {4}));
  bench.load();
  const auto all = bench.asked();
  REQUIRE(all.size() == 2);
  const auto& lost = all[0];
  bench.reply_all(all[1]);
  bench.store();
  bench.set_liveness(id_of(lost.source), pb::DEAD);
  bench.receiver.on_liveness_changed();
  // Of two owners either holds everything.
  const auto instead = bench.only_asked();
  CHECK(instead.source == all[1].source);
  CHECK(partitions_of(instead.request) == partitions_of(lost.request));
  bench.reply_all(lost);  // too late
  CHECK(bench.env.submitted.empty());
  bench.reply_all(instead);
  bench.store();
  CHECK(bench.asked().empty());
}

TEST_CASE("copy receiver: of a partition that others have settled, a late copy is not taken") {
  ReceiverBench bench;
  bench.load();
  const auto late = bench.asked().at(0);
  const uint32_t partition = late.request.partitions(0);
  EpochChange change;
  change.transition = bench.context.cluster.view->transition_id();
  change.copied = PartitionSet(bench.context.cluster.view->partitions());
  change.copied.insert(partition);
  bench.adopt(view_of(next_epoch(*bench.context.cluster.view, change)));
  REQUIRE(bench.context.cluster.view->is_settled(partition));
  bench.reply(bench.answer(late, 1));
  CHECK(bench.env.submitted.empty());
  const auto now = bench.asked().at(0);
  CHECK(now.source == late.source);
  CHECK(now.request.partitions_size() == late.request.partitions_size() - 1);
}

TEST_CASE("copy receiver: with the transition everything it had begun ends") {
  ReceiverBench bench;
  bench.load();
  const auto asked = bench.asked().at(0);
  bench.reply(bench.answer(asked, 0, "m"));
  bench.adopt(settled(bench.context.cluster.view));
  bench.store();
  bench.env.take_sent();
  bench.reply(bench.answer(asked, 0, "m"));
  bench.advance(seconds(60));
  CHECK(bench.env.sent.empty());
  CHECK(bench.env.submitted.empty());
  pb::StatusReply status;
  bench.receiver.describe(status);
  CHECK(status.copies() == 0);
}

TEST_CASE("copy receiver: people are told how much there is to copy, and what it waits for") {
  ReceiverBench bench(joining(*founded(77, 1), {4}));
  bench.load();
  bench.reply(bench.answer(bench.only_asked(), 1, "m"));
  bench.store();
  pb::StatusReply status;
  bench.receiver.describe(status);
  CHECK(status.copies() == moving_to(*bench.context.cluster.view, id_of(4)).size());
  CHECK(status.copied() == 0);  // not durable yet
  CHECK(status.copied_bytes() == std::string("block").size());
  CHECK(status.copy_waits_for() == "n1");
  bench.set_liveness(id_of(1), pb::DEAD);
  bench.receiver.on_liveness_changed();
  bench.receiver.describe(status);
  CHECK(status.copy_waits_for() == "n1 (dead)");
}

TEST_CASE("copy receiver: a dead source is not named where the living are enough") {
  ReceiverBench bench;
  bench.set_liveness(id_of(3), pb::DEAD);
  bench.context.disk.space = DiskSpace{.free = 9, .total = 100};  // so no stream runs
  bench.load();
  pb::StatusReply status;
  bench.receiver.describe(status);
  CHECK(status.copy_waits_for() == "");
  bench.set_liveness(id_of(2), pb::DEAD);
  bench.receiver.describe(status);
  CHECK(status.copy_waits_for() == "n2 (dead), n3 (dead)");
}

}  // namespace
}  // namespace torc::node::copy_receiver_test
