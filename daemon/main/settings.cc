#include "daemon/main/settings.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <filesystem>
#include <fstream>
#include <optional>
#include <set>
#include <utility>

#include "daemon/input/nearest.h"
#include "daemon/input/text.h"
#include "daemon/input/toml_text.h"
#include "daemon/version.h"

namespace torc {
namespace {

enum class Kind {
  kText,
  kPath,
  kNumber,
  kSwitch,
  kList,
  kPairs
};  // kPairs: one KEY=VALUE on each line

struct Option {
  const char* name;
  Kind kind;
  const char* type;  // as the help shows it
  const char* help;  // empty: only for tests, and not shown
};

// Every one is a flag, a variable, a key of the file, and a row of docs/SETTINGS.md.
constexpr std::array kOptions = {
    Option{"data-dir", Kind::kPath, "DIR", "the directory in which the daemon keeps its data"},
    Option{"bootstrap", Kind::kSwitch, "",
           "create a new cluster if the data directory is empty, unless a member of an existing "
           "cluster contacts this address within 3 s"},
    Option{"bootstrap-expect", Kind::kNumber, "NUMBER",
           "use it with --join, and give all machines the same values. A daemon with an empty data "
           "directory joins the cluster, or replaces the dead member that has its name. If no "
           "cluster exists, NUMBER such daemons create one"},
    Option{"join", Kind::kList, "HOST:PORT,...",
           "the peer addresses of members through which the daemon joins the cluster"},
    Option{"replace", Kind::kSwitch, "", "take over the name of a dead member"},
    Option{"no-self-repair", Kind::kSwitch, "",
           "stop if the daemon's data is damaged or is an old copy, instead of getting a new copy "
           "from the other members"},
    Option{"name", Kind::kText, "NAME",
           "the member's name, which decides which partitions it stores [host name and peer port]"},
    Option{"client", Kind::kText, "HOST:PORT",
           "the address on which the daemon listens for clients [127.0.0.1:7001]"},
    Option{"peer", Kind::kText, "HOST:PORT",
           "the address on which the daemon listens for other daemons [127.0.0.1:7101]"},
    Option{"http", Kind::kText, "HOST:PORT",
           "the address of the status page and the metrics. Without --insecure, other machines can "
           "fetch only /healthz and /readyz [127.0.0.1:7201]"},
    Option{"http-hosts", Kind::kList, "NAME,...",
           "additional host names that the HTTP port accepts, such as that of a proxy"},
    Option{"advertise-client", Kind::kText, "HOST:PORT",
           "the address at which clients reach the daemon [--client]"},
    Option{"advertise-peer", Kind::kText, "HOST:PORT",
           "the address at which other daemons reach the daemon [--peer]"},
    Option{"redis-cluster", Kind::kText, "HOST:PORT",
           "an extra port for Redis Cluster clients, at the address of --client. These clients see "
           "a single node, HOST, which should resolve to all daemons"},
    Option{"cluster-port", Kind::kNumber, "PORT",
           "an extra port at the address of --client, which lets Redis Cluster clients send each "
           "key straight to a daemon that stores it; needs --policy grouped"},
    Option{"sentinel-port", Kind::kNumber, "PORT",
           "an extra port at the address of --client, which answers only the commands of Redis "
           "Sentinel"},
    Option{
        "sentinel-name", Kind::kText, "NAME",
        "the master name that Redis Sentinel clients ask for; use the same on all machines [torc]"},
    Option{"cluster-key", Kind::kPath, "FILE",
           "the key that all daemons share; it encrypts and authenticates their traffic"},
    Option{"weight", Kind::kNumber, "NUMBER",
           "the member's relative share of the data, up to 1000000. With 0, it stores no data and "
           "does not vote on changes to the cluster [1]"},
    Option{"tag", Kind::kPairs, "KEY=VALUE",
           "a label for this member, which all members can see; repeat the flag for more labels"},
    Option{"rack", Kind::kText, "NAME",
           "the member's rack or availability zone; torc avoids putting two copies of a key in the "
           "same rack"},
    Option{"replication", Kind::kNumber, "NUMBER",
           "the number of copies of each key in a new cluster, 1..16 [3]"},
    Option{"partitions", Kind::kNumber, "NUMBER",
           "the number of partitions in a new cluster; a power of two, 1..65536 [4096]"},
    Option{"policy", Kind::kText, "CHOICE",
           "placement policy, for a new cluster: balanced, grouped, rendezvous or token-ring "
           "[balanced]"},
    Option{"durability", Kind::kText, "CHOICE",
           "with sync, each write is synced to disk before it is acknowledged. With interval, the "
           "daemon syncs once a second, so a power cut loses acknowledged writes [sync]"},
    Option{"cleanup-grace", Kind::kNumber, "DURATION",
           "how long the daemon keeps data that has moved to other members, such as 5m or a number "
           "of seconds [60]"},
    Option{"memory", Kind::kNumber, "SIZE",
           "the memory limit of the whole daemon, such as 4GB or a number of MiB; at least 1GiB. "
           "Without it, each cache and buffer has its own limit"},
    Option{"cache-mib", Kind::kNumber, "SIZE",
           "the size of the read cache in MiB. Four fifths of it hold keys and values, and the "
           "rest holds blocks of the data files [320, or 24 % of --memory]"},
    Option{"client-threads", Kind::kNumber, "NUMBER",
           "the number of threads that serve clients in addition to the main thread, 0..64. The "
           "daemon starts at most one for each 384 MiB of --memory [0]"},
    Option{"users", Kind::kPath, "FILE",
           "the file of users; clients must then log in (see `torc user`)"},
    Option{"tls-cert", Kind::kPath, "FILE", "the daemon's certificate; clients must then use TLS"},
    Option{"tls-key", Kind::kPath, "FILE", "the private key of that certificate"},
    Option{"tls-ca", Kind::kPath, "FILE",
           "the certificate authorities; clients must then present a certificate that one of them "
           "has signed"},
    Option{"slowlog-log-slower-than", Kind::kNumber, "DURATION",
           "commands that take at least this long go into the slow log. Give a time such as 50ms, "
           "or a number of microseconds; 0 logs every command, and -1 none [10ms]"},
    Option{"slowlog-max-len", Kind::kNumber, "NUMBER",
           "the number of entries that the slow log keeps, 0..10000 [128]"},
    Option{"log-level", Kind::kText, "CHOICE", "debug, info, warning or error [info]"},
    Option{"log-format", Kind::kText, "CHOICE",
           "text, or json for one JSON object per line [text]"},
    Option{"insecure", Kind::kSwitch, "",
           "trust the network: allow the daemon to serve addresses other than loopback without "
           "users, TLS or a cluster key"},
    Option{"crash-at", Kind::kText, "", ""},      // daemon/shell/crash_point.h
    Option{"tiny-pages", Kind::kSwitch, "", ""},  // storage::TreeLimits::tiny()
};

const Option* find_option(std::string_view word) {
  const std::string name = usual_spelling(word);
  const auto* option = std::ranges::find(kOptions, name, &Option::name);
  return option == kOptions.end() ? nullptr : option;
}

std::vector<std::string> shown_names(const std::string& prefix) {
  std::vector<std::string> names;
  for (const Option& option : kOptions) {
    if (*option.help != '\0') names.push_back(prefix + option.name);
  }
  return names;
}

std::optional<std::string> number_text(const toml::node& node) {
  if (const auto whole = node.value_exact<int64_t>()) return std::to_string(*whole);
  if (const auto number = node.value_exact<double>()) {
    std::array<char, 32> digits{};
    return std::string(digits.data(),
                       std::to_chars(digits.data(), digits.data() + digits.size(), *number).ptr);
  }
  return node.value_exact<std::string>();
}

std::optional<std::string> switch_text(std::string_view text) {
  const std::string word = input::lower_case(input::trimmed(text));
  if (word == "true" || word == "yes" || word == "on" || word == "1") return "true";
  if (word == "false" || word == "no" || word == "off" || word == "0") return "false";
  return std::nullopt;
}

std::optional<std::string> pairs_text(const toml::table& table) {
  std::string all;
  for (const auto& [key, node] : table) {
    const auto value = number_text(node);
    if (!value) return std::nullopt;
    all += (all.empty() ? "" : "\n") + std::string(key.str()) + "=" + *value;
  }
  return all;
}

// The value of one key of the file in the words of the command line; nullopt when it is of another
// kind.
std::optional<std::string> text_of(const toml::node& node, Kind kind) {
  switch (kind) {
    case Kind::kText:
    case Kind::kPath:
      return node.value_exact<std::string>();
    case Kind::kNumber:
      return number_text(node);
    case Kind::kSwitch:
      if (const auto on = node.value_exact<bool>()) return *on ? "true" : "false";
      return switch_text(number_text(node).value_or(""));
    case Kind::kPairs:
      if (const toml::table* table = node.as_table()) return pairs_text(*table);
      [[fallthrough]];
    case Kind::kList: {
      const toml::array* array = node.as_array();
      if (array == nullptr) return node.value_exact<std::string>();
      std::string all;
      for (const toml::node& item : *array) {
        const auto text = item.value_exact<std::string>();
        if (!text) return std::nullopt;
        all += (all.empty() ? "" : kind == Kind::kList ? "," : "\n") + *text;
      }
      return all;
    }
  }
  return std::nullopt;
}

const char* kind_name(Kind kind) {
  switch (kind) {
    case Kind::kText:
    case Kind::kPath:
      return "a string";
    case Kind::kNumber:
      return "a number";
    case Kind::kSwitch:
      return "true or false";
    case Kind::kList:
      return "a string or a list of strings";
    case Kind::kPairs:
      return "a table of strings, or a list of KEY=VALUE";
  }
  return "";
}

// It may be a pipe.
std::expected<std::string, std::string> read_file(const std::string& path) {
  // A directory can be opened, and reads as an empty file.
  std::error_code unknown;
  if (std::filesystem::is_directory(path, unknown)) {
    return std::unexpected("a directory, not a file");
  }
  std::ifstream file(path, std::ios::binary);
  if (!file) return std::unexpected("File could not be opened for reading");
  constexpr size_t kBytesMax = 16 << 20;  // a device may have no end
  std::string content;
  for (char c = 0; content.size() <= kBytesMax && file.get(c);) content += c;
  if (!file.eof()) return std::unexpected("cannot be read to its end");
  return content;
}

// With each flag in its usual spelling, and last to first, as CLI11 takes them.
std::vector<std::string> arguments_of(int argc, const char* const* argv) {
  std::vector<std::string> arguments;
  bool is_value = false;
  for (int i = 1; i < argc; ++i) {
    std::string& word = arguments.emplace_back(argv[i]);
    if (std::exchange(is_value, false) || !word.starts_with("--")) continue;
    const size_t length = std::min(word.find('='), word.size()) - 2;
    const Option* option = find_option(word.substr(2, length));
    if (option == nullptr) continue;
    word.replace(2, length, option->name);
    is_value = option->kind != Kind::kSwitch && !word.contains('=');
  }
  std::ranges::reverse(arguments);
  return arguments;
}

std::string unknown_argument(const std::string& word) {
  std::vector<std::string> flags = shown_names("--");
  flags.insert(flags.end(), {"--config", "--check", "--help", "--version"});
  return word + (word.starts_with('-') ? ": unknown flag" : ": no flag takes this value") +
         input::did_you_mean(word.substr(0, word.find('=')), flags);
}

constexpr std::string_view kVariablePrefix = "TORCD_";
constexpr const char* kFileVariable = "TORCD_CONFIG";

// "data-dir" is TORCD_DATA_DIR.
std::string variable_of(std::string_view name) {
  std::string variable(kVariablePrefix);
  for (const char c : name) variable += c == '-' ? '_' : static_cast<char>(std::toupper(c));
  return variable;
}

// Kubernetes tells each pod of a service NAME in NAME_SERVICE_HOST, NAME_SERVICE_PORT* and
// NAME_PORT*.
bool is_service_link(const std::string& variable, const Environment& variables) {
  return std::ranges::any_of(std::array{"_SERVICE_", "_PORT"}, [&](const char* part) {
    const size_t end = variable.find(part);
    return end != variable.npos && variables.contains(variable.substr(0, end) + "_SERVICE_HOST");
  });
}

// Only a warning: the environment is not torcd's alone.
std::string unknown_variable(const std::string& variable) {
  std::vector<std::string> names = shown_names("");
  names.emplace_back("config");
  // Without the prefix, which would make all names look alike.
  const auto meant = input::nearest(variable.substr(kVariablePrefix.size()), names);
  return variable + ": unknown variable, ignored" +
         (meant ? "; did you mean " + variable_of(*meant) + "?" : "");
}

// Adds those that `settings` lacks.
void read_variables(const Environment& variables, Settings& settings, Findings& findings) {
  for (const auto& [variable, value] : variables) {
    const Option* option = find_option(variable.substr(kVariablePrefix.size()));
    if (option == nullptr || variable != variable_of(option->name)) {
      if (variable != kFileVariable && !is_service_link(variable, variables))
        findings.warnings.push_back(unknown_variable(variable));
    } else if (auto text = option->kind == Kind::kSwitch ? switch_text(value) : value) {
      if (option->kind == Kind::kPairs) std::ranges::replace(*text, ',', '\n');
      settings.try_emplace(option->name, Setting{.text = std::move(*text),
                                                 .where = variable,
                                                 .is_flag = true,
                                                 .is_path = option->kind == Kind::kPath});
    } else if (!settings.contains(option->name)) {
      findings.errors.push_back(variable + " " + value + ": expected " + kind_name(option->kind));
    }
  }
}

}  // namespace

ConfigError bad_config(const std::string& what) {
  std::string line = "torcd: " + what;
  std::replace(line.begin(), line.end(), '\n', ' ');
  return {2, std::move(line)};
}

std::string usual_spelling(std::string_view word) {
  std::string name = input::lower_case(input::trimmed(word));
  std::ranges::replace(name, '_', '-');
  return name;
}

std::expected<CommandLine, ConfigError> read_command_line(int argc, const char* const* argv,
                                                          const Environment& environment) {
  CLI::App app{"torcd: one daemon of a torc cluster", "torcd"};
  app.get_formatter()->column_width(38);  // each flag on one line
  std::array<std::string, kOptions.size()> texts;
  std::array<bool, kOptions.size()> switches{};
  std::array<CLI::Option*, kOptions.size()> options{};
  std::string file;
  for (size_t i = 0; i < kOptions.size(); ++i) {
    const std::string flag = std::string("--") + kOptions[i].name;
    options[i] =
        kOptions[i].kind == Kind::kSwitch
            ? app.add_flag(flag, switches[i], kOptions[i].help)
            : app.add_option(flag, texts[i], kOptions[i].help)->type_name(kOptions[i].type);
    if (kOptions[i].kind == Kind::kPairs)
      options[i]->multi_option_policy(CLI::MultiOptionPolicy::Join);
    if (*kOptions[i].help == '\0') options[i]->group("");
  }
  const CLI::Option* file_option =
      app.add_option("--config", file, "TOML file with the same names; flags override it")
          ->type_name("FILE");
  CommandLine command_line;
  app.add_flag("--check", command_line.only_checks,
               "validate the settings, users, keys and certificates, and exit");
  app.footer(
      "Each setting is also a variable: --data-dir is TORCD_DATA_DIR, --config is TORCD_CONFIG.\n"
      "A flag overrides a variable, and a variable the file.");
  app.allow_extras();
  app.set_version_flag("--version", "torcd " + version());
  try {
    app.parse(arguments_of(argc, argv));
  } catch (const CLI::CallForHelp&) {
    return std::unexpected(ConfigError{0, app.help()});
  } catch (const CLI::CallForVersion&) {
    return std::unexpected(ConfigError{0, "torcd " + version() + "\n"});
  } catch (const CLI::ParseError& error) {
    return std::unexpected(bad_config(error.what()));
  }
  for (const std::string& word : app.remaining()) {
    if (word != "--") return std::unexpected(bad_config(unknown_argument(word)));
  }

  for (size_t i = 0; i < kOptions.size(); ++i) {
    if (options[i]->count() == 0) continue;
    std::string text = kOptions[i].kind != Kind::kSwitch ? texts[i]
                       : switches[i]                     ? "true"
                                                         : "false";
    command_line.flags[kOptions[i].name] = {.text = std::move(text),
                                            .where = std::string("--") + kOptions[i].name,
                                            .is_flag = true,
                                            .is_path = kOptions[i].kind == Kind::kPath};
  }
  for (const auto& [name, value] : environment) {
    if (name.starts_with(kVariablePrefix) && !value.empty()) command_line.variables[name] = value;
  }
  const auto named = command_line.variables.find(kFileVariable);
  if (file_option->count() > 0) {
    command_line.file = SettingsFile{file, read_file(file)};
  } else if (named != command_line.variables.end()) {
    command_line.file = SettingsFile{named->second, read_file(named->second), kFileVariable};
  }
  return command_line;
}

bool asks_for_json_log(int argc, const char* const* argv, const Environment& environment) {
  constexpr std::string_view kJoined = "--log-format=";
  const auto variable = environment.find(variable_of("log-format"));
  std::string format = variable == environment.end() ? "" : variable->second;
  std::string next;
  for (const std::string& word : arguments_of(argc, argv)) {
    if (word == "--log-format") format = next;
    if (word.starts_with(kJoined)) format = word.substr(kJoined.size());
    next = word;
  }
  return usual_spelling(format) == "json";
}

std::optional<Settings> read_settings(const CommandLine& command_line, Findings& findings) {
  Settings settings = command_line.flags;
  read_variables(command_line.variables, settings, findings);
  if (!command_line.file) return settings;
  const auto& [path, content, named_by] = *command_line.file;
  const auto table = content ? parse_toml(*content) : std::unexpected(content.error());
  if (!table) {
    findings.errors.push_back(named_by + " " + path + ": " + table.error());
    return std::nullopt;
  }
  std::set<std::string_view> seen;
  for (const auto& [key, node] : *table) {
    const std::string where = path + ": " + std::string(key.str());
    const Option* option = find_option(key.str());
    if (option == nullptr) {
      findings.errors.push_back(where + ": unknown key" +
                                input::did_you_mean(key.str(), shown_names("")));
    } else if (!seen.insert(option->name).second) {
      findings.errors.push_back(where + ": " + option->name + " is given twice, in two spellings");
    } else if (auto text = text_of(node, option->kind)) {
      settings.try_emplace(option->name, Setting{.text = std::move(*text),
                                                 .where = where,
                                                 .is_path = option->kind == Kind::kPath});
    } else {
      findings.errors.push_back(where + ": expected " + kind_name(option->kind));
    }
  }
  return settings;
}

}  // namespace torc
