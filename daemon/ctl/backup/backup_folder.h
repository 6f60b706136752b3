// BackupFolder: the directory of `torc backup --to` (README.md). A backup is a manifest that holds
// the small files of its parts, and lists the others, which lie there once under their checksums. A
// file gets its name only when it is whole, and a manifest comes last. Its const functions are for
// any thread.
#pragma once

#include <cstdint>
#include <expected>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "daemon/ctl/commands.h"
#include "daemon/ctl/output_file.h"
#include "storage/rocks/data_dir.h"

namespace torc::ctl {

struct Manifest {
  struct File {
    std::string name;
    uint64_t bytes = 0;
    std::string checksum;
    std::string base64{};  // its content, if the manifest holds that

    // Small files such as FORMAT are equal in all parts, so one damaged copy would spoil them all.
    static constexpr uint64_t kInlineBytesMax = 16 << 10;

    bool is_inline() const { return bytes == 0 || !base64.empty(); }
    // Whether neither its name nor its checksum can lead out of a folder.
    bool is_plain() const;
  };
  struct Part {
    std::string member;
    std::vector<File> files{};
  };

  uint32_t format = 1;
  uint64_t number = 0;  // higher than those of the earlier backups, whatever the clocks said
  std::string cluster_id{};
  std::vector<Part> parts{};
};

class BackupFolder {
 public:
  // The last two lock the folder, and refuse one that is not torc's. The last one creates it.
  enum class Use { kRead, kDelete, kAdd };
  // The manifests by the names of their backups, or why they cannot be read.
  using Backups = std::map<std::string, std::expected<Manifest, std::string>>;

  static bool is_one(const std::filesystem::path& path);
  static std::expected<BackupFolder, std::string> open(const std::string& path, Use use);

  const Backups& backups() const { return backups_; }
  // The name that parts have on the members while they are pulled into this folder. REQUIRES: kAdd.
  const std::string& pull_name() const { return pull_name_; }
  // Returns the backup of that name, or for an empty name the newest if all are of one cluster.
  std::expected<const Backups::value_type*, std::string> find(const std::string& name) const;

  // REQUIRES: the file is not inline.
  std::filesystem::path path_of(const Manifest::File& file) const;
  // The first looks at sizes only. The second reads the file, and compares its checksum.
  bool has_files_of(const Manifest::Part& part) const;
  bool has_sound(const Manifest::File& file) const;
  // Returns the members without whose parts the backup cannot be restored, as has_files_of() sees
  // it.
  std::string lacking_parts(const Manifest& manifest) const;

  // Opens the output that becomes this file, or replaces a damaged copy of it.
  Outcome begin(const Manifest::File& file, OutputFile& output) const;
  // Fails if a file of the manifest is gone.
  Outcome add(const std::string& name, Manifest manifest);
  // Deletes these backups, and then each file that no backup lists and whose checksum is not
  // `wanted`. Deletes nothing if the manifest of another backup cannot be read.
  Outcome prune(const std::vector<std::string>& names, std::set<std::string> wanted = {});
  // Deletes these backups, but none of their files.
  Outcome delete_manifests(const std::vector<std::string>& names);

 private:
  explicit BackupFolder(std::filesystem::path path) : path_(std::move(path)) {}
  Outcome read_id(Use use);
  Outcome read_manifests();
  bool has(const Manifest::File& file) const;

  std::filesystem::path path_;
  std::unique_ptr<storage::DirLock> lock_;
  std::string pull_name_;
  Backups backups_;
};

// The directories from which parts can be read, for as long as this value lives.
class PartDirs {
 public:
  PartDirs() = default;
  PartDirs(PartDirs&&) = default;
  ~PartDirs();

  // `words` name the parts themselves, or a BackupFolder and perhaps one of its backups. Of that
  // backup, a part with a damaged file is named on standard error, and left out.
  static std::expected<PartDirs, std::string> find(const std::vector<std::string>& words);

  // Adds a temporary directory with the part's inline files, and symbolic links to its others.
  Outcome link(const BackupFolder& folder, const Manifest::Part& part);
  const std::vector<std::string>& dirs() const { return dirs_; }
  // The name of the backup that find() has chosen, or nothing if its words left no choice.
  const std::optional<std::string>& chosen_name() const { return chosen_name_; }

 private:
  std::optional<std::string> chosen_name_;
  std::vector<std::string> dirs_;
  std::vector<std::string> temporary_;
};

}  // namespace torc::ctl
