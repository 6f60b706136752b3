// The floor of an owner is ahead of the coordinator's time, as after that has stepped back.
#include <doctest/doctest.h>

#include "tests/daemon/node/data/data_env.h"

namespace torc::node::owner_floor_test {
namespace {

// n1 asks, and the replica of `owner` answers as n2. Both hold "k", which lives for 200 ms more.
struct FloorEnv : DataEnv {
  explicit FloorEnv(uint64_t floor_ahead_ms) {
    const storage::Version version = version_at(5, 3);
    const std::string record = storage::encode(
        {.version = version, .value = "v", .expiry = {version, version, kStartWallMs + 200}});
    store("k", record);
    owner.store("k", record);
    owner.expiry.start(kStartWallMs + floor_ahead_ms);
  }
  pb::Envelope reply_of_owner() {
    run_storage();
    pb::Envelope request = std::ranges::find(sent, peer_of(2), &Sent::to)->message;
    request.set_sender(peer_of(3).to_bytes());
    request.has_page() ? owner.replica.on_page(request) : owner.replica.on_merge(request);
    owner.run_storage();
    pb::Envelope reply = owner.sent.at(0).message;
    reply.set_from(id_of(2).value);
    return reply;
  }

  DataEnv owner;
};

TEST_CASE("owner's floor: DEL and KEYS go by it, unless it is further ahead than clocks differ") {
  for (const uint64_t ahead_ms : {100, 400, 3'600'000}) {
    CAPTURE(ahead_ms);
    const bool is_alive = ahead_ms != 400;
    FloorEnv listing(ahead_ms);
    listing.coordinator->read_page(7, listing.context.cluster.view->partition_of("k"),
                                   {.from = 0, .keys_max = 10, .level = {}});
    pb::Envelope page = listing.reply_of_owner();
    listing.coordinator->on_page_reply(page);
    CHECK(std::get<ScanReply>(listing.coordinator->take_pages().at(0).second).keys.empty() ==
          !is_alive);

    FloorEnv deleting(ahead_ms);
    const RequestId del = deleting.remove("k");
    pb::Envelope merged = deleting.reply_of_owner();
    deleting.coordinator->on_merge_reply(merged);
    REQUIRE(deleting.reply<PutReply>(del) != nullptr);
    CHECK(deleting.reply<PutReply>(del)->existed == is_alive);
  }
}

}  // namespace
}  // namespace torc::node::owner_floor_test
