#include "daemon/main/config.h"

#include <netdb.h>
#include <pwd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <filesystem>
#include <future>
#include <optional>
#include <ranges>
#include <set>
#include <system_error>
#include <thread>
#include <utility>

#include "daemon/input/number.h"
#include "daemon/input/quantity.h"
#include "daemon/input/text.h"
#include "placement/compat/redis_slots.h"

namespace torc {
namespace {

constexpr uint16_t kDefaultClientPort = 7001;
constexpr uint16_t kDefaultPeerPort = 7101;
constexpr uint16_t kDefaultHttpPort = 7201;
constexpr uint16_t kDefaultRedisClusterPort = 7301;
constexpr size_t kNameBytesMax = 128;
constexpr size_t kAddressesMax = 32;  // of one host name

// A file, or a directory with something in it.
bool is_occupied(const std::string& path) {
  std::error_code unknown;
  return std::filesystem::exists(path, unknown) && !(std::filesystem::is_directory(path, unknown) &&
                                                     std::filesystem::is_empty(path, unknown));
}

// PLACE outlasts a store that is lost.
bool has_had_store(const std::string& data_dir) {
  return is_occupied(data_dir + "/FORMAT") || is_occupied(data_dir + "/PLACE");
}

// getaddrinfo takes "7001" and "10.1" for IP addresses.
bool is_numeric_host(std::string_view host) {
  return host.contains(':') || host.find_first_not_of("0123456789.") == host.npos;
}

std::optional<Address> ip_with_port(const std::string& ip, uint16_t port) {
  const bool lacks_brackets = ip.contains(':') && !ip.starts_with('[');
  return Address::parse((lacks_brackets ? "[" + ip + "]" : ip) + ":" + std::to_string(port));
}

// Turns settings into a Config one by one, and notes the first error of each.
class Checker {
 public:
  Checker(Settings settings, const Machine& machine, Findings& findings,
          std::vector<std::string>& awaited)
      : settings_(std::move(settings)), machine_(machine), findings_(findings), awaited_(awaited) {}

