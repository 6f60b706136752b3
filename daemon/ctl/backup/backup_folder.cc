#include "daemon/ctl/backup/backup_folder.h"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <format>
#include <nlohmann/json.hpp>
#include <random>
#include <ranges>
#include <set>
#include <utility>

#include "daemon/ctl/backup/backup_parts.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/output_file.h"
#include "daemon/ctl/ring_check.h"
#include "storage/engine/backup.h"
#include "storage/engine/file_checksum.h"

namespace torc::ctl {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Manifest::File, name, bytes, checksum)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Manifest::Part, member, files)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Manifest, format, number, cluster_id, parts)

namespace {

namespace fs = std::filesystem;

constexpr const char* kManifestsFolder = "manifests";
constexpr const char* kFilesFolder = "files";
constexpr const char* kFolderIdFile = "ID";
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
    for (const char* inner : {kFilesFolder, kManifestsFolder}) {
      if (const Status made = storage::create_dir_durably(folder.path_ / inner); !made.ok())
        return std::unexpected(made.message());
    }
  }
  if (use != Use::kRead) {
    folder.lock_ = std::make_unique<storage::DirLock>(folder.path_);
    if (!folder.lock_->status().ok())
      return std::unexpected("another run of torc backup works in " + path);
  }
  const auto manifests = entries_of(folder.path_ / kManifestsFolder);
  if (!manifests) return std::unexpected("no backups can be read in " + manifests.error());
  for (const fs::path& file : *manifests) {
    if (file.extension() == ".json" && storage::is_plain_name(file.stem().native()))
      folder.backups_.emplace(file.stem(), read_manifest(file));
  }
  if (fs::is_symlink(folder.path_ / kFilesFolder, error))
    return std::unexpected((folder.path_ / kFilesFolder).string() + " is a symbolic link");
  if (use != Use::kAdd) return folder;
  if (const Outcome named = folder.find_pull_name(); !named) return std::unexpected(named.error());
  return folder;
}

// Each run uses the same name, so it finds the parts that a killed one has left on the members.
Outcome BackupFolder::find_pull_name() {
  const fs::path file = path_ / kFolderIdFile;
  std::error_code error;
  if (!fs::exists(fs::symlink_status(file, error))) {
    std::random_device random;
    const std::string id = std::format("{:08x}{:08x}\n", random(), random());
    if (Outcome written = write_file(file, id); !written) return written;
  }
  const auto id = read_ordinary_file(file);
  if (!id) return std::unexpected(id.error());
  pull_name_ = "pull-" + id->substr(0, id->find('\n'));
  if (storage::is_plain_name(pull_name_)) return {};
  return std::unexpected(file.string() + " is damaged: delete it");
}

std::expected<const BackupFolder::Backups::value_type*, std::string> BackupFolder::find(
    const std::string& name) const {
  const Backups::value_type* found = nullptr;
  for (const auto& backup : backups_) {
    if (!name.empty() && backup.first != name) continue;
    if (!backup.second) {
      return std::unexpected(backup.second.error() +
                             (name.empty() ? ". It may be the newest backup, so name one" : ""));
    }
    if (found == nullptr || backup.second->number > found->second->number) found = &backup;
  }
  if (found != nullptr) return found;
  return std::unexpected("there is no backup " + (name.empty() ? "" : "'" + name + "' ") + "in " +
                         path_.string());
}

fs::path BackupFolder::path_of(const Manifest::File& file) const {
  return path_ / kFilesFolder / file.checksum;
}

bool BackupFolder::has(const Manifest::File& file) const {
  std::error_code error;
  return is_ordinary_file(path_of(file)) && fs::file_size(path_of(file), error) == file.bytes;
}

bool BackupFolder::has_files_of(const Manifest::Part& part) const {
  return std::ranges::all_of(part.files, [this](const auto& file) { return has(file); });
}

bool BackupFolder::has_sound(const Manifest::File& file) const {
  if (!has(file)) return false;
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
    if (!ring && about != part.files.end())
      ring = read_ordinary_file(path_of(*about)).and_then(read_live_ring);
  }
  return ring ? missing_parts(ring->saved.table, present) : "all parts";
}

Outcome BackupFolder::add(const std::string& name, Manifest manifest) {
  for (const auto& other : backups_ | std::views::values) {
    if (other) manifest.number = std::max(manifest.number, other->number + 1);
  }
  const std::string text = nlohmann::json(manifest).dump() + "\n";
  const Outcome written = write_file(path_ / kManifestsFolder / (name + ".json"), text);
  if (written) backups_.emplace(name, std::move(manifest));
  return written;
}

Outcome BackupFolder::prune(const std::vector<std::string>& names) {
  std::error_code error;
  for (const std::string& name : names) {
    backups_.erase(name);
    const fs::path file = path_ / kManifestsFolder / (name + ".json");
    if (fs::remove(file, error); error) return path_failure(file, error);
  }
  // After a power cut, no manifest may come back whose files are gone.
  if (const Status synced = storage::sync_path(path_ / kManifestsFolder); !synced.ok())
    return std::unexpected(synced.message());
  std::set<fs::path> listed;
  for (const auto& manifest : backups_ | std::views::values) {
    if (!manifest) return std::unexpected("no file is deleted, since " + manifest.error());
    for (const Manifest::Part& part : manifest->parts) {
      for (const Manifest::File& file : part.files) listed.insert(path_of(file));
    }
  }
  const auto files = entries_of(path_ / kFilesFolder);
  if (!files) return std::unexpected(files.error());
  for (const fs::path& file : *files) {
    const std::string name = file.filename();
    const bool is_ours = storage::FileChecksum::is_text(name) || name.starts_with(".torc-draft-");
    if (!is_ours || listed.contains(file)) continue;
    if (fs::remove(file, error); error) return path_failure(file, error);
  }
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
  print("reads the backup " + name + "\n", stderr);
  for (const Manifest::Part& part : manifest->parts) {
    const auto bad = std::ranges::find_if_not(
        part.files, [&](const auto& file) { return folder->has_sound(file); });
    if (bad != part.files.end()) {
      print("leaves out the part of " + part.member + ": " + folder->path_of(*bad).string() +
                " is missing, damaged or cannot be read\n",
            stderr);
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
    fs::create_symlink(folder.path_of(file), fs::path(dir) / file.name, error);
    if (error) return path_failure(fs::path(dir) / file.name, error);
  }
  dirs_.push_back(std::move(dir));
  return {};
}

PartDirs::~PartDirs() {
  std::error_code error;
  for (const std::string& dir : temporary_) fs::remove_all(dir, error);
}

}  // namespace torc::ctl
