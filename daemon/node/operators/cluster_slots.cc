#include "daemon/node/operators/cluster_slots.h"

#include <algorithm>
#include <vector>

#include "daemon/node/operators/owners_reply.h"
#include "daemon/node/values/reply.h"

namespace torc::node {
namespace {

struct Shard {
  NodeId member;
  std::string id;
  std::string ip;
  std::string host;  // by which clients are to call it
  int64_t port = 0;
  int64_t first = 0;
  int64_t last = 0;
};

// Those of Redis have 40 digits.
std::string shard_id(NodeId member) {
  std::string id = member.to_string();
  return id.append(40 - id.size(), '0');
}

std::vector<Shard> shards_of(const Runtime& runtime, const ClusterState& cluster) {
  std::vector<Shard> shards;
  for (const pb::TopologyMember& member : cluster.view->topology().body().members()) {
    if (membership::is_dataless(member)) continue;  // clients would plan anew at each one that goes
    const NodeId id{member.id()};
    const Address client = cluster.client_address_of(id);
    // A broken stream tells of a death seconds before gossip does.
    if (!client || cluster.liveness_of(id) != membership::Liveness::kAlive ||
        runtime.has_just_lost(id))
      continue;
    std::string ip = client.to_string();
    ip.erase(ip.rfind(':'));
    if (ip.starts_with('[')) ip = ip.substr(1, ip.size() - 2);
    const std::string name = client_host_of(runtime, cluster, id);
    shards.push_back({id, shard_id(id), ip, name.empty() ? ip : name, client.port});
  }
  const auto count = static_cast<int64_t>(shards.size());
  for (int64_t i = 0; i < count; ++i) {
    shards[i].first = kClusterSlots * i / count;
    shards[i].last = kClusterSlots * (i + 1) / count - 1;
  }
  return shards;
}

void write_slots(const Shard& shard, ReplyWriter& writer) {
  writer.array(3);
  writer.integer(shard.first);
  writer.integer(shard.last);
  writer.array(4);
  writer.bulk(shard.host);
  writer.integer(shard.port);
  writer.bulk(shard.id);
  writer.map(0);
}

void write_shard(const Shard& shard, ReplyWriter& writer) {
  const auto text = [&](std::string_view name, std::string_view value) {
    writer.bulk(name);
    writer.bulk(value);
  };
  const auto number = [&](std::string_view name, int64_t value) {
    writer.bulk(name);
    writer.integer(value);
  };
  writer.map(2);
  writer.bulk("slots");
  writer.array(2);
  writer.integer(shard.first);
  writer.integer(shard.last);
  writer.bulk("nodes");
  writer.array(1);
  writer.map(7);
  text("id", shard.id);
  number("port", shard.port);
  text("ip", shard.ip);
  text("endpoint", shard.host);
  text("role", "master");
  number("replication-offset", 0);
  text("health", "online");
}

std::string nodes_text(const std::vector<Shard>& shards, const ClusterState& cluster) {
  std::string text;
  for (const Shard& shard : shards) {
    text += shard.id + " " + shard.ip + ":" + std::to_string(shard.port) + "@" +
            std::to_string(cluster.address_of(shard.member).port) +
            (shard.host != shard.ip ? "," + shard.host : "") +
            (shard.member == cluster.self ? " myself,master" : " master") + " - 0 0 " +
            std::to_string(cluster.view->epoch()) + " connected " + std::to_string(shard.first) +
            "-" + std::to_string(shard.last) + "\n";
  }
  // A member without data has no slots, but clients count on one line about the daemon itself.
  if (std::ranges::count(shards, cluster.self, &Shard::member) == 0) {
    text += shard_id(cluster.self) + " " + client_text(cluster, cluster.self) + "@" +
            std::to_string(cluster.address_of(cluster.self).port) + " myself,master - 0 0 " +
            std::to_string(cluster.view->epoch()) + " connected\n";
  }
  return text;
}

std::string slots_info(size_t shards, uint64_t epoch) {
  std::string text = "cluster_state:ok\r\n";
  const auto field = [&](const std::string& name, uint64_t value) {
    text += "cluster_" + name + ":" + std::to_string(value) + "\r\n";
  };
  field("slots_assigned", kClusterSlots);
  field("slots_ok", kClusterSlots);
  field("slots_pfail", 0);
  field("slots_fail", 0);
  field("known_nodes", shards);
  field("size", shards);
  field("current_epoch", epoch);
  field("my_epoch", epoch);
  return text;
}

}  // namespace

std::string slots_text(const Runtime& runtime, const ClusterState& cluster,
                       const SlotsRequest& request) {
  using Verb = SlotsRequest::Verb;
  const std::vector<Shard> shards = shards_of(runtime, cluster);
  std::string text;
  ReplyWriter writer(text, request.protocol);
  if (request.verb == Verb::kSlots || request.verb == Verb::kShards) {
    writer.array(shards.size());
    for (const Shard& shard : shards)
      request.verb == Verb::kSlots ? write_slots(shard, writer) : write_shard(shard, writer);
  } else if (request.verb == Verb::kMyId) {
    writer.bulk(shard_id(cluster.self));
  } else {
    writer.verbatim(request.verb == Verb::kNodes
                        ? nodes_text(shards, cluster)
                        : slots_info(shards.size(), cluster.view->epoch()));
  }
  return text;
}

}  // namespace torc::node
