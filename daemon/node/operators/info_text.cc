#include "daemon/node/operators/info_text.h"

#include <algorithm>
#include <format>
#include <string_view>
#include <type_traits>

#include "daemon/node/base/util/text.h"
#include "daemon/node/operators/config_reply.h"
#include "daemon/node/operators/durability_reply.h"

namespace torc::node {
namespace {

bool is_wanted(const std::vector<std::string>& wanted, std::string_view section, bool is_default) {
  const auto means_it = [&](const std::string& one) {
    return one == section || one == "all" || one == "everything" ||
           (one == "default" && is_default);
  };
  return (wanted.empty() && is_default) || std::ranges::any_of(wanted, means_it);
}

bool has_section(bool is_sentinel, std::string_view section) {
  if (section == "sentinel") return is_sentinel;
  return !is_sentinel || section == "server" || section == "clients" || section == "stats" ||
         section == "cpu";
}

// Like 1.50M.
std::string human_bytes(uint64_t bytes) {
  if (bytes < 1024) return std::to_string(bytes) + "B";
  std::string_view units = "KMGTP";
  double amount = static_cast<double>(bytes) / 1024;
  for (; amount >= 1024 && units.size() > 1; units.remove_prefix(1)) amount /= 1024;
  return std::format("{:.2f}{}", amount, units.front());
}

std::string seconds_of(uint64_t us) {
  return std::format("{}.{:06}", us / 1'000'000, us % 1'000'000);
}

// Writes the sections that are wanted, with a blank line between them.
class InfoWriter {
 public:
  InfoWriter(const std::vector<std::string>& wanted, bool is_sentinel)
      : wanted_(wanted), is_sentinel_(is_sentinel) {}

  void section(std::string_view name, bool is_default = true) {
    std::string small(name);
    for (char& c : small) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    shown_ = has_section(is_sentinel_, small) && is_wanted(wanted_, small, is_default);
    if (!shown_) return;
    text_ += text_.empty() ? "# " : "\r\n# ";
    text_ += name;
    text_ += "\r\n";
  }

  template <typename Value>
  void field(std::string_view name, const Value& value) {
    if (!shown_) return;
    text_ += name;
    text_ += ':';
    if constexpr (std::is_integral_v<Value>) {
      text_ += std::to_string(value);
    } else {
      text_ += value;
    }
    text_ += "\r\n";
  }

  void bytes_fields(const std::string& name, uint64_t bytes) {
    field(name, bytes);
    field(name + "_human", human_bytes(bytes));
  }

  std::string take() { return std::move(text_); }

