// Format migration: rewrites a data directory of format 1 as one of format 2, before it is opened.
// A crash at any point loses nothing, and leaves nothing that a program of either format would
// misread. Its memory does not grow with the store. Used at the start of a daemon.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>

#include "storage/common/status.h"

namespace torc::storage {

// In their order. The file FORMAT says which store counts.
enum class MigrationStep {
  // FORMAT says 1. A new store is written in the folder format-2.draft, and the old one is only
  // read: its program can still run on it. After a crash this step begins again.
  kCopy,
  // FORMAT says kFormatInMigration from here on, and after a crash the migration goes on where it
  // was. The old store's files are deleted; then the folder is renamed to format-2.ready.
  kDeleteOld,
  // The new store's files move up into the data directory. The last of them is its FORMAT.
  kMoveNew,
  kDone,
};

// No store has this format, so every program that cannot finish the migration refuses to start.
constexpr uint32_t kFormatInMigration = 1002;

struct MigrationProgress {
  MigrationStep step = MigrationStep::kCopy;
  uint64_t entries = 0;  // of kCopy: how many are copied
  uint32_t percent = 0;  // likewise, about
};
// Called as a step begins, and after each batch that it writes or file that it changes.
using MigrationWatcher = std::function<void(const MigrationProgress&)>;

// Whether the directory has format 1, or a migration was cut short.
bool needs_migration(const std::filesystem::path& dir);

// Does nothing to a store that needs none. kInUse: another process has the directory; kDiskFull:
// there is no room for a second store; kCorruption: the old one is damaged. An error in kCopy
// leaves the old store as it was.
Status migrate_format(const std::filesystem::path& dir, const MigrationWatcher& watch);

}  // namespace torc::storage
