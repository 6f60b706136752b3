#include "daemon/config.h"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cstring>
#include <future>
#include <optional>
#include <system_error>
#include <thread>
#include <utility>

#include "daemon/settings.h"

namespace torc {
namespace {

constexpr uint16_t kDefaultClientPort = 7001;
constexpr uint16_t kDefaultPeerPort = 7101;
constexpr uint16_t kDefaultHttpPort = 7201;
constexpr size_t kNameBytesMax = 128;
constexpr size_t kAddressesMax = 32;  // of one host name

// Turns settings into a Config one by one; the first error is kept and wins.
class Checker {
 public:
  Checker(const Settings& settings, const Machine& machine)
      : settings_(settings), machine_(machine) {}

  std::expected<Config, ConfigError> check() {
    Config config;
    read_identity(config);
    read_access(config);
    read_addresses(config);
    read_founding(config);
    if (const Setting* s = find("durability")) {
      if (s->text != "sync" && s->text != "interval") fail(*s, "expected sync or interval");
      config.durability_sync = s->text == "sync";
    }
    read_number("cleanup-grace", 0, 86'400, config.cleanup_grace_s);
    read_number("memory", 1024, 1 << 24, config.memory_mib);
    read_number("cache-mib", 16, 1 << 20, config.cache_mib);
    if (config.memory_mib != 0 && config.cache_mib > config.memory_mib / 2) {
      fail(*find("cache-mib"), "expected at most half of --memory");
    }
    read_number("client-threads", 0, 64, config.client_threads);
    if (const Setting* s = find("log-level")) {
      constexpr std::array kLevels = {"debug", "info", "warning", "error"};
      if (std::find(kLevels.begin(), kLevels.end(), s->text) == kLevels.end()) {
        fail(*s, "expected debug, info, warning or error");
      }
      config.log_level = s->text;
    }
    if (const Setting* s = find("crash-at")) config.crash_at = s->text;
    if (config.name.empty()) {
      config.name = machine_.host_name + "-" + std::to_string(config.peer.port);
    }
    if (error_) return std::unexpected(*error_);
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
  void fail(ConfigError error) {
    if (!error_) error_ = std::move(error);
  }
  void fail(const Setting& setting, const std::string& expected) {
    fail(bad_config(setting.where + " " + (setting.text.empty() ? "''" : setting.text) + ": " +
                    expected));
  }

  void read_identity(Config& config) {
    const Setting* data_dir = find("data-dir");
    if (data_dir == nullptr || data_dir->text.empty()) {
      fail(bad_config("--data-dir is required"));
    } else {
      config.data_dir = data_dir->text;
    }
    read_label("name", 1, config.name);
    read_label("rack", 0, config.rack);
    read_number("weight", 1, 1'000'000, config.weight);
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
      fail(bad_config("--tls-cert and --tls-key need each other"));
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
    const char* end = s->text.data() + s->text.size();
    uint32_t number = 0;
    const auto [stop, error] = std::from_chars(s->text.data(), end, number);
    if (error != std::errc() || stop != end || number < min || number > max) {
      fail(*s, "expected a number " + std::to_string(min) + ".." + std::to_string(max));
      return;
    }
    out = number;
  }

  void read_addresses(Config& config) {
    config.client = read_listener("client", kDefaultClientPort);
    config.peer = read_listener("peer", kDefaultPeerPort);
    config.http = read_listener("http", kDefaultHttpPort);
    refuse_shared("client", config.client, "peer", config.peer);
    refuse_shared("client", config.client, "http", config.http);
    refuse_shared("peer", config.peer, "http", config.http);
    if (const Setting* s = find("cluster-key")) {
      if (s->text.empty()) fail(*s, "expected a file");
      config.cluster_key = s->text;
    }
    config.advertise_client = read_advertised("advertise-client", "client", config.client);
    config.advertise_peer = read_advertised("advertise-peer", "peer", config.peer);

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
    config.self_repair = !is_on("no-self-repair");
    config.replace = is_on("replace");
    if (config.replace && find("join") == nullptr) {
      fail(*find("replace"),
           "needs --join: the daemon takes over the name of a dead member of that cluster");
    }
  }

  void read_seed(const Setting& setting, Config& config) {
    if (const auto literal = Address::parse(setting.text)) return config.join.push_back(*literal);
    config.join_names.push_back(read_host(setting));
  }

  Address read_listener(const char* name, uint16_t default_port) {
    const Setting* s = find(name);
    if (s == nullptr) return *Address::parse("127.0.0.1:" + std::to_string(default_port));
    const Address address = resolve(*s);
    if (!address || address.is_loopback() || is_on("insecure")) return address;
    if (std::string_view(name) == "peer") {
      if (find("cluster-key") == nullptr) {
        fail(*s, "not a loopback address, so this needs --cluster-key, or --insecure");
      }
    } else if (std::string_view(name) == "http") {
      fail(*s, "not a loopback address; HTTP has no TLS here, so this needs --insecure");
    } else if (find("users") == nullptr || find("tls-cert") == nullptr) {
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
    const Address address = resolve(*s);
    if (address && address.is_unspecified()) fail(*s, "expected an address others can reach");
    return address;
  }

  // The default address after an error.
  Address resolve(const Setting& setting) {
    if (const auto literal = Address::parse(setting.text)) return *literal;
    const HostName name = read_host(setting);
    if (name.port == 0) return {};
    const HostAddresses addresses = machine_.resolve(name.host, name.port);
    if (!addresses) fail(setting, addresses.error());
    return addresses ? addresses->front() : Address();
  }

  HostName read_host(const Setting& setting) {
    const std::string& text = setting.text;
    const size_t colon = text.rfind(':');
    uint16_t port = 0;
    if (colon != text.npos && colon > 0 && text[0] != '[') {
      const char* end = text.data() + text.size();
      const auto [stop, error] = std::from_chars(text.data() + colon + 1, end, port);
      if (error != std::errc() || stop != end) port = 0;
    }
    if (port == 0) {
      fail(setting, "expected HOST:PORT with a port 1..65535");
      return {};
    }
    return {text.substr(0, colon), port};
  }

  void read_founding(Config& config) {
    read_number("replication", 1, 16, config.replication);
    read_number("partitions", 1, 65'536, config.partitions);
    if (!std::has_single_bit(config.partitions)) {
      fail(*find("partitions"), "expected a power of two");
    }
    if (const Setting* s = find("policy")) {
      // The other policies exist for comparison only.
      constexpr std::array kPolicies = {"balanced", "rendezvous", "token-ring"};
      if (std::find(kPolicies.begin(), kPolicies.end(), s->text) == kPolicies.end()) {
        fail(*s, "expected balanced, rendezvous or token-ring");
      }
      config.policy = s->text;
    }
  }

  const Settings& settings_;
  const Machine& machine_;
  std::optional<ConfigError> error_;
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
  return {host.data(), resolve_host};
}

std::expected<Config, ConfigError> parse(int argc, const char* const* argv,
                                         const Machine& machine) {
  auto settings = read_settings(argc, argv);
  if (!settings) return std::unexpected(settings.error());
  return Checker(*settings, machine).check();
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
