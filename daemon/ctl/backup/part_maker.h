// Has the members make the parts of one backup, all of the same moment (README.md). No member takes
// its checkpoint before all hold their writes. It asks them side by side, on a thread for each.
#pragma once

#include <csignal>
#include <string>
#include <vector>

#include "daemon/ctl/backup/holder.h"
#include "daemon/ctl/commands.h"

namespace torc::ctl {

// Of the holders that have listed their backups. The error says why the backup would not be whole;
// the caller deletes what there is of it. Lines about members without a part go to `warning`.
Outcome make_parts(Client& client, std::vector<Holder>& holders, const std::string& name,
                   const volatile std::sig_atomic_t& is_interrupted, std::string& warning);

}  // namespace torc::ctl
