// Config: the settings of one torcd, from its command line, variables and TOML file, with all host
// names resolved. A Config in which read_config() found no error and awaits no name is valid and
// needs no further checks.
#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/main/expansion.h"
#include "daemon/main/settings.h"
#include "daemon/resp/slow_log.h"
#include "membership/address.h"
#include "membership/tags.h"

namespace torc {

// One or more, or why there is none.
using HostAddresses = std::expected<std::vector<Address>, std::string>;

struct HostName {
  std::string host;
  uint16_t port = 0;
  HostAddresses addresses{};  // empty until resolve_seeds()
};

struct Config {
  std::string data_dir;
  bool bootstrap = false;
  uint32_t bootstrap_expect = 0;
  std::vector<Address> join;         // as far as they are resolved
  std::vector<HostName> join_names;  // a member starts without their addresses, too
  std::vector<Address> left;         // no option: what main has taken out of `join` (pb::Place)
  bool replace = false;
  bool self_repair = true;  // a store that is lost is replaced by a copy from the others

  std::string name;
  Address client;
  Address peer;
  Address http;
  std::vector<std::string> http_hosts;  // all names to which HTTP answers, with the daemon's own
  bool insecure = false;
  Address advertise_client;
  std::string advertise_client_host;  // as it was given, if that was by name; else empty
  Address advertise_peer;
  HostName redis_cluster;     // never resolved; port 0: none
  uint16_t cluster_port = 0;  // 0: none
  uint16_t sentinel_port = 0;
  std::string sentinel_name = "torc";
  std::string cluster_key;  // a file (shell/peers/cluster_key_file.h); empty = none
  uint32_t weight = 1;
  std::string rack;
  membership::Tags tags;
  bool is_weight_given = false;  // by a flag, a variable or the file
  bool is_rack_given = false;

  uint32_t replication = 3;
  uint32_t partitions = 4096;
  std::string policy = "balanced";

  bool durability_sync = true;
  uint32_t cleanup_grace_s = 60;
  uint32_t memory_mib = 0;      // for everything; 0: each part has a limit of its own
  uint32_t cache_mib = 0;       // 0: as the memory allows
  uint32_t client_threads = 0;  // 0: the main thread serves them
  resp::SlowLogSettings slow_log;
  std::string log_level = "info";
  bool logs_json = false;

  // Paths; empty = not given.
  std::string users;
  std::string tls_cert;  // both or neither of these two
  std::string tls_key;
  std::string tls_ca;
  std::string crash_at;         // of a test: a shell::CrashPoint; empty = none
  bool has_tiny_pages = false;  // of a test
};

// What read_config() needs to know about the machine.
struct Machine {
  std::string host_name;
  // Resolves a host name; from any thread. Null: addresses that are given by name stay unset.
  std::function<HostAddresses(const std::string& host, uint16_t port)> resolve;
  Environment environment{};
};
// Uses gethostname and getaddrinfo: up to 32 IPv4 addresses of a name, or else IPv6 ones. Its
// environment has HOME and HOSTNAME also where the process was not given them.
Machine this_machine();

struct CheckedConfig {
  Config config;  // after an error: as far as it could be read
  Findings findings;
  // Why advertised names have no address yet. Their fields are unset: read it again later.
  std::vector<std::string> awaited;
};
CheckedConfig read_config(const CommandLine& command_line, const Machine& machine);

// Looks up all `join_names` at once, and adds their addresses to `join`. One that takes longer than
// `patience` counts as failed; its thread runs on.
void resolve_seeds(Config& config, const Machine& machine, std::chrono::milliseconds patience);

}  // namespace torc
