// LostStore: the store of a daemon that has lost data, set aside within the data directory while
// the daemon gets a copy from the others. It is deleted when the copy needs its room, or else a day
// after the copy is whole: if other disks have lost data too, it may hold the last of that. If an
// operator puts another store in place of the copy, neither is deleted. Beside the store lies
// PLACE, which tells an emptied daemon who it was and who has its data. Used by main before a store
// is opened, and by the EventLoop while one is.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <future>
#include <optional>
#include <string>
#include <system_error>
#include <thread>

#include "daemon/node/identity/identity.pb.h"
#include "membership/instant.h"
#include "storage/common/status.h"

namespace torc::shell {

class LostStore {
 public:
  // So long a daemon that runs keeps it beside the whole copy.
  static constexpr Duration kKeepOld = std::chrono::hours(24);

  explicit LostStore(const std::string& data_dir);

  // Fails if a file that it writes is a named pipe: that write would never end.
  Status check_no_pipes() const;
  // Why there is a store set aside, in words; nothing when there is none.
  std::optional<std::string> reason() const;
  // Where it lies.
  std::string path() const { return aside_.string(); }
  // The store in the data directory gets the copy: has_copy() was true before it was opened.
  void note_copy();
  // Whether a store is set aside, and the data directory holds its copy, or no records at all.
  bool has_copy() const;
  // Moves the store there, or deletes it if it is such a copy, which is unfinished.
  // kInUse: a process has it open. It can be repeated after a crash.
  Status set_aside(const std::string& reason);
  // A crash has cut set_aside() short; it is to be called again.
  bool is_unfinished() const;
  // Before that is asked. It is not to be finished if it had moved nothing, or if an operator has
  // put another store in place since; then what it had moved gets a name for good.
  void drop_void_draft();
  // Whether a disk with so many free bytes has no room for a store of `bytes` beside its copy: the
  // copy would soon have to wait for room.
  static bool is_in_the_way(uint64_t bytes, uint64_t free, uint64_t total);
  // Clears it if it is.
  void make_room(uint64_t free, uint64_t total);
  // Deletes its files, in a thread of its own. The reason stays: the copy is not whole yet.
  void clear();
  // The copy is whole: the store takes the place of the old one. Beside another store than its copy
  // it gets a name for good.
  void retire();
  // Once a second. Deletes the old one after kKeepOld, or if the disk has no room for as much
  // again.
  void expire_old(uint64_t free, uint64_t total, Instant now);
  // For a start that finds the disk full: a sentence, after a full stop, that names the old one if
  // it is there. That start does not delete it, since the store in use may turn out damaged.
  std::string room_advice() const;

  // Nothing when it was never written, or cannot be read.
  std::optional<pb::Place> place() const;
  bool is_place_damaged() const;
  // Writes the file when it changes. A failure leaves it as it was.
  void set_place(const pb::Place& place);
  // Likewise in a thread of its own, since a file system can hang. Does nothing while that runs.
  void set_place_soon(const pb::Place& place);
  // Likewise. Returns an alarm while it cannot be written; else nothing.
  std::string keep_place(const pb::Place& place);

 private:
  // Renames the folder, so that nothing waits for its deletion.
  void throw_away(const std::filesystem::path& folder, std::error_code& error);
  // Deletes such folders, in a thread of its own.
  void empty_trash();
  // Gives the folder a name under which no daemon touches it.
  void keep(const std::filesystem::path& folder, std::error_code& error);

  std::filesystem::path dir_;
  std::filesystem::path aside_;
  std::filesystem::path draft_;  // of aside_, while the store moves there
  std::filesystem::path old_;
  bool is_cleared_ = false;
  bool is_retired_ = false;
  struct Old {
    uint64_t bytes = 0;
    Instant seen_at{};
    Duration age{};  // while this process ran
  };
  std::optional<Old> known_old_;
  std::string written_;               // the contents of PLACE
  std::future<std::string> writing_;  // gives the next of these
  bool has_write_failed_ = false;     // the last one
  std::jthread clearing_;
  std::jthread emptying_;
};

}  // namespace torc::shell
