#include "daemon/main/config.h"

#include <doctest/doctest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <future>
#include <regex>
#include <sstream>
#include <string>
#include <vector>

#include "tests/source_dir.h"

namespace torc::config_test {
namespace {

Machine test_machine() {
  return {"box",
          [](const std::string& host, uint16_t port) -> HostAddresses {
            const auto with_port = [port](const std::string& ip) {
              return *Address::parse(ip + ":" + std::to_string(port));
            };
            if (host == "localhost") return std::vector{with_port("127.0.0.1")};
            if (host == "box") return std::vector{with_port("127.0.1.1")};
            if (host == "far") return std::vector{with_port("10.0.0.7")};
            if (host == "pods") return std::vector{with_port("10.0.1.1"), with_port("10.0.1.2")};
            return std::unexpected("cannot resolve '" + host + "'");
          },
          {{"HOME", "/home/me"}, {"HOSTNAME", "box"}, {"EMPTY", ""}}};
}

std::expected<CheckedConfig, ConfigError> check_flags(std::vector<const char*> flags,
                                                      const Environment& variables = {}) {
  flags.insert(flags.begin(), "torcd");
  const auto command_line =
      read_command_line(static_cast<int>(flags.size()), flags.data(), variables);
  if (!command_line) return std::unexpected(command_line.error());
  return read_config(*command_line, test_machine());
}

std::expected<Config, ConfigError> parse_flags(const std::vector<const char*>& flags) {
  auto checked = check_flags(flags);
  if (!checked) return std::unexpected(checked.error());
  auto& [config, findings, awaited] = *checked;
  if (!findings.errors.empty()) return std::unexpected(bad_config(findings.errors.front()));
  resolve_seeds(config, test_machine(), std::chrono::minutes(1));
  return config;
}

// A TOML file that goes when the test ends.
class TomlFile {
 public:
  explicit TomlFile(const std::string& text)
      : path_((std::filesystem::temp_directory_path() /
               ("torc_config_test_" + std::to_string(getpid()) + ".toml"))
                  .string()) {
    std::ofstream(path_) << text;
  }
  ~TomlFile() { std::filesystem::remove(path_); }
  const char* path() const { return path_.c_str(); }

