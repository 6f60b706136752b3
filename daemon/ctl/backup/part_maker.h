// Has the members make the parts of one backup, all of the same moment (README.md). No member takes
// its checkpoint before all hold their writes. It asks them side by side, on a thread for each.
#pragma once

#include <atomic>
#include <functional>
#include <string>
#include <vector>

#include "daemon/ctl/backup/holder.h"
#include "daemon/ctl/commands.h"

namespace torc::ctl {

// Takes a part away from its holder, on that holder's thread. `owner` is the holder's name in the
// part's ring. After an error the part does not count.
using TakePart = std::function<Outcome(const Holder& holder, const std::string& owner)>;

// Asks the holders that have listed their backups, and calls `take`, if there is one, for each
// part. Returns lines about members without a sound part. The error says why the backup would not
// be whole; the caller deletes what there is of it.
std::expected<std::string, std::string> make_parts(Client& client, std::vector<Holder>& holders,
                                                   const std::string& name,
                                                   const std::atomic<bool>& is_interrupted,
                                                   const TakePart& take);

}  // namespace torc::ctl
