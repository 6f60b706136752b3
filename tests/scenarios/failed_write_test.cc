// Writes that some owners have missed, and those whose coordinator has died on the way.
#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "tests/scenarios/causal_story.h"
#include "tests/scenarios/write_story.h"
#include "tests/sim/calls.h"

namespace torc::sim::failed_write_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr size_t kA = WriteStory::kA, kB = WriteStory::kB, kC = WriteStory::kC;
constexpr size_t kX = WriteStory::kX, kY = WriteStory::kY, kZ = WriteStory::kZ;

void restart(WriteStory& story, const WriteStory::Members& members) {
  for (const size_t i : members) story.crash(i);
  for (const size_t i : members) story.start(i);
  story.run_for(seconds(3));
}

// A is down meanwhile, and the other owners have forgotten their promises.
std::string run_behind_a(WriteStory& story, node::Request request) {
  story.crash(kA);
  restart(story, {kB, kC});
  std::string answer = story.run(kY, std::move(request));
  story.crash(kY);  // with its hint
  story.start(kA);
  return answer;
}

Values causal_values(WriteStory& story, size_t i) {
  const auto reply = story.call(i, node::RecordRequest{"k", {}, node::ValueKind::kCausal});
  REQUIRE(std::holds_alternative<node::CausalReply>(*reply));
  return std::get<node::CausalReply>(*reply).values;
}

TEST_CASE("failed writes: an owner that has missed a SET counts on from it all the same") {
  WriteStory story;
  const int64_t before_ms =
      std::get<node::IntegerReply>(*story.call(kB, node::TimeRequest{})).value;
  story.run_for(milliseconds(100));
  REQUIRE(story.run(kA, vain_request("k")) == "0");
  story.isolate(kA);
  auto put = std::get<node::PutRequest>(put_request("k", "5"));
  SUBCASE("the others remember their promises") {}
  SUBCASE("they have restarted") {
    restart(story, {kB, kC});
    SUBCASE("and the write is newer") {}
    SUBCASE("and the write is backdated") {
      put.written_at_ms = before_ms;
    }
  }
  REQUIRE(story.run(kB, put) == "OK");
  const auto counted = story.begin(kA, incr_request("k"));
  story.run_for(milliseconds(100));
  story.heal_network();
  CHECK(story.await(counted) == "6");
  CHECK(story.read(kB, "k") == "6");
}

TEST_CASE("failed writes: a counter does not wait for an owner that has fallen silent") {
  for (const size_t silent : {kA, kB, kC}) {
    WriteStory story;
    for (int k = 1; k <= 10; ++k) REQUIRE(story.run(kX, incr_request("k")) == std::to_string(k));
    const Instant began = story.now();
    CHECK(story.run_without({silent}, kX, incr_request("k")) == "11");
    CHECK(story.now() - began < milliseconds(50));
  }
}

TEST_CASE("failed writes: beside a full disk, a counter goes on with a slow owner") {
  WriteStory story;
  story.prepare("k", "1");
  story.node(kB).tell_disk_space({.free = 0, .total = uint64_t{1} << 40});
  story.network().clog(kC, kA, milliseconds(10));
  const Instant began = story.now();
  CHECK(story.run(kA, incr_request("k")) == "2");
  CHECK(story.now() - began < milliseconds(200));
  CHECK(story.read(kB, "k") == "2");
}

TEST_CASE("failed writes: an INCR that one owner has undoes no later write, also after restarts") {
  WriteStory story;
  story.prepare("k", "1");
  story.leave_with(kA, kX, incr_request("k"));
  SUBCASE("a SET") {
    CHECK(run_behind_a(story, put_request("k", "5")) == "OK");
    CHECK(story.run_without({kC}, kZ, get_request("k")) == "5");
  }
  SUBCASE("a new expiry") {
    CHECK(run_behind_a(story, pexpire_request("k", 3'600'000)) == "1");
    CHECK(story.run_without({kC}, kZ, get_request("k")) == "1");
    CHECK(std::get<node::RecordReply>(*story.get(kZ, "k")).expires_at_ms != 0);
  }
}

