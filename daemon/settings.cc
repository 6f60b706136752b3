#include "daemon/settings.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <optional>
#include <utility>

#include "daemon/toml_text.h"
#include "daemon/version.h"

namespace torc {
namespace {

enum class Kind { kText, kNumber, kSwitch, kList };

struct Option {
  const char* name;
  Kind kind;
  const char* help;  // empty: only for tests, and not shown
};

// Every one is a flag and a key of the file.
constexpr std::array kOptions = {
    Option{"data-dir", Kind::kText, "where the data lives"},
    Option{"bootstrap", Kind::kSwitch, "create a new cluster, if the data directory has no store"},
    Option{"join", Kind::kList, "HOST:PORT,... of members of the cluster"},
    Option{"replace", Kind::kSwitch, "take over the name of a dead member"},
    Option{"no-self-repair", Kind::kSwitch,
           "stop, if the store is damaged or old, instead of getting a copy from the others"},
    Option{"name", Kind::kText, "placement identity [host name and peer port]"},
    Option{"client", Kind::kText, "HOST:PORT for clients [127.0.0.1:7001]"},
    Option{"peer", Kind::kText, "HOST:PORT for other daemons [127.0.0.1:7101]"},
    Option{"http", Kind::kText, "HOST:PORT for status and metrics [127.0.0.1:7201]"},
    Option{"advertise-client", Kind::kText, "HOST:PORT at which clients reach it [--client]"},
    Option{"advertise-peer", Kind::kText, "HOST:PORT at which daemons reach it [--peer]"},
    Option{"cluster-key", Kind::kText,
           "FILE with the key that all daemons of the cluster share; their network is then safe"},
    Option{"weight", Kind::kNumber, "share of the data, 1..1000000 [1]"},
    Option{"rack", Kind::kText, "rack name; replicas avoid sharing one"},
    Option{"replication", Kind::kNumber, "copies of each key, 1..16, for --bootstrap [3]"},
    Option{"partitions", Kind::kNumber, "a power of two, 1..65536, for --bootstrap [4096]"},
    Option{"policy", Kind::kText,
           "claim policy, for --bootstrap: balanced, rendezvous or token-ring [balanced]"},
    Option{"durability", Kind::kText,
           "sync (each write is on disk before its answer) or interval [sync]"},
    Option{"cleanup-grace", Kind::kNumber,
           "seconds for which data that has moved away is kept [60]"},
    Option{"memory", Kind::kNumber,
           "MiB for the whole daemon, at least 1024; without it, each part has a limit of its own"},
    Option{"cache-mib", Kind::kNumber,
           "of this, for what was lately read or written [320, or a quarter of --memory]"},
    Option{"client-threads", Kind::kNumber,
           "threads that serve clients beside the main one, 0..64 [0]"},
    Option{"users", Kind::kText, "file of the users, who then must log in (see `torc user`)"},
    Option{"tls-cert", Kind::kText, "certificate file: clients must use TLS"},
    Option{"tls-key", Kind::kText, "its private key file"},
    Option{"tls-ca", Kind::kText,
           "file of the authorities that must have signed clients' certificates"},
    Option{"log-level", Kind::kText, "debug, info, warning or error [info]"},
    Option{"insecure", Kind::kSwitch, "allow listeners beyond loopback: the network is trusted"},
    Option{"crash-at", Kind::kText, ""},  // daemon/shell/crash_point.h
};

// The value of one key of the file in the words of the command line; nullopt when it is of another
// kind.
std::optional<std::string> text_of(const toml::node& node, Kind kind) {
  switch (kind) {
    case Kind::kText:
      return node.value_exact<std::string>();
    case Kind::kNumber:
      if (const auto number = node.value_exact<int64_t>()) return std::to_string(*number);
      return std::nullopt;
    case Kind::kSwitch:
      if (const auto on = node.value_exact<bool>()) return *on ? "true" : "false";
      return std::nullopt;
    case Kind::kList: {
      const toml::array* array = node.as_array();
      if (array == nullptr) return node.value_exact<std::string>();
      std::string all;
      for (const toml::node& item : *array) {
        const auto text = item.value_exact<std::string>();
        if (!text) return std::nullopt;
        all += (all.empty() ? "" : ",") + *text;
      }
      return all;
    }
  }
  return std::nullopt;
}

const char* kind_name(Kind kind) {
  switch (kind) {
    case Kind::kText:
      return "a string";
    case Kind::kNumber:
      return "an integer";
    case Kind::kSwitch:
      return "true or false";
    case Kind::kList:
      return "a string or a list of strings";
  }
  return "";
}

// Adds the file's settings where no flag was given.
std::expected<void, ConfigError> read_file(const std::string& path, Settings& settings) {
  // A directory can be opened, and reads as an empty file.
  std::error_code unknown;
  if (std::filesystem::is_directory(path, unknown)) {
    return std::unexpected(bad_config("--config " + path + ": a directory, not a file"));
  }
  std::ifstream file(path, std::ios::binary);
  if (!file)
    return std::unexpected(
        bad_config("--config " + path + ": File could not be opened for reading"));
  constexpr size_t kBytesMax = 16 << 20;  // a device may have no end
  std::string content;
  for (char c = 0; content.size() <= kBytesMax && file.get(c);) content += c;
  if (!file.eof())
    return std::unexpected(bad_config("--config " + path + ": cannot be read to its end"));
  const auto table = parse_toml(content);
  if (!table) return std::unexpected(bad_config("--config " + path + ": " + table.error()));
  for (const auto& [key, node] : *table) {
    const auto* option = std::find_if(kOptions.begin(), kOptions.end(),
                                      [&](const Option& o) { return key.str() == o.name; });
    const std::string where = path + ": " + std::string(key.str());
    if (option == kOptions.end()) return std::unexpected(bad_config(where + ": unknown key"));
    auto text = text_of(node, option->kind);
    if (!text) return std::unexpected(bad_config(where + ": expected " + kind_name(option->kind)));
    settings.try_emplace(option->name, Setting{std::move(*text), where});
  }
  return {};
}

}  // namespace

ConfigError bad_config(const std::string& what) {
  std::string line = "torcd: " + what;
  std::replace(line.begin(), line.end(), '\n', ' ');
  return {2, std::move(line)};
}

std::expected<Settings, ConfigError> read_settings(int argc, const char* const* argv) {
  CLI::App app{"torcd: one daemon of a torc cluster", "torcd"};
  std::array<std::string, kOptions.size()> texts;
  std::array<bool, kOptions.size()> switches{};
  std::array<CLI::Option*, kOptions.size()> options{};
  std::string file;
  for (size_t i = 0; i < kOptions.size(); ++i) {
    const std::string flag = std::string("--") + kOptions[i].name;
    options[i] = kOptions[i].kind == Kind::kSwitch
                     ? app.add_flag(flag, switches[i], kOptions[i].help)
                     : app.add_option(flag, texts[i], kOptions[i].help);
    if (*kOptions[i].help == '\0') options[i]->group("");
  }
  const CLI::Option* file_option =
      app.add_option("--config", file, "TOML file with the same names; flags override it");
  app.set_version_flag("--version", "torcd " + version());
  try {
    app.parse(argc, argv);
  } catch (const CLI::CallForHelp&) {
    return std::unexpected(ConfigError{0, app.help()});
  } catch (const CLI::CallForVersion&) {
    return std::unexpected(ConfigError{0, "torcd " + version() + "\n"});
  } catch (const CLI::ParseError& error) {
    return std::unexpected(bad_config(error.what()));
  }

  Settings settings;
  for (size_t i = 0; i < kOptions.size(); ++i) {
    if (options[i]->count() == 0) continue;
    std::string text = kOptions[i].kind != Kind::kSwitch ? texts[i]
                       : switches[i]                     ? "true"
                                                         : "false";
    settings[kOptions[i].name] = {std::move(text), std::string("--") + kOptions[i].name};
  }
  if (file_option->count() > 0) {
    if (auto read = read_file(file, settings); !read) return std::unexpected(read.error());
  }
  return settings;
}

}  // namespace torc
