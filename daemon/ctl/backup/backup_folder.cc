#include "daemon/ctl/backup/backup_folder.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <absl/strings/str_join.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <format>
#include <nlohmann/json.hpp>
#include <random>
#include <ranges>
#include <utility>

#include "daemon/ctl/backup/backup_parts.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/output_file.h"
#include "daemon/ctl/ring_check.h"
#include "storage/engine/backup.h"
#include "storage/engine/file_checksum.h"

namespace torc::ctl {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Manifest::File, name, bytes, checksum, base64)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Manifest::Part, member, files)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Manifest, format, number, cluster_id, parts)

namespace {

namespace fs = std::filesystem;

constexpr const char* kManifestsFolder = "manifests";
constexpr const char* kFilesFolder = "files";
constexpr const char* kFolderIdFile = "ID";
constexpr size_t kFolderIdDigits = 16;
constexpr size_t kFolderTextBytesMax = 256 << 20;

std::unexpected<std::string> path_failure(const fs::path& path, const std::error_code& error) {
  return std::unexpected(path.string() + ": " + error.message());
}

// A symbolic link could lead anywhere, and a pipe would never end.
bool is_ordinary_file(const fs::path& path) {
  std::error_code error;
  return fs::is_regular_file(fs::symlink_status(path, error));
}

std::expected<std::vector<fs::path>, std::string> entries_of(const fs::path& dir) {
  std::vector<fs::path> entries;
  std::error_code error;
  if (fs::is_symlink(dir, error)) return std::unexpected(dir.string() + " is a symbolic link");
  for (fs::directory_iterator at(dir, error), end; !error && at != end; at.increment(error))
    entries.push_back(at->path());
  if (error) return path_failure(dir, error);
  return entries;
}

std::expected<std::string, std::string> read_ordinary_file(const fs::path& path) {
  if (!is_ordinary_file(path)) return std::unexpected(path.string() + " is no regular file");
  return read_file(path, kFolderTextBytesMax);
}

std::expected<std::string, std::string> inline_content(const Manifest::File& file) {
  std::string content;
  if (absl::Base64Unescape(file.base64, &content) && content.size() == file.bytes) {
    storage::FileChecksum checksum;
    checksum.add(content);
    if (checksum.text() == file.checksum) return content;
  }
  return std::unexpected("its file " + file.name + " is damaged in the manifest");
}

std::expected<Manifest, std::string> read_manifest(const fs::path& path) {
  const auto text = read_ordinary_file(path);
  if (!text) return std::unexpected(text.error());
  try {
    const auto json = nlohmann::json::parse(*text);
    if (json.at("format") > Manifest().format)
      return std::unexpected(path.string() + " was written by a newer release of torc");
    auto manifest = json.get<Manifest>();
    auto files = manifest.parts | std::views::transform(&Manifest::Part::files) | std::views::join;
    if (std::ranges::all_of(files, &Manifest::File::is_plain)) return manifest;
    return std::unexpected(path.string() + " is damaged: it lists a file that no part can have");
  } catch (const nlohmann::json::exception& error) {
    return std::unexpected(path.string() + " is damaged: " + error.what());
  }
}

}  // namespace

bool Manifest::File::is_plain() const {
  return storage::is_plain_name(name) && storage::FileChecksum::is_text(checksum);
}

bool BackupFolder::is_one(const fs::path& path) {
  std::error_code error;
  return fs::is_directory(path / kManifestsFolder, error);
}

std::expected<BackupFolder, std::string> BackupFolder::open(const std::string& path, Use use) {
  std::error_code error;
  BackupFolder folder(fs::absolute(path, error));
  if (use == Use::kAdd) {
    ::umask(S_IRWXG | S_IRWXO);  // The files have all data of the cluster.
    if (const Status made = storage::create_dir_durably(folder.path_); !made.ok())
      return std::unexpected(made.message());
  }
  if (use != Use::kRead) {
    folder.lock_ = std::make_unique<storage::DirLock>(folder.path_);
    if (!folder.lock_->status().ok())
      return std::unexpected("another run of torc backup works in " + path);
    if (const Outcome read = folder.read_id(use); !read) return std::unexpected(read.error());
  }
  if (use == Use::kAdd) {
    for (const char* inner : {kFilesFolder, kManifestsFolder}) {
      if (const Status made = storage::create_dir_durably(folder.path_ / inner); !made.ok())
        return std::unexpected(made.message());
    }
  }
  if (const Outcome read = folder.read_manifests(); !read) return std::unexpected(read.error());
  if (fs::is_symlink(folder.path_ / kFilesFolder, error))
    return std::unexpected((folder.path_ / kFilesFolder).string() + " is a symbolic link");
  return folder;
}

