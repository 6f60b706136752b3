#include "daemon/ctl/help.h"

#include <initializer_list>

namespace torc::ctl {

void arrange_help(CLI::App& app) {
  const auto group = [&app](const char* heading, std::initializer_list<const char*> commands) {
    for (const char* command : commands) app.get_subcommand(command)->group(heading);
  };
  group("Look at a cluster",
        {"status", "top", "slowlog", "members", "watch", "ring", "check", "owners"});
  group("Read and write keys", {"get", "put", "del"});
  group("Copy data in and out", {"export", "import", "backup", "restore"});
  group("Change a cluster", {"plan", "commit", "abort", "migration", "leave", "remove", "reweight",
                             "rack", "tag", "replication", "rebalance", "database", "upgrade"});
  group("Recover from failures", {"accept-loss", "autopilot", "repair"});
  group("Without a cluster", {"placement", "user", "salvage"});

  app.get_option("--connect")->type_name("ADDRESS");
  app.get_option("--user")->type_name("NAME");
  for (const char* flag : {"--tls-ca", "--tls-cert", "--tls-key", "--password-file"})
    app.get_option(flag)->type_name("FILE");

  app.footer(R"(Examples:
  torc -c 10.0.0.1 status      is the cluster healthy, and if not, what is the next step?
  torc members --tag role=web  which members have this tag?
  torc watch --exec ./notify   run a program whenever a member joins, dies or changes
  torc plan leave n3           what would move if n3 left?
  torc migration --watch       follow the data as it moves
  torc backup --to backups     pull a backup into this directory
  torc remove --help           the arguments of one command)");
}

}  // namespace torc::ctl
