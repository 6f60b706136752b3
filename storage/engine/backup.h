// Backups: copies of a whole store as it was at one moment, on its own disk, where they share its
// files (checkpoint.h). The requests about them, and the answers. Plain values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace torc::storage {

struct BackupStep {
  enum Kind : uint8_t {
    kList,
    kCreate,  // kPrepare, kDraft and every kCheck, with no other request between them
    kDelete,
    kAbout,
    // A backup in steps. A store has one draft at most.
    kPrepare,  // writes to tables what is in memory, so that kDraft is quick
    kDraft,    // takes the checkpoint
    kCheck,    // reads a piece of the draft back; after the last one, the draft is the backup
    kDiscard,  // deletes the draft
  };
  Kind kind = kList;
  std::string name{};   // except to list: up to 64 letters, digits, '-', '_' and '.'
  std::string about{};  // to create: text that is kept in the backup, for whoever reads it
};

struct BackupList {
  struct Backup {
    std::string name;
    uint64_t bytes = 0;    // of its files; they are the store's own until that has rewritten them
    bool is_whole = true;  // no file is missing, or has another size than it was written with
  };
  std::string path{};             // of the directory that holds the backups, each under its name
  std::vector<Backup> backups{};  // after the step, by name
  std::string about{};            // for kAbout: the text that the backup was created with
  bool is_draft = false;          // another kCheck has to follow, and nothing is listed
};

}  // namespace torc::storage
