#include "daemon/node/data/causal_put_operation.h"

#include <doctest/doctest.h>

#include "daemon/node/data/causal_context.h"
#include "storage/reconcile.h"
#include "tests/daemon/node/data/data_env.h"

namespace torc::node::causal_put_operation_test {
namespace {

using storage::CausalValue;
using Values = std::vector<std::string>;

std::string causal_record(const CausalValue& value) {
  const std::string causal = value.encode();
  return storage::encode({.version = value.newest(), .tombstone = true, .causal = causal});
}

Values values_of(const std::string& record) {
  Values values;
  const auto view = storage::RecordView::parse(record);
  REQUIRE(view.has_value());
  const auto causal = CausalValue::parse(view->causal);
  for (const auto& sibling : causal->siblings) values.push_back(sibling.value);
  return values;
}

TEST_CASE("causal put: values that are too large together are refused by the limit of the key") {
  DataEnv env;
  env.coordinator->on_causal_put(
      1, {.key = "k", .values = Values(2, std::string(kValueBytesMax, 'v')), .context = ""});
  CHECK(env.error(1, ErrorReply::kTooBig).message.contains("1048576 bytes together"));
}

TEST_CASE("causal put: what was deleted and purged since the key was read is not written again") {
  DataEnv env;
  CausalValue old;
  old.write({}, version_at(100, 3), "old");
  constexpr RequestId kPut = 77;
  env.coordinator->on_causal_put(kPut, {.key = "k", .values = {"new"}, .context = ""});
  env.run_storage();
  env.reply_read(2, env.take_read(2).operation(), causal_record(old));
  const pb::MergeRequest first = env.take_merge(2);
  CHECK(values_of(first.record()) == Values{"old", "new"});
  CHECK(first.closed() != 0);  // so that the owners compare it with what they have purged
  env.fail_storage();

  const storage::Version purged = version_at(500, 2);
  env.reply_merge(2, first.operation(), pb::OUTDATED, purged);
  const pb::ReadRequest again = env.take_read(2);
  CHECK(again.closed() == purged.hlc);
  env.run_storage();
  pb::Envelope reply = DataEnv::from(2);
  reply.mutable_read_reply()->set_operation(again.operation());
  reply.mutable_read_reply()->set_epoch(1);
  reply.mutable_read_reply()->set_closed(purged.hlc);
  env.coordinator->on_read_reply(reply);
  env.run_storage();
  if (env.sent_to(2) == 0) {  // this daemon had to close first
    env.wait_ms(1000);
    env.run_storage();
  }
  const pb::MergeRequest second = env.take_merge(2);
  CHECK(values_of(second.record()) == Values{"new"});
  CHECK(second.closed() >= purged.hlc);
  env.reply_merge(2, second.operation());
  env.run_storage();
  CHECK(env.reply<PutReply>(kPut) != nullptr);
}

TEST_CASE("causal put: it replaces what it has seen, though an earlier read ends while it waits") {
  DataEnv env;
  CausalValue old;
  old.write({}, version_at(100, 3), "old");
  const auto answer = [&](uint64_t operation, const std::string& record, uint64_t closed) {
    for (const int member : {2, 3}) {
      pb::Envelope reply = DataEnv::from(member);
      reply.mutable_read_reply()->set_operation(operation);
      reply.mutable_read_reply()->set_epoch(1);
      reply.mutable_read_reply()->set_record(record);
      reply.mutable_read_reply()->set_closed(closed);
      env.coordinator->on_read_reply(reply);
    }
  };
  // Versions wait for the disk.
  env.context.runtime.hlc.observe(storage::Hlc::from_ms(DataEnv::kStartWallMs + 100'000));
  env.coordinator->on_causal_put(1, {.key = "k", .values = {"other"}, .context = ""});
  const uint64_t earlier = env.take_read(2).operation();
  env.coordinator->on_causal_put(
      2, {.key = "k", .values = {"new"}, .context = encode_context(old.seen, "k")});
  answer(env.take_read(2).operation(), causal_record(old), 1);
  answer(earlier, "", 2);
  env.run_storage();
  while (std::ranges::any_of(
      env.sent, [](const auto& one) { return one.to == peer_of(2) && one.message.has_read(); })) {
    answer(env.take_read(2).operation(), causal_record(old), 2);
  }
  std::string stored = causal_record(old);
  while (env.sent_to(2) > 0) REQUIRE(storage::join_into(stored, env.take_merge(2).record()).ok());
  CHECK(values_of(stored) == Values{"other", "new"});
}

TEST_CASE("causal put: a plain value is refused by its summary") {
  DataEnv env;
  env.coordinator->on_causal_put(1, {.key = "k", .values = {"new"}, .context = ""});
  env.run_storage();
  const pb::ReadRequest read = env.take_read(2);
  CHECK(read.summary());
  env.reply_read(2, read.operation(), record_of("", version_at(5, 2)));
  env.error(1, ErrorReply::kWrongType);
}

TEST_CASE("causal put: writes that find a key empty need permits once others here have filled it") {
  DataEnv env;
  Semaphore& records = env.context.runtime.permits.records;
  Permit most;
  REQUIRE(records.acquire(most, records.limit() - (2 << 20), 1, {}));
  constexpr RequestId kWrites = 50;
  std::vector<uint64_t> reads;
  for (RequestId id = 1; id <= kWrites; ++id) {
    env.coordinator->on_causal_put(
        id, {.key = "k", .values = {std::string(id == 1 ? 500'000 : 1, 'v')}, .context = ""});
    reads.push_back(env.take_read(2).operation());
  }
  env.run_storage();
  env.sent.clear();
  for (const uint64_t read : reads) env.reply_read(2, read, "");
  CHECK(env.sent_to(2) <= 5);
  most = {};
  for (int round = 0; round < 200 && env.answers.size() < kWrites; ++round) {
    env.run_storage();
    for (const DataEnv::Sent& one : std::exchange(env.sent, {})) {
      if (one.to != peer_of(2)) continue;
      if (one.message.has_read()) env.reply_read(2, one.message.read().operation(), "");
      if (one.message.has_merge()) env.reply_merge(2, one.message.merge().operation());
    }
    env.wait_ms(0);
  }
  for (RequestId id = 1; id <= kWrites; ++id) CHECK(env.reply<PutReply>(id) != nullptr);
  CHECK(records.held() == 0);
}

std::string one_causal_value() {
  CausalValue value;
  value.write({}, version_at(100, 3), "causal");
  return causal_record(value);
}

TEST_CASE(
    "causal put: a plain write beside it is not called refused if an earlier attempt stored it") {
  DataEnv env;
  env.store("k", one_causal_value());
  const RequestId put = env.put("k", "v", {.kind = Level::kAll});
  const uint64_t first = env.take_merge(2).operation();
  env.reply_merge(2, first);
  env.reply_merge(3, first, pb::STALE, {env.context.runtime.clock() + 1, id_of(3)});
  const uint64_t second = env.take_merge(2).operation();
  env.run_storage();
  for (const int member : {2, 3}) env.reply_merge(member, second, pb::WRONG_TYPE);
  env.error(put, ErrorReply::kTimeout);
}

TEST_CASE("causal put: its value is read although one owner is claimed for an atomic command") {
  DataEnv env;
  env.store("k", one_causal_value());
  constexpr RequestId kGet = 77;
  env.coordinator->on_get(kGet, {"k", {}, ValueKind::kCausal});
  env.run_storage();
  const uint64_t operation = env.take_read(2).operation();
  env.reply_read(2, operation, "");
  env.reply_merge(2, operation, pb::PROMISED);
  CHECK_FALSE(env.answered(kGet));
  SUBCASE("the third owner has it") {
    env.reply_read(3, operation, one_causal_value());
    CHECK(env.reply<CausalReply>(kGet) != nullptr);
  }
  SUBCASE("not if two are") {
    env.reply_read(3, operation, "");
    env.reply_merge(3, operation, pb::PROMISED);
    env.error(kGet, ErrorReply::kWrongType);
  }
}

TEST_CASE("causal put: many values are warned of once a second, and counted in a refusal") {
  DataEnv env;
  CausalValue old;
  old.write({}, version_at(100, 3), "old");
  const auto add = [&](RequestId id, size_t count) {
    env.coordinator->on_causal_put(
        id, {.key = std::to_string(id), .values = Values(count), .context = ""});
    env.run_storage();
    env.reply_read(2, env.take_read(2).operation(), causal_record(old));
  };
  add(1, 100);
  CHECK(env.reply<ErrorReply>(1)->message.contains("already has 1 value "));
  for (const RequestId id : {2, 3}) {
    add(id, 30);
    env.take_merge(2);
  }
  CHECK(env.warnings == 1);
}

}  // namespace
}  // namespace torc::node::causal_put_operation_test
