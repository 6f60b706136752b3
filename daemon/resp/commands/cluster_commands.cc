// What the clients of a Redis Cluster ask. Any daemon answers for all keys and all subscribers, so
// together they are one node: of several, a client would add up the answers.
#include <array>
#include <cstdint>
#include <string>
#include <utility>

#include "daemon/resp/commands/handlers.h"

namespace torc::resp {
namespace {

// CRC-16/XMODEM of the key, or of what stands between its first braces, in 14 bits.
int64_t cluster_slot_of(std::string_view key) {
  const size_t open = key.find('{');
  const size_t close = key.find('}', open);
  if (close != std::string_view::npos && close > open + 1)
    key = key.substr(open + 1, close - open - 1);
  uint32_t crc = 0;
  for (const char c : key) {
    crc ^= uint32_t{static_cast<uint8_t>(c)} << 8;
    for (int bit = 0; bit < 8; ++bit) crc = (crc & 0x8000) != 0 ? crc << 1 ^ 0x1021 : crc << 1;
  }
  return crc & 0x3fff;
}

constexpr int64_t kLastSlot = 16'383;
constexpr std::string_view kClusterNodeId = "746f726300000000000000000000000000000000";

void write_cluster_slots(const ClusterNode& node, ReplyWriter& writer) {
  writer.array(1);
  writer.array(3);
  writer.integer(0);
  writer.integer(kLastSlot);
  writer.array(4);
  writer.bulk(node.host);
  writer.integer(node.port);
  writer.bulk(kClusterNodeId);
  writer.map(0);
}

void write_cluster_shards(const ClusterNode& node, ReplyWriter& writer) {
  const auto text = [&](std::string_view name, std::string_view value) {
    writer.bulk(name);
    writer.bulk(value);
  };
  const auto number = [&](std::string_view name, int64_t value) {
    writer.bulk(name);
    writer.integer(value);
  };
  writer.array(1);
  writer.map(2);
  writer.bulk("slots");
  writer.array(2);
  writer.integer(0);
  writer.integer(kLastSlot);
  writer.bulk("nodes");
  writer.array(1);
  writer.map(7);
  text("id", kClusterNodeId);
  number("port", node.port);
  text("ip", node.host);
  text("endpoint", node.host);
  text("role", "master");
  number("replication-offset", 0);
  text("health", "online");
}

void write_cluster_nodes(const ClusterNode& node, ReplyWriter& writer) {
  writer.verbatim(std::string(kClusterNodeId) + " " + node.host + ":" + std::to_string(node.port) +
                  "@0 myself,master - 0 0 1 connected 0-" + std::to_string(kLastSlot) + "\n");
}

void write_cluster_info(const ClusterNode& /*node*/, ReplyWriter& writer) {
  writer.verbatim(
      "cluster_state:ok\r\ncluster_slots_assigned:16384\r\ncluster_slots_ok:16384\r\n"
      "cluster_slots_pfail:0\r\ncluster_slots_fail:0\r\ncluster_known_nodes:1\r\n"
      "cluster_size:1\r\ncluster_current_epoch:1\r\ncluster_my_epoch:1\r\n");
}

void write_cluster_id(const ClusterNode& /*node*/, ReplyWriter& writer) {
  writer.bulk(kClusterNodeId);
}

}  // namespace

namespace handlers {

void cluster(const Arguments& arguments, Connection& connection, Action& action) {
  // Libraries that detect a cluster look for these words of Redis.
  if (!connection.info.cluster)
    return answer_refusal("ERR This instance has cluster support disabled", action);
  using Write = void (*)(const ClusterNode&, ReplyWriter&);
  constexpr auto kVerbs =
      std::to_array<std::pair<std::string_view, Write>>({{"SLOTS", write_cluster_slots},
                                                         {"SHARDS", write_cluster_shards},
                                                         {"NODES", write_cluster_nodes},
                                                         {"INFO", write_cluster_info},
                                                         {"MYID", write_cluster_id}});
  ReplyWriter writer(action.answer, connection.protocol);
  for (const auto& [word, write] : kVerbs) {
    if (!equals_word(arguments[1], word)) continue;
    if (arguments.size() > 2) return answer_wrong_arity("cluster|" + lower_case(word), action);
    return write(*connection.info.cluster, writer);
  }
  if (!equals_word(arguments[1], "KEYSLOT")) {
    return answer_refusal("ERR unknown subcommand '" + escaped(arguments[1], 64) +
                              "': torc knows CLUSTER SLOTS SHARDS NODES INFO MYID KEYSLOT",
                          action);
  }
  if (arguments.size() != 3) return answer_wrong_arity("cluster|keyslot", action);
  writer.integer(cluster_slot_of(arguments[2]));
}

void accept(const Arguments& /*arguments*/, Connection& connection, Action& action) {
  answer_ok(connection, action);
}

}  // namespace handlers
}  // namespace torc::resp
