// The configuration file of the torc tool: where its cluster is, and how to log in there.
// torc-setup writes one for each machine. The file holds no password, only the name of a file that
// does, so every user may read it.
#pragma once

#include <expected>
#include <string>

#include "daemon/ctl/client.h"

namespace torc::ctl {

constexpr const char* kMachineConfigFile = "/etc/torc/client.toml";

// How to reach a cluster, as flags and variables say it. Empty: they do not.
struct ConnectionFlags {
  std::string addresses;
  Credentials credentials;  // without the password
  std::string password_file;
};

// Whether there is a kMachineConfigFile, also one that this user may not read.
bool has_machine_config();

// Takes from `file`, a TOML file with the names of the flags, what `flags` leave open. A user and
// its password file are taken together or not at all, and so are a certificate and its key.
// Relative paths start at the file's directory.
std::expected<void, std::string> fill_from_config(const std::string& file, ConnectionFlags& flags);

}  // namespace torc::ctl
