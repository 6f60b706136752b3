#include "daemon/node/data/heal_operation.h"

#include <doctest/doctest.h>

#include "tests/daemon/node/data/data_env.h"

namespace torc::node::heal_operation_test {
namespace {

TEST_CASE("heal: the newest record of an atomic key is known by its ballot") {
  DataEnv env;
  const auto record = [](uint64_t ballot, uint64_t version, std::string_view value) {
    return storage::encode(
        {.version = version_at(version, 2), .value = value, .ballot = version_at(ballot, 2)});
  };
  // Of a leader that was replaced, and has gone on for a while.
  const std::string late = record(100, 300, "late");
  const std::string newest = record(200, 250, "newest");
  env.coordinator->heal(1, {.key = "k"});
  env.run_storage();
  for (const int member : {2, 3}) {
    pb::Envelope summary = DataEnv::from(member);
    pb::ReadReply& reply = *summary.mutable_read_reply();
    const std::string& whole = member == 2 ? late : newest;
    const size_t value_bytes = member == 2 ? 4 : 6;
    reply.set_operation(env.take_read(member).operation());
    reply.set_epoch(1);
    reply.set_record(whole.substr(0, whole.size() - value_bytes));
    reply.set_left_out(static_cast<uint32_t>(value_bytes));
    env.coordinator->on_read_reply(summary);
  }
  const pb::ReadRequest fetch = env.take_read(3);
  CHECK_FALSE(fetch.summary());
  env.reply_read(3, fetch.operation(), newest);
  CHECK(env.take_merge(2).record() == newest);
  env.run_storage();
  CHECK(env.stored("k") == newest);
}

TEST_CASE("heal: it ends at once if this daemon has no room on its disk") {
  DataEnv env;
  env.context.disk.space = DiskSpace{0, uint64_t{100} << 30};
  env.coordinator->heal(1, {.key = "k"});
  env.run_storage();
  for (const int member : {2, 3})
    env.reply_read(member, env.take_read(member).operation(), record_of("v", version_at(5, 2)));
  const auto healed = env.coordinator->take_healed();
  REQUIRE(healed.size() == 1);
  CHECK(std::get<ErrorReply>(healed[0].second).code == ErrorReply::kDiskFull);
}

TEST_CASE("heal: large values are fetched as their permits allow, which are not those of clients") {
  DataEnv env;
  for (const RequestId id : {1, 2, 3}) {
    env.sent.clear();
    env.coordinator->heal(id, {.key = std::to_string(id)});
    env.run_storage();
    for (const int member : {2, 3}) {
      pb::Envelope summary = DataEnv::from(member);
      pb::ReadReply& reply = *summary.mutable_read_reply();
      reply.set_operation(env.take_read(member).operation());
      reply.set_record(record_of("", version_at(5, 2)));
      reply.set_left_out(10 << 20);
      env.coordinator->on_read_reply(summary);
    }
    CHECK(env.sent.size() == (id < 3 ? 1 : 0));
  }
  CHECK(env.context.runtime.permits.records.held() == 0);
}

}  // namespace
}  // namespace torc::node::heal_operation_test