// The id is written before the inner folders are made, so those without one are not torc's. Each
// run derives the same name from it, and so finds the parts that a killed one has left on members.
Outcome BackupFolder::read_id(Use use) {
  const fs::path file = path_ / kFolderIdFile;
  std::error_code error;
  if (!fs::exists(fs::symlink_status(file, error))) {
    for (const char* inner : {kFilesFolder, kManifestsFolder}) {
      if (!fs::exists(fs::symlink_status(path_ / inner, error))) continue;
      return std::unexpected(std::format(
          "{} has '{}', but not the file {} of torc backup: choose a directory of its own",
          path_.string(), inner, kFolderIdFile));
    }
    if (use != Use::kAdd) return {};
    std::random_device random;
    const std::string id = std::format("{:08x}{:08x}\n", random(), random());
    if (Outcome written = write_file(file, id); !written) return written;
  }
  const auto text = read_ordinary_file(file);
  if (!text) return std::unexpected(text.error());
  const std::string id = text->substr(0, text->find('\n'));
  if (id.size() != kFolderIdDigits || !std::ranges::all_of(id, absl::ascii_isxdigit)) {
    return std::unexpected(
        std::format("{} is damaged, or not torc's: it should hold {} hexadecimal digits",
                    file.string(), kFolderIdDigits));
  }
  pull_name_ = "pull-" + id;
  return {};
}

Outcome BackupFolder::read_manifests() {
  const auto files = entries_of(path_ / kManifestsFolder);
  if (!files) return std::unexpected("no backups can be read in " + files.error());
  backups_.clear();
  for (const fs::path& file : *files) {
    if (file.extension() == ".json" && storage::is_plain_name(file.stem().native()))
      backups_.emplace(file.stem(), read_manifest(file));
  }
  return {};
}

std::expected<const BackupFolder::Backups::value_type*, std::string> BackupFolder::find(
    const std::string& name) const {
  std::map<std::string, const Backups::value_type*> newest;  // by the id of the cluster
  for (const auto& backup : backups_) {
    if (!name.empty() && backup.first != name) continue;
    if (!backup.second) {
      return std::unexpected(backup.second.error() +
                             (name.empty() ? ". It may be the newest backup, so name one" : ""));
    }
    const Backups::value_type*& found = newest[backup.second->cluster_id];
    if (found == nullptr || backup.second->number > found->second->number) found = &backup;
  }
  if (newest.size() == 1) return newest.begin()->second;
  if (newest.empty()) {
    return std::unexpected("there is no backup " + (name.empty() ? "" : "'" + name + "' ") + "in " +
                           path_.string());
  }
  // The newest of all may be of the empty cluster that has taken the place of a lost one.
  std::multimap<uint64_t, std::string> names;
  for (const auto* backup : newest | std::views::values)
    names.emplace(backup->second->number, backup->first);
  const auto in_order = names | std::views::values | std::ranges::to<std::vector>();
  return std::unexpected(std::format(
      "{} has backups of {} clusters, so name one. The last of each, the oldest first: {}",
      path_.string(), newest.size(), absl::StrJoin(in_order, ", ")));
}

fs::path BackupFolder::path_of(const Manifest::File& file) const {
  return path_ / kFilesFolder / file.checksum;
}

bool BackupFolder::has(const Manifest::File& file) const {
  if (file.is_inline()) return inline_content(file).has_value();
  std::error_code error;
  return is_ordinary_file(path_of(file)) && fs::file_size(path_of(file), error) == file.bytes;
}

bool BackupFolder::has_files_of(const Manifest::Part& part) const {
  return std::ranges::all_of(part.files, [this](const auto& file) { return has(file); });
}

bool BackupFolder::has_sound(const Manifest::File& file) const {
  if (!has(file)) return false;
  if (file.is_inline()) return true;
  const auto input = open_input(path_of(file));
  if (!input) return false;
  storage::FileChecksum checksum;
  std::string piece(1 << 20, '\0');
  while (const size_t got = std::fread(piece.data(), 1, piece.size(), input->get()))
    checksum.add({piece.data(), got});
  return checksum.text() == file.checksum;
}

Outcome BackupFolder::begin(const Manifest::File& file, OutputFile& output) const {
  const fs::path path = path_of(file);
  std::error_code error;
  // An OutputFile would write to the target of a link.
  if (fs::is_symlink(path, error) || fs::is_other(path, error)) fs::remove(path, error);
  if (fs::is_symlink(path, error)) return std::unexpected(path.string() + " is a symbolic link");
  return output.open(path, DEFFILEMODE);
}

std::string BackupFolder::lacking_parts(const Manifest& manifest) const {
  std::vector<std::string> present;
  std::expected<LiveRing, std::string> ring = std::unexpected("");
  for (const Manifest::Part& part : manifest.parts) {
    if (!has_files_of(part)) continue;
    present.push_back(part.member);
    const auto about = std::ranges::find(part.files, "ABOUT", &Manifest::File::name);
    if (ring || about == part.files.end()) continue;
    const auto text =
        about->is_inline() ? inline_content(*about) : read_ordinary_file(path_of(*about));
    ring = text.and_then(read_live_ring);
  }
  return ring ? missing_parts(ring->saved.table, present) : "all parts";
}

