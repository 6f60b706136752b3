#include "daemon/main/loop_config.h"

#include "daemon/node/epochs/bootstrap.h"
#include "daemon/shell/socket_address.h"
#include "daemon/version.h"

namespace torc {
namespace {

// Any daemon answers for all keys and all subscribers, so together they can be one node. Its id is
// the same at all of them: "torc" in ASCII.
std::shared_ptr<const node::SlotMasters> one_node_cluster(const HostName& name) {
  constexpr NodeId kId{0x746f7263'00000000};
  return std::make_shared<const node::SlotMasters>(
      node::SlotMasters{.members = {{kId, name.host, name.port}}, .epoch = 1, .is_trusted = true});
}

}  // namespace

shell::EventLoopConfig loop_config(const Config& config) {
  shell::EventLoopConfig loop;
  loop.data_dir = config.data_dir;
  loop.node.version = version();
  loop.node.name = config.name;
  loop.node.peer = config.advertise_peer;
  loop.node.client = config.advertise_client;
  loop.node.client_host = config.advertise_client_host;
  loop.node.cluster_port = config.cluster_port;
  loop.node.sentinel_port = config.sentinel_port;
  loop.node.listens = config.peer;
  if (config.peer.is_unspecified() && !config.join.empty()) {
    // Where the answers of the cluster arrive, whatever this daemon advertises.
    loop.node.listens = shell::address_towards(config.join.front());
    loop.node.listens.port = config.peer.port;
  }
  if (loop.node.listens == loop.node.peer || loop.node.listens.is_unspecified())
    loop.node.listens = {};
  loop.node.weight = config.weight;
  loop.node.rack = config.rack;
  loop.node.is_weight_given = config.is_weight_given;
  loop.node.is_rack_given = config.is_rack_given;
  loop.node.tags = config.tags;
  loop.node.sentinel_name = config.sentinel_name;
  loop.node.bootstrap = config.bootstrap;
  loop.node.bootstrap_wait = node::Bootstrap::kWait;
  loop.node.bootstrap_expect = config.bootstrap_expect;
  loop.node.join = config.join;
  for (const HostName& name : config.join_names) {
    loop.node.join_names.push_back(name.host + ":" + std::to_string(name.port));
    const auto resolve = [name] {
      return this_machine().resolve(name.host, name.port).value_or(std::vector<Address>());
    };
    loop.seed_names.push_back({name.addresses.value_or(std::vector<Address>()), resolve});
  }
  loop.node.left = config.left;
  loop.node.replace = config.replace;
  loop.node.self_repair = config.self_repair;
  loop.node.replication = config.replication;
  loop.node.partitions = config.partitions;
  loop.node.policy = config.policy;
  loop.node.cleanup_grace = std::chrono::seconds(config.cleanup_grace_s);
  if (config.has_tiny_pages) loop.node.tree = storage::TreeLimits::tiny();
  loop.client = config.client;
  loop.peer = config.peer;
  loop.http = config.http;
  if (config.redis_cluster.port != 0) {
    loop.ports[config.redis_cluster.port] = resp::Port::kOneNodeCluster;
    loop.one_node_cluster = one_node_cluster(config.redis_cluster);
  }
  if (config.cluster_port != 0) loop.ports[config.cluster_port] = resp::Port::kCluster;
  if (config.sentinel_port != 0) loop.ports[config.sentinel_port] = resp::Port::kSentinel;
  loop.http_access = {.is_public = config.insecure,
                      .names = config.http_hosts,
                      .clients_are_local = config.client.is_loopback(),
                      .clients_need_certificate = !config.tls_ca.empty()};
  loop.memory_bytes = uint64_t{config.memory_mib} << 20;
  loop.peers.clients = config.advertise_client;
  loop.durability_sync = config.durability_sync;
  loop.clients.threads = config.client_threads;
  loop.clients.slow_log = config.slow_log;
  return loop;
}

}  // namespace torc
