// WritePool: writes groups of keys side by side, each on a thread and a connection of its own. One
// connection alone leaves a daemon idle during each of its rounds, and while the tool reads on.
// Used by one thread, which learns what has come of the jobs in their order.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "daemon/ctl/client.h"
#include "daemon/ctl/commands.h"

namespace torc::ctl {

class WritePool {
 public:
  // Runs on the pool's thread when the job is done.
  using Ending = std::move_only_function<Outcome()>;
  // Finds its client in any database.
  using Job = std::move_only_function<Ending(Client&)>;

  // The connections go to the daemon of `client`, which stays free for other commands. If there can
  // be none, jobs run on `client` at once. If a job goes on to another daemon, `client` follows.
  WritePool(Client& client, size_t connections_max)
      : client_(client), connections_wanted_(connections_max), connections_max_(connections_max) {}

  // May first end an earlier job. If that fails, all are ended, and this one does not run.
  Outcome start(Job job);
  // Ends all jobs. The first failure counts.
  Outcome finish();
  // Likewise, and closes the connections.
  Outcome close();

 private:
  struct Running {
    std::unique_ptr<Client> client;
    std::string address;  // at its start
    std::future<Ending> ending;
  };

  Outcome end_oldest();

  Client& client_;
  const size_t connections_wanted_;
  size_t connections_max_;  // It is lower after a connection has been refused.
  std::vector<std::unique_ptr<Client>> idle_;
  std::deque<Running> running_;
};

}  // namespace torc::ctl