Outcome BackupFolder::add(const std::string& name, Manifest manifest) {
  // Where the lock does not hold, as on some network file systems, another run may have pruned.
  for (const Manifest::Part& part : manifest.parts) {
    if (has_files_of(part)) continue;
    return std::unexpected("a file of the part of " + part.member + " has vanished from " +
                           path_.string() + " during this run");
  }
  for (const auto& other : backups_ | std::views::values) {
    if (other) manifest.number = std::max(manifest.number, other->number + 1);
  }
  const std::string text = nlohmann::json(manifest).dump() + "\n";
  const Outcome written = write_file(path_ / kManifestsFolder / (name + ".json"), text);
  if (written) backups_.emplace(name, std::move(manifest));
  return written;
}

Outcome BackupFolder::prune(const std::vector<std::string>& names, std::set<std::string> wanted) {
  // Where the lock does not hold, another run may have added a backup.
  if (Outcome read = read_manifests(); !read) return read;
  for (const auto& [name, manifest] : backups_) {
    if (std::ranges::contains(names, name)) continue;
    if (!manifest) {
      return std::unexpected("nothing is pruned until the backup '" + name +
                             "' is mended or deleted, since " + manifest.error());
    }
    for (const Manifest::Part& part : manifest->parts) {
      for (const Manifest::File& file : part.files) wanted.insert(file.checksum);
    }
  }
  const auto files = entries_of(path_ / kFilesFolder);
  if (!files) return std::unexpected(files.error());
  if (Outcome deleted = delete_manifests(names); !deleted) return deleted;
  for (const fs::path& file : *files) {
    const std::string name = file.filename();
    const bool is_ours = storage::FileChecksum::is_text(name) || name.starts_with(".torc-draft-");
    if (!is_ours || wanted.contains(name)) continue;
    std::error_code error;
    if (fs::remove(file, error); error) return path_failure(file, error);
  }
  return {};
}

Outcome BackupFolder::delete_manifests(const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    const fs::path file = path_ / kManifestsFolder / (name + ".json");
    std::error_code error;
    if (fs::remove(file, error); error) return path_failure(file, error);
    backups_.erase(name);
  }
  // After a power cut, no manifest may come back whose files are gone.
  if (const Status synced = storage::sync_path(path_ / kManifestsFolder); !synced.ok())
    return std::unexpected(synced.message());
  return {};
}

std::expected<PartDirs, std::string> PartDirs::find(const std::vector<std::string>& words) {
  PartDirs found;
  if (words.empty() || !BackupFolder::is_one(words.front())) {
    found.dirs_ = words;
    return found;
  }
  if (words.size() > 2) return std::unexpected("only the name of a backup can follow " + words[0]);
  const auto folder = BackupFolder::open(words.front(), BackupFolder::Use::kRead);
  if (!folder) return std::unexpected(folder.error());
  const auto backup = folder->find(words.size() == 2 ? words.back() : "");
  if (!backup) return std::unexpected(backup.error());
  const auto& [name, manifest] = **backup;
  if (words.size() == 1) found.chosen_name_ = name;
  print("reads the backup " + name + "\n", stderr);
  for (const Manifest::Part& part : manifest->parts) {
    const auto bad = std::ranges::find_if_not(
        part.files, [&](const auto& file) { return folder->has_sound(file); });
    if (bad != part.files.end()) {
      const std::string why = bad->is_inline() ? inline_content(*bad).error()
                                               : folder->path_of(*bad).string() +
                                                     " is missing, damaged or cannot be read";
      print("leaves out the part of " + part.member + ": " + why + "\n", stderr);
    } else if (const Outcome linked = found.link(*folder, part); !linked) {
      return std::unexpected(linked.error());
    }
  }
  if (found.dirs_.empty()) return std::unexpected("the backup " + name + " has no sound part");
  return found;
}

Outcome PartDirs::link(const BackupFolder& folder, const Manifest::Part& part) {
  std::error_code error;
  std::string dir = fs::temp_directory_path(error) / "torc-part-XXXXXX";
  if (error) return path_failure("the directory for temporary files (TMPDIR)", error);
  if (::mkdtemp(dir.data()) == nullptr) return path_failure(dir, {errno, std::generic_category()});
  temporary_.push_back(dir);
  for (const Manifest::File& file : part.files) {
    const fs::path path = fs::path(dir) / file.name;
    // A name that is listed twice would be written through the link of the first.
    if (fs::exists(fs::symlink_status(path, error)))
      return std::unexpected("the part of " + part.member + " lists " + file.name + " twice");
    if (file.is_inline()) {
      const auto content = inline_content(file);
      if (!content) return std::unexpected(content.error());
      if (Outcome written = write_file(path, *content); !written) return written;
    } else if (fs::create_symlink(folder.path_of(file), path, error); error) {
      return path_failure(path, error);
    }
  }
  dirs_.push_back(std::move(dir));
  return {};
}

PartDirs::~PartDirs() {
  std::error_code error;
  for (const std::string& dir : temporary_) fs::remove_all(dir, error);
}

}  // namespace torc::ctl
