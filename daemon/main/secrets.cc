#include "daemon/main/secrets.h"

#include <utility>

#include "daemon/shell/clients/accounts.h"
#include "daemon/shell/clients/tls_files.h"

namespace torc {

Secrets open_secrets(const Config& config, std::vector<std::string>& errors) {
  Secrets secrets;
  const auto take = [&errors](auto opened, auto& place, const std::string& flag) {
    if (opened) {
      place = *std::move(opened);
    } else {
      errors.push_back(flag + opened.error());
    }
  };
  if (!config.users.empty()) {
    take(shell::Accounts::open(config.users), secrets.clients.accounts, "");
  }
  if (!config.tls_cert.empty() && !config.tls_key.empty()) {
    take(shell::TlsFiles::open({config.tls_cert, config.tls_key, config.tls_ca}),
         secrets.clients.tls, "");
  }
  if (!config.cluster_key.empty()) {
    take(shell::ClusterKeyFile::open(config.cluster_key), secrets.peers, "--cluster-key ");
  }
  return secrets;
}

}  // namespace torc
