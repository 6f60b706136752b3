#include "daemon/node/operators/ring_json.h"

#include <cassert>
#include <nlohmann/json.hpp>

#include "daemon/node/base/util/text.h"
#include "daemon/node/operators/owners_reply.h"

namespace torc::node {
namespace {

using nlohmann::ordered_json;
using placement::RingSnapshot;

// Written by hand: a JSON document of a large ring takes ten times the memory of its text.
std::string owners_json(const RingSnapshot& ring) {
  std::string text = "[";
  for (uint32_t p = 0; p < ring.partitions(); ++p) {
    text += p == 0 ? "[" : ",[";
    bool is_first = true;
    for (const placement::MemberIndex owner : ring.owners(p)) {
      if (!is_first) text += ',';
      text += std::to_string(owner);
      is_first = false;
    }
    text += ']';
  }
  return text + "]";
}

}  // namespace

std::string RingJson::text(bool shows_seed) {
  const ClusterView& view = *cluster_.view;
  const pb::TopologyBody& body = view.topology().body();
  const RingSnapshot& ring = view.ring();
  if (made_for_ != view.digest()) {
    made_for_ = view.digest();
    table_digest_ = hex(ring.placement_digest());
    owners_ = owners_json(ring);
  }

  ordered_json members = ordered_json::array();
  for (const std::string& name : ring.members()) {
    const pb::TopologyMember* member = view.topology().find(name);
    assert(member != nullptr);  // or the view would not have been built
    const NodeId id{member->id()};
    members.push_back({
        {"name", name},
        {"id", id.to_string()},
        {"liveness", membership::to_string(cluster_.liveness_of(id))},
        {"weight", membership::is_out(*member) ? 0 : member->weight()},
        {"rack", member->rack()},
        {"client", client_text(cluster_, id)},
        {"client_host", client_host_of(runtime_, cluster_, id)},
        {"peer", cluster_.address_of(id).to_string()},
    });
  }
  ordered_json head = {
      {"cluster_id", hex(body.cluster_id())}, {"epoch", view.layout_epoch()},
      {"digest", hex(view.digest())},         {"me", cluster_.name_of(cluster_.self)},
      {"policy", body.parameters().policy()}, {"partitions", ring.partitions()},
      {"replication", ring.replication()},    {"shortfall", ring.shortfall()},
      {"moving", view.unsettled_count()},  // partitions that have yet to get these owners
      {"table_digest", table_digest_},        {"members", std::move(members)},
  };
  head["hash"] = view.follows_slots() ? "redis-slot" : "xxh3-64";
  if (shows_seed && !view.follows_slots()) head["hash_seed"] = hex(body.parameters().hash_seed());
  std::string text = head.dump(-1, ' ', false, ordered_json::error_handler_t::replace);
  text.pop_back();
  text.reserve(text.size() + owners_.size() + 16);
  return std::move(text.append(",\"owners\":").append(owners_).append("}"));
}

}  // namespace torc::node
