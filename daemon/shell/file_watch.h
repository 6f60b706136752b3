// FileWatch: notices when files have changed, by their time, size and place on the disk. A change
// counts once it has stayed the same for two looks, so that a file is not read while it is written.
// Looks only when it is asked.
#pragma once

#include <sys/stat.h>

#include <string>
#include <utility>
#include <vector>

namespace torc::shell {

class FileWatch {
 public:
  // An empty path names no file. What the files hold now is known.
  explicit FileWatch(std::vector<std::string> paths)
      : paths_(std::move(paths)), known_(look()), last_(known_) {}

  // Whether the files have changed since the last call that said so.
  bool has_changed() {
    std::vector<Mark> now = look();
    const bool is_stable = now == last_;
    last_ = std::move(now);
    if (!is_stable || last_ == known_) return false;
    known_ = last_;
    return true;
  }

 private:
  struct Mark {
    ino_t file = 0;
    off_t bytes = 0;
    time_t s = 0;  // of the last change, also of its owner or mode: it may be readable now
    long ns = 0;
    bool operator==(const Mark&) const = default;
  };

  std::vector<Mark> look() const {
    std::vector<Mark> marks;
    for (const std::string& path : paths_) {
      struct stat file{};
      if (path.empty() || stat(path.c_str(), &file) != 0) file = {};
      marks.push_back({file.st_ino, file.st_size, file.st_ctim.tv_sec, file.st_ctim.tv_nsec});
    }
    return marks;
  }

  std::vector<std::string> paths_;
  std::vector<Mark> known_;
  std::vector<Mark> last_;
};

}  // namespace torc::shell