 private:
  const std::vector<std::string>& wanted_;
  bool is_sentinel_;
  bool shown_ = true;
  std::string text_;
};

void write_sentinel_section(const std::vector<std::string>& masters, InfoWriter& out) {
  out.section("Sentinel");
  out.field("sentinel_masters", masters.size());
  out.field("sentinel_tilt", 0);
  out.field("sentinel_tilt_since_seconds", -1);
  out.field("sentinel_running_scripts", 0);
  out.field("sentinel_scripts_queue_length", 0);
  out.field("sentinel_simulate_failure_flags", 0);
  for (size_t i = 0; i < masters.size(); ++i) out.field("master" + std::to_string(i), masters[i]);
}

}  // namespace

bool shows_keys(const InfoRequest& request) {
  return is_wanted(request.sections, "keyspace", true);
}

bool names_keys(const InfoRequest& request) {
  return std::ranges::count(request.sections, "keyspace") > 0;
}

std::string info_text(const Runtime& runtime, const ClusterState& cluster, const TimeState& time,
                      const NodeMetrics& metrics, Instant started, const InfoRequest& request,
                      bool is_loading, const std::optional<storage::KeyTally>& keys,
                      const std::vector<std::string>* masters) {
  const auto uptime =
      std::chrono::duration_cast<std::chrono::seconds>(runtime.now.at - started).count();
  const ClusterView* view = cluster.view.get();
  const bool is_sentinel = masters != nullptr;
  InfoWriter out(request.sections, is_sentinel);

  out.section("Server");
  out.field("redis_version", "7.2.4");  // as Valkey says
  const char* const mode = request.is_redis_cluster ? "cluster" : "standalone";
  out.field("redis_mode", is_sentinel ? "sentinel" : mode);
  out.field("arch_bits", 8 * sizeof(void*));
  out.field("torc_version", runtime.config.version);
  out.field("process_id", request.process_id);
  out.field("run_id", cluster.self.to_string() + hex(runtime.disk_mark.start));  // of this start
  out.field("tcp_port", is_sentinel ? runtime.config.sentinel_port : runtime.config.client.port);
  out.field("server_time_usec", time.best_time_ms() * 1000);
  out.field("uptime_in_seconds", uptime);
  out.field("uptime_in_days", uptime / 86'400);

  out.section("Clients");
  out.field("connected_clients", request.clients_connected);
  out.field("maxclients", request.clients_max);
  out.field("blocked_clients", metrics.blocked_clients);
  out.field("tracking_clients", metrics.tracking_clients);
  out.field("tracking_total_keys", metrics.tracked_keys);

  out.section("Memory");
  out.bytes_fields("used_memory", request.memory_bytes);
  out.bytes_fields("used_memory_rss", request.memory_bytes);
  out.bytes_fields("used_memory_peak", std::max(request.peak_memory_bytes, request.memory_bytes));
  out.bytes_fields("total_system_memory", request.system_memory_bytes);
  const pb::DatabaseLimit& limit = limit_in(view, request.database);
  out.bytes_fields("maxmemory", limit.max_bytes());
  out.field("maxmemory_policy", policy_name(limit));
  out.field("mem_fragmentation_ratio", "1.00");  // of the two fields above that are the same
  out.field("mem_clients_normal", request.client_bytes);

  out.section("Persistence");  // torc never saves as a whole
  out.field("loading", is_loading ? 1 : 0);
  out.field("rdb_changes_since_last_save", 0);
  out.field("rdb_bgsave_in_progress", 0);
  out.field("rdb_last_save_time", last_save_seconds(time.best_time_ms(), request.syncs_each_write));
  out.field("aof_enabled", 1);
  out.field("aof_rewrite_in_progress", 0);

  out.section("Stats");
  out.field("total_connections_received", request.clients_accepted);
  out.field("total_commands_processed", request.commands);
  out.field("instantaneous_ops_per_sec", request.commands_per_second);
  out.field("total_net_input_bytes", request.received_bytes);
  out.field("total_net_output_bytes", request.sent_bytes);
  out.field("rejected_connections", request.clients_refused);
  out.field("total_error_replies", request.errors);
  out.field("keyspace_hits", request.hits);
  out.field("keyspace_misses", request.misses);
  out.field("expired_keys", metrics.expired_records);
  out.field("evicted_keys", cluster.databases.evicted_keys.at(request.database));
  out.field("evicted_clients", request.clients_cut_off);
  out.field("torc_gets", request.reads);
  out.field("torc_puts", request.writes);
  out.field("torc_unavailable", request.unavailable);
  out.field("torc_timeouts", request.timeouts);
  out.field("torc_stale_retries", metrics.stale_retries);
  out.field("torc_read_repairs", metrics.read_repairs);
  out.field("torc_replica_merges", metrics.replica_merges);
  out.field("torc_replica_reads", metrics.replica_reads);
  out.field("torc_operations_running", metrics.operations_running);

  // How many requests since the start took up to so many microseconds, beyond the number before.
  out.section("Latency");
  out.field("latency_reads_us", request.read_latencies);
  out.field("latency_writes_us", request.write_latencies);

  out.section("Replication");
  out.field("role", "master");
  out.field("connected_slaves", 0);

  out.section("CPU");
  out.field("used_cpu_sys", seconds_of(request.system_cpu_us));
  out.field("used_cpu_user", seconds_of(request.user_cpu_us));

  out.section("Commandstats", false);
  for (const InfoRequest::CommandStats& command : request.by_command) {
    out.field("cmdstat_" + command.name,
              "calls=" + std::to_string(command.calls) +
                  ",usec=" + std::to_string(command.microseconds) +
                  ",usec_per_call=" + std::to_string(command.microseconds / command.calls) +
                  ".00,rejected_calls=0,failed_calls=" + std::to_string(command.failed_calls));
  }

  out.section("Cluster");
  out.field("cluster_enabled", request.is_redis_cluster ? 1 : 0);
  out.field("torc_expiry_lead_ms", time.expiry_lead_ms());
  out.field("torc_name", runtime.config.name);
  out.field("torc_id", cluster.self.to_string());
  out.field("torc_cluster_id", view != nullptr ? hex(view->topology().cluster_id()) : "");
  out.field("torc_epoch", metrics.epoch);
  out.field("torc_digest", view != nullptr ? hex(metrics.digest) : "");
  out.field("torc_ready", metrics.is_useful() ? 1 : 0);
  out.field("torc_members_alive", metrics.members_alive);
  out.field("torc_members_suspect", metrics.members_suspect);
  out.field("torc_members_dead", metrics.members_dead);
  out.field("torc_members_out", metrics.members_out);
  out.field("torc_alarms", metrics.alarms);

  if (is_sentinel) write_sentinel_section(*masters, out);

  out.section("Keyspace");
  for (Database database = 0; keys && database < kDatabases; ++database) {
    const storage::KeyTally::Share share = keys->of(database);
    if (share.keys == 0) continue;
    out.field("db" + std::to_string(database), "keys=" + std::to_string(share.keys) + ",expires=" +
                                                   std::to_string(share.expiring) + ",avg_ttl=0");
  }
  return out.take();
}

}  // namespace torc::node