  Config check() {
    // First the data directory: what it holds decides about others.
    if (const auto dir = settings_.find("data-dir"); dir != settings_.end()) {
      expand_setting(dir->first, dir->second);
    }
    for (auto& [name, setting] : settings_) {
      if (name != "data-dir") expand_setting(name, setting);
    }
    Config config;
    read_identity(config);
    read_access(config);
    read_addresses(config);
    read_founding(config);
    if (const Setting* s = find("durability")) {
      const std::string word = usual_spelling(s->text);
      if (word != "sync" && word != "interval") fail(*s, "expected sync or interval");
      config.durability_sync = word == "sync";
    }
    read_seconds("cleanup-grace", 86'400, config.cleanup_grace_s);
    read_mib("memory", 1024, 1 << 24, config.memory_mib);
    read_mib("cache-mib", 16, 1 << 20, config.cache_mib);
    if (config.memory_mib != 0 && config.cache_mib > config.memory_mib / 2) {
      fail(*find("cache-mib"), "expected at most half of --memory");
    }
    read_number("client-threads", 0, 64, config.client_threads);
    read_slow_log(config.slow_log);
    if (const Setting* s = find("log-level")) {
      constexpr std::array kLevels = {"debug", "info", "warning", "error"};
      config.log_level = usual_spelling(s->text);
      if (config.log_level == "warn") config.log_level = "warning";
      if (std::find(kLevels.begin(), kLevels.end(), config.log_level) == kLevels.end()) {
        fail(*s, "expected debug, info, warning or error");
      }
    }
    if (const Setting* s = find("log-format")) {
      const std::string word = usual_spelling(s->text);
      if (word != "text" && word != "json") fail(*s, "expected text or json");
      config.logs_json = word == "json";
    }
    if (const Setting* s = find("crash-at")) config.crash_at = s->text;
    config.has_tiny_pages = is_on("tiny-pages");
    if (config.name.empty()) {
      config.name = machine_.host_name + "-" + std::to_string(config.peer.port);
    }
    read_http_hosts(config);
    return config;
  }

 private:
  const Setting* find(std::string_view name) const {
    const auto at = settings_.find(name);
    return at == settings_.end() ? nullptr : &at->second;
  }
  bool is_on(std::string_view name) const {
    const Setting* s = find(name);
    return s != nullptr && s->text == "true";
  }
  static std::string quote(const Setting& setting) {
    return setting.where + " " + (setting.text.empty() ? "''" : setting.text) + ": ";
  }
  void fail(const std::string& error) { findings_.errors.push_back(error); }
  void fail(const Setting& setting, const std::string& expected) {
    if (failed_.insert(setting.where).second) fail(quote(setting) + expected);
  }
  void warn(const Setting& setting, const std::string& words) {
    findings_.warnings.push_back(quote(setting) + words);
  }

  // Earlier releases took `~` and `$` as they stand. A daemon that they have set up that way keeps
  // its files and starts.
  void expand_setting(std::string_view name, Setting& setting) {
    const auto expanded =
        expand(setting.text, {setting.is_path, setting.is_flag}, machine_.environment);
    if (expanded == setting.text) return;
    const Setting* data_dir = find("data-dir");
    const bool is_for_first_start = name == "name" || name == "rack" || name == "join";
    if (setting.is_path && is_occupied(setting.text)) {
      std::error_code unknown;
      warn(setting,
           "taken as it is written, since " +
               std::filesystem::absolute(setting.text, unknown).string() + " exists" +
               (expanded ? "; to use " + *expanded + ", move it there while the daemon is stopped"
                         : ""));
    } else if (expanded) {
      setting.text = *expanded;
    } else if (is_for_first_start && data_dir != nullptr && has_had_store(data_dir->text)) {
      warn(setting, expanded.error() + "; taken as it is written, since the daemon has a store");
    } else {
      fail(setting, expanded.error());
    }
  }

  void read_identity(Config& config) {
    const Setting* data_dir = find("data-dir");
    if (data_dir == nullptr || data_dir->text.empty()) {
      fail("--data-dir is required");
    } else {
      config.data_dir = data_dir->text;
    }
    read_label("name", 1, config.name);
    read_label("rack", 0, config.rack);
    read_number("weight", 0, 1'000'000, config.weight);
    if (config.weight == 0 && is_on("bootstrap"))
      fail(*find("weight"), "a member without data cannot found a cluster; use --join");
    if (const Setting* s = find("tag")) {
      auto tags = membership::change_tags({}, s->text);
      if (!tags) fail(*s, tags.error());
      config.tags = std::move(tags).value_or(membership::Tags());
    }
    config.is_rack_given = find("rack") != nullptr;
    config.is_weight_given = find("weight") != nullptr;
  }

  void read_access(Config& config) {
    const auto read_path = [this](const char* name, std::string& path) {
      const Setting* s = find(name);
      if (s == nullptr) return;
      if (s->text.empty()) fail(*s, "expected a file");
      path = s->text;
    };
    read_path("users", config.users);
    read_path("tls-cert", config.tls_cert);
    read_path("tls-key", config.tls_key);
    read_path("tls-ca", config.tls_ca);
    if (config.tls_cert.empty() != config.tls_key.empty()) {
      fail("--tls-cert and --tls-key need each other");
    }
    if (!config.tls_ca.empty() && config.tls_cert.empty()) {
      fail(*find("tls-ca"), "needs --tls-cert and --tls-key");
    }
  }

  // Names appear in lists and tables that people and scripts read.
  void read_label(const char* name, size_t bytes_min, std::string& out) {
    const Setting* s = find(name);
    if (s == nullptr) return;
    const bool plain = std::all_of(s->text.begin(), s->text.end(), [](char c) {
      return c > ' ' && c < 0x7f && c != ',' && c != '=';
    });
    if (!plain || s->text.size() < bytes_min || s->text.size() > kNameBytesMax) {
      fail(*s, "expected " + std::to_string(bytes_min) + ".." + std::to_string(kNameBytesMax) +
                   " ASCII characters without spaces, commas and '='");
    }
    out = s->text;
  }

  void read_number(const char* name, uint32_t min, uint32_t max, uint32_t& out) {
    const Setting* s = find(name);
    if (s == nullptr) return;
    const auto number = input::to_number<uint32_t>(input::trimmed(s->text));
    if (!number || *number < min || *number > max) {
      fail(*s, "expected a number " + std::to_string(min) + ".." + std::to_string(max));
      return;
    }
    out = *number;
  }

  // Rounds down: it is a limit.
  void read_mib(const char* name, uint32_t min, uint32_t max, uint32_t& out) {
    const Setting* s = find(name);
    if (s == nullptr) return;
    const auto bytes = input::parse_size(s->text, input::kMiB);
    if (!bytes) return fail(*s, bytes.error());
    const uint64_t mib = *bytes / input::kMiB;
    if (mib < min || mib > max) {
      return fail(*s, "expected " + std::to_string(min) + "MiB.." + std::to_string(max) +
                          "MiB, and this is " + std::to_string(mib) + "MiB");
    }
    out = static_cast<uint32_t>(mib);
  }

  // Rounds up: it is a time to wait.
  void read_seconds(const char* name, uint32_t max, uint32_t& out) {
    const Setting* s = find(name);
    if (s == nullptr) return;
    const auto time = input::parse_duration(s->text, std::chrono::seconds(1));
    if (!time) return fail(*s, time.error());
    const auto seconds = std::chrono::ceil<std::chrono::seconds>(*time).count();
    if (seconds > max) return fail(*s, "expected at most " + std::to_string(max) + " seconds");
    out = static_cast<uint32_t>(seconds);
  }

  // A bare number is in microseconds, as in Redis.
  void read_slow_log(resp::SlowLogSettings& out) {
    read_number("slowlog-max-len", 0, resp::SlowLogSettings::kLengthLimit, out.max_len);
    const Setting* s = find("slowlog-log-slower-than");
    if (s == nullptr) return;
    const std::string_view text = input::trimmed(s->text);
    if (const auto us = input::to_number<int64_t>(text)) {
      out.threshold = *us;
      return;
    }
    const bool has_unit = text.find_first_not_of("0123456789.") != text.npos;
    const auto time = input::parse_duration(text, std::chrono::milliseconds(1));
    if (!has_unit || !time || *time > std::chrono::days(1))
      return fail(*s, "expected a duration like 50ms of at most a day, whole microseconds, or -1");
    out.threshold = std::chrono::microseconds(*time).count();
  }

  void read_addresses(Config& config) {
    config.insecure = is_on("insecure");
    config.client = read_listener("client", kDefaultClientPort);
    config.peer = read_listener("peer", kDefaultPeerPort);
    config.http = read_listener("http", kDefaultHttpPort);
    refuse_shared("client", config.client, "peer", config.peer);
    refuse_shared("client", config.client, "http", config.http);
    refuse_shared("peer", config.peer, "http", config.http);
    read_redis_cluster(config);
    config.cluster_port = read_further_port("cluster-port", config);
    config.sentinel_port = read_further_port("sentinel-port", config);
    read_sentinel_name(config);
    if (const Setting* s = find("cluster-key")) {
      if (s->text.empty()) fail(*s, "expected a file");
      config.cluster_key = s->text;
    }
    config.advertise_client = read_advertised("advertise-client", "client", config.client);
    config.advertise_peer = read_advertised("advertise-peer", "peer", config.peer);
    const auto named = host_names_.find(find("advertise-client") ? "advertise-client" : "client");
    if (named != host_names_.end()) config.advertise_client_host = named->second;

    config.bootstrap = is_on("bootstrap");
    if (const Setting* s = find("join")) {
      size_t begin = 0;
      while (begin <= s->text.size()) {
        const size_t end = std::min(s->text.find(',', begin), s->text.size());
        read_seed({s->text.substr(begin, end - begin), s->where}, config);
        begin = end + 1;
      }
      if (config.bootstrap)
        fail(*s, "a daemon creates a cluster (bootstrap) or joins one, not both");
    }
    read_number("bootstrap-expect", 1, 64, config.bootstrap_expect);
    if (config.bootstrap_expect != 0 && find("join") == nullptr)
      fail(*find("bootstrap-expect"), "needs --join, with the peer addresses of all machines");
    config.self_repair = !is_on("no-self-repair");
    config.replace = is_on("replace");
    if (config.replace && find("join") == nullptr) {
      fail(*find("replace"),
           "needs --join: the daemon takes over the name of a dead member of that cluster");
    }
  }

  void read_http_hosts(Config& config) {
    config.http_hosts = {machine_.host_name, config.name};
    for (const auto& [setting, host] : host_names_) config.http_hosts.push_back(host);
    const Setting* s = find("http-hosts");
    if (s == nullptr) return;
    for (const auto part : std::views::split(s->text, ',')) {
      const std::string name = input::lower_case(input::trimmed(std::string_view(part)));
      if (name.empty() ||
          name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-_") != std::string::npos) {
        fail(*s, "expected host names like torc.example, without scheme, port or wildcard");
      }
      config.http_hosts.push_back(name);
    }
  }

  void read_redis_cluster(Config& config) {
    const Setting* s = find("redis-cluster");
    if (s == nullptr) return;
    HostName& node = config.redis_cluster = read_host(*s, kDefaultRedisClusterPort);
    if (node.port == 0) return;
    const auto literal = ip_with_port(node.host, node.port);
    if (literal ? literal->is_unspecified() : node.host.find_first_of(" /[]@,:") != node.host.npos)
      fail(*s, "expected a host that clients can reach");
    if (node.port == config.client.port) fail(*s, "expected another port than that of --client");
    // Redis writes an IPv6 address without brackets.
    std::erase_if(node.host, [](char c) { return c == '[' || c == ']'; });
  }

  // Reads a port at the host of --client. Returns 0 if there is none.
  uint16_t read_further_port(const char* name, const Config& config) {
    uint32_t port = 0;
    read_number(name, 1, UINT16_MAX, port);
    const std::pair<const char*, uint16_t> taken[] = {{"client", config.client.port},
                                                      {"redis-cluster", config.redis_cluster.port},
                                                      {"cluster-port", config.cluster_port}};
    for (const auto& [other, its_port] : taken) {
      if (port != 0 && port == its_port)
        fail(*find(name), std::string("expected another port than that of --") + other);
    }
    return static_cast<uint16_t>(port);
  }

  // Libraries split the messages that contain it at blanks.
  void read_sentinel_name(Config& config) {
    const Setting* s = find("sentinel-name");
    if (s == nullptr) return;
    const auto is_visible = [](char c) { return c > ' ' && c <= '~'; };
    if (s->text.empty() || s->text.size() > 128 || !std::ranges::all_of(s->text, is_visible))
      return fail(*s, "expected 1 to 128 printable ASCII characters without a blank");
    config.sentinel_name = s->text;
  }

  void read_seed(const Setting& setting, Config& config) {
    const HostName name = read_host(setting, kDefaultPeerPort);
    if (name.port == 0) return;
    if (const auto literal = ip_with_port(name.host, name.port)) {
      return config.join.push_back(*literal);
    }
    config.join_names.push_back(name);
  }

  Address read_listener(const char* name, uint16_t default_port) {
    const Setting* s = find(name);
    if (s == nullptr) return *Address::parse("127.0.0.1:" + std::to_string(default_port));
    const Address address = resolve(name, default_port);
    if (!address || address.is_loopback() || is_on("insecure")) return address;
    if (std::string_view(name) == "peer") {
      if (find("cluster-key") == nullptr) {
        fail(*s, "not a loopback address, so this needs --cluster-key, or --insecure");
      }
    } else if (std::string_view(name) == "client" &&
               (find("users") == nullptr || find("tls-cert") == nullptr)) {
      fail(*s, "not a loopback address, so this needs --users and --tls-cert, or --insecure");
    }
    return address;
  }

  // Two listeners have the same address. Names the one that was given; the defaults differ.
  void refuse_shared(const char* one, const Address& at, const char* other, const Address& same) {
    if (!at || at != same) return;
    const Setting* given = find(other);
    fail(given != nullptr ? *given : *find(one),
         std::string("--") + one + " and --" + other + " need addresses of their own");
  }

  Address read_advertised(const char* name, const char* listener, const Address& bound) {
    const Setting* s = find(name);
    if (s == nullptr) {
      if (bound && bound.is_unspecified()) {
        fail(*find(listener), std::string("listens everywhere, so --") + name +
                                  " must say at which address it is reached");
      }
      return bound;
    }
    // The listener has no port after an error, or when names are not looked up.
    const Address address = resolve(name, bound ? bound.port : kDefaultClientPort);
    if (address && address.is_unspecified()) fail(*s, "expected an address others can reach");
    return address;
  }

  // The default address after an error, and while an advertised name is awaited.
  Address resolve(const char* setting_name, uint16_t default_port) {
    const Setting& setting = *find(setting_name);
    const HostName name = read_host(setting, default_port);
    if (name.port == 0) return {};
    if (const auto literal = ip_with_port(name.host, name.port)) return *literal;
    if (!is_numeric_host(name.host)) host_names_[setting_name] = name.host;
    if (!machine_.resolve) return {};
    const HostAddresses addresses = machine_.resolve(name.host, name.port);
    if (!addresses) {
      // A container's name is often published only after its start.
      if (std::string_view(setting_name).starts_with("advertise-") && !is_numeric_host(name.host)) {
        awaited_.push_back(quote(setting) + addresses.error());
      } else {
        fail(setting, addresses.error());
      }
      return {};
    }
    // As Debian's /etc/hosts has it for the machine's own name.
    if (addresses->front().is_loopback() && name.host != "localhost" && !is_numeric_host(name.host))
      warn(setting,
           "this is " + addresses->front().to_string() + ", which no other machine reaches");
    return addresses->front();
  }

  // Port 0 after an error.
  HostName read_host(const Setting& setting, uint16_t default_port) {
    const std::string text(input::trimmed(setting.text));
    const size_t colon = text.rfind(':');
    const std::string host = text.substr(0, colon);
    const bool has_port = colon != text.npos && colon > 0;
    const uint16_t port =
        has_port ? input::to_number<uint16_t>(text.substr(colon + 1)).value_or(0) : 0;
    const bool is_ip = ip_with_port(text, default_port).has_value();
    if (port != 0 && ip_with_port(host, port)) {
      if (is_ip) warn(setting, "read as [" + host + "]:" + std::to_string(port));
      return {host, port};
    }
    if (is_ip) return {text, default_port};
    if (port != 0 && !text.starts_with('[')) return {host, port};
    if (!is_numeric_host(text) && text.find_first_of(" /[]$") == text.npos) {
      return {text, default_port};
    }
    fail(setting, "expected HOST:PORT with a port 1..65535, or HOST");
    return {};
  }

  void read_founding(Config& config) {
    read_number("replication", 1, 16, config.replication);
    read_number("partitions", 1, 65'536, config.partitions);
    if (!std::has_single_bit(config.partitions)) {
      fail(*find("partitions"), "expected a power of two");
    }
    if (const Setting* s = find("policy")) {
      // The other policies exist for comparison only.
      constexpr std::array kPolicies = {"balanced", "grouped", "rendezvous", "token-ring"};
      config.policy = usual_spelling(s->text);
      if (std::find(kPolicies.begin(), kPolicies.end(), config.policy) == kPolicies.end()) {
        fail(*s, "expected balanced, grouped, rendezvous or token-ring");
      }
      if (config.policy == "grouped" && config.partitions > placement::compat::kRedisSlots)
        fail(*find("partitions"),
             "expected at most 16384 with --policy grouped, one for each slot");
    }
  }

  Settings settings_;
  const Machine& machine_;
  Findings& findings_;
  std::vector<std::string>& awaited_;
  std::set<std::string> failed_;                   // by Setting::where
  std::map<std::string, std::string> host_names_;  // of the settings that have one
};

HostAddresses resolve_host(const std::string& host, uint16_t port) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = getaddrinfo(host.c_str(), nullptr, &hints, &found); error != 0) {
    return std::unexpected("cannot resolve '" + host + "': " + gai_strerror(error));
  }
  std::vector<Address> v4;
  std::vector<Address> v6;
  const auto add = [port](std::vector<Address>& addresses, const auto& ip) {
    std::string bytes(reinterpret_cast<const char*>(&ip), sizeof ip);
    bytes.push_back(static_cast<char>(port >> 8));
    bytes.push_back(static_cast<char>(port & 0xff));
    const Address address = Address::from_bytes(bytes);
    if (addresses.size() < kAddressesMax && std::ranges::count(addresses, address) == 0)
      addresses.push_back(address);
  };
  for (const addrinfo* at = found; at != nullptr; at = at->ai_next) {
    if (at->ai_family == AF_INET)
      add(v4, reinterpret_cast<const sockaddr_in*>(at->ai_addr)->sin_addr);
    if (at->ai_family == AF_INET6)
      add(v6, reinterpret_cast<const sockaddr_in6*>(at->ai_addr)->sin6_addr);
  }
  freeaddrinfo(found);
  if (v4.empty() && v6.empty()) return std::unexpected("'" + host + "' has no IP address");
  return v4.empty() ? v6 : v4;
}

std::future<HostAddresses> begin_lookup(const Machine& machine, const HostName& name) {
  const auto resolve = [machine, name] { return machine.resolve(name.host, name.port); };
  try {
    std::packaged_task<HostAddresses()> task(resolve);
    std::future<HostAddresses> found = task.get_future();
    std::thread(std::move(task)).detach();
    return found;
  } catch (const std::system_error&) {
    return std::async(std::launch::deferred, resolve);  // no thread can be started
  }
}

}  // namespace

Machine this_machine() {
  std::array<char, 256> host{};
  if (gethostname(host.data(), host.size() - 1) != 0) std::strcpy(host.data(), "torc");
  Environment environment;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    if (const char* equals = std::strchr(*entry, '=')) {
      environment.emplace(std::string_view(*entry, equals), equals + 1);
    }
  }
  // Shells set HOSTNAME without exporting it, and services may lack HOME.
  environment.emplace("HOSTNAME", host.data());
  if (!environment.contains("HOME")) {
    passwd user{};
    passwd* found = nullptr;
    std::array<char, 4096> texts{};
    getpwuid_r(geteuid(), &user, texts.data(), texts.size(), &found);
    if (found != nullptr) environment.emplace("HOME", user.pw_dir);
  }
  return {host.data(), resolve_host, std::move(environment)};
}

CheckedConfig read_config(const CommandLine& command_line, const Machine& machine) {
  CheckedConfig checked;
  if (auto settings = read_settings(command_line, checked.findings)) {
    checked.config =
        Checker(*std::move(settings), machine, checked.findings, checked.awaited).check();
  }
  return checked;
}

void resolve_seeds(Config& config, const Machine& machine, std::chrono::milliseconds patience) {
  const auto until = std::chrono::steady_clock::now() + patience;
  std::vector<std::future<HostAddresses>> lookups;
  for (const HostName& name : config.join_names) lookups.push_back(begin_lookup(machine, name));
  for (size_t i = 0; i < lookups.size(); ++i) {
    HostName& name = config.join_names[i];
    if (lookups[i].wait_until(until) == std::future_status::timeout) {
      name.addresses = std::unexpected("cannot resolve '" + name.host + "': no answer in time");
    } else if ((name.addresses = lookups[i].get())) {
      config.join.insert(config.join.end(), name.addresses->begin(), name.addresses->end());
    }
  }
}

}  // namespace torc
