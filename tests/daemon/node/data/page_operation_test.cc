#include "daemon/node/data/page_operation.h"

#include <doctest/doctest.h>

#include "storage/key_codec.h"
#include "tests/daemon/node/data/data_env.h"

namespace torc::node::page_operation_test {
namespace {

using storage::kPositionsEnd;

std::string state_of(storage::Version version, bool tombstone = false, uint64_t expires_at = 0) {
  storage::RecordView record{.version = version, .tombstone = tombstone, .value = {}, .expiry = {}};
  if (expires_at != 0) record.expiry = {version, version, expires_at};
  return storage::encode(record);
}

// n1 asks for a page of a partition that all three own.
struct Story : DataEnv {
  explicit Story(uint32_t keys_max = 10) {
    coordinator->read_page(77, kPartition, {.from = 0, .keys_max = keys_max, .level = {}});
    operation = take(2);
    CHECK(take(3) == operation);
  }
  uint64_t take(int member) {
    for (const Sent& one : sent) {
      if (one.to == peer_of(member) && one.message.has_page()) {
        CHECK(one.message.page().partition() == kPartition);
        return one.message.page().operation();
      }
    }
    FAIL("n", member, " was not asked");
    return 0;
  }
  void reply(int member, std::vector<std::pair<std::string, std::string>> keys,
             uint64_t next = kPositionsEnd, pb::ReplicaStatus status = pb::OK) {
    pb::Envelope message = from(member);
    pb::PageReply& page = *message.mutable_page_reply();
    page.set_operation(operation);
    page.set_status(status);
    page.set_next(next);
    for (auto& [key, record] : keys) {
      page.add_keys()->set_key(key);
      page.mutable_keys()->rbegin()->set_record(record);
    }
    coordinator->on_page_reply(message);
  }
  // The keys and the position to go on at; "?" while there is no answer.
  std::string told() {
    const auto pages = coordinator->take_pages();
    if (pages.empty()) return "?";
    CHECK(pages[0].first == 77);
    if (const auto* error = std::get_if<ErrorReply>(&pages[0].second)) return error->message;
    const auto& page = std::get<ScanReply>(pages[0].second);
    std::string text;
    for (const std::string& key : page.keys) text += key + " ";
    return text + (page.cursor == kPositionsEnd ? "end" : std::to_string(page.cursor));
  }

  static constexpr uint32_t kPartition = 3;
  uint64_t operation;
};

TEST_CASE(
    "page: a daemon that does not know the time neither lists nor hides a key with a lifetime") {
  Story story;
  story.context.time.cluster_ahead.reset();
  const auto reply = [&](uint64_t expires_at) {
    for (const int member : {2, 3})
      story.reply(member, {{"k", state_of(version_at(5, 1), false, expires_at)}});
  };
  SUBCASE("others at once") {
    reply(0);
    CHECK(story.told() == "k end");
  }
  SUBCASE("it waits for the time") {
    reply(DataEnv::kStartWallMs - 1000);
    CHECK(story.told() == "?");
    story.context.know_time();
    story.wait_ms(1000);
    CHECK(story.told() == "end");
  }
  SUBCASE("or gives up") {
    reply(DataEnv::kStartWallMs - 1000);
    story.wait_ms(6000);
    CHECK(story.told() == no_time_error().message);
  }
}

TEST_CASE("page: what a majority holds is joined, without what is deleted or has expired") {
  Story story;
  story.reply(2, {{"both", state_of(version_at(5, 1))},
                  {"deleted", state_of(version_at(5, 1))},
                  {"expired", state_of(version_at(5, 1), false, DataEnv::kStartWallMs)},
                  {"only2", state_of(version_at(5, 1))}});
  CHECK(story.told() == "?");
  story.reply(3, {{"both", state_of(version_at(5, 1))},
                  {"deleted", state_of(version_at(6, 1), true)},
                  {"only3", state_of(version_at(5, 1))}});
  CHECK(story.told() == "both only2 only3 end");
  CHECK(story.coordinator->running() == 0);
}

TEST_CASE("page: it reaches only as far as each of them has looked") {
  const std::string first = "a";
  const std::string second = "b";
  const bool in_order = storage::position_of(first) < storage::position_of(second);
  const std::string& near = in_order ? first : second;
  const std::string& far = in_order ? second : first;
  Story story;
  story.reply(2, {{near, state_of(version_at(5, 1))}}, storage::position_of(far));
  story.reply(3, {{near, state_of(version_at(5, 1))}, {far, state_of(version_at(5, 1))}});
  CHECK(story.told() == near + " " + std::to_string(storage::position_of(far)));
}

TEST_CASE("page: a replica that fails is made up for by another, two are an error") {
  Story story;
  story.reply(2, {}, 0, pb::STORAGE_ERROR);
  CHECK(story.told() == "?");
  SUBCASE("another") {
    story.run_storage();
    story.reply(3, {{"k", state_of(version_at(5, 1))}});
    CHECK(story.told() == "k end");
  }
  SUBCASE("two") {
    story.reply(3, {}, 0, pb::STORAGE_ERROR);
    CHECK(story.told().starts_with("storage failed: "));
  }
}

TEST_CASE("page: a replica answers with its keys, and refuses nonsense") {
  DataEnv env;
  const auto ask = [&](uint32_t partition) {
    env.sent.clear();
    pb::Envelope message = DataEnv::from(2);
    message.mutable_page()->set_epoch(1);
    message.mutable_page()->set_partition(partition);
    message.mutable_page()->set_count(UINT32_MAX);
    env.replica.on_page(message);
    env.run_storage();
    REQUIRE(env.sent.size() == 1);
    return env.sent[0].message.page_reply();
  };
  const auto version = version_at(5, 1);
  env.store("k", storage::encode(
                     {.version = version, .tombstone = false, .value = "value", .expiry = {}}));
  const pb::PageReply page = ask(env.context.cluster.view->partition_of("k"));
  REQUIRE(page.keys_size() == 1);
  CHECK(page.keys(0).key() == "k");
  CHECK(page.keys(0).record() == state_of(version));
  CHECK(page.next() == kPositionsEnd);
  CHECK(env.sent[0].channel == Channel::kStream);
  const std::string long_key(2000, 'k');
  env.store(long_key, state_of(version));
  ask(env.context.cluster.view->partition_of(long_key));
  CHECK(env.sent[0].channel == Channel::kMedium);
  CHECK(ask(UINT32_MAX).status() == pb::STORAGE_ERROR);
}

}  // namespace
}  // namespace torc::node::page_operation_test