 private:
  std::string path_;
};

CheckedConfig check_file(const std::string& text) {
  const TomlFile file(text);
  return check_flags({"--config", file.path()}).value();
}

Config config_of(const std::string& text) {
  const auto [config, findings, awaited] = check_file(text);
  for (const std::string& error : findings.errors) FAIL_CHECK(error);
  return config;
}

Address at(const char* text) {
  return Address::parse(text).value();
}

}  // namespace

TEST_CASE("config: a data directory is all a daemon needs to be told") {
  const auto config = parse_flags({"--data-dir", "d"});
  REQUIRE(config);
  CHECK(config->data_dir == "d");
  CHECK(config->client == at("127.0.0.1:7001"));
  CHECK(config->peer == at("127.0.0.1:7101"));
  CHECK(config->http == at("127.0.0.1:7201"));
  CHECK(config->advertise_client == config->client);
  CHECK(config->advertise_peer == config->peer);
  CHECK(config->name == "box-7101");
  CHECK(config->replication == 3);
  CHECK(config->partitions == 4096);
  CHECK(config->weight == 1);
  CHECK(config->durability_sync);
  CHECK(config->cache_mib == 0);
  CHECK(config->memory_mib == 0);
  CHECK_FALSE(config->bootstrap);
  CHECK(config->join.empty());
}

TEST_CASE("config: every flag reaches its field, and host names are resolved") {
  const auto config = parse_flags({"--data-dir=d",
                                   "--join",
                                   "localhost:7101,far:7102,[::1]:7103",
                                   "--name",
                                   "n1",
                                   "--client",
                                   "0.0.0.0:1",
                                   "--peer",
                                   "far:2",
                                   "--http",
                                   "localhost:3",
                                   "--advertise-client",
                                   "far:4",
                                   "--advertise-peer",
                                   "far:5",
                                   "--weight",
                                   "7",
                                   "--rack",
                                   "r1",
                                   "--replication",
                                   "16",
                                   "--partitions",
                                   "65536",
                                   "--policy",
                                   "token-ring",
                                   "--durability",
                                   "interval",
                                   "--cache-mib",
                                   "64",
                                   "--client-threads",
                                   "2",
                                   "--log-level",
                                   "debug",
                                   "--insecure"});
  REQUIRE(config);
  CHECK(config->join ==
        std::vector<Address>{at("[::1]:7103"), at("127.0.0.1:7101"), at("10.0.0.7:7102")});
  CHECK(config->name == "n1");
  CHECK(config->client == at("0.0.0.0:1"));
  CHECK(config->peer == at("10.0.0.7:2"));
  CHECK(config->http == at("127.0.0.1:3"));
  CHECK(config->advertise_client == at("10.0.0.7:4"));
  CHECK(config->advertise_peer == at("10.0.0.7:5"));
  CHECK(config->weight == 7);
  CHECK(config->rack == "r1");
  CHECK(config->replication == 16);
  CHECK(config->partitions == 65536);
  CHECK_FALSE(config->durability_sync);
  CHECK(config->cache_mib == 64);
  CHECK(config->client_threads == 2);
  CHECK(config->log_level == "debug");
}

TEST_CASE("config: HTTP answers to the daemon's own names, and to those of the flag") {
  const auto config = parse_flags({"--data-dir=d", "--name=n1", "--advertise-peer=far",
                                   "--join=pods", "--http-hosts=Proxy.example, torc_1"});
  REQUIRE(config);
  CHECK(config->http_hosts ==
        std::vector<std::string>{"box", "n1", "far", "proxy.example", "torc_1"});
  for (const char* const bad : {"a:443", "https://a", "*.example", "a,,b"})
    CHECK_FALSE(parse_flags({"--data-dir=d", "--http-hosts", bad}));
}

TEST_CASE("config: a bad value is told with its flag, in one line, and exits with 2") {
  struct Row {
    std::vector<const char*> flags;
    const char* words;  // that the line must hold
  };
  const std::vector<Row> rows = {
      {{"--bootstrap"}, "--data-dir is required"},
      {{"--data-dir", ""}, "--data-dir is required"},
      {{"--data-dir", "d", "--nonsense"}, "--nonsense"},
      {{"--data-dir", "d", "stray"}, "stray"},
      {{"--data-dir"}, "--data-dir"},
      {{"--data-dir", "d", "--weight", "0", "--bootstrap"}, "--weight 0: a member without data"},
      {{"--data-dir", "d", "--bootstrap-expect", "3"}, "--bootstrap-expect 3: needs --join"},
      {{"--data-dir", "d", "--bootstrap-expect", "0"}, "--bootstrap-expect 0: expected a number"},
      {{"--data-dir", "d", "--tag", "role"}, "--tag role: a tag is KEY=VALUE"},
      {{"--data-dir", "d", "--weight", "-1"}, "--weight"},
      {{"--data-dir", "d", "--weight", "1000001"}, "--weight 1000001"},
      {{"--data-dir", "d", "--weight", "1x"}, "--weight 1x"},
      {{"--data-dir", "d", "--weight", "99999999999999"}, "--weight 99999999999999"},
      {{"--data-dir", "d", "--replication", "17"}, "--replication 17: expected a number 1..16"},
      {{"--data-dir", "d", "--partitions", "3000"}, "--partitions 3000: expected a power of two"},
      {{"--data-dir", "d", "--partitions", "131072"}, "--partitions 131072"},
      {{"--data-dir", "d", "--policy", "roulette"},
       "--policy roulette: expected balanced, grouped, rendezvous or token-ring"},
      {{"--data-dir", "d", "--policy", "modulo"}, "--policy modulo: expected balanced, grouped"},
      {{"--data-dir", "d", "--durability", "never"},
       "--durability never: expected sync or interval"},
      {{"--data-dir", "d", "--cache-mib", "0"}, "--cache-mib 0: expected 16MiB..1048576MiB"},
      {{"--data-dir", "d", "--memory", "1000"}, "--memory 1000: expected 1024MiB..16777216MiB"},
      {{"--data-dir", "d", "--memory", "1GB"}, "this is 953MiB"},
      {{"--data-dir", "d", "--memory", "lots"}, "'lots' is no size"},
      {{"--data-dir", "d", "--cleanup-grace", "2d"}, "at most 86400 seconds"},
      {{"--data-dir", "d", "--wieght=2"}, "unknown flag; did you mean --weight?"},
      {{"--data-dir", "d", "check"}, "did you mean --check?"},
      {{"--data-dir", "d", "--join", "10.0.1"}, "--join 10.0.1: expected HOST:PORT"},
      {{"--data-dir", "d", "--join", "far:"}, "--join far:: expected HOST:PORT"},
      {{"--data-dir", "~you/d"}, "only ~/ stands for a home directory"},
      {{"--data-dir", "d", "--memory", "2048", "--cache-mib", "1025"},
       "--cache-mib 1025: expected at most half of --memory"},
      {{"--data-dir", "d", "--log-level", "loud"}, "--log-level loud: expected debug, info"},
      {{"--data-dir", "d", "--name", "a b"}, "--name a b"},
      {{"--data-dir", "d", "--log-format", "xml"}, "--log-format xml: expected text or json"},
      {{"--data-dir", "d", "--name", ""}, "--name ''"},
      {{"--data-dir", "d", "--client", "7001"}, "--client 7001: expected HOST:PORT"},
      {{"--data-dir", "d", "--client", ":7001"}, "--client :7001: expected HOST:PORT"},
      {{"--data-dir", "d", "--client", "localhost:0"}, "--client localhost:0: expected HOST:PORT"},
      {{"--data-dir", "d", "--client", "localhost:70000"}, "--client localhost:70000"},
      {{"--data-dir", "d", "--peer", "nowhere:1"}, "--peer nowhere:1: cannot resolve 'nowhere'"},
      {{"--data-dir", "d", "--join", "localhost:1,,"}, "--join ''"},
      {{"--data-dir", "d", "--join", ""}, "--join ''"},
      {{"--data-dir", "d", "--join", "localhost:1", "--bootstrap"}, "not both"},
      {{"--data-dir", "d", "--replace"}, "--replace"},
      {{"--data-dir", "d", "--config", "/no/such/file.toml"}, "/no/such/file.toml"},
      {{"--data-dir", "d", "--config", "/"}, "--config /: a directory, not a file"},
      {{"--data-dir", "d", "--client", "localhost:7101"},
       "--client localhost:7101: --client and --peer need addresses of their own"},
      {{"--data-dir", "d", "--client", "localhost:5", "--http", "127.0.0.1:5"},
       "--http 127.0.0.1:5: --client and --http need addresses of their own"},
      {{"--data-dir", "d", "--peer", "localhost:5", "--http", "localhost:5"},
       "--http localhost:5: --peer and --http need addresses of their own"},
  };
  for (const Row& row : rows) {
    const auto config = parse_flags(row.flags);
    CAPTURE(row.words);
    REQUIRE_FALSE(config);
    CHECK(config.error().exit_code == 2);
    CHECK(config.error().text.find(row.words) != std::string::npos);
    CHECK(config.error().text.find('\n') == std::string::npos);
    CHECK(config.error().text.starts_with("torcd: "));
  }
}

TEST_CASE(
    "config: a listener beyond loopback needs --insecure, and one on every address says where it "
    "is") {
  for (const char* listener : {"--client", "--peer"}) {
    CAPTURE(listener);
    const auto refused = parse_flags({"--data-dir", "d", listener, "10.0.0.1:9"});
    REQUIRE_FALSE(refused);
    CHECK(refused.error().exit_code == 2);
    CHECK(refused.error().text.find(std::string(listener) + " 10.0.0.1:9") != std::string::npos);
    CHECK(refused.error().text.find("--insecure") != std::string::npos);
    CHECK(parse_flags({"--data-dir", "d", listener, "10.0.0.1:9", "--insecure"}));
  }
  // Users and TLS do instead, for clients only.
  const auto guarded = [](const char* listener) {
    return parse_flags({"--data-dir", "d", listener, "10.0.0.1:9", "--users", "u", "--tls-cert",
                        "c", "--tls-key", "k"});
  };
  CHECK(guarded("--client"));
  CHECK_FALSE(guarded("--peer"));
  // HTTP may listen anywhere; it guards its pages itself.
  CHECK_FALSE(parse_flags({"--data-dir", "d", "--http", "0.0.0.0:9"}).value().insecure);
  CHECK(parse_flags({"--data-dir", "d", "--http", "0.0.0.0:9", "--insecure"}).value().insecure);
  CHECK_FALSE(parse_flags({"--data-dir", "d", "--client", "10.0.0.1:9", "--users", "u"}));
  // A cluster key makes the network between daemons safe, and no other.
  const auto keyed = parse_flags({"--data-dir", "d", "--peer", "10.0.0.1:9", "--cluster-key", "k"});
  REQUIRE(keyed);
  CHECK(keyed->cluster_key == "k");
  CHECK_FALSE(parse_flags({"--data-dir", "d", "--client", "10.0.0.1:9", "--cluster-key", "k"}));
  const auto everywhere = parse_flags({"--data-dir", "d", "--peer", "0.0.0.0:9", "--insecure"});
  REQUIRE_FALSE(everywhere);
  CHECK(everywhere.error().text.find("--advertise-peer") != std::string::npos);
  CHECK(parse_flags(
      {"--data-dir", "d", "--peer", "[::]:9", "--insecure", "--advertise-peer", "far:9"}));
  CHECK_FALSE(parse_flags({"--data-dir", "d", "--advertise-client", "0.0.0.0:9"}));
}

TEST_CASE("config: a certificate and its key need each other") {
  CHECK(parse_flags({"--data-dir", "d", "--tls-cert", "c", "--tls-key", "k", "--tls-ca", "a"}));
  CHECK_FALSE(parse_flags({"--data-dir", "d", "--tls-cert", "c"}));
  CHECK_FALSE(parse_flags({"--data-dir", "d", "--tls-key", "k"}));
  CHECK_FALSE(parse_flags({"--data-dir", "d", "--tls-ca", "a"}));
  CHECK_FALSE(parse_flags({"--data-dir", "d", "--users", ""}));
}

TEST_CASE("config: the file knows the same names, and a flag wins") {
  const TomlFile file(
      "data-dir = 'from-file'\nbootstrap = true\nweight = 5\nname = 'f'\nreplication = 2\n");
  const auto config = parse_flags({"--config", file.path(), "--name", "flag", "--bootstrap"});
  REQUIRE(config);
  CHECK(config->data_dir == "from-file");
  CHECK(config->bootstrap);
  CHECK(config->weight == 5);
  CHECK(config->name == "flag");
  CHECK(config->replication == 2);
}

TEST_CASE("config: the file may list the daemons to join as strings or as one string") {
  for (const char* text : {"join = ['localhost:1', 'far:2']", "join = 'localhost:1,far:2'"}) {
    const TomlFile file(std::string("data-dir = 'd'\n") + text);
    const auto config = parse_flags({"--config", file.path()});
    REQUIRE(config);
    CHECK(config->join == std::vector<Address>{at("127.0.0.1:1"), at("10.0.0.7:2")});
  }
}

TEST_CASE("config: all addresses of a name are seeds, and a listener takes the first") {
  const auto config =
      parse_flags({"--data-dir", "d", "--join", "pods:1", "--peer", "pods:1", "--insecure"});
  REQUIRE(config);
  CHECK(config->join == std::vector<Address>{at("10.0.1.1:1"), at("10.0.1.2:1")});
  CHECK(config->peer == at("10.0.1.1:1"));
}

TEST_CASE("config: a name server that hangs holds up neither the start nor another name") {
  std::promise<void> release;
  const Machine machine{
      "box", [released = release.get_future().share()](const std::string& host, uint16_t port) {
        if (host == "hangs") released.wait();
        return test_machine().resolve(host, port);
      }};
  Config config;
  config.join_names = {{"hangs", 1}, {"far", 2}};
  resolve_seeds(config, machine, std::chrono::seconds(1));
  release.set_value();
  CHECK(config.join_names[0].addresses.error().contains("no answer in time"));
  CHECK(config.join == std::vector{at("10.0.0.7:2")});
}

TEST_CASE("config: a mistake in the file names the file and the key") {
  struct Row {
    const char* text;
    const char* words;
  };
  for (const Row& row :
       std::vector<Row>{{"colour = 'red'", "colour: unknown key"},
                        {"config = 'x'", "config: unknown key"},
                        {"weight = 'heavy'", "weight heavy: expected a number"},
                        {"weight = 1.5", "weight 1.5: expected a number"},
                        {"memroy = 1", "unknown key; did you mean memory?"},
                        {"memory = 2GB", "stand in quotes"},
                        {"tls_ca = 'a'\ntls-ca = 'b'", "tls-ca is given twice"},
                        {"name = '${NONE}'", "variable NONE is not set"},
                        {"users = '$EMPTY/u'", "variable EMPTY is not set"},
                        {"name = '${NONE:-n}'", "written ${NAME}"},
                        {"name = '$(hostname)'", "written ${NAME}"},
                        {"\xFF\xFEn", "UTF-16"},
                        {"name = 5", "name: expected a string"},
                        {"bootstrap = 'maybe'", "bootstrap: expected true or false"},
                        {"join = [1]", "join: expected a string or a list"},
                        {"weight = -1", "weight -1: expected a number"},
                        {"[client]\nport = 1", "client: expected a string"},
                        {"weight = ", "line 1"}}) {
    const TomlFile file(row.text);
    const auto config = parse_flags({"--data-dir", "d", "--config", file.path()});
    CAPTURE(row.text);
    REQUIRE_FALSE(config);
    CHECK(config.error().exit_code == 2);
    CHECK(config.error().text.find(row.words) != std::string::npos);
    CHECK(config.error().text.find(file.path()) != std::string::npos);
    CHECK(config.error().text.find('\n') == std::string::npos);
  }
}

TEST_CASE("config: keys, quantities and words are read as people write them") {
  const Config config = config_of(
      "\xEF\xBB\xBF"
      "data_dir = 'd'\r\nMemory = '2GB'\ncache_mib = '512mb'\ncleanup-grace = '5m'\nweight = '3'\n"
      "log-level = 'WARN'\ndurability = 'Sync'\npolicy = 'token_ring'\nbootstrap = 'yes'");
  CHECK(config.data_dir == "d");
  CHECK(config.memory_mib == 1907);
  CHECK(config.cache_mib == 488);
  CHECK(config.cleanup_grace_s == 300);
  CHECK(config.weight == 3);
  CHECK(config.log_level == "warning");
  CHECK(config.durability_sync);
  CHECK(config.policy == "token-ring");
  CHECK(config.bootstrap);

  const Config bare = config_of("data-dir = 'd'\nmemory = 2048\ncleanup-grace = '7'");
  CHECK(bare.memory_mib == 2048);
  CHECK(bare.cleanup_grace_s == 7);

  const auto flags = parse_flags({"--data_dir", "--log_level", "--log_level=INFO", "--memory=2G"});
  REQUIRE(flags);
  CHECK(flags->data_dir == "--log_level");
  CHECK(flags->log_level == "info");
  CHECK(flags->memory_mib == 2048);
}

TEST_CASE("config: an address without a port has that of its kind, or of its listener") {
  const auto config = parse_flags({"--data-dir", "d", "--client", "localhost", "--peer", "::1",
                                   "--http", "[::1]", "--join", "10.0.0.1, far, fd00::2"});
  REQUIRE(config);
  CHECK(config->client == at("127.0.0.1:7001"));
  CHECK(config->peer == at("[::1]:7101"));
  CHECK(config->http == at("[::1]:7201"));
  CHECK(config->join ==
        std::vector{at("10.0.0.1:7101"), at("[fd00::2]:7101"), at("10.0.0.7:7101")});
  CHECK(config_of("data-dir = 'd'\npeer = '127.0.0.1:9'\nadvertise-peer = 'far'").advertise_peer ==
        at("10.0.0.7:9"));

  // It could be an address without a port, too.
  const auto [both, findings, awaited] = check_file("data-dir = 'd'\npeer = '::1:9'");
  CHECK(both.peer == at("[::1]:9"));
  REQUIRE(findings.warnings.size() == 1);
  CHECK(findings.warnings[0].contains("read as [::1]:9"));
}

TEST_CASE("config: a host name that only this machine reaches gets a warning") {
  CHECK(check_file("data-dir = 'd'\npeer = 'localhost'").findings.warnings.empty());
  const auto warnings = check_file("data-dir = 'd'\npeer = 'box'").findings.warnings;
  REQUIRE(warnings.size() == 1);
  CHECK(warnings[0].contains("127.0.1.1:7101, which no other machine reaches"));
}

TEST_CASE("config: --sentinel-name is one word") {
  CHECK(parse_flags({"--data-dir", "d"})->sentinel_name == "torc");
  CHECK(parse_flags({"--data-dir", "d", "--sentinel-name", "jobs"})->sentinel_name == "jobs");
  for (const char* wrong : {"", "a b", "a\n"})
    CHECK(!parse_flags({"--data-dir", "d", "--sentinel-name", wrong}));
}

TEST_CASE("config: the ports for cluster clients and for Sentinel clients are their own") {
  const auto config =
      parse_flags({"--data-dir", "d", "--cluster-port", "7301", "--sentinel-port", "26379"});
  CHECK(config->cluster_port == 7301);
  CHECK(config->sentinel_port == 26379);
  for (const char* wrong : {"", "0", "65536", "host:7301", "7001"})
    CHECK(!parse_flags({"--data-dir", "d", "--cluster-port", wrong}));
  CHECK(!parse_flags({"--data-dir", "d", "--cluster-port", "7301", "--redis-cluster", "pods"}));
  CHECK(!parse_flags({"--data-dir", "d", "--cluster-port", "7301", "--sentinel-port", "7301"}));
  CHECK(!parse_flags({"--data-dir", "d", "--policy", "grouped", "--partitions", "32768"}));
}

TEST_CASE("config: the node of --redis-cluster is a host for clients, at a port of its own") {
  const auto node_of = [](const char* text) {
    const auto config = parse_flags({"--data-dir", "d", "--redis-cluster", text});
    if (!config) return std::string("refused");
    return config->redis_cluster.host + " " + std::to_string(config->redis_cluster.port);
  };
  CHECK(node_of("unknown.here:9") == "unknown.here 9");
  CHECK(node_of("pods") == "pods 7301");
  CHECK(node_of("[::1]:9") == "::1 9");
  for (const char* wrong : {"", "7301", ":7301", "0.0.0.0:9", "a b:9", "pods:7001", "pods:0"})
    CHECK_MESSAGE(node_of(wrong) == "refused", std::string(wrong));
}

TEST_CASE("config: it tells which host name is advertised, and whether weight and rack are given") {
  const auto host_of = [](const std::string& lines) {
    return config_of("data-dir = 'd'\n" + lines).advertise_client_host;
  };
  CHECK(host_of("") == "");
  CHECK(host_of("client = 'localhost:9'") == "localhost");
  CHECK(host_of("client = 'localhost'\nadvertise-client = 'far'") == "far");
  CHECK(host_of("client = 'localhost'\nadvertise-client = '10.0.0.7'") == "");
  CHECK(host_of("client = '[::1]:9'") == "");

  const Config weighed = config_of("data-dir = 'd'\nweight = 1");
  CHECK(weighed.is_weight_given);
  CHECK_FALSE(weighed.is_rack_given);
  const Config racked = config_of("data-dir = 'd'\nrack = ''");
  CHECK_FALSE(racked.is_weight_given);
  CHECK(racked.is_rack_given);
}

TEST_CASE("config: ~ and variables are expanded") {
  const Config config =
      config_of("data-dir = '~/data'\nname = '${HOSTNAME}-1'\nusers = '$HOME/u'\nrack = '~$1$'");
  CHECK(config.data_dir == "/home/me/data");
  CHECK(config.name == "box-1");
  CHECK(config.users == "/home/me/u");
  CHECK(config.rack == "~$1$");
  CHECK(config_of("data-dir = 'd'\nname = '$${HOSTNAME}'").name == "${HOSTNAME}");

  const auto flags = parse_flags({"--data-dir=~/d", "--name", "${HOSTNAME}", "--rack", "a$b$$"});
  REQUIRE(flags);
  CHECK(flags->data_dir == "/home/me/d");
  CHECK(flags->name == "box");
  CHECK(flags->rack == "a$b$$");
}

TEST_CASE("config: a store under a literal path stays in use, and starts with any name") {
  namespace fs = std::filesystem;
  const fs::path top = fs::temp_directory_path() / ("torc_config_" + std::to_string(getpid()));
  const std::string literal = top / "${HOSTNAME}";
  const std::string text = "data-dir = '" + literal + "'\nname = '${NONE}'";
  fs::create_directories(literal);
  const CheckedConfig empty = check_file(text);
  CHECK(empty.config.data_dir == top / "box");
  CHECK(empty.findings.errors.size() == 1);

  std::ofstream(literal + "/FORMAT") << "2";
  const CheckedConfig stored = check_file(text);
  CHECK(stored.config.data_dir == literal);
  CHECK(stored.config.name == "${NONE}");
  CHECK(stored.findings.errors.empty());
  CHECK(stored.findings.warnings.size() == 2);
  fs::remove_all(top);
}

TEST_CASE("config: every wrong setting is found, each once") {
  const auto checked = check_file("data-dir = 'd'\ncolour = 1\nweight = -1\nmemory = '${NONE}'");
  CHECK(checked.findings.errors.size() == 3);
}

TEST_CASE("config: a flag wins over a variable, and that over the file, unless it is empty") {
  const TomlFile file("name = 'file'\nrack = 'file'\nweight = 5\ninsecure = true");
  const Environment variables = {
      {"TORCD_CONFIG", file.path()}, {"TORCD_DATA_DIR", "~/d"},
      {"TORCD_NAME", "variable"},    {"TORCD_RACK", "${HOSTNAME}$x"},
      {"TORCD_WEIGHT", ""},          {"TORCD_INSECURE", "No"},
      {"TORCD_LOG_FORMAT", "json"},  {"TORCD_JOIN", "10.0.0.1,10.0.0.2"}};
  const auto [config, findings, awaited] = check_flags({"--name", "flag"}, variables).value();
  CHECK(findings.errors.empty());
  CHECK(findings.warnings.empty());
  CHECK(config.data_dir == "/home/me/d");
  CHECK(config.name == "flag");
  CHECK(config.rack == "box$x");
  CHECK(config.weight == 5);
  CHECK_FALSE(config.insecure);
  CHECK(config.logs_json);
  CHECK(config.join.size() == 2);
  CHECK(check_flags({"--config", "/dev/null"}, variables).value().config.weight == 1);
}

TEST_CASE("config: tags come from repeated flags, a variable, a list or a table") {
  const membership::Tags tags = {{"role", "web"}, {"zone", "1"}};
  CHECK(parse_flags({"--data-dir", "d", "--tag", "role=web", "--tag=zone=1"})->tags == tags);
  CHECK(parse_flags({"--data-dir", "d", "--tag", "ports=80,443"})->tags.at("ports") == "80,443");
  CHECK(check_flags({"--data-dir", "d"}, {{"TORCD_TAG", "role=web,zone=1"}})->config.tags == tags);
  CHECK(config_of("data-dir = 'd'\ntag = ['role=web', 'zone=1']").tags == tags);
  CHECK(config_of("data-dir = 'd'\n[tag]\nrole = 'web'\nzone = 1").tags == tags);
}

TEST_CASE("config: an error names its variable") {
  const auto errors_of = [](const char* name, const char* value) {
    return check_flags({"--data-dir", "d"}, {{name, value}}).value().findings.errors;
  };
  CHECK(errors_of("TORCD_POLICY", "x").at(0).starts_with("TORCD_POLICY x: expected"));
  CHECK(errors_of("TORCD_REPLACE", "x").at(0) == "TORCD_REPLACE x: expected true or false");
  CHECK(errors_of("TORCD_CONFIG", "/").at(0) == "TORCD_CONFIG /: a directory, not a file");
}

TEST_CASE("config: an unknown variable is a warning, unless Kubernetes made it for a service") {
  const auto warnings_of = [](const Environment& variables) {
    const Findings findings = check_flags({"--data-dir", "d"}, variables).value().findings;
    CHECK(findings.errors.empty());
    return findings.warnings;
  };
  CHECK(warnings_of({{"TORCD_DATADIR", "e"}}).at(0) ==
        "TORCD_DATADIR: unknown variable, ignored; did you mean TORCD_DATA_DIR?");
  CHECK(warnings_of({{"TORCD_name", "n"}}).at(0).ends_with("did you mean TORCD_NAME?"));
  CHECK(warnings_of({{"TORCD_PORT", "7001"}, {"TORCD_", "x"}, {"TORC_USER", "me"}}).size() == 2);
  CHECK(warnings_of({{"TORCD_SERVICE_HOST", "10.0.0.1"},
                     {"TORCD_SERVICE_PORT", "7001"},
                     {"TORCD_SERVICE_PORT_CLIENT", "7001"},
                     {"TORCD_PORT", "tcp://10.0.0.1:7001"},
                     {"TORCD_PORT_7001_TCP_ADDR", "10.0.0.1"},
                     {"TORCD_CLIENT_SERVICE_HOST", "10.0.0.2"},
                     {"TORCD_CLIENT_PORT", "tcp://10.0.0.2:7001"}})
            .empty());
}

TEST_CASE("config: the format of the log is known although the command line is wrong") {
  const auto is_json = [](std::vector<const char*> flags, const char* variable) {
    flags.insert(flags.begin(), "torcd");
    return asks_for_json_log(static_cast<int>(flags.size()), flags.data(),
                             {{"TORCD_LOG_FORMAT", variable}});
  };
  CHECK(is_json({"--nonsense", "--log_format", "JSON"}, ""));
  CHECK(is_json({"--log-format=json", "--name"}, "text"));
  CHECK(is_json({"--nonsense"}, "json"));
  CHECK_FALSE(is_json({"--log-format", "text"}, "json"));
  CHECK_FALSE(is_json({"--name", "json", "--log-format"}, ""));
}

TEST_CASE("config: an advertised name without an address is awaited, and no error") {
  const auto checked =
      check_file("data-dir = 'd'\nadvertise-peer = 'late'\nadvertise-client = 'far'");
  CHECK(checked.findings.errors.empty());
  REQUIRE(checked.awaited.size() == 1);
  CHECK(checked.awaited[0].ends_with("advertise-peer late: cannot resolve 'late'"));
  CHECK(check_file("data-dir = 'd'\nadvertise-peer = '10.0.0.256:1'").findings.errors.size() == 1);
}

TEST_CASE("config: help and version are no errors") {
  for (const char* flag : {"--help", "--version"}) {
    const auto config = parse_flags({flag});
    REQUIRE_FALSE(config);
    CHECK(config.error().exit_code == 0);
    CHECK(config.error().text.find("torcd") != std::string::npos);
  }
}

TEST_CASE("config: the manual has the table of the code") {
  const std::string help = parse_flags({"--help"}).error().text;
  const std::regex flag(R"(\n  --([a-z-]+)(?: (\S+))?\s\s+([^\n]+))");
  std::string table = "| setting | value | meaning [default] |\n|---|---|---|\n";
  for (std::sregex_iterator row(help.begin(), help.end(), flag), end; row != end; ++row) {
    if (row->str(1) == "config") break;  // no setting follows
    table += "| `" + row->str(1) + "` | " + (row->length(2) > 0 ? row->str(2) : "switch") + " | " +
             row->str(3) + " |\n";
  }
  std::ostringstream manual;
  manual << std::ifstream(source_dir() / "docs/SETTINGS.md").rdbuf();
  CHECK_MESSAGE(manual.str().contains("\n\n" + table + "\n"), "the table must be:\n", table);
}

}  // namespace torc::config_test
