#include "daemon/shell/lost_store.h"

#include <fcntl.h>
#include <spdlog/spdlog.h>
#include <unistd.h>
#include <xxhash.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <fstream>
#include <system_error>
#include <utility>

#include "daemon/node/base/interface/disk_space.h"
#include "daemon/shell/text_file.h"
#include "storage/rocks/data_dir.h"

namespace torc::shell {
namespace {

namespace fs = std::filesystem;

constexpr const char* kAside = "lost-store";
constexpr const char* kDraft = "lost-store.new";
constexpr const char* kOld = "lost-store.old";
constexpr const char* kTrash = "lost-store.trash";
constexpr const char* kReason = "REASON";
constexpr const char* kCopy = "COPY";          // the identity of the store that gets the copy
constexpr const char* kIdentity = "IDENTITY";  // RocksDB's: random for each new store
constexpr const char* kCurrent = "CURRENT";    // RocksDB's: without it a store does not open
constexpr const char* kPlace = "PLACE";
constexpr const char* kPlaceDraft = "PLACE.new";
constexpr const char* kLock = "LOCK";  // RocksDB's, as long as a process has the store open

// The store's lock, until this is destroyed.
class StoreLock {
 public:
  explicit StoreLock(const fs::path& dir)
      : dir_lock_(dir), fd_(::open((dir / kLock).c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644)) {}
  ~StoreLock() {
    if (fd_ >= 0) ::close(fd_);
  }
  StoreLock(const StoreLock&) = delete;
  StoreLock& operator=(const StoreLock&) = delete;

  Status take() const {
    if (!dir_lock_.status().ok()) return dir_lock_.status();
    struct flock whole{};
    whole.l_type = F_WRLCK;
    whole.l_whence = SEEK_SET;
    if (fd_ >= 0 && ::fcntl(fd_, F_SETLK, &whole) == 0) return {};
    return {fd_ < 0 ? StatusCode::kIoError : StatusCode::kInUse,
            std::string("its store cannot be locked: ") + std::strerror(errno)};
  }

