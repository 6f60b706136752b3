#include "daemon/shell/http/metrics_text.h"

#include <prometheus/text_serializer.h>

#include <string>
#include <utility>
#include <vector>

#include "daemon/node/base/interface/versions.h"
#include "daemon/node/base/messages/frame.h"
#include "daemon/resp/commands.h"
#include "daemon/resp/wire.h"
#include "daemon/shell/http/metric_families.h"
#include "storage/common/hlc.h"

namespace torc::shell {
namespace {

using Type = MetricFamilies::Type;

void add_node(const MetricsSnapshot& snapshot, MetricFamilies& families) {
  const node::NodeMetrics& node = snapshot.node;
  families.gauge("torc_ready",
                 "1 when this daemon can coordinate requests for most partitions, as in /readyz.",
                 node.is_useful());
  families.gauge("torc_epoch", "Epoch of the topology this daemon acts on.", node.epoch);
  families.gauge("torc_feature_level", "Version of the peer protocol that the cluster speaks.",
                 node::version_from(node.version));
  families.gauge("torc_members_alive", "Members that answer, as this daemon sees it.",
                 node.members_alive);
  families.gauge("torc_members_suspect", "Members under suspicion.", node.members_suspect);
  families.gauge("torc_members_dead", "Members that do not answer, unless they have gone out.",
                 node.members_dead);
  families.gauge("torc_members_out", "Members without a share, since they were down too long.",
                 node.members_out);
  families.gauge("torc_local_health", "How slow this daemon considers itself, 0 (healthy) to 8.",
                 node.local_health);
  families.counter("torc_probes_failed_total", "Probes of members without an answer.",
                   node.probes_failed);
  families.counter("torc_refutations_total", "Suspicions of this daemon that it refuted.",
                   node.refutations);
  families.gauge("torc_keys", "About how many live keys this daemon holds, as a replica.",
                 node.keys);
  families.gauge("torc_stored_bytes", "About how much space they take.", node.bytes);
  if (node.backup_age_s) {
    families.gauge("torc_backup_age_seconds",
                   "Age of the last whole backup that this daemon was told of.",
                   *node.backup_age_s);
  }
  families.gauge("torc_alarms", "Current alarms.", node.alarms);
  families.begin(Type::Gauge, "torc_condition",
                 "1 while the condition holds, as this daemon sees it.");
  for (const node::ConditionRow& row : node::condition_rows())
    families.add(node.conditions.test(std::to_underlying(row.condition)) ? 1 : 0, "id", row.id);
  families.gauge("torc_partitions_unavailable",
                 "Partitions of which some keys cannot be read or written at quorum.",
                 node.partitions_unavailable);
  families.gauge("torc_partitions_full",
                 "Partitions that take no new values at quorum, since disks are full or stuck.",
                 node.partitions_full);
  families.gauge("torc_partitions_without_time",
                 "Partitions whose owners cannot decide which keys have expired.",
                 node.partitions_without_time);
  families.gauge("torc_copies_missing",
                 "Copies of partitions on members that are down, in doubt, or cannot read them.",
                 node.copies_missing);
  families.gauge(
      "torc_failures_survived",
      "Members that may still fail, whichever they are, before a partition is unavailable.",
      node.failures_survived);
  families.gauge("torc_operations_running", "Client requests being coordinated.",
                 node.operations_running);
  families.gauge("torc_operation_bytes", "Bytes held for them.", node.operation_bytes);
  families.gauge("torc_partitions_moving", "Partitions whose data has yet to reach its new owners.",
                 node.partitions_moving);
  families.counter("torc_copied_bytes_total", "Bytes of moving data that this daemon has stored.",
                   node.copied_bytes);
  families.counter("torc_served_bytes_total", "Bytes of moving data that this daemon has sent.",
                   node.served_bytes);
  families.gauge("torc_copy_bytes_per_second", "The same, at present.", node.copy_rate);
  families.counter("torc_stale_retries_total", "Writes that began again under a higher ballot.",
                   node.stale_retries);
  families.counter("torc_read_repairs_total",
                   "Records stored by reads that found differing copies.", node.read_repairs);
  families.counter("torc_healed_records_total",
                   "Records sent to replicas that lacked them, unasked.", node.healed_records);
  families.counter("torc_compared_bytes_total", "Bytes read to compare copies.",
                   node.compared_bytes);
  families.counter("torc_purged_records_total", "Deleted and expired records that were dropped.",
                   node.purged_records);
  families.gauge("torc_partitions_to_compare",
                 "Partitions whose copies on running members are not known to be equal.",
                 node.partitions_to_compare);
  families.gauge("torc_closed_timestamp_seconds",
                 "Older writes are refused, since deletions up to then may be purged.",
                 static_cast<double>(storage::Hlc::to_ms(node.closed_hlc)) / 1000);
  families.gauge("torc_clock_ahead_seconds", "This daemon's clock, ahead of the cluster's time.",
                 static_cast<double>(node.clock_ahead_ms) / 1000);
  families.histogram("torc_replica_round_trip_duration_seconds",
                     "From a request to another replica until its answer; a part of all.",
                     node.replica_round_trips);
  families.gauge("torc_hints", "Writes kept for members that missed them.", node.hints);
  families.gauge("torc_hint_bytes", "Bytes of these.", node.hint_bytes);
  families.counter("torc_replica_merges_total", "Writes done as a replica.", node.replica_merges);
  families.counter("torc_replica_reads_total", "Reads done as a replica.", node.replica_reads);
  families.counter("torc_absurd_clocks_total", "Messages ignored: their clock is implausible.",
                   node.absurd_clocks);
  families.counter("torc_unknown_inputs_total", "Input of peers that this release cannot read.",
                   node.unknown_inputs);
  families.counter("torc_replica_refusals_total", "Malformed requests of peers.",
                   node.replica_refusals);
}

void add_members(const MetricsSnapshot& snapshot, MetricFamilies& families) {
  const std::vector<node::MemberMetrics>& members = snapshot.node.members;
  families.begin(Type::Gauge, "torc_member_up",
                 "1 when the member answers or is under suspicion, 0 when it is dead or has left.");
  for (const auto& member : members) {
    families.add(membership::is_live(member.liveness) ? 1 : 0, "member", member.name);
  }
  families.begin(Type::Gauge, "torc_member_epoch", "Epoch that the member acts on, as last heard.");
  for (const auto& member : members) {
    if (member.epoch != 0) families.add(static_cast<double>(member.epoch), "member", member.name);
  }
  families.begin(Type::Gauge, "torc_member_round_trip_seconds",
                 "Of pings to the member, smoothed.");
  for (const auto& member : members) {
    if (member.round_trip_us == 0) continue;
    families.add(static_cast<double>(member.round_trip_us) / 1e6, "member", member.name);
  }
  families.begin(Type::Gauge, "torc_member_tag", "1 for each tag of the member.");
  for (const auto& member : members) {
    for (const auto& [key, value] : member.tags) {
      families.add(1, "member", member.name);
      families.label("key", key);
      families.label("value", value);
    }
  }
}

void add_peers(const MetricsSnapshot& snapshot, MetricFamilies& families) {
  const PeerStats& peers = snapshot.peers;
  families.counter("torc_peer_messages_sent_total", "Messages put on peer streams.",
                   peers.messages_sent);
  families.counter("torc_peer_messages_received_total", "Messages read from peer streams.",
                   peers.messages_received);
  families.counter("torc_peer_messages_dropped_total", "Messages dropped because a queue was full.",
                   peers.messages_dropped);
  families.counter("torc_peer_links_lost_total", "Peer streams that broke or could not be made.",
                   peers.links_lost);
  families.counter("torc_peer_links_refused_total",
                   "Peer streams over the limit or silent for too long.", peers.links_refused);
  families.counter("torc_peer_links_cut_off_total", "Peer streams closed to save memory.",
                   peers.links_cut_off);
  families.counter("torc_peer_key_mismatches_total",
                   "Peer streams refused because only one side has this cluster key.",
                   peers.key_mismatches);
  families.gauge("torc_peer_links_out", "Peer streams to others.", peers.links_out);
  families.gauge("torc_peer_links_in", "Peer streams from others.", peers.links_in);
  families.gauge("torc_peer_queued_bytes", "Bytes waiting for peers.", peers.queued_bytes);
  families.gauge("torc_peer_unfinished_bytes", "Bytes of incomplete frames from peers.",
                 peers.unfinished_bytes);
  families.begin(Type::Counter, "torc_peer_frame_errors_total",
                 "Peer streams closed because of invalid data.");
  for (size_t i = 1; i < kFrameErrors; ++i) {
    families.add(static_cast<double>(peers.frame_errors[i]), "error",
                 node::to_string(static_cast<node::FrameError>(i)));
  }

  const GossipStats& gossip = snapshot.gossip;
  families.counter("torc_gossip_sent_total", "Datagrams sent.", gossip.sent);
  families.counter("torc_gossip_received_total", "Datagrams received.", gossip.received);
  families.counter("torc_gossip_dropped_total", "Datagrams that could not be sent.",
                   gossip.dropped);
  families.counter("torc_gossip_errors_total", "Datagrams received and refused.", gossip.errors);
  families.counter("torc_gossip_repeated_total",
                   "Datagrams refused because they came late or again.", gossip.repeated);
}

// By command, of those that were used.
void add_commands(const ClientStats& clients, MetricFamilies& families) {
  const auto name_of = [](size_t number) {
    return number == 0 ? "unknown" : resp::lower_case(resp::commands()[number - 1].name);
  };
  const auto counter = [&](const char* name, const char* help, uint64_t resp::CommandCount::* value,
                           bool is_of_reads) {
    families.begin(Type::Counter, name, help);
    for (size_t number = 0; number < clients.by_command.size(); ++number) {
      const resp::CommandCount& count = clients.by_command[number];
      if (count.requests == 0 || (is_of_reads && count.hits + count.misses == 0)) continue;
      families.add(static_cast<double>(count.*value), "command", name_of(number));
    }
  };
  counter("torc_commands_total", "Commands answered.", &resp::CommandCount::requests, false);
  counter("torc_command_errors_total", "Commands answered with an error.",
          &resp::CommandCount::errors, false);
  counter("torc_command_hits_total", "Keys that commands read and found.",
          &resp::CommandCount::hits, true);
  counter("torc_command_misses_total", "Keys that commands read and did not find.",
          &resp::CommandCount::misses, true);
  families.begin(Type::Histogram, "torc_command_duration_seconds",
                 "How long commands took, except those that block or are queued by MULTI.");
  for (size_t number = 0; number < clients.by_command.size(); ++number) {
    const node::Latency& latency = clients.by_command[number].latency;
    if (latency.count() > 0) families.add(latency, "command", name_of(number));
  }
}

void add_totals(const resp::CommandTotals& totals, MetricFamilies& families) {
  families.counter("torc_client_requests_total", "Commands of clients.", totals.all.requests);
  families.counter("torc_gets_total", "Commands that read, scans among them.",
                   totals.reads.requests);
  families.counter("torc_puts_total", "Commands that write or publish, and scripts that may.",
                   totals.writes.requests);
  families.counter("torc_unavailable_total", "Commands answered UNAVAILABLE or LOADING.",
                   totals.all.unavailable);
  families.counter("torc_timeouts_total", "Commands answered TIMEOUT.", totals.all.timeouts);
  families.begin(Type::Histogram, "torc_request_duration_seconds",
                 "How long reads and writes took, except those that block. EXEC is one write.");
  families.add(totals.reads.latency, "kind", "read");
  families.add(totals.writes.latency, "kind", "write");
}

void add_clients(const MetricsSnapshot& snapshot, MetricFamilies& families) {
  const ClientStats& clients = snapshot.clients;
  families.gauge("torc_clients_connected", "Client connections.", clients.connected);
  families.counter("torc_clients_accepted_total", "Client connections accepted.", clients.accepted);
  families.counter("torc_clients_refused_total", "Client connections over the limit.",
                   clients.refused);
  families.counter("torc_clients_cut_off_total", "Client connections closed to save memory.",
                   clients.cut_off);
  families.counter("torc_clients_not_logged_in_total",
                   "Client connections closed because they did not log in.", clients.strangers);
  families.counter("torc_wrong_passwords_total",
                   "Logins that were refused, or ended before the password was checked.",
                   clients.wrong_passwords);
  families.gauge("torc_client_held_bytes", "Bytes of running requests and unsent answers.",
                 clients.held_bytes);
  add_totals(resp::totals_of(clients.by_command), families);
  add_commands(clients, families);
}

void add_lanes(const StorageQueue::Counters& storage, MetricFamilies& families) {
  using Lane = StorageQueue::LaneCounters;
  const auto by_lane = [&](Type type, const char* name, const char* help, uint64_t Lane::* value) {
    families.begin(type, name, help);
    families.add(static_cast<double>(storage.reads.*value), "lane", "reads");
    families.add(static_cast<double>(storage.writes.*value), "lane", "writes");
    families.add(static_cast<double>(storage.large_reads.*value), "lane", "large_reads");
    families.add(static_cast<double>(storage.huge_reads.*value), "lane", "huge_reads");
    families.add(static_cast<double>(storage.scans.*value), "lane", "scans");
  };
  by_lane(Type::Counter, "torc_storage_requests_total", "Storage requests completed.",
          &Lane::requests);
  by_lane(Type::Counter, "torc_storage_batches_total", "Batches of storage requests.",
          &Lane::batches);
  by_lane(Type::Counter, "torc_storage_refused_total", "Storage requests refused by a full queue.",
          &Lane::refused);
  by_lane(Type::Gauge, "torc_storage_queued", "Storage requests waiting or running.",
          &Lane::queued);
}

void add_storage(const MetricsSnapshot& snapshot, MetricFamilies& families) {
  const StorageQueue::Counters& storage = snapshot.storage;
  add_lanes(storage, families);
  families.gauge("torc_storage_completed_bytes", "Bytes of results waiting for the event loop.",
                 storage.completed_bytes);
  families.counter("torc_storage_failed_syncs_total", "Failed syncs.", storage.failed_syncs);
  families.begin(Type::Counter, "torc_storage_paused_seconds_total",
                 "Time that writes have waited for purges to keep up.");
  families.add(static_cast<double>(storage.paused_us) / 1e6);
  families.histogram("torc_disk_sync_duration_seconds",
                     "How long batches of writes took, each with its sync to disk.",
                     storage.write_batches);
  if (snapshot.disk_total_bytes != 0) {
    families.gauge("torc_disk_free_bytes", "Free on the disk that holds the data.",
                   snapshot.disk_free_bytes);
    families.gauge("torc_disk_size_bytes", "Size of the disk that holds the data.",
                   snapshot.disk_total_bytes);
  }

  const auto& engine = storage.engine;
  families.gauge("torc_engine_stalled", "1 while RocksDB slows down or stops writes.",
                 engine.is_stalled);
  families.counter("torc_engine_stalls_total", "Times that RocksDB began to.", engine.stalls);
  families.gauge("torc_engine_compactions_running", "Compactions of RocksDB.",
                 engine.compactions_running);
  families.counter("torc_engine_compactions_total", "Compactions finished.", engine.compactions);
  families.counter("torc_engine_compacted_bytes_total", "Bytes written by compactions.",
                   engine.compacted_bytes);
  families.gauge("torc_engine_pending_compaction_bytes", "Bytes yet to be compacted.",
                 engine.pending_bytes);
  families.counter("torc_engine_flushes_total", "Memtables written to tables.", engine.flushes);
  families.counter("torc_engine_damaged_logs_total",
                   "1 if the store was opened without synced writes.", engine.damaged_logs);
}

void add_process(const std::string& version, const ProcessFigures& process,
                 MetricFamilies& families) {
  families.begin(Type::Gauge, "torc_build_info", "1, with the version of the program.");
  families.add(1, "version", version);
  families.begin(Type::Counter, "process_cpu_seconds_total", "User and system time used.");
  families.add(process.cpu_s);
  families.gauge("process_start_time_seconds", "When it started, since the Unix epoch.",
                 process.started_at_s);
  families.gauge("process_resident_memory_bytes", "Resident memory.", process.resident_bytes);
  families.gauge("process_open_fds", "Open file descriptors.", process.open_files);
  families.gauge("process_max_fds", "The most file descriptors it may have open.",
                 process.open_files_max);
}

}  // namespace

std::string metrics_text(const MetricsSnapshot& snapshot, const ProcessFigures& process) {
  MetricFamilies families;
  add_node(snapshot, families);
  add_members(snapshot, families);
  add_peers(snapshot, families);
  add_clients(snapshot, families);
  add_storage(snapshot, families);
  add_process(snapshot.version, process, families);
  return prometheus::TextSerializer().Serialize(families.take());
}

}  // namespace torc::shell
