// StartWatch: notices that the settings, users, key or certificate files have become such that this
// daemon, which runs on what it read before, would not start again. It looks up no host names,
// since that may take long. Asked by the loop's thread, once a second.
#pragma once

#include <string>
#include <vector>

#include "daemon/main/config.h"
#include "daemon/main/settings.h"
#include "daemon/shell/file_watch.h"

namespace torc {

class StartWatch {
 public:
  StartWatch(CommandLine command_line, Machine machine);

  // The first, in one line; empty while the files would do for a start.
  const std::string& problem();

 private:
  void read_files();

  CommandLine command_line_;
  Machine machine_;
  std::string settings_path_;       // empty without a file, or if it was a pipe
  std::vector<std::string> paths_;  // that the next start would read
  shell::FileWatch files_{paths_};
  int looks_until_read_ = 1;  // although nothing has changed; 0: never
  std::string problem_;
};

}  // namespace torc