 private:
  const storage::DirLock dir_lock_;
  const int fd_;
};

bool is_note(const fs::path& file) {
  return file.filename() == kReason || file.filename() == kCopy;
}

uint64_t store_bytes(const fs::path& store) {
  return storage::bytes_in(store, [](const fs::path& file) { return !is_note(file); });
}

// All but the notes. After a stop the rest follows at the next start.
void delete_store_files(const fs::path& store, const std::stop_token& stop) {
  std::error_code error;
  if (fs::is_symlink(store, error)) return;  // an operator has moved it
  for (fs::directory_iterator at(store, error), end; !error && at != end; at.increment(error)) {
    if (stop.stop_requested()) return;
    std::error_code kept;
    if (!is_note(at->path())) fs::remove_all(at->path(), kept);
  }
}

// Also by a link that leads nowhere.
bool is_taken(const fs::path& name) {
  std::error_code error;
  return fs::exists(fs::symlink_status(name, error));
}

// The first of NAME.1, NAME.2 and so on that does not exist.
std::string free_name(const std::string& name) {
  std::string free;
  for (int number = 1; free.empty() || is_taken(free); ++number) {
    free = name + "." + std::to_string(number);
  }
  return free;
}

std::string encode(const pb::Place& place) {
  const std::string bytes = place.SerializeAsString();
  pb::Place end;
  end.set_checksum(XXH3_64bits(bytes.data(), bytes.size()));
  return bytes + end.SerializeAsString();
}

// Returns `bytes`; nothing after a failure. There is no sync, so a power loss may empty a file that
// was just written.
std::string write_place(const fs::path& dir, std::string bytes) {
  if (read_text(dir / kPlace) == bytes) return bytes;
  const fs::path draft = dir / kPlaceDraft;
  std::ofstream file(draft);
  file << bytes;
  file.close();
  std::error_code error;
  if (file) fs::rename(draft, dir / kPlace, error);
  return file && !error ? bytes : std::string();
}

}  // namespace

LostStore::LostStore(const std::string& data_dir)
    : dir_(data_dir), aside_(dir_ / kAside), draft_(dir_ / kDraft), old_(dir_ / kOld) {}

Status LostStore::check_no_pipes() const {
  for (const fs::path& file : {dir_ / kPlaceDraft, aside_ / kCopy}) {
    std::error_code error;
    if (fs::is_fifo(file, error))
      return {StatusCode::kIoError, file.string() + " is a named pipe: delete it"};
  }
  return {};
}

std::optional<std::string> LostStore::reason() const {
  std::error_code error;
  if (!fs::is_directory(aside_, error)) return std::nullopt;
  return read_text(aside_ / kReason).value_or("its store was lost");
}

bool LostStore::is_unfinished() const {
  std::error_code error;
  return fs::is_directory(draft_, error);
}

void LostStore::note_copy() {
  const auto identity = read_text(dir_ / kIdentity);
  if (!identity || identity == read_text(aside_ / kCopy)) return;
  std::ofstream(aside_ / kCopy) << *identity;
  // Without the note, it is left to an operator to delete the store that is set aside.
  if (storage::sync_path(aside_ / kCopy).ok()) static_cast<void>(storage::sync_path(aside_));
}

bool LostStore::has_copy() const {
  if (!reason()) return false;
  const auto noted = read_text(aside_ / kCopy);
  return (noted && !noted->empty() && noted == read_text(dir_ / kIdentity)) ||
         !storage::has_records(dir_);
}

void LostStore::drop_void_draft() {
  if (!is_unfinished() || !is_taken(dir_ / kCurrent)) return;
  const StoreLock lock(dir_);
  if (!lock.take().ok()) return;
  std::error_code error;
  store_bytes(draft_) == 0 ? throw_away(draft_, error) : keep(draft_, error);
}

void LostStore::keep(const fs::path& folder, std::error_code& error) {
  if (fs::is_empty(folder, error)) return static_cast<void>(fs::remove(folder, error));
  const std::string kept = free_name(path());
  fs::rename(folder, kept, error);
  if (error) return;
  spdlog::warn(
      "the store that was set aside is kept as {}. "
      "Delete it when it is no longer needed",
      kept);
}

Status LostStore::set_aside(const std::string& reason) {
  const StoreLock lock(dir_);
  if (Status locked = lock.take(); !locked.ok()) return locked;
  const bool is_copy = has_copy();
  std::error_code error;
  if (!is_copy && is_taken(aside_)) keep(aside_, error);
  if (error) return {StatusCode::kIoError, path() + " cannot be renamed: " + error.message()};
  if (!is_copy && !is_unfinished()) {
    fs::create_directory(draft_, error);
    std::ofstream(draft_ / kReason) << reason;
  }
  // Without this file it is no store any more, whatever a crash leaves of it.
  if (is_copy) {
    fs::remove(dir_ / kCurrent, error);
  } else if (!error && is_taken(dir_ / kCurrent)) {
    fs::rename(dir_ / kCurrent, draft_ / kCurrent, error);
  }
  for (fs::directory_iterator at(dir_, error), end; !error && at != end; at.increment(error)) {
    const fs::path name = at->path().filename();
    if (!storage::is_store_file(name.native()) || (is_copy && name == kIdentity)) continue;
    is_copy ? static_cast<void>(fs::remove_all(at->path(), error))
            : fs::rename(at->path(), draft_ / name, error);
    if (error) break;
  }
  if (!error && is_copy) fs::remove(dir_ / kIdentity, error);  // last: it shows whose the rest is
  if (!error && !is_copy) {
    if (Status synced = storage::sync_path(draft_); !synced.ok()) return synced;
    fs::rename(draft_, aside_, error);
  }
  if (error) return {StatusCode::kIoError, "its store cannot be set aside: " + error.message()};
  return storage::sync_path(dir_);
}

bool LostStore::is_in_the_way(uint64_t bytes, uint64_t free, uint64_t total) {
  const uint64_t reserve = node::DiskSpace{.total = total}.reserve_for_moves();
  if (free + bytes < reserve) return false;                  // the copy would wait without it, too
  return free < reserve + std::min(2 * bytes, reserve / 2);  // a log and its table, for a while
}

void LostStore::make_room(uint64_t free, uint64_t total) {
  if (is_cleared_ || !is_in_the_way(total, free, total)) return;
  const uint64_t bytes = store_bytes(aside_);
  if (bytes == 0 || !is_in_the_way(bytes, free, total)) return;
  if (!has_copy()) {
    is_cleared_ = true;
    return spdlog::warn("the disk is nearly full: move {} away, or delete it if it is not needed",
                        path());
  }
  spdlog::warn("the store in {} is deleted: the disk has no room for it beside the copy", path());
  clear();
}

void LostStore::clear() {
  if (is_cleared_ || !reason()) return;
  is_cleared_ = true;
  clearing_ = std::jthread(
      [aside = aside_](const std::stop_token& stop) { delete_store_files(aside, stop); });
}

void LostStore::retire() {
  if (is_retired_ || !reason()) return;
  const bool is_empty = std::exchange(is_cleared_, true) || !storage::has_records(aside_);
  is_retired_ = true;
  std::error_code error;
  if (has_copy() && is_empty) {
    throw_away(aside_, error);
  } else if (has_copy()) {
    if (is_taken(old_)) throw_away(old_, error);
    if (!error) fs::rename(aside_, old_, error);
    if (!error) {
      known_old_.reset();
      spdlog::info("the copy is whole; {} is kept for a day, if there is room", old_.string());
    }
  }
  if (!reason()) return;
  keep(aside_, error);
  if (!error) return;
  spdlog::warn("{} cannot be renamed: {}. Move it away", path(), error.message());
  fs::remove(aside_ / kCopy, error);  // or the whole copy would count as unfinished
}

void LostStore::expire_old(uint64_t free, uint64_t total, Instant now) {
  if (!emptying_.joinable()) empty_trash();  // of an earlier run
  std::error_code error;
  if (!fs::exists(old_, error)) return known_old_.reset();
  if (!known_old_) known_old_ = Old{store_bytes(old_), now};
  auto& [bytes, seen_at, age] = *known_old_;
  // A machine can measure a suspension wrong by any amount.
  age += std::min<Duration>(now - std::exchange(seen_at, now), std::chrono::minutes(1));
  const bool has_room = free >= bytes + 2 * node::DiskSpace{.total = total}.reserve_for_moves();
  if (!has_room || age >= kKeepOld) throw_away(old_, error);
}

std::string LostStore::room_advice() const {
  const uint64_t bytes = store_bytes(old_);
  if (bytes == 0) return {};
  return ". " + old_.string() + " holds " + std::to_string(((bytes - 1) >> 20) + 1) +
         " MiB of a former store: move it away, or delete it unless other disks have lost data";
}

void LostStore::throw_away(const fs::path& folder, std::error_code& error) {
  fs::rename(folder, free_name(dir_ / kTrash), error);
  if (error) return;
  spdlog::info("deletes {}", folder.string());
  empty_trash();
}

void LostStore::empty_trash() {
  emptying_ = {};  // ends the one before
  emptying_ = std::jthread([dir = dir_](const std::stop_token& stop) {
    std::error_code error;
    for (fs::directory_iterator at(dir, error), end; !error && at != end; at.increment(error)) {
      if (!at->path().filename().native().starts_with(kTrash)) continue;
      delete_store_files(at->path(), stop);
      if (stop.stop_requested()) return;
      std::error_code kept;
      fs::remove_all(at->path(), kept);
      if (kept) spdlog::warn("cannot delete {}: {}", at->path().string(), kept.message());
    }
  });
}

std::optional<pb::Place> LostStore::place() const {
  pb::Place place;
  const auto bytes = read_text(dir_ / kPlace);
  if (!bytes || !place.ParseFromString(*bytes) || place.name().empty()) return std::nullopt;
  // Older versions end with the node id.
  const bool is_older = place.checksum() == 0 && place.node_id() != 0;
  place.clear_checksum();
  if (!is_older && encode(place) != *bytes) return std::nullopt;
  return place;
}

bool LostStore::is_place_damaged() const {
  return read_text(dir_ / kPlace) && !place();
}

void LostStore::set_place(const pb::Place& place) {
  if (writing_.valid()) writing_.wait();
  set_place_soon(place);
  if (writing_.valid()) writing_.wait();
}

void LostStore::set_place_soon(const pb::Place& place) {
  if (writing_.valid()) {
    if (writing_.wait_for(std::chrono::seconds(0)) == std::future_status::timeout) return;
    written_ = writing_.get();
    has_write_failed_ = written_.empty();
  }
  const std::string bytes = encode(place);
  if (place.name().empty() || bytes == written_) return;
  // If no thread can be started, the next call does it.
  writing_ = std::async(std::launch::async | std::launch::deferred, write_place, dir_, bytes);
}

std::string LostStore::keep_place(const pb::Place& place) {
  set_place_soon(place);
  if (!has_write_failed_) return {};
  return "the file PLACE cannot be written: if this daemon loses its store, it may not repair "
         "itself";
}

}  // namespace torc::shell
