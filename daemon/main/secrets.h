// Secrets: what others need to talk to this daemon, from the files that its settings name. A start,
// `torcd --check` and the StartWatch all open them here, so that they judge alike.
#pragma once

#include <string>
#include <vector>

#include "daemon/main/config.h"
#include "daemon/shell/clients/client_server.h"
#include "daemon/shell/peers/cluster_key_file.h"

namespace torc {

struct Secrets {
  shell::ClientAccess clients;
  shell::ClusterKeyFile peers;
};

// A file that cannot be used is left out, and adds a line to `errors`. Logs nothing.
Secrets open_secrets(const Config& config, std::vector<std::string>& errors);

}  // namespace torc
