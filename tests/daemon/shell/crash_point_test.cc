#include "daemon/shell/crash_point.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "daemon/node/epochs/durable_state.h"

namespace torc::shell::crash_point_test {
namespace {

pb::Envelope agreement(pb::Agreement::Kind kind) {
  pb::Envelope message;
  message.mutable_agreement()->set_kind(kind);
  return message;
}

TEST_CASE("crash point: each step of a change is known by the output that begins it") {
  pb::Envelope topology, ask, block, no_block, confirms, confirms_nothing;
  topology.mutable_topology();
  ask.mutable_copy_request();
  block.mutable_copy_reply()->set_block("records");
  no_block.mutable_copy_reply();
  confirms.mutable_copy_progress()->set_copied(std::string("\0\1", 2));
  confirms_nothing.mutable_copy_progress()->set_copied(std::string(2, '\0'));
  const std::vector<std::pair<std::string, pb::Envelope>> messages = {
      {"epoch-prepare", agreement(pb::Agreement::PREPARE)},
      {"epoch-promise", agreement(pb::Agreement::PROMISED)},
      {"epoch-propose", agreement(pb::Agreement::ACCEPT)},
      {"epoch-accept", agreement(pb::Agreement::ACCEPTED)},
      {"epoch-tell", topology},
      {"copy-ask", ask},
      {"copy-send", block},
      {"copy-confirm", confirms},
      {"", no_block},
      {"", confirms_nothing},
      {"", agreement(pb::Agreement::OUTBID)},
  };
  const std::string topology_name(node::DurableState::kTopologyName);
  const std::vector<std::pair<std::string, storage::StorageRequest>> requests = {
      {"epoch-store", {0, storage::WriteMeta{{{"x", ""}, {topology_name, ""}}}}},
      {"copy-store", {0, storage::StoreBlock{.block = "x"}}},
      {"cleanup", {0, storage::DropPartitions{}}},
      {"", {0, storage::WriteMeta{{{"x", ""}}}}},
      {"", {0, storage::ReadUsage{}}},
  };
  for (const char* step :
       {"epoch-prepare", "epoch-promise", "epoch-propose", "epoch-accept", "epoch-store",
        "epoch-tell", "copy-ask", "copy-send", "copy-store", "copy-confirm", "cleanup"}) {
    CAPTURE(step);
    for (const auto& [name, message] : messages) {
      CHECK(CrashPoint::parse(step)->is_before(message) == (name == step));
    }
    for (const auto& [name, request] : requests) {
      CHECK(CrashPoint::parse(step)->is_before(request) == (name == step));
    }
  }
}

TEST_CASE("crash point: the Nth output of a step, and none without a step") {
  auto third = CrashPoint::parse("copy-store:3").value();
  const storage::StorageRequest store{0, storage::StoreBlock{.block = "x"}};
  CHECK_FALSE(third.is_before(store));
  CHECK_FALSE(third.is_before(storage::StorageRequest{0, storage::DropPartitions{}}));
  CHECK_FALSE(third.is_before(store));
  CHECK(third.is_before(store));
  CHECK_FALSE(CrashPoint().is_before(store));
}

TEST_CASE("crash point: an unknown step is refused, and the known ones are named") {
  for (const char* wrong :
       {"", "copy", "copy-store:", "copy-store:0", "copy-store:x", "cleanup:1x"}) {
    CAPTURE(wrong);
    const auto parsed = CrashPoint::parse(wrong);
    REQUIRE_FALSE(parsed);
    CHECK(parsed.error().find("copy-store") != std::string::npos);
  }
}

}  // namespace
}  // namespace torc::shell::crash_point_test
