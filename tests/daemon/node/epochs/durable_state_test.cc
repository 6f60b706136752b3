#include "daemon/node/epochs/durable_state.h"

#include <doctest/doctest.h>

#include "daemon/node/identity/identity.pb.h"
#include "storage/engine/engine.h"
#include "tests/daemon/node/fake_env.h"

namespace torc::node::durable_state_test {
namespace {

using Stored = std::vector<std::optional<std::string>>;

struct StateBench : Bench {
  StateBench() { context.cluster.self = {}; }

  // Starts on a directory that holds these values of identity, restarts, topology, hlc_ceiling,
  // agreement, expiry_floor, closed, copy_ready; the last ones may be left out.
  bool start(Stored stored) {
    stored.resize(DurableState::names().size());
    state.start();
    return is_ready_by({take_request().tag, Status(), storage::ReadMetaResult{std::move(stored)}});
  }
  bool is_ready_by(storage::StorageResult answer) {
    complete(std::move(answer));
    return state.take_ready();
  }
  DurableState state{context.runtime};
};

const std::string kThree("\x03\0\0\0\0\0\0\0", 8);

TEST_CASE("durable state: an empty directory gets a node id, durable before the daemon may speak") {
  StateBench bench;
  bench.state.start();
  const auto read = std::get<storage::ReadMeta>(bench.env.submitted.at(0).op);
  CHECK(read.names == std::vector<std::string>{"identity", "restarts", "topology", "hlc_ceiling",
                                               "agreement", "expiry_floor", "closed", "copy_ready",
                                               "majority_floor", "addresses", "tags",
                                               "members_with_users", "last_backup"});
  CHECK(!bench.is_ready_by(
      {bench.take_request().tag, Status(), storage::ReadMetaResult{Stored(read.names.size())}}));

  REQUIRE(bench.env.submitted.size() == 1);
  const auto write = std::get<storage::WriteMeta>(bench.env.submitted[0].op);
  pb::Identity stored;
  REQUIRE(stored.ParseFromString(write.values.at(0).second));
  CHECK(stored.node_id() != 0);
  CHECK(stored.name() == "n1");
  CHECK(write.values.at(1).second == std::string("\x01\0\0\0\0\0\0\0", 8));
  CHECK(bench.env.sent.empty());

  CHECK(bench.is_ready_by(bench.written()));
  CHECK(bench.state.id().value == stored.node_id());
  CHECK(bench.state.restarts() == 1);
  CHECK(!bench.state.topology());
}

TEST_CASE("durable state: a used directory is the same daemon, started once more") {
  StateBench bench;
  const auto view = founded();
  CHECK(!bench.start({DurableState::encode_identity(id_of(1), 77, "n1"), kThree,
                      view->topology().record().SerializeAsString(),
                      std::string("\0\0\x01\0\0\0\0\0", 8), "a vote", kThree}));
  CHECK(bench.is_ready_by(bench.written()));
  CHECK(bench.state.id() == id_of(1));
  CHECK(bench.state.restarts() == 4);
  CHECK(bench.state.hlc_ceiling() == 0x10000);
  CHECK(bench.state.agreement() == "a vote");
  CHECK(bench.state.expiry_floor() == 3);
  REQUIRE(bench.state.topology());
  CHECK(bench.state.topology()->digest() == view->digest());
  CHECK(bench.env.logged_at(LogLevel::kWarning) == 0);
}

TEST_CASE("durable state: the stored name wins over the flag, with a warning") {
  StateBench bench;
  bench.config.name = "other";
  bench.start({DurableState::encode_identity(id_of(1), 0, "n1"), kThree, {}, {}, {}, {}});
  CHECK(bench.is_ready_by(bench.written()));
  CHECK(bench.state.name() == "n1");
  CHECK(bench.env.logged_at(LogLevel::kWarning) == 1);
}

TEST_CASE("durable state: a damaged directory stops the daemon in words") {
  StateBench bench;
  bench.config.self_repair = false;
  const std::string identity = DurableState::encode_identity(id_of(1), 77, "n1");
  const std::string newcomer = DurableState::encode_identity(id_of(1), 0, "n1");
  SUBCASE("identity") {
    bench.start({"\xff", kThree, {}, {}, {}, {}});
  }
  SUBCASE("identity without an id") {
    bench.start({"", kThree, {}, {}, {}, {}});
  }
  SUBCASE("restarts") {
    bench.start({newcomer, "3", {}, {}, {}, {}});
  }
  SUBCASE("restarts gone") {
    bench.start({newcomer, {}, {}, {}, {}, {}});
  }
  SUBCASE("topology") {
    bench.start({identity, kThree, "\xff", {}, {}, {}});
  }
  SUBCASE("topology gone") {
    bench.start({identity, kThree, {}, {}, {}, {}});
  }
  SUBCASE("clock") {
    bench.start({newcomer, kThree, {}, "soon", {}, {}});
  }
  SUBCASE("expiry clock") {
    bench.start({newcomer, kThree, {}, {}, {}, "soon"});
  }
  SUBCASE("a table") {
    bench.state.start();
    const Status damage(StatusCode::kCorruption, "table 8 is damaged");
    bench.complete({bench.take_request().tag, damage, {}});
  }
  REQUIRE(bench.env.stopped);
  CHECK(bench.env.stopped->first == ExitCode::kFailed);
  CHECK(bench.env.stopped->second.find("damaged") != std::string::npos);
  CHECK(bench.env.stopped->second.ends_with(storage::kDamageAdvice));
  CHECK(bench.env.submitted.empty());
}

TEST_CASE("durable state: a sector that cannot be read at the start does not cost the store") {
  StateBench bench;
  bench.state.start();
  const Status damage(StatusCode::kCorruption, std::string(storage::kBadSectorWords));
  bench.complete({bench.take_request().tag, damage, {}});
  REQUIRE(bench.env.stopped);
  CHECK(bench.env.stopped->first == ExitCode::kFailed);
}

TEST_CASE("durable state: a disk that refuses stops the daemon") {
  StateBench bench;
  bench.state.start();
  CHECK(!bench.is_ready_by(bench.refused()));
  REQUIRE(bench.env.stopped);
  CHECK(bench.env.stopped->first == ExitCode::kFailed);
  CHECK(bench.env.stopped->second.find("the disk is gone") != std::string::npos);
}

}  // namespace
}  // namespace torc::node::durable_state_test
