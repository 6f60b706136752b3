#include "daemon/ctl/output_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <format>
#include <random>
#include <system_error>

namespace torc::ctl {
namespace {

// A shell has opened this file for the tool, and a rename would take it away from the shell.
bool is_standard_output(const struct stat& file) {
  struct stat output{};
  return ::fstat(STDOUT_FILENO, &output) == 0 && output.st_dev == file.st_dev &&
         output.st_ino == file.st_ino;
}

// Unlike canonical(), this also follows a link to a file that does not exist yet.
std::filesystem::path follow_links(std::filesystem::path path) {
  constexpr int kLinksMax = 40;  // as in Linux
  for (int links = 0; links < kLinksMax; ++links) {
    std::error_code is_no_link;
    const std::filesystem::path target = std::filesystem::read_symlink(path, is_no_link);
    if (is_no_link) break;
    path = path.parent_path() / target;
  }
  return path;
}

std::filesystem::path folder_of(const std::filesystem::path& file) {
  return file.has_parent_path() ? file.parent_path() : ".";
}

std::filesystem::path draft_name_beside(const std::filesystem::path& file) {
  return folder_of(file) / std::format(".torc-draft-{:08x}", std::random_device()());
}

std::string link_to_descriptor(int descriptor) {
  return std::format("/proc/self/fd/{}", descriptor);
}

// Only root may give a file away, but its owner may choose among the own groups.
void inherit_access(int descriptor, const struct stat& previous) {
  const bool has_group = ::fchown(descriptor, previous.st_uid, previous.st_gid) == 0 ||
                         ::fchown(descriptor, static_cast<uid_t>(-1), previous.st_gid) == 0;
  // Some file systems have no modes, so a failure here is no reason to give up.
  ::fchmod(descriptor, previous.st_mode & (has_group ? ACCESSPERMS : S_IRWXU | S_IRWXO));
}

// Makes a rename durable. Where a folder cannot be synced, a power cut leaves either whole file.
void sync_folder(const std::filesystem::path& folder) {
  const int descriptor = ::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) return;
  ::fsync(descriptor);
  ::close(descriptor);
}

}  // namespace

OutputFile::~OutputFile() {
  if (!draft_.empty()) ::unlink(draft_.c_str());
}

OutputFile::Outcome OutputFile::open(const std::string& name, mode_t mode) {
  name_ = name;
  struct stat previous{};
  const bool exists = ::stat(name.c_str(), &previous) == 0;
  if (!exists && errno != ENOENT) return failure();

  int descriptor = -1;
  if (exists && (!S_ISREG(previous.st_mode) || is_standard_output(previous))) {
    descriptor = ::open(name.c_str(), O_WRONLY | O_TRUNC | O_CLOEXEC);
  } else {
    // A rename would also replace a file that is protected against writes.
    if (exists && ::access(name.c_str(), W_OK) != 0) return failure();
    replaces_ = exists;
    target_ = follow_links(name);
    descriptor = open_draft(exists ? S_IRUSR | S_IWUSR : mode);
  }
  if (descriptor < 0) return failure();
  if (replaces_) inherit_access(descriptor, previous);
  file_.reset(::fdopen(descriptor, "wb"));
  return file_ ? Outcome() : failure();
}

// The kernel deletes a draft without a name however the tool ends. NFS has no such files, and
// without /proc they cannot be given a name.
int OutputFile::open_draft(mode_t mode) {
  const int nameless = ::open(folder_of(target_).c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, mode);
  if (nameless >= 0) {
    if (::access(link_to_descriptor(nameless).c_str(), F_OK) == 0) return nameless;
    ::close(nameless);
  }
  const std::filesystem::path draft = draft_name_beside(target_);
  const int named = ::open(draft.c_str(), O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, mode);
  if (named >= 0) draft_ = draft;
  return named;
}

OutputFile::Outcome OutputFile::append(std::string_view bytes) {
  if (std::fwrite(bytes.data(), 1, bytes.size(), file_.get()) != bytes.size()) return failure();
  return {};
}

OutputFile::Outcome OutputFile::overwrite_start(std::string_view bytes) {
  if (std::fseek(file_.get(), 0, SEEK_SET) != 0) return failure();
  if (Outcome written = append(bytes); !written) return written;
  return std::fseek(file_.get(), 0, SEEK_END) == 0 ? Outcome() : failure();
}

std::string OutputFile::divert(std::string_view suffix) {
  target_ += suffix;
  name_ = target_.string();
  return name_;
}

OutputFile::Outcome OutputFile::commit() {
  if (target_.empty()) return std::fclose(file_.release()) == 0 ? Outcome() : failure();

  if (std::fflush(file_.get()) != 0 || ::fsync(::fileno(file_.get())) != 0) return failure();
  if (draft_.empty() && !name_draft()) return failure();
  if (std::fclose(file_.release()) != 0) return failure();
  if (std::rename(draft_.c_str(), target_.c_str()) != 0) return failure();
  draft_.clear();
  sync_folder(folder_of(target_));
  return {};
}

// A link cannot replace a file, so the draft needs a name of its own for the rename.
bool OutputFile::name_draft() {
  const std::filesystem::path draft = draft_name_beside(target_);
  const std::string nameless = link_to_descriptor(::fileno(file_.get()));
  if (::linkat(AT_FDCWD, nameless.c_str(), AT_FDCWD, draft.c_str(), AT_SYMLINK_FOLLOW) != 0)
    return false;
  draft_ = draft;
  return true;
}

std::unexpected<std::string> OutputFile::failure() const {
  const char* const reason = std::strerror(errno);
  return std::unexpected(name_ + ": " + reason);
}

OutputFile::Outcome write_file(const std::string& name, std::string_view text) {
  OutputFile file;
  if (OutputFile::Outcome opened = file.open(name, DEFFILEMODE); !opened) return opened;
  if (OutputFile::Outcome written = file.append(text); !written) return written;
  return file.commit();
}

}  // namespace torc::ctl
