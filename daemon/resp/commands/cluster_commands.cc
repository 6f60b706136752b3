// What the clients of a Redis Cluster ask, and how they are sent to the master of a key
// (node/slots/README.md).
#include <algorithm>
#include <array>
#include <cstdint>
#include <format>
#include <string>
#include <utility>
#include <vector>

#include "daemon/resp/commands.h"
#include "daemon/resp/commands/handlers.h"
#include "placement/compat/redis_slots.h"

namespace torc::resp {
namespace {

using node::SlotMasters;

constexpr std::string_view kClusterDown =
    "CLUSTERDOWN this daemon cannot tell which members serve: it is starting, or reaches too few "
    "of them";

struct SlotRange {
  uint32_t first;
  uint32_t last;
  uint16_t master;
};

std::vector<SlotRange> ranges_of(const SlotMasters& table) {
  std::vector<SlotRange> ranges;
  uint32_t first = 0;
  for (const SlotMasters::Partition& partition : table.partitions) {
    if (ranges.empty() || ranges.back().master != partition.master)
      ranges.push_back({first, 0, partition.master});
    first += table.slots_per_partition();
    ranges.back().last = first - 1;
  }
  return ranges;
}

// By the place of the member in the table.
std::vector<std::vector<SlotRange>> ranges_by_member(const SlotMasters& table) {
  std::vector<std::vector<SlotRange>> ranges(table.members.size());
  for (const SlotRange& range : ranges_of(table)) ranges[range.master].push_back(range);
  return ranges;
}

// Redis names a node by 40 hexadecimal digits.
std::string node_name_of(const SlotMasters::Member& member) {
  return std::format("{:0<40}", member.id.to_string());
}

void write_cluster_slots(const SlotMasters& table, ReplyWriter& writer) {
  const std::vector<SlotRange> ranges = ranges_of(table);
  writer.array(ranges.size());
  for (const SlotRange& range : ranges) {
    const SlotMasters::Member& master = table.members[range.master];
    writer.array(3);
    writer.integer(range.first);
    writer.integer(range.last);
    writer.array(4);
    writer.bulk(master.host);
    writer.integer(master.port);
    writer.bulk(node_name_of(master));
    writer.map(0);
  }
}

void write_cluster_shards(const SlotMasters& table, ReplyWriter& writer) {
  const auto text = [&](std::string_view name, std::string_view value) {
    writer.bulk(name);
    writer.bulk(value);
  };
  const auto number = [&](std::string_view name, int64_t value) {
    writer.bulk(name);
    writer.integer(value);
  };
  const auto ranges = ranges_by_member(table);
  writer.array(table.members.size());
  for (size_t place = 0; place < table.members.size(); ++place) {
    const SlotMasters::Member& member = table.members[place];
    writer.map(2);
    writer.bulk("slots");
    writer.array(2 * ranges[place].size());
    for (const SlotRange& range : ranges[place]) {
      writer.integer(range.first);
      writer.integer(range.last);
    }
    writer.bulk("nodes");
    writer.array(1);
    writer.map(7);
    text("id", node_name_of(member));
    number("port", member.port);
    text("ip", member.host);
    text("endpoint", member.host);
    text("role", "master");
    number("replication-offset", 0);
    text("health", "online");
  }
}

void write_cluster_nodes(const SlotMasters& table, ReplyWriter& writer) {
  const auto ranges = ranges_by_member(table);
  std::string lines;
  for (size_t place = 0; place < table.members.size(); ++place) {
    const SlotMasters::Member& member = table.members[place];
    lines += std::format("{} {}:{}@0 {} - 0 0 {} connected", node_name_of(member), member.host,
                         member.port, place == 0 ? "myself,master" : "master", table.epoch);
    for (const SlotRange& range : ranges[place])
      lines += std::format(" {}-{}", range.first, range.last);
    lines += '\n';
  }
  writer.verbatim(lines);
}

void write_cluster_info(const SlotMasters& table, ReplyWriter& writer) {
  const auto masters = std::ranges::count_if(ranges_by_member(table),
                                             [](const auto& ranges) { return !ranges.empty(); });
  writer.verbatim(
      std::format("cluster_state:{0}\r\ncluster_slots_assigned:16384\r\ncluster_slots_ok:16384\r\n"
                  "cluster_slots_pfail:0\r\ncluster_slots_fail:0\r\ncluster_known_nodes:{1}\r\n"
                  "cluster_size:{2}\r\ncluster_current_epoch:{3}\r\ncluster_my_epoch:{3}\r\n",
                  table.is_trusted ? "ok" : "fail", table.members.size(), masters, table.epoch));
}

void write_cluster_id(const SlotMasters& table, ReplyWriter& writer) {
  writer.bulk(node_name_of(table.members.front()));
}

std::optional<uint16_t> first_slot_of(const Command& command, const Arguments& arguments) {
  // Most commands have their first key in a fixed place, which saves listing all.
  if (const size_t first = command.keys.first; first != 0 && first < arguments.size())
    return placement::compat::redis_slot(arguments[first]);
  if (!command.has_keys()) return std::nullopt;
  const std::vector<size_t> keys = command.keys_in(arguments);
  if (keys.empty()) return std::nullopt;
  return placement::compat::redis_slot(arguments[keys.front()]);
}

}  // namespace

bool redirects(const Command& command, const Arguments& arguments, Connection& connection,
               Action& action) {
  Transaction& transaction = connection.transaction;
  // A library would send the transaction to the master without its WATCH.
  if (command.handler == handlers::watch || (!transaction.is_open && transaction.watches_any()))
    return false;
  const bool is_exec = command.handler == handlers::exec;
  if (transaction.is_open && !is_exec) {
    // A library that gets MOVED for a queued command would run a part of the transaction, or all of
    // it twice. So only EXEC is redirected.
    if (!transaction.slot) transaction.slot = first_slot_of(command, arguments);
    return false;
  }
  if (is_exec && (transaction.watches_any() || !transaction.refusal.empty())) return false;
  const std::optional<uint16_t> slot =
      is_exec ? transaction.slot : first_slot_of(command, arguments);
  const SlotMasters::Member* const master =
      slot ? connection.info.cluster->redirect_for(*slot) : nullptr;
  if (master == nullptr) return false;
  answer_error(std::format("MOVED {} {}:{}", *slot, master->host, master->port), action);
  if (is_exec) transaction = {};
  return true;
}

namespace handlers {

void cluster(const Arguments& arguments, Connection& connection, Action& action) {
  // Libraries that detect a cluster look for these words of Redis.
  if (!connection.info.cluster)
    return answer_refusal("ERR This instance has cluster support disabled", action);
  const SlotMasters& table = *connection.info.cluster;
  using Write = void (*)(const SlotMasters&, ReplyWriter&);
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
    if (!table.is_trusted && word != "INFO") return answer_error(kClusterDown, action);
    return write(table, writer);
  }
  if (!equals_word(arguments[1], "KEYSLOT")) {
    return answer_refusal("ERR unknown subcommand '" + escaped(arguments[1], 64) +
                              "': torc knows CLUSTER SLOTS SHARDS NODES INFO MYID KEYSLOT",
                          action);
  }
  if (arguments.size() != 3) return answer_wrong_arity("cluster|keyslot", action);
  writer.integer(placement::compat::redis_slot(arguments[2]));
}

void accept(const Arguments& /*arguments*/, Connection& connection, Action& action) {
  answer_ok(connection, action);
}

}  // namespace handlers
}  // namespace torc::resp
