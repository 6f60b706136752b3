// CheckpointReader: a backup of a store (checkpoints.h), opened for reading only; it changes no
// file of it. A damaged table is an error on read. Any thread.
#pragma once

#include <memory>
#include <string>

#include "storage/engine/engine.h"

namespace torc::storage {

class CheckpointReader {
 public:
  static constexpr int kOpenFilesMax = 256;  // tables

  // kReplay is for a data directory, whose lock it takes for a moment. kInUse: a daemon has it.
  enum class Logs { kIgnore, kReplay };
  // Writing to this engine fails. kInvalidArgument: no backup is there; kUnsupported: its format is
  // another one.
  static Result<std::unique_ptr<Engine>> open(const std::string& dir, Logs logs = Logs::kIgnore,
                                              int open_files_max = kOpenFilesMax);
  // Likewise, for a caller that knows how the keys of its format are laid out.
  static Result<std::unique_ptr<Engine>> open_any_format(const std::string& dir, Logs logs,
                                                         int open_files_max = kOpenFilesMax);
  // Whether the directory is a backup, sound or not.
  static bool is_backup(const std::string& dir);
  // Whether it is one, and its files have the sizes that they were written with.
  static bool is_whole(const std::string& dir);
  // Whether open() can tell that no file has lost its end. Not so in backups of older versions.
  static bool has_sizes(const std::string& dir);
  // BackupStep::about. kCorruption: it has changed.
  static Result<std::string> about(const std::string& dir);
  // XXH3_64, as a line with a decimal number.
  static std::string checksum_of(const std::string& about);
};

}  // namespace torc::storage
