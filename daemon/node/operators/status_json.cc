#include "daemon/node/operators/status_json.h"

#include <algorithm>
#include <functional>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>
#include <vector>

#include "daemon/node/base/util/text.h"
#include "daemon/node/epochs/autopilot.h"
#include "daemon/node/health/availability.h"
#include "daemon/node/health/rack_dependence.h"
#include "daemon/node/operators/autopilot_json.h"
#include "daemon/node/operators/cluster_keys.h"
#include "daemon/node/operators/condition_list.h"
#include "daemon/node/operators/migration_json.h"
#include "daemon/node/operators/owners_reply.h"
#include "daemon/node/operators/recovery_advice.h"
#include "daemon/node/operators/store_sizes.h"

namespace torc::node {
namespace {

using nlohmann::ordered_json;

// Only in its first start does a stray daemon refuse clients.
constexpr const char* kStrayService =
    "this daemon lacks the keys of another cluster that it has met, and may have taken writes of "
    "its own";

int64_t seconds_since(const Runtime& runtime, Instant then) {
  return std::chrono::duration_cast<std::chrono::seconds>(runtime.now.at - then).count();
}

// The round trip of direct pings in milliseconds, with three decimals; null when unknown.
ordered_json round_trip_ms(const ClusterState& cluster, NodeId id) {
  if (cluster.gossip == nullptr || id == cluster.self) return {};
  const auto round_trip = cluster.gossip->hearing(id).round_trip;
  if (!round_trip) return {};
  const auto us = std::chrono::duration_cast<std::chrono::microseconds>(*round_trip).count();
  return static_cast<double>(us) / 1000;
}

// As the member last reported; null unless it is alive.
ordered_json local_health(const ClusterState& cluster, NodeId id) {
  if (cluster.gossip == nullptr) return {};
  if (id == cluster.self) return cluster.gossip->local_health();
  if (cluster.liveness_of(id) != membership::Liveness::kAlive) return {};
  return cluster.gossip->hearing(id).local_health;
}

// Returns null if the member has not told it.
ordered_json usage_json(const pb::Usage& usage) {
  if (usage.total() == 0) return {};
  return {{"used", usage.used()}, {"total", usage.total()}};
}

// Why this member is not settled; empty when it is.
std::string unsettled(const ClusterState& cluster, const pb::TopologyMember& member,
                      const pb::StatusReply* reply) {
  const membership::Liveness liveness = cluster.liveness_of({member.id()});
  if (liveness != membership::Liveness::kAlive) {
    return membership::to_sentence(member.name(), liveness);
  }
  if (reply == nullptr) return member.name() + " did not say in which epoch it is";
  if (reply->epoch() != cluster.view->epoch()) {
    return member.name() + " is in epoch " + std::to_string(reply->epoch());
  }
  if (reply->digest() != cluster.view->digest()) return member.name() + " has another topology";
  return {};
}

// What is wrong at this daemon, whatever the owners can do; empty: nothing.
std::string own_fault(const ClusterState& cluster, const TimeState& time, const HealthState& health,
                      const DiskState& disk) {
  if (cluster.dismissal != nullptr) return kDismissedWords;
  if (cluster.is_forked) return "other daemons follow another topology";
  if (health.is_stray()) return "this daemon is alone, and has met another cluster";
  if (disk.is_disk_stuck()) return "this daemon's disk hangs, so requests through it can fail";
  if (time.clock_lead_ms) return "this daemon's clock is ahead, so it refuses weak writes";
  return time.has_no_time ? "requests that need the time fail through this daemon" : "";
}

// Names the members that count as running without an answer: gossip takes seconds to suspect them.
std::string service_words(const ClusterState& cluster, const TimeState& time,
                          const HealthState& health, const DiskState& disk,
                          const Availability& service, const StatusReplies& replies) {
  if (health.is_stray()) return kStrayService;
  std::vector<std::string> silent;
  for (const pb::TopologyMember& member : cluster.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (replies.contains(id) || !cluster.view->counts(id)) continue;
    std::string name = cluster.view->distinct_name(id);
    if (std::ranges::count(service.down, name) == 0) silent.push_back(std::move(name));
  }
  std::string words = service.to_string();
  if (const std::string own = own_fault(cluster, time, health, disk); !own.empty())
    words = own + ". Apart from that: " + words;
  if (silent.empty() || !service.is_whole()) return words;
  return words + "; " + list_of(std::move(silent)) + " did not answer, and may be down or busy";
}

// `runs` as for `service`.
void add_cluster_conditions(ConditionList& list, const ClusterView& view,
                            const Availability& service, const std::function<bool(NodeId)>& runs,
                            const StatusReplies& replies) {
  const ConditionBits bits = service.conditions(view);
  for (const Condition condition : {Condition::kKeysUnavailable, Condition::kCopiesMissing}) {
    if (!bits.test(std::to_underlying(condition))) continue;
    list.add_of_cluster(condition, {}, service.to_string());
  }
  std::set<NodeId> down;
  std::vector<std::string> down_names;
  std::vector<std::string> silent;
  for (const pb::TopologyMember& member : view.topology().body().members()) {
    const NodeId id{member.id()};
    if (!view.counts(id)) continue;
    std::string name = view.distinct_name(id);
    if (runs(id)) {
      if (!replies.contains(id)) silent.push_back(std::move(name));
    } else if (std::ranges::count(service.without_streams, name) == 0) {
      down.insert(id);
      down_names.push_back(std::move(name));
    }
  }
  if (!down.empty()) {
    list.add_of_cluster(Condition::kMemberDown, down_names,
                        list_of(down_names) + (down.size() == 1 ? " is down" : " are down"),
                        recovery_advice(view, down, service.in_doubt, list.peer()));
  }
  if (!silent.empty()) {
    list.add_of_cluster(
        Condition::kMemberDown, silent, list_of(silent) + " did not answer",
        "on " + list_of(silent) + ": `systemctl status torcd` shows whether the daemon runs");
  }
  if (bits.test(std::to_underlying(Condition::kTooFewMembers))) {
    list.add_of_cluster(Condition::kTooFewMembers, {},
                        "there are too few members for " +
                            std::to_string(view.ring().replication()) + " copies of each key",
                        advice_of(row_of(Condition::kTooFewMembers),
                                  {.member = {}, .names = {}, .peer = list.peer()}) +
                            "; or keep fewer copies: `torc replication " +
                            std::to_string(view.ring().owners(0).size()) + "`");
  }
  if (const auto dependence = rack_dependence(view))
    list.add_of_cluster(Condition::kDependsOnRack, {}, dependence->text, dependence->advice);
}

// A member that was away has not been told of the last backup. Null if none knows of any.
ordered_json backup_age_s(const StatusReplies& replies) {
  ordered_json least;
  for (const auto& [id, reply] : replies) {
    if (reply.has_backup_age_s() && (least.is_null() || reply.backup_age_s() < least))
      least = reply.backup_age_s();
  }
  return least;
}

// For a database with a limit, the bytes are those by which the limit is enforced.
ordered_json databases_json(const ClusterState& cluster, const StatusReplies& replies,
                            const std::optional<storage::KeyTally>& keys) {
  // A member of the previous release counts keys, but not their bytes.
  const bool knows_bytes = std::ranges::all_of(
      replies, [](const auto& reply) { return version_from(reply.second.newest_version()) >= 12; });
  ordered_json databases = ordered_json::array();
  for (Database database = 0; database < kDatabases; ++database) {
    const storage::KeyTally::Share counted = keys ? keys->of(database) : storage::KeyTally::Share();
    const pb::DatabaseLimit& limit = cluster.view->limit_of(database);
    if (counted.keys == 0 && limit.max_bytes() == 0) continue;
    const DatabaseUse& use = cluster.databases;
    const uint64_t bytes = use.measured[database] ? use.bytes.at(database) : counted.bytes;
    databases.push_back({{"number", database},
                         {"keys", counted.keys},
                         {"bytes", knows_bytes ? ordered_json(bytes) : ordered_json()},
                         {"max_bytes", limit.max_bytes()},
                         {"evicts", limit.evicts()}});
  }
  return databases;
}

}  // namespace

std::string status_json(const Runtime& runtime, const ClusterState& cluster, const TimeState& time,
                        const HealthState& health, const DiskState& disk,
                        const StatusReplies& replies) {
  const ClusterView& view = *cluster.view;
  const pb::TopologyBody& body = view.topology().body();
  const auto owned = view.owned_counts();

  ordered_json unsettled_because = ordered_json::array();
  if (cluster.is_forked) unsettled_because.push_back("other daemons follow another topology");
  if (view.transition_id() != 0) {
    unsettled_because.push_back("the data of " + std::to_string(view.unsettled_count()) +
                                " partitions is being moved");
  }
  ordered_json members = ordered_json::array();
  ordered_json damaged = ordered_json::array();
  for (const pb::TopologyMember& member : body.members()) {
    const NodeId id{member.id()};
    const auto reply = replies.find(id);
    const bool answered = reply != replies.end();
    const membership::Liveness liveness = cluster.liveness_of(id);
    const membership::MemberInfo* heard = cluster.gossiped_about(id);
    members.push_back({
        {"id", id.to_string()},
        {"name", member.name()},
        {"state", state_of(member)},
        {"liveness", membership::to_string(liveness)},
        {"client", client_text(cluster, id)},
        {"client_host", client_host_of(runtime, cluster, id)},
        {"peer", cluster.address_of(id).to_string()},
        {"weight", member.weight()},
        {"rack", member.rack()},
        {"voter", membership::is_voter(member)},
        {"tags", cluster.tags_of(id)},
        {"partitions", owned.contains(id) ? owned.at(id) : 0},
        {"keys", answered ? ordered_json(reply->second.keys()) : ordered_json()},
        {"bytes", answered ? ordered_json(reply->second.bytes()) : ordered_json()},
        {"disk", answered ? usage_json(reply->second.disk()) : ordered_json()},
        {"memory", answered ? usage_json(reply->second.memory()) : ordered_json()},
        {"uptime_s", answered && reply->second.has_uptime_s()
                         ? ordered_json(reply->second.uptime_s())
                         : ordered_json()},
        {"incarnation", heard != nullptr ? ordered_json(heard->incarnation) : ordered_json()},
        {"since_s",
         heard != nullptr ? ordered_json(seconds_since(runtime, heard->since)) : ordered_json()},
        {"version", heard != nullptr && !heard->version.empty() ? ordered_json(heard->version)
                                                                : ordered_json()},
        {"feature_level",
         answered ? ordered_json(version_from(reply->second.newest_version())) : ordered_json()},
        // For a version that is not finalized yet, so that it cannot go back.
        {"is_marked", answered && reply->second.marked_version() > view.version()},
        {"rtt_ms", round_trip_ms(cluster, id)},
        {"local_health", local_health(cluster, id)},
        {"epoch", answered ? reply->second.epoch() : 0},
        {"digest", answered ? hex(reply->second.digest()) : ""},
    });
    // A leaver that is down holds up no epoch, but may be why its data does not move.
    const bool is_down = liveness != membership::Liveness::kAlive;
    if (!view.counts(id)) {
      if (!is_down && membership::is_out(member))
        unsettled_because.push_back(member.name() + " is yet to take its share back");
    } else if (member.role() != pb::LEAVING || (is_down && view.transition_id() != 0)) {
      const std::string why = unsettled(cluster, member, answered ? &reply->second : nullptr);
      if (!why.empty()) unsettled_because.push_back(why);
    }
    if (answered && reply->second.is_damaged()) damaged.push_back(member.name());
  }
  std::map<NodeId, Refusals> refusals = health.refusals;  // for those that are late to answer
  for (const auto& [id, reply] : replies) {
    refusals[id].reads = PartitionSet(reply.unreadable(), view.partitions());
    take_refusals(reply, refusals[id]);
    for (const uint64_t member : reply.flapping()) note_flapping(health, id, {member}, refusals);
  }
  // Members may just be slow to answer. But where half are silent, a verdict on each can take half
  // a minute, so the first suspicion counts for all. So do probes that failed lately: they delay
  // the next.
  const auto is_suspect = [&](NodeId id) {
    return cluster.liveness_of(id) == membership::Liveness::kSuspect;
  };
  const bool has_doubts =
      (cluster.gossip != nullptr && cluster.gossip->local_health() > 0) ||
      std::ranges::any_of(body.members(), [&](const auto& one) { return is_suspect({one.id()}); });
  const auto answers =
      std::ranges::count_if(replies, [&](const auto& reply) { return view.counts(reply.first); });
  const bool are_few = std::cmp_less_equal(2 * answers, view.counted_members()) && has_doubts;
  const auto runs = [&](NodeId id) {
    if (health.without_streams.contains(id)) return replies.contains(id);
    return id != cluster.self && (is_suspect(id) || are_few) ? replies.contains(id)
                                                             : cluster.is_live(id);
  };
  for (int i = 0; i < body.members_size(); ++i) {
    const NodeId id{body.members(i).id()};
    members[static_cast<size_t>(i)]["serves"] = runs(id) && refusals[id].reads.empty();
  }
  Availability service = availability_of(view, runs, refusals);
  service.note_streams(cluster, health);
  const bool serves_all = service.serves_all() && own_fault(cluster, time, health, disk).empty();

  ConditionList conditions(runtime.config.peer.to_string());
  // The members no longer answer the gossip of a dismissed daemon, so it cannot tell who is down.
  if (cluster.dismissal == nullptr)
    add_cluster_conditions(conditions, view, service, runs, replies);
  // It is no alarm of a member, since the previous release would take an unknown one for a warning.
  if (view.version() < runtime.config.newest_version)
    conditions.add_of_cluster(Condition::kUpgradeOpen, {}, "the upgrade is not finalized");
  for (const pb::TopologyMember& member : body.members()) {
    const auto reply = replies.find({member.id()});
    if (reply != replies.end()) conditions.add_reply(member.name(), reply->second);
  }

  ordered_json removed = ordered_json::array();
  for (const pb::RemovedMember& member : body.removed()) {
    removed.push_back(
        {{"id", hex(member.id())}, {"name", member.name()}, {"epoch", member.epoch()}});
  }

  uint64_t hints = 0;
  uint64_t hint_bytes = 0;
  uint64_t to_compare = view.unsettled_count();  // once their data has moved
  for (const pb::TopologyMember& member : body.members()) {
    // Who has not answered may have something to compare.
    const NodeId id{member.id()};
    to_compare += !replies.contains(id) && cluster.is_live(id) && !membership::is_dataless(member);
  }
  for (const auto& [id, reply] : replies) {
    hints += reply.hints();
    hint_bytes += reply.hint_bytes();
    to_compare += reply.to_compare();
  }

  const std::optional<storage::KeyTally> keys = cluster_keys(view, replies);
  const ordered_json status = {
      {"health", !serves_all             ? "unavailable"
                 : conditions.degrades() ? "degraded"
                                         : "healthy"},
      {"cluster_id", hex(body.cluster_id())},
      {"epoch", view.epoch()},
      {"digest", hex(view.digest())},
      {"feature_level", view.version()},
      {"policy", body.parameters().policy()},
      {"partitions", body.parameters().partitions()},
      {"replication", body.parameters().replication()},
      {"keys", keys ? ordered_json(keys->keys) : ordered_json()},  // as DBSIZE
      {"databases", databases_json(cluster, replies, keys)},
      {"large_partitions", large_partitions_json(view, replies)},
      {"me", cluster.name_of(cluster.self)},
      {"members", std::move(members)},
      {"removed", std::move(removed)},
      {"transition", transition_json(cluster, replies)},
      {"autopilot", autopilot_json(view, situation_of(runtime, cluster, time, health),
                                   runtime.config.peer.to_string())},
      {"forked", cluster.is_forked},
      {"stray", health.is_stray()},
      {"dismissed", cluster.dismissal != nullptr},
      {"settled", unsettled_because.empty()},
      {"unsettled_because", std::move(unsettled_because)},
      {"service", cluster.dismissal != nullptr
                      ? kDismissedWords
                      : service_words(cluster, time, health, disk, service, replies)},
      {"serves_all", serves_all},
      {"partitions_unavailable", service.unavailable},
      {"partitions_unreadable", service.unreadable},  // some keys of them
      {"partitions_full", service.full},
      {"partitions_without_time", service.without_time},
      {"refuses_lifetimes", !service.without_lifetimes.empty()},
      {"needs_bad_link", service.needs_bad_link},
      {"needs_slow_disk", service.needs_slow_disk},
      {"failures_survived", service.failures_survived},
      {"copies_missing", service.copies_missing},
      {"waiting_for_disks", service.stuck},
      {"damaged_stores", std::move(damaged)},
      {"shortfall", view.shortfall()},
      {"hints", {{"count", hints}, {"bytes", hint_bytes}}},
      // Two members may have the same partition to compare.
      {"to_compare", std::min<uint64_t>(to_compare, body.parameters().partitions())},
      // Purging needs all owners of a partition.
      {"purge_waits_for", service.down},
      {"backup_age_s", backup_age_s(replies)},
      {"alarms", conditions.alarms()},
      {"conditions", conditions.conditions()},
  };
  // A name or rack with invalid UTF-8 must not stop the daemon.
  return status.dump(-1, ' ', false, ordered_json::error_handler_t::replace);
}

}  // namespace torc::node
