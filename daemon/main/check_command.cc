#include "daemon/main/check_command.h"

#include <chrono>
#include <cstdio>
#include <ctime>
#include <string>
#include <vector>

#include "daemon/main/secrets.h"
#include "daemon/main/settings.h"
#include "daemon/shell/clients/accounts.h"
#include "daemon/shell/clients/tls_files.h"

namespace torc {

bool check_files(CheckedConfig checked, const Machine& machine) {
  Config& config = checked.config;
  std::vector<std::string>& problems = checked.findings.errors;
  std::vector<std::string>& warnings = checked.findings.warnings;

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
