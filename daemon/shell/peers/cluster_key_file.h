// ClusterKeyFile: the file of --cluster-key, which may change while the daemon runs. A new content
// counts only when all of it is valid; until then the keys stay as they are. Used by main, then by
// the loop's thread.
#pragma once

#include <expected>
#include <string>

#include "daemon/shell/file_watch.h"
#include "daemon/shell/peers/cluster_keys.h"

namespace torc::shell {

class ClusterKeyFile {
 public:
  ClusterKeyFile() : ClusterKeyFile("") {}  // no file, no keys

  // The error names the file and is one line.
  static std::expected<ClusterKeyFile, std::string> open(const std::string& path);

  const SharedKeys& keys() const { return keys_; }
  // Empty unless every user of the machine can read the file.
  std::string warning() const;
  // Reads the file again if it was changed. True: keys() has changed. Logs what it finds.
  bool refresh();

 private:
  explicit ClusterKeyFile(const std::string& path) : path_(path), file_({path}) {}
  std::expected<ClusterKeys, std::string> read() const;

  std::string path_;  // empty: none
  FileWatch file_;
  SharedKeys keys_;
};

}  // namespace torc::shell
