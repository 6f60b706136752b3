// When TORC.ACCEPTLOSS is answered.
#include "tests/daemon/node/identity/doubt_bench.h"

namespace torc::node::accepted_loss_test {
namespace {

TEST_CASE("accepted loss: a write of it that fails is repeated, and the operator waits for that") {
  DoubtBench bench;
  bench.doubt.accept_loss(1, "n1");
  bench.refuse();
  bench.advance(DiskDoubt::kAskLast);
  CHECK(bench.env.answers.empty());
  const storage::StorageRequest again = bench.take_request();
  CHECK(std::get<storage::WriteMeta>(again.op).disk_mark_min > DiskDoubt::kMarkLeap);
  bench.complete({again.tag, Status(), {}});
  CHECK(std::holds_alternative<TextReply>(bench.env.answers.at(1)));
}

TEST_CASE("accepted loss: a later start of the member does not confirm it") {
  DoubtBench bench;
  const auto ask = [&](uint64_t start, bool is_damaged) {
    pb::Envelope message = Bench::message(2);
    message.mutable_disk_question()->set_asker(start);
    message.mutable_disk_question()->set_is_damaged(is_damaged);
    message.mutable_disk_question()->set_has_open_loss(is_damaged);
    bench.doubt.on_message(message);
  };
  ask(5, true);
  bench.doubt.accept_loss(1, "n2");
  ask(6, false);
  SUBCASE("it stays a member") {}
  SUBCASE("it is no longer one, as after its repair") {
    bench.context.cluster.view = left(*bench.context.cluster.view, 2);
  }
  bench.advance(DiskDoubt::kAcceptTimeout);
  CHECK(std::get<ErrorReply>(bench.env.answers.at(1)).message.starts_with("n2 has not"));
  CHECK(std::get<ErrorReply>(bench.env.answers.at(1)).code == ErrorReply::kTimeout);
}

TEST_CASE("accepted loss: a stranger and a member that is down are not called sound") {
  DoubtBench bench;
  bench.doubt.accept_loss(1, "n9");
  bench.doubt.accept_loss(2, "n2");
  CHECK(std::get<ErrorReply>(bench.env.answers.at(1)).message == "no member is called 'n9'");
  CHECK(std::get<ErrorReply>(bench.env.answers.at(2)).message.starts_with("'n2' is down"));
}

TEST_CASE("accepted loss: with one copy of each key, only a leave moves the rest") {
  DoubtBench bench;
  bench.context.cluster.view = joined(*founded(77, 1), {2, 3});
  bench.answer(2, 100);
  bench.answer(3, 0);
  bench.doubt.on_damage("a table is damaged");
  bench.doubt.accept_loss(1, "n1");
  bench.advance(DiskDoubt::kAlarmAfter * 2);
  CHECK(std::ranges::any_of(bench.context.runtime.conditions.alarms(),
                            [](const auto& alarm) { return alarm.contains("torc leave n1"); }));
}

}  // namespace
}  // namespace torc::node::accepted_loss_test
