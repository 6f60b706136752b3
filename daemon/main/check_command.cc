#include "daemon/main/check_command.h"

#include <chrono>
#include <cstdio>
#include <ctime>
#include <filesystem>
#include <string>
#include <system_error>
#include <vector>

#include "daemon/main/secrets.h"
#include "daemon/main/settings.h"
#include "daemon/node/base/interface/env.h"
#include "daemon/shell/clients/accounts.h"
#include "daemon/shell/clients/tls_files.h"

namespace torc {
namespace {

// What would stop a start although each setting is valid.
void check_start(const Config& config, std::vector<std::string>& problems) {
  std::error_code unknown;
  const std::filesystem::file_status dir = std::filesystem::status(config.data_dir, unknown);
  if (std::filesystem::exists(dir) && !std::filesystem::is_directory(dir)) {
    problems.push_back("--data-dir " + config.data_dir + ": not a directory");
  } else if (!config.bootstrap && config.join.empty() && config.join_names.empty() &&
             (dir.type() == std::filesystem::file_type::not_found ||
              std::filesystem::is_empty(config.data_dir, unknown))) {
    problems.emplace_back(node::kNoClusterWords);
  }
}

}  // namespace

bool check_files(CheckedConfig checked, const Machine& machine) {
  Config& config = checked.config;
  std::vector<std::string>& problems = checked.findings.errors;
  std::vector<std::string>& warnings = checked.findings.warnings;

  if (problems.empty()) check_start(config, problems);
  const Secrets secrets = open_secrets(config, problems);
  if (secrets.clients.accounts) {
    const std::vector<std::string>& mistakes = secrets.clients.accounts->mistakes();
    problems.insert(problems.end(), mistakes.begin(), mistakes.end());
  }
  const auto& tls = secrets.clients.tls;
  if (const std::string alarm = tls ? tls->alarm(std::time(nullptr)) : ""; !alarm.empty()) {
    (alarm.ends_with("expires soon") ? warnings : problems)
        .push_back("--tls-cert " + config.tls_cert + ": " + alarm);
  }
  if (const std::string exposed = secrets.peers.warning(); !exposed.empty()) {
    warnings.push_back(exposed);
  }
  for (const std::string& why : checked.awaited) warnings.push_back(why + "; a start waits for it");
  resolve_seeds(config, machine, std::chrono::seconds(5));
  for (const HostName& name : config.join_names) {
    if (!name.addresses) warnings.push_back("--join: " + name.addresses.error());
  }

  const auto tell = [](const std::string& line) {
    std::fprintf(stderr, "%s\n", bad_config(line).text.c_str());
  };
  for (const std::string& warning : warnings) tell("warning: " + warning);
  for (const std::string& problem : problems) tell(problem);
  if (problems.empty()) std::puts("torcd: the settings and the files that they name are valid");
  return problems.empty();
}

}  // namespace torc