TEST_CASE("failed writes: nor does it undo a later causal write") {
  WriteStory story;
  story.leave_with(kA, kX, incr_request("k"));
  REQUIRE(run_behind_a(story, CausalStory::putv("k", "v", "")) == "OK");
  story.delay_all(kZ, {kC});
  CHECK(causal_values(story, kZ) == Values{"v"});
  CHECK(is_wrong_type(story.call(kZ, incr_request("k"))));
}

TEST_CASE("failed writes: a causal value that one owner has undoes no later SET") {
  WriteStory story;
  story.leave_with(kA, kX, CausalStory::putv("k", "causal", ""));
  REQUIRE(story.run_without({kA}, kY, put_request("k", "plain")) == "OK");
  CHECK(story.run_without({kC}, kZ, get_request("k")) == "plain");
  CHECK(story.set(kZ, "k", "more") == "OK");
  CHECK(story.run(kZ, delete_request("k")) == "OK");
  CHECK(causal_values(story, kZ).empty());
}

TEST_CASE("failed writes: a causal value that has refused a SET stays") {
  WriteStory story;
  story.leave_with(kA, kX, CausalStory::putv("k", "causal", ""));
  story.delay_all(kY, {kC});
  REQUIRE(is_wrong_type(story.put(kY, "k", "plain")));
  story.delay_all(kZ, {kA});
  CHECK(causal_values(story, kZ) == Values{"causal"});
}

TEST_CASE("failed writes: a causal deletion that finds another at one owner makes that durable") {
  WriteStory story;
  REQUIRE(story.run(kA, CausalStory::putv("k", "v", "")) == "OK");
  story.run_for(seconds(1));
  const auto read = story.call(kA, node::RecordRequest{"k", {}, node::ValueKind::kCausal});
  const auto deletion =
      CausalStory::putv("k", std::nullopt, std::get<node::CausalReply>(*read).context);
  story.leave_with(kA, kX, deletion);
  story.delay_all(kY, {kC});
  CHECK_FALSE(std::get<node::PutReply>(*story.call(kY, deletion)).existed);
  story.delay_all(kZ, {kA});
  CHECK(causal_values(story, kZ).empty());
}

TEST_CASE("failed writes: an owner that has missed a counter stores no causal value there") {
  WriteStory story;
  REQUIRE(story.run_without({kC}, kX, incr_request("k")) == "1");
  CHECK(is_wrong_type(story.call(kC, CausalStory::putv("k", "v", ""))));
  REQUIRE(story.run(kY, delete_request("k")) == "OK");
  CHECK(causal_values(story, kC).empty());
}

// Only such a write passes the promises, and so can be older than the record that it meets.
TEST_CASE("failed writes: a late SET at one replaces nothing newer, unless disks forget versions") {
  for (const bool forgets : {false, true}) {
    WriteStory story;
    for (const size_t i : {kA, kB, kC}) story.node(i).disk().config().forgets_versions = forgets;
    auto weak = std::get<node::PutRequest>(put_request("k", "old"));
    weak.level = {node::Level::kOne};
    story.begin_and_stall(kX, weak);
    story.crash(kX);
    story.prepare("k", "new");
    story.let_pass(kX);
    story.run_for(milliseconds(50));
    CHECK(story.read(kY, "k") == std::string(forgets ? "old" : "new"));
  }
}

TEST_CASE("failed writes: the locks of a coordinator that has died hold others up only briefly") {
  WriteStory story;
  for (const size_t i : {kX, kY}) REQUIRE(story.set(i, "k", "1") == "OK");
  Duration limit = milliseconds(100);
  SUBCASE("it has asked") {
    story.begin_and_stall(kX, incr_request("k"));
  }
  SUBCASE("it has renewed them for a slow script") {
    const std::string script = "for i = 1, 1000000 do end return redis.call('INCR', KEYS[1])";
    story.node(kX).disk().config().read_min = story.node(kX).disk().config().read_max = seconds(3);
    story.begin(kX, request_on({"k"}, {script_step(script, {"k"})}));
    story.run_for(seconds(2));
    limit = milliseconds(1100);
  }
  story.isolate(kX);  // nobody is told
  story.crash(kX);
  const Instant began = story.now();
  CHECK(story.run(kY, incr_request("k")) == "2");
  CHECK(story.now() - began < limit);
}

}  // namespace
}  // namespace torc::sim::failed_write_test
