// Restores a collection that is too large for one command: it is built under its staging key, and
// renamed when it is whole. So clients see all of it or nothing. The next restore of the key
// removes what an interrupted one has staged.
#pragma once

#include <expected>
#include <functional>
#include <string>

#include "daemon/ctl/backup/backup_reader.h"
#include "daemon/ctl/client.h"
#include "daemon/ctl/commands.h"

namespace torc::ctl {

struct StagedRestore {
  enum class End { kRestored, kReplaced, kKept, kExpired, kRefused };

  End end;
  std::string why{};  // it is refused
};

// Unless it `overwrites`, the key stays as it is if it exists before the staging or after it.
// Else `remove_causal` is called if it is a causal key. After trouble that may pass it begins anew,
// or tries only the rename again if it has come so far.
std::expected<StagedRestore, std::string> restore_staged(
    Client& client, const BackupKey& key, bool overwrites,
    const std::function<Outcome()>& remove_causal);

}  // namespace torc::ctl
