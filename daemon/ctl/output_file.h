// OutputFile: every file that the tool writes. It is a draft without a name until commit() has
// synced it and put it in the place of the previous file, so a failure, a signal or a power cut
// leaves that file as it was. A device, a pipe and standard output are written directly. One
// thread.
#pragma once

#include <sys/types.h>

#include <cstdio>
#include <expected>
#include <filesystem>
#include <string>
#include <string_view>

#include "daemon/ctl/files.h"

namespace torc::ctl {

// Its errors name the file and the system's reason.
class OutputFile {
 public:
  using Outcome = std::expected<void, std::string>;

  OutputFile() = default;
  OutputFile(const OutputFile&) = delete;
  OutputFile& operator=(const OutputFile&) = delete;
  ~OutputFile();

  // A new file gets `mode`, less the umask. A file that replaces another gets that one's mode and,
  // as far as the user may give them, its owner and group. A symbolic link stays, and its target is
  // replaced.
  Outcome open(const std::string& name, mode_t mode);

  Outcome append(std::string_view bytes);
  // Writes over the first bytes. A pipe cannot do that.
  Outcome overwrite_start(std::string_view bytes);

  // Whether commit() would replace a file.
  bool replaces() const { return replaces_; }
  // Makes commit() leave the previous file alone, and write one whose name ends in `suffix`.
  // Returns that name. REQUIRES: replaces().
  std::string divert(std::string_view suffix);
  // Ends the object's use.
  Outcome commit();

 private:
  int open_draft(mode_t mode);
  bool name_draft();
  std::unexpected<std::string> failure() const;

  std::string name_;
  File file_;
  std::filesystem::path target_;  // It is empty if the file is written directly.
  std::filesystem::path draft_;   // It is empty while the draft has no name.
  bool replaces_ = false;
};

// Writes a whole file as an OutputFile.
OutputFile::Outcome write_file(const std::string& name, std::string_view text);

}  // namespace torc::ctl
