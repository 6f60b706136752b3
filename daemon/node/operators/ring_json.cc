#include "daemon/node/operators/ring_json.h"

#include <algorithm>
#include <cassert>
#include <map>
#include <nlohmann/json.hpp>
#include <ranges>

#include "daemon/node/base/util/text.h"
#include "daemon/node/operators/owners_reply.h"

namespace torc::node {
namespace {

using nlohmann::ordered_json;
using placement::RingSnapshot;

// Written by hand: a JSON document of a large ring takes ten times the memory of its text.
template <typename PositionsOf>
std::string owners_json(uint32_t partitions, const PositionsOf& positions_of) {
  std::string text = "[";
  for (uint32_t p = 0; p < partitions; ++p) {
    text += p == 0 ? "[" : ",[";
    bool is_first = true;
    for (const auto owner : positions_of(p)) {
      if (!is_first) text += ',';
      text += std::to_string(owner);
      is_first = false;
    }
    text += ']';
  }
  return text + "]";
}

std::string with_owners(const ordered_json& head, const std::string& owners) {
  std::string text = head.dump(-1, ' ', false, ordered_json::error_handler_t::replace);
  text.pop_back();
  text.reserve(text.size() + owners.size() + 16);
  return std::move(text.append(",\"owners\":").append(owners).append("}"));
}

}  // namespace

std::string RingJson::text(bool shows_seed) {
  const ClusterView& view = *cluster_.view;
  const pb::TopologyBody& body = view.topology().body();
  const RingSnapshot& ring = view.ring();
  if (made_for_ != view.digest()) {
    made_for_ = view.digest();
    table_digest_ = hex(ring.placement_digest());
    owners_ = owners_json(ring.partitions(), [&ring](uint32_t p) { return ring.owners(p); });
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
  return with_owners(head, owners_);
}

std::string RingJson::present_text() {
  const ClusterView& view = *cluster_.view;
  if (view.unsettled_count() == 0) return text();
  const pb::TopologyBody& body = view.topology().body();
  ordered_json members = ordered_json::array();
  std::map<NodeId, size_t> positions;
  std::string me = cluster_.name_of(cluster_.self);
  for (const pb::TopologyMember& member : body.members()) {
    const NodeId id{member.id()};
    // A member and the daemon that takes its place have one name, but not the same partitions.
    const std::string name = member.role() == pb::LEAVING ? view.distinct_name(id) : member.name();
    if (id == cluster_.self) me = name;
    positions[id] = members.size();
    members.push_back({{"name", name}, {"id", id.to_string()}});
  }
  const ordered_json head = {
      {"cluster_id", hex(body.cluster_id())},
      {"epoch", view.layout_epoch()},
      {"digest", hex(view.digest())},
      {"me", me},
      {"policy", body.parameters().policy()},
      {"partitions", view.partitions()},
      {"replication", std::max(view.ring().replication(), view.source_ring().replication())},
      {"members", std::move(members)},
  };
  const auto positions_of = [&](uint32_t p) {
    return view.owners(p) | std::views::transform([&](NodeId id) { return positions.at(id); });
  };
  return with_owners(head, owners_json(view.partitions(), positions_of));
}

}  // namespace torc::node
