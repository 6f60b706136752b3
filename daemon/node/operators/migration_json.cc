#include "daemon/node/operators/migration_json.h"

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>
#include <vector>

#include "daemon/node/health/availability.h"
#include "daemon/node/operators/store_sizes.h"

namespace torc::node {
namespace {

using nlohmann::ordered_json;

// Copies of partitions that a member, or all of them, have to make.
struct Copies {
  uint64_t total = 0;
  uint64_t copied = 0;
  uint64_t bytes = 0;  // stored for them
  uint64_t rate = 0;   // bytes/s
  // By how many bytes the large ones exceed usual partitions: all, and those that are settled.
  double excess = 0;
  double settled_excess = 0;

  void add(const Copies& other) {
    total += other.total;
    copied += other.copied;
    bytes += other.bytes;
    rate += other.rate;
    excess += other.excess;
    settled_excess += other.settled_excess;
  }
  // `mean` is what a usual partition holds.
  uint64_t bytes_left(double mean) const {
    if (copied == total) return 0;
    const double stored_excess = static_cast<double>(bytes) - static_cast<double>(copied) * mean;
    return static_cast<uint64_t>(static_cast<double>(total - copied) * mean + excess -
                                 std::clamp(stored_excess, settled_excess, excess));
  }
  void fill_in(ordered_json& json, double mean, bool is_paused) const {
    const uint64_t left = bytes_left(mean);
    json["copied"] = copied;
    json["total"] = total;
    json["bytes_done"] = bytes;
    json["bytes_total"] = bytes + left;
    json["rate"] = rate;
    json["eta_s"] = nullptr;
    if (copied == total) {
      json["eta_s"] = 0;
    } else if (rate > 0 && !is_paused) {
      json["eta_s"] = std::ceil(static_cast<double>(left) / static_cast<double>(rate));
    }
  }
};

// What each member gets and has got, as the tables say: for members that cannot tell.
std::map<NodeId, Copies> copies_in_tables(const ClusterView& view, const PartitionBytes& sizes) {
  const double mean = sizes.usual().value_or(0);
  std::map<NodeId, Copies> copies;
  for (uint32_t partition = 0; partition < view.partitions(); ++partition) {
    const bool is_settled = view.is_settled(partition);
    for (const NodeId next : is_settled ? view.owners(partition) : view.next_owners(partition)) {
      if (contains(view.former_owners(partition), next)) continue;
      ++copies[next].total;
      copies[next].copied += is_settled ? 1 : 0;
      if (!sizes.large().contains(partition)) continue;
      const double excess = std::max(static_cast<double>(sizes.large().at(partition)) - mean, 0.0);
      copies[next].excess += excess;
      if (is_settled) copies[next].settled_excess += excess;
    }
  }
  for (auto& [member, its] : copies)
    its.bytes = static_cast<uint64_t>(static_cast<double>(its.copied) * mean + its.settled_excess);
  return copies;
}

std::vector<std::string> owners_of(const placement::RingSnapshot& ring) {
  const auto counts = ring.owned_counts();
  std::vector<std::string> names;
  for (size_t member = 0; member < counts.size(); ++member) {
    if (counts[member] > 0) names.push_back(ring.members()[member]);
  }
  return names;
}

}  // namespace

ordered_json transition_json(const ClusterState& cluster, const StatusReplies& replies) {
  const ClusterView& view = *cluster.view;
  if (view.transition_id() == 0) return {};
  const bool is_paused = view.topology().body().parameters().migration_paused();
  const PartitionBytes sizes(view, bytes_to_send(replies));
  const double mean = sizes.usual().value_or(0);
  auto in_tables = copies_in_tables(view, sizes);

  Copies all;
  ordered_json members = ordered_json::array();
  ordered_json waits_for = ordered_json::array();
  if (is_paused) waits_for.push_back("an operator (it is paused)");
  for (const pb::TopologyMember& member : view.topology().body().members()) {
    const NodeId id{member.id()};
    const auto reply = replies.find(id);
    const bool has_answered = reply != replies.end();
    Copies copies = in_tables[id];
    std::string waits;
    if (has_answered) {
      const pb::StatusReply& said = reply->second;
      // Right after a restart it does not count the partitions that are settled.
      const uint64_t counted = std::max<uint64_t>(copies.total - copies.copied, said.copies());
      copies.total = std::max(copies.total, counted);
      copies.copied = copies.total - counted + std::min<uint64_t>(counted, said.copied());
      if (said.copied_bytes() > 0) copies.bytes = said.copied_bytes();
      copies.rate = said.copy_rate();
      waits = said.copy_waits_for();
    }
    if (copies.total == 0) continue;
    all.add(copies);
    if (copies.copied < copies.total && !is_paused) {
      const bool lives = cluster.is_live(id);
      if (!has_answered) {
        waits_for.push_back(member.name() + (lives ? " (does not answer)" : " (dead)"));
      } else if (PartitionSet(reply->second.unreadable(), view.partitions()).size() ==
                 view.partitions()) {
        waits_for.push_back(member.name() + " (its disk is in doubt)");
      } else if (!waits.empty()) {
        waits_for.push_back(member.name() + " (copies from " + waits + ")");
      } else {
        waits_for.push_back(member.name() + " (about to copy)");
      }
    }
    ordered_json row = {{"name", member.name()}};
    copies.fill_in(row, mean, is_paused);
    row["waits_for"] = waits.empty() ? ordered_json() : ordered_json(waits);
    members.push_back(std::move(row));
  }
  if (waits_for.empty()) {
    const auto runs = [&](NodeId id) { return replies.contains(id) || cluster.is_live(id); };
    const Availability service = availability_of(view, runs);
    if (service.unavailable > 0) {
      for (const std::string& name : service.down) waits_for.push_back(name + " (dead)");
    } else {
      waits_for.push_back("the voters (to agree on the new owners)");
    }
  }

  ordered_json json = {{"epoch", view.transition_id()},
                       {"from_members", owners_of(view.source_ring())},
                       {"to_members", owners_of(view.ring())}};
  all.fill_in(json, mean, is_paused);
  json["paused"] = is_paused;
  json["waits_for"] = std::move(waits_for);
  json["members"] = std::move(members);
  return json;
}

std::string migration_json(const ClusterState& cluster, const StatusReplies& replies) {
  const ClusterView& view = *cluster.view;
  const ordered_json json = {
      {"transition", transition_json(cluster, replies)},
      {"rate_max", view.migration_rate()},
      {"paused", view.topology().body().parameters().migration_paused()},
  };
  return json.dump(-1, ' ', false, ordered_json::error_handler_t::replace);
}

}  // namespace torc::node
