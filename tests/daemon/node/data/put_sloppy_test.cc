// Which members a write at level sloppy asks to stand in for owners.
#include <doctest/doctest.h>

#include <set>

#include "tests/daemon/node/data/data_env.h"

namespace torc::node::put_sloppy_test {
namespace {

// n1 coordinates, and owns the key with n2 and n3, which is dead.
struct SloppyEnv : DataEnv {
  SloppyEnv() : DataEnv(9, 1, 1024) {
    set_liveness(3, pb::DEAD);
    request = put(key_owned_by({1, 2, 3}), "v", {Level::kSloppy});
    run_storage();
  }
  // The members that were asked to keep it since the last call.
  std::set<int> take_asked() {
    std::set<int> asked;
    for (const Sent& one : std::exchange(sent, {})) {
      if (one.message.has_merge()) operation = one.message.merge().operation();
      if (!one.message.has_handoff()) continue;
      operation = one.message.handoff().operation();
      for (int member = 1; member <= 9; ++member) {
        if (one.to == peer_of(member)) asked.insert(member);
      }
    }
    return asked;
  }
  std::set<int> next_asked() {
    std::set<int> asked;
    for (int ms = 0; asked.empty() && ms < 3000; ms += 10, asked = take_asked()) wait_ms(10);
    run_storage();
    REQUIRE_FALSE(asked.empty());
    return asked;
  }
  std::string kept_by() {
    REQUIRE(reply<PutReply>(request) != nullptr);
    return reply<PutReply>(request)->kept_by;
  }

  RequestId request = 0;
  uint64_t operation = 0;
};

TEST_CASE("sloppy: nobody keeps a write that a majority of the owners can take") {
  SloppyEnv env;
  CHECK(env.take_asked().empty());
  env.reply_merge(2, env.operation);
  CHECK(env.kept_by().empty());
}

TEST_CASE("sloppy: others stand in for an owner that is silent, busy or failing") {
  SloppyEnv env;
  env.take_asked();
  SUBCASE("silent") {}
  SUBCASE("busy") {
    env.reply_merge(2, env.operation, pb::BUSY);
  }
  SUBCASE("failing") {
    env.reply_merge(2, env.operation, pb::STORAGE_ERROR);
  }
  const int keeper = *env.next_asked().begin();
  env.reply_merge(keeper, env.operation);
  CHECK(env.kept_by() == name_of_member(keeper));
}

TEST_CASE("sloppy: the answer tells of stand-ins, though the owners were faster in the end") {
  SloppyEnv env;
  const int keeper = *env.next_asked().begin();
  env.reply_merge(2, env.operation);
  CHECK(env.kept_by().contains(name_of_member(keeper)));
}

TEST_CASE("sloppy: others stand in for stand-ins that are silent or full") {
  SloppyEnv env;
  const std::set<int> first = env.next_asked();
  SUBCASE("silent") {}
  SUBCASE("full") {
    env.reply_merge(2, env.operation, pb::DISK_FULL);
    for (const int member : first) env.reply_merge(member, env.operation, pb::DISK_FULL);
  }
  std::set<int> further = env.next_asked();
  for (const int member : first) further.erase(member);
  REQUIRE_FALSE(further.empty());
  env.reply_merge(*further.begin(), env.operation);
  CHECK(env.kept_by() == name_of_member(*further.begin()));
}

TEST_CASE("sloppy: after a purge a kept write is made anew, unless an owner has a newer value") {
  for (const bool has_newer : {false, true}) {
    DataEnv env;
    env.set_liveness(2, pb::DEAD);
    if (has_newer) env.store("k", record_of("newer", version_at(300, 2)));
    PutRequest kept;
    kept.key = "k";
    kept.kept_under = version_at(100, 3);
    kept.written_at_ms = 0;
    env.coordinator->hand_off(1, kept);
    env.reply_merge(3, env.take_merge(3).operation(), pb::OUTDATED, version_at(200, 3));
    env.run_storage();
    env.wait_ms(1000);
    REQUIRE((env.sent_to(3) == 0) == has_newer);
    if (has_newer) continue;
    // Whatever is written from now on is newer, however long this takes to arrive.
    const pb::MergeRequest again = env.take_merge(3);
    CHECK(again.kind() == pb::MergeRequest::REPAIR);
    CHECK(storage::Hlc::to_ms(storage::RecordView::parse(again.record())->version.hlc) == 1);
  }
}

}  // namespace
}  // namespace torc::node::put_sloppy_test
