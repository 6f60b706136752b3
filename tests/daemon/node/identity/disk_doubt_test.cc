#include "daemon/node/identity/disk_doubt.h"

#include <doctest/doctest.h>

#include <optional>

#include "tests/daemon/node/identity/doubt_bench.h"

namespace torc::node::disk_doubt_test {
namespace {

TEST_CASE("disk doubt: it ends at once when all others have seen no more than there is") {
  DoubtBench bench;
  CHECK(bench.asked().is_doubtful());
  bench.answer(2, 100);
  CHECK(bench.context.disk.is_doubtful);
  bench.answer(3, 0);
  CHECK(!bench.context.disk.is_doubtful);
  CHECK(bench.doubt.take_changed());
}

TEST_CASE("disk doubt: a majority is enough when the rest does not answer soon") {
  DoubtBench bench;
  bench.answer(2, 100);
  bench.advance(DiskDoubt::kPatience / 2);
  CHECK(bench.context.disk.is_doubtful);
  bench.advance(DiskDoubt::kPatience * 2);
  CHECK(!bench.context.disk.is_doubtful);
}

TEST_CASE("disk doubt: who saw more is heard also after a majority has confirmed the disk") {
  DoubtBench bench;
  bench.answer(2, 100);
  bench.advance(DiskDoubt::kPatience * 2);
  REQUIRE(!bench.context.disk.is_doubtful);
  CHECK(bench.doubt.take_changed());
  bench.answer(3, 101);
  CHECK(bench.context.disk.is_doubtful);
  CHECK(bench.doubt.take_changed());
}

TEST_CASE(
    "disk doubt: what others say of the member that had its address before is nothing to it") {
  DoubtBench bench;
  bench.asker = bench.present() + 1;
  bench.answer(2, 101);
  bench.answer(3, 0);
  bench.asker.reset();
  bench.answer(2, 0);
  bench.answer(3, 0);
  CHECK(!bench.context.disk.is_doubtful);
}

TEST_CASE("disk doubt: what was written since an earlier start does not hide a loss") {
  pb::DiskHistory history = DoubtBench::earlier_start(20);
  DoubtBench::add_start(history, 8, 100);
  SUBCASE("of the end of that start") {
    DoubtBench bench(5000, history);
    bench.answer(2, 101);
    bench.answer(3, 0);
    CHECK(bench.context.disk.is_doubtful);
  }
  SUBCASE("of a whole start, which the disk does not know") {
    DoubtBench bench(5000, history);
    bench.answer(2, 21, true, 9);
    bench.answer(3, 0);
    CHECK(bench.context.disk.is_doubtful);
  }
  SUBCASE("and marks that an early release has stored name no start") {
    DoubtBench bench(5000, history);
    bench.answer(2, 5000, true, 0);
    bench.answer(3, 4999, true, 0);
    CHECK(!bench.context.disk.is_doubtful);
  }
  SUBCASE("and such a mark is higher") {
    DoubtBench bench(5000, history);
    bench.answer(2, 5001, true, 0);
    bench.answer(3, 0);
    CHECK(bench.context.disk.is_doubtful);
  }
  SUBCASE("and nothing is lost") {
    DoubtBench bench(5000, history);
    bench.answer(2, 20, true, 6);
    bench.answer(3, 5000, true, 8);
    CHECK(!bench.context.disk.is_doubtful);
  }
}

TEST_CASE("disk doubt: earlier starts are forgotten once every member speaks of this one") {
  DoubtBench bench;
  bench.answer(2, 100);
  bench.answer(3, 0);
  REQUIRE(!bench.context.disk.is_doubtful);
  bench.env.submitted.clear();
  bench.context.runtime.disk_mark.stored = 102;
  bench.answer(2, 101, true, bench.present());
  CHECK(bench.env.submitted.empty());
  bench.answer(3, 102, true, bench.present());
  const auto stored = std::get<storage::WriteMeta>(bench.take_request().op);
  pb::DiskHistory history;
  REQUIRE(history.ParseFromString(stored.values.at(0).second));
  REQUIRE(history.starts_size() == 1);
  CHECK(history.starts(0).start() == bench.present());
}

TEST_CASE("disk doubt: a daemon that is behind gives up its disk when all others can help") {
  DoubtBench bench;
  bench.answer(3, 101, false);
  bench.answer(2, 0);
  bench.advance(DiskDoubt::kAlarmAfter * 2, [&] {
    bench.answer(2, 0);
    bench.answer(3, 101, false);
  });
  CHECK(bench.context.disk.is_doubtful);
  CHECK(!bench.context.runtime.planned_end);
  CHECK(bench.context.runtime.conditions.alarms().size() == 1);

  bench.answer(3, 101);
  bench.advance(DiskDoubt::kAskLast);
  REQUIRE(bench.context.runtime.planned_end);
  CHECK(bench.context.runtime.planned_end->code == ExitCode::kDataLost);
}

TEST_CASE("disk doubt: a store that opened without its end waits for a copy, or an operator") {
  pb::DiskHistory history;
  REQUIRE(history.ParseFromString(
      DiskDoubt::note_loss(DoubtBench::earlier_start(20).SerializeAsString())));
  DoubtBench bench(100, history);
  // The others have lost theirs as well, and know of nothing.
  bench.advance(DiskDoubt::kAlarmAfter * 2, [&] {
    bench.answer(2, 0, false);
    bench.answer(3, 0, false);
  });
  CHECK(bench.context.disk.is_doubtful);
  CHECK(!bench.context.runtime.planned_end);
  REQUIRE(bench.context.runtime.conditions.alarms().size() == 1);
  CHECK(bench.context.runtime.conditions.alarms().front().contains("was not whole when it opened"));
  CHECK(bench.context.runtime.conditions.alarms().front().find("torc accept-loss") !=
        std::string::npos);
  SUBCASE("an operator accepts the loss") {
    bench.doubt.accept_loss(1, bench.config.name);
    while (const NodeId source = bench.doubt.catches_up_with())
      bench.doubt.on_caught_up(source, true);
    CHECK(!bench.context.disk.is_doubtful);
  }
  SUBCASE("the others are sound again") {
    bench.answer(2, 0);
    bench.answer(3, 0);
    bench.advance(DiskDoubt::kAskLast);
    REQUIRE(bench.context.runtime.planned_end);
    CHECK(bench.context.runtime.planned_end->code == ExitCode::kDataLost);
  }
}

TEST_CASE("disk doubt: without self-repair a daemon that is behind stops with advice") {
  DoubtBench bench;
  bench.config.self_repair = false;
  bench.answer(2, 101);
  REQUIRE(bench.env.stopped);
  CHECK(bench.env.stopped->first == ExitCode::kFailed);
  CHECK(bench.env.stopped->second.find("--replace") != std::string::npos);
}

TEST_CASE("disk doubt: without self-repair the others hear of damage, and of its end") {
  DoubtBench bench;
  bench.config.self_repair = false;
  bench.answer(2, 100);
  bench.answer(3, 0);
  bench.advance(DiskDoubt::kAskLast);
  const auto told = [&] { return PartitionSet(bench.asked().unreadable(), 8).partitions(); };
  bench.context.disk.note_read(1, {StatusCode::kCorruption, "a bad block"}, false);
  bench.doubt.on_damage("a table is damaged");
  CHECK(told() == std::vector<uint32_t>{1});
  CHECK_FALSE(bench.env.stopped);
  CHECK_FALSE(bench.context.runtime.planned_end);
  bench.context.disk.note_read(1, {}, true);
  bench.advance(DiskDoubt::kAskLast);
  CHECK(told().empty());
}

TEST_CASE("disk doubt: no loss is offered for what may be the directory of another cluster") {
  DoubtBench bench;
  bench.context.health.is_called_by_others = true;
  bench.advance(DiskDoubt::kAlarmAfter * 2);
  REQUIRE(bench.context.runtime.conditions.alarms().size() == 1);
  CHECK(bench.context.runtime.conditions.alarms().front().ends_with(
      "is this the right data directory?"));
}

TEST_CASE("disk doubt: damage that the others cannot make up for can be accepted") {
  DoubtBench bench;
  bench.answer(2, 100);
  bench.answer(3, 0);
  bench.doubt.on_damage("a table is damaged");
  CHECK(bench.asked().is_damaged());
  bench.advance(DiskDoubt::kAlarmAfter * 2);
  REQUIRE(bench.context.runtime.conditions.alarms().size() == 1);
  CHECK(bench.context.runtime.conditions.alarms().front().contains("accept-loss"));
  bench.doubt.accept_loss(1, bench.config.name);
  CHECK(bench.context.disk.skips_damage);
}

TEST_CASE("disk doubt: damage does not hide that the disk is an old one") {
  DoubtBench bench;
  bench.doubt.on_damage("a table is damaged");
  bench.answer(2, 101);
  CHECK(bench.context.disk.has_lost_writes);
}

TEST_CASE("disk doubt: a member that speaks but does not answer holds up an accepted disk once") {
  DoubtBench bench;
  bench.answer(2, 101);
  bench.doubt.accept_loss(1, bench.config.name);
  bench.doubt.on_caught_up(id_of(2), false);
  CHECK(!bench.context.disk.is_doubtful);
  CHECK(bench.context.runtime.conditions.alarms().back().contains("deleted keys can come back"));
  bench.doubt.note_mark(Bench::message(3));
  CHECK(bench.context.disk.is_doubtful);
  bench.doubt.on_caught_up(bench.doubt.catches_up_with(), false);
  bench.doubt.note_mark(Bench::message(3));
  CHECK(!bench.context.disk.is_doubtful);
}

TEST_CASE("disk marks: others are told what was seen of them, also after a restart") {
  DoubtBench bench;
  const auto follow = [&](uint32_t judged, uint32_t start) {
    bench.marks.follow(id_of(2), judged, {0, start});
  };
  follow(0, 5);
  bench.marks.note(id_of(2), {7, 5});
  bench.marks.note(id_of(2), {6, 5});
  bench.marks.note(id_of(9), {7, 5});
  CHECK(bench.marks.seen(id_of(2)).stored == 7);
  CHECK(bench.marks.seen(id_of(9)).stored == 0);  // no member

  // It starts anew. Until it knows what was seen before, its marks do not count.
  CHECK(bench.marks.note(id_of(2), {8, 6}));
  CHECK(!bench.marks.note(id_of(2), {8, 6}));  // not again so soon
  follow(0, 6);
  CHECK(bench.marks.seen(id_of(2)).stored == 7);
  bench.advance(DiskMarks::kStoreDelay);
  const auto stored = std::get<storage::StoreBlock>(bench.take_request().op);
  DiskMarks later(bench.context.runtime, bench.context.cluster);
  later.start(stored.values.at(0).second);
  CHECK(later.seen(id_of(2)).stored == 7);
  CHECK(later.seen(id_of(2)).start == 5);

  follow(5, 6);
  bench.marks.note(id_of(2), {9, 6});
  CHECK(bench.marks.seen(id_of(2)).stored == 9);
}

TEST_CASE(
    "disk doubt: a machine that goes back with its memory is told, and its loss can be accepted") {
  DoubtBench bench;
  bench.marks.follow(id_of(2), 0, {500, 9});
  CHECK(bench.marks.note(id_of(2), {300, 9}));

  for (const uint32_t member : {2, 3}) bench.answer(member, 100);
  bench.answer(2, 100, true, bench.present());
  CHECK_FALSE(bench.context.disk.is_doubtful);
  bench.answer(2, 500, true, bench.present());
  CHECK(bench.context.disk.has_lost_writes);
  bench.doubt.accept_loss(1, "n1");
  bench.answer(2, 500, true, bench.present());
  CHECK_FALSE(bench.context.disk.has_lost_writes);
}

TEST_CASE("disk doubt: a member has its data although others' data moves") {
  DoubtBench bench;
  for (const uint32_t member : {2, 3}) bench.answer(member, 100);
  bench.context.cluster.view = joining(*bench.context.cluster.view, {4});
  CHECK(bench.doubt.has_its_data());
}

TEST_CASE("disk marks: a daemon that has forgotten all of a member follows it again") {
  DoubtBench bench;
  bench.marks.follow(id_of(2), 5, {70, 5});
  CHECK(bench.marks.seen(id_of(2)).stored == 70);
}

TEST_CASE("disk marks: another start of a member counts once it has heard what was seen") {
  DoubtBench bench;
  bench.marks.follow(id_of(2), 0, {70, 5});
  pb::Envelope message = Bench::message(2);
  message.set_disk_start(6);
  CHECK_FALSE(bench.doubt.is_unjudged(message));  // it is in doubt, and knows it
  message.set_disk_mark(10);
  CHECK(bench.doubt.is_unjudged(message));
  bench.marks.follow(id_of(2), 5, {10, 6});
  CHECK_FALSE(bench.doubt.is_unjudged(message));
}

TEST_CASE("disk doubt: no store is given up while the others are in a newer epoch") {
  DoubtBench bench;
  const auto hear = [&](uint64_t epoch) {
    for (int round = 0; round < 5; ++round) {
      for (const uint32_t from : {2u, 3u}) {
        pb::Envelope reply = bench.message(from);
        pb::DiskAnswer& answer = *reply.mutable_disk_answer();
        answer.set_asker(bench.present());
        answer.set_seen(200);
        answer.set_start(kEarlier);
        answer.set_is_sound(true);
        answer.set_epoch(epoch);
        bench.doubt.on_message(reply);
      }
      bench.advance(DiskDoubt::kAskLast);
    }
  };
  hear(bench.context.cluster.view->epoch() + 1);
  CHECK_FALSE(bench.context.runtime.planned_end);
  hear(bench.context.cluster.view->epoch());
  CHECK(bench.context.runtime.planned_end);
}

TEST_CASE("disk doubt: a damaged store stays while all sources have given up blocks") {
  DoubtBench bench;
  for (const uint32_t from : {2u, 3u}) bench.answer(from, 0);
  bench.doubt.on_damage("a bad block");
  const auto hear = [&](bool is_one_sound) {
    for (int round = 0; round < 3; ++round) {
      for (const uint32_t from : {2u, 3u}) {
        pb::Envelope reply = bench.message(from);
        reply.mutable_disk_answer()->set_asker(bench.present());
        reply.mutable_disk_answer()->set_is_sound(is_one_sound && from == 2);
        reply.mutable_disk_answer()->set_skips_damage(!is_one_sound || from == 3);
        bench.doubt.on_message(reply);
      }
      bench.advance(DiskDoubt::kAskLast);
    }
    return bench.doubt.take_wants_comparison();
  };
  CHECK_FALSE(hear(false));
  CHECK(hear(true));
}

TEST_CASE("disk doubt: a damaged store stays if its comparison has shown damage elsewhere") {
  for (const bool stays_sound : {true, false}) {
    DoubtBench bench;
    for (const uint32_t from : {2u, 3u}) bench.answer(from, 0);
    bench.doubt.on_damage("a bad block");
    const auto hear = [&](bool is_sound) {
      bench.advance(DiskDoubt::kAskLast);
      bench.answer(2, 0, is_sound);
      bench.answer(3, 0);
    };
    for (int round = 0; round < 3; ++round) hear(true);
    REQUIRE(bench.doubt.take_wants_comparison());
    bench.doubt.on_compared();
    for (int round = 0; round < 3 && !bench.context.runtime.planned_end; ++round) hear(stays_sound);
    CHECK(bool{bench.context.runtime.planned_end} == stays_sound);
  }
}

TEST_CASE("disk doubt: a member is not sound from the first read that has met damage") {
  DoubtBench bench;
  for (const uint32_t from : {2u, 3u}) bench.answer(from, 0);
  enum Disk { kWhole, kDamaged, kUnknown };
  for (const Disk disk : {kWhole, kDamaged, kUnknown}) {
    bench.context.disk.awaits_damage_report = disk == kUnknown;
    bench.context.disk.unreadable = PartitionSet(bench.context.cluster.view->partitions());
    if (disk == kDamaged) bench.context.disk.unreadable.insert(1);
    pb::Envelope question = bench.message(2);
    question.mutable_disk_question()->set_asker(9);
    bench.doubt.on_message(question);
    CHECK(bench.env.take_sent().back().message.disk_answer().is_sound() == (disk == kWhole));
  }
}

TEST_CASE("disk marks: that another start counts now is stored at once") {
  DoubtBench bench;
  bench.marks.follow(id_of(2), 0, {7, 5});
  bench.marks.follow(id_of(2), 5, {9, 6});
  bench.advance(Duration());
  DiskMarks later(bench.context.runtime, bench.context.cluster);
  later.start(std::get<storage::StoreBlock>(bench.take_request().op).values.at(0).second);
  CHECK(later.seen(id_of(2)).start == 6);
}

TEST_CASE("disk marks: a start that only others saw has to be judged, also after a restart") {
  DoubtBench bench, voter;
  bench.marks.follow(id_of(2), 0, {7, 5});
  voter.marks.follow(id_of(2), 0, {9, 6});
  bench.marks.learn(voter.marks.of_others());
  bench.advance(Duration());
  DiskMarks later(bench.context.runtime, bench.context.cluster);
  later.start(std::get<storage::StoreBlock>(bench.take_request().op).values.at(0).second);
  CHECK(later.to_judge(id_of(2), 5).start == 6);
  later.follow(id_of(2), 6, {10, 5});
  CHECK(later.to_judge(id_of(2), 5).start == 5);
}

}  // namespace
}  // namespace torc::node::disk_doubt_test
