#include "daemon/ctl/client_config.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <utility>
#include <vector>

#include "daemon/ctl/files.h"
#include "daemon/input/nearest.h"
#include "daemon/input/toml_text.h"

namespace torc::ctl {
namespace {

constexpr size_t kConfigBytesMax = size_t{64} * 1024;

bool is_forbidden(const std::string& file) {
  return ::access(file.c_str(), R_OK) != 0 && errno == EACCES;
}

std::expected<ConnectionFlags, std::string> read_config(const std::string& file) {
  if (is_forbidden(file))
    return std::unexpected("you may not read " + file + ": use sudo, or name a daemon with -c");
  const auto text = read_file(file, kConfigBytesMax);
  if (!text) return std::unexpected(text.error());
  const auto wrong = [&](const std::string& why) { return std::unexpected(file + ": " + why); };
  const auto table = parse_toml(*text);
  if (!table) return wrong(table.error());

  ConnectionFlags config;
  TlsOptions& tls = config.credentials.tls;
  struct Setting {
    std::string name;
    std::string* value;
    bool is_path;
  };
  const std::vector<Setting> settings = {
      {"connect", &config.addresses, false},          {"user", &config.credentials.user, false},
      {"password-file", &config.password_file, true}, {"tls-ca", &tls.authorities, true},
      {"tls-cert", &tls.certificate, true},           {"tls-key", &tls.key, true}};
  for (const auto& [key, node] : *table) {
    const std::string name(key.str());
    if (name == "tls") {
      if (!node.is_boolean()) return wrong("tls must be true or false");
      tls.on = node.value_or(false);
      continue;
    }
    const auto setting = std::ranges::find(settings, name, &Setting::name);
    if (setting == settings.end()) {
      std::vector<std::string> names;
      names.reserve(settings.size());
      for (const Setting& known : settings) names.push_back(known.name);
      return wrong("unknown setting '" + name + "'" + input::did_you_mean(name, names));
    }
    const std::string value = node.value_or(std::string());
    if (value.empty()) return wrong(name + " must be a text in quotes, and not empty");
    *setting->value =
        setting->is_path ? (std::filesystem::path(file).parent_path() / value).string() : value;
  }
  if (tls.certificate.empty() != tls.key.empty()) return wrong("tls-cert and tls-key go together");
  if (const auto parsed = parse_addresses(config.addresses); !config.addresses.empty() && !parsed)
    return wrong(parsed.error());
  return config;
}

}  // namespace

bool has_machine_config() {
  return ::access(kMachineConfigFile, F_OK) == 0;
}

std::expected<void, std::string> fill_from_config(const std::string& file, ConnectionFlags& flags) {
  const auto config = read_config(file);
  if (!config) return std::unexpected(config.error());
  if (flags.addresses.empty()) flags.addresses = config->addresses;

  TlsOptions& tls = flags.credentials.tls;
  const TlsOptions& stored = config->credentials.tls;
  tls.on = tls.on || stored.on;
  if (tls.authorities.empty()) tls.authorities = stored.authorities;
  if (tls.certificate.empty()) {
    tls.certificate = stored.certificate;
    tls.key = stored.key;
  }

  const char* const password = std::getenv("TORC_PASSWORD");
  const bool has_password = !flags.password_file.empty() || (password != nullptr && *password != 0);
  if (!flags.credentials.user.empty() || (has_password && !config->password_file.empty()))
    return {};
  if (is_forbidden(config->password_file)) {
    return std::unexpected("you may not read " + config->password_file +
                           ": use sudo, or log in with --user and TORC_PASSWORD");
  }
  flags.credentials.user = config->credentials.user;
  if (!has_password) flags.password_file = config->password_file;
  return {};
}

}  // namespace torc::ctl
