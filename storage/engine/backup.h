// Backups: copies of a whole store as it was at one moment, on its own disk, where they share its
// files (checkpoint.h). The requests about them, and the answers. Plain values.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace torc::storage {

constexpr const char* kPlainNameWords =
    "up to 64 letters, digits, '-', '_' and '.', and does not begin with '.'";

// Whether a backup or one of its files may have this name. No such name leads out of a folder.
inline bool is_plain_name(std::string_view name) {
  constexpr size_t kPlainNameBytesMax = 64;
  const auto is_letter = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.';
  };
  return !name.empty() && name.size() <= kPlainNameBytesMax && name.front() != '.' &&
         std::ranges::all_of(name, is_letter);
}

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
    // These two let a backup leave the machine.
    kFiles,  // lists the files of a backup
    kRead,   // reads `bytes` of its `file` from `offset` on, or as many as there are
  };
  static constexpr uint32_t kReadBytesMax = 4 << 20;

  Kind kind = kList;
  std::string name{};   // except to list: a plain name
  std::string about{};  // to create: text that is kept in the backup, for whoever reads it
  std::string file{};
  uint64_t offset = 0;
  uint32_t bytes = 0;
};

struct BackupList {
  struct Backup {
    std::string name;
    uint64_t bytes = 0;    // of its files; they are the store's own until that has rewritten them
    bool is_whole = true;  // no file is missing, or has another size than it was written with
  };
  std::string path{};             // of the directory that holds the backups, each under its name
  std::vector<Backup> backups{};  // after the step, by name; for kFiles: the files of one
  std::string text{};             // for kAbout: BackupStep::about; for kRead: the bytes
  bool is_draft = false;          // another kCheck has to follow, and nothing is listed
};

}  // namespace torc::storage
