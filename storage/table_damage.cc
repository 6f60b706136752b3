#include "storage/table_damage.h"

#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/metadata.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/transaction_log.h>
#include <xxhash.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <limits>
#include <memory>
#include <set>
#include <thread>
#include <utility>
#include <vector>

#include "storage/data_dir.h"
#include "storage/log_holes.h"
#include "storage/synced_mark.h"

namespace torc::storage {
namespace {

namespace fs = std::filesystem;

// The open store reads on from files that are gone.
constexpr const char* kLastChance = ", so the store may not open again";

rocksdb::Status open_and_close(const rocksdb::Options& options, const std::string& dir) {
  rocksdb::DB* db = nullptr;
  const rocksdb::Status opened = rocksdb::DB::Open(options, dir, &db);
  delete db;
  return opened;
}

std::vector<fs::path> files_of(const fs::path& dir, const char* extension) {
  std::vector<fs::path> files;
  std::error_code error;
  for (fs::directory_iterator at(dir, error), end; !error && at != end; at.increment(error)) {
    const fs::path name = at->path().filename();
    if (name.extension() == extension && is_store_file(name.native())) files.push_back(at->path());
  }
  return files;
}

// Nullopt: CURRENT does not open, as when the process has no descriptor left.
std::optional<std::string> read_current(const fs::path& dir) {
  std::ifstream current(dir / "CURRENT");
  if (!current) return std::nullopt;
  std::string name;
  std::getline(current, name);
  return name;
}

std::string manifest_of(const fs::path& dir) {
  return read_current(dir).value_or("");
}

std::set<fs::path> tables_of(rocksdb::DB& db) {
  std::vector<rocksdb::LiveFileMetaData> files;
  db.GetLiveFilesMetaData(&files);
  std::set<fs::path> names;
  for (const auto& file : files) names.insert(fs::path(file.name).filename());
  return names;
}

std::set<fs::path> needed_files(rocksdb::DB& db) {
  std::set<fs::path> names = tables_of(db);
  names.insert("CURRENT");
  // Other bytes are no name; has_other_manifest() finds them.
  if (const std::string name = manifest_of(db.GetName()); is_store_file(name)) names.insert(name);
  return names;
}

// Whether the files name another manifest than the open store, or a shorter one.
bool has_other_manifest(rocksdb::DB& db) {
  std::vector<std::string> files;
  uint64_t bytes = 0;
  if (!db.GetLiveFiles(files, &bytes, false).ok()) return false;
  const auto name = read_current(db.GetName());
  if (!name) return false;
  std::error_code error;
  const uintmax_t found = fs::file_size(fs::path(db.GetName()) / *name, error);
  return std::ranges::count(files, "/" + *name) == 0 || (!error && found < bytes);
}

// Nullopt: the file does not open, or is shorter.
std::optional<uint64_t> hash_of_first(const fs::path& path, uint64_t bytes) {
  std::string text(bytes, '\0');
  if (!std::ifstream(path, std::ios::binary).read(text.data(), static_cast<std::streamsize>(bytes)))
    return std::nullopt;
  return XXH3_64bits(text.data(), text.size());
}

// Some bytes from each end of the first `bytes` of a file. What it lacks is zero. Nullopt: it
// exists and does not open, which tells nothing.
std::optional<std::string> ends_of(const fs::path& path, uint64_t bytes) {
  std::ifstream file(path, std::ios::binary);
  if (!file && errno != ENOENT) return std::nullopt;
  const auto each = static_cast<std::streamsize>(std::min<uint64_t>(bytes, 64));
  std::string ends(static_cast<size_t>(2 * each), '\0');
  file.seekg(0).read(ends.data(), each);
  file.seekg(static_cast<std::streamoff>(bytes) - each).read(ends.data() + each, each);
  return ends;
}

uint64_t number_of(const fs::path& log) {
  return std::strtoull(log.stem().c_str(), nullptr, 10);
}

bool link_logs(const fs::path& dir, const fs::path& trial) {
  std::error_code error;
  for (const fs::path& log : files_of(dir, ".log")) {
    fs::create_hard_link(log, trial / log.filename(), error);
    if (error) return false;
  }
  return true;
}

// Links to the logs in the new store `trial`, which replays them when it is opened again.
bool replay(const fs::path& dir, const fs::path& trial, const rocksdb::Options& options) {
  return open_and_close(options, trial).ok() && link_logs(dir, trial) &&
         open_and_close(options, trial).ok();
}

// The manifest of `dir` in the new directory `trial`. Empty when it cannot be read.
std::string link_manifest(const fs::path& dir, const fs::path& trial) {
  const std::string name = manifest_of(dir);
  std::error_code error;
  fs::create_directory(trial, error);
  if (!error) fs::copy_file(dir / "CURRENT", trial / "CURRENT", error);
  if (!error) fs::create_hard_link(dir / name, trial / name, error);
  return error ? std::string() : name;
}

// `db` has replayed no log: it ends where the tables end that its manifest lists.
bool has_lost_writes(const fs::path& dir, rocksdb::DB& db, bool& has_unlisted) {
  const std::set<fs::path> listed = tables_of(db);
  std::set<fs::path> present;
  for (const fs::path& table : files_of(dir, ".sst")) present.insert(table.filename());
  has_unlisted = !std::ranges::includes(listed, present);
  if (has_unlisted && !std::ranges::includes(present, listed)) return true;
  // A crash can leave tables that are not listed yet. Then the logs still have all that is in them.
  rocksdb::VectorLogPtr logs;
  if (!db.GetSortedWalFiles(logs).ok()) return false;
  // An old log can be left over, as in a directory that was copied twice.
  uint64_t oldest_needed = 0;
  db.GetIntProperty(rocksdb::DB::Properties::kMinLogNumberToKeep, &oldest_needed);
  std::erase_if(logs, [&](const auto& log) { return log->LogNumber() < oldest_needed; });
  const uint64_t last = db.GetLatestSequenceNumber();
  if (!logs.empty()) return logs.front()->StartSequence() > last + 1;
  // Just after a flush they are empty.
  return has_unlisted && SyncedMark::read(dir / kSyncedFile).value_or(0) > last;
}

struct ReplayedTables : rocksdb::EventListener {
  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& table) override {
    if (table.reason == rocksdb::TableFileCreationReason::kRecovery && table.status.ok())
      paths.push_back(table.file_path);
  }
  std::vector<std::string> paths;
};

}  // namespace

rocksdb::Status open_or_clean_up(rocksdb::Options options, const std::string& dir,
                                 rocksdb::DB*& db) {
  const auto tables = std::make_shared<ReplayedTables>();
  options.listeners.push_back(tables);
  const auto manifest = read_current(dir);
  const rocksdb::Status opened = rocksdb::DB::Open(options, dir, &db);
  // A new manifest lists them, and then the logs may be gone.
  if (opened.ok() || !manifest || read_current(dir) != manifest) return opened;
  std::error_code error;
  for (const std::string& path : tables->paths) fs::remove(path, error);
  return opened;
}

void TableDamage::OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) {
  if (reason != rocksdb::BackgroundErrorReason::kCompaction || !error->IsCorruption()) return;
  note(error->ToString());
  *error = rocksdb::Status::OK();
}

void TableDamage::note(std::string words) {
  const std::lock_guard lock(mutex_);
  // Else the alarm would change with each bad block that is read.
  if (words_.empty() || words.ends_with(kLastChance)) words_ = std::move(words);
}

std::string TableDamage::words() const {
  const std::lock_guard lock(mutex_);
  return words_;
}

void TableDamage::let_tables_pile_up(rocksdb::DB& db) {
  if (words().empty()) return;
  std::call_once(lets_pile_up_, [&] {
    constexpr const char* kTablesMax = "1000000";
    [[maybe_unused]] const auto set = db.SetOptions({{"level0_slowdown_writes_trigger", kTablesMax},
                                                     {"level0_stop_writes_trigger", kTablesMax},
                                                     {"soft_pending_compaction_bytes_limit", "0"},
                                                     {"hard_pending_compaction_bytes_limit", "0"}});
  });
}

void TableDamage::wait_for_writes(rocksdb::DB& db) {
  uint64_t is_stopped = 0;
  while (db.GetIntProperty(rocksdb::DB::Properties::kIsWriteStopped, &is_stopped) &&
         is_stopped != 0) {
    let_tables_pile_up(db);
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
}

void TableDamage::look_for_deleted_files(rocksdb::DB& db) {
  constexpr auto kInterval = std::chrono::seconds(5);
  const auto now = std::chrono::steady_clock::now();
  {
    const std::lock_guard lock(mutex_);
    if (words_.ends_with(kLastChance) || now < look_at_) return;
    look_at_ = now + kInterval;
  }
  const fs::path dir = db.GetName();
  const auto format = read_format(dir);
  const bool is_bad = !format && format.error().code() == StatusCode::kCorruption;
  // Twice in a row: somebody may be writing the same bytes to it.
  if (had_bad_format_.exchange(is_bad) && is_bad)
    return note(format.error().message() + kLastChance);
  for (const fs::path& name : needed_files(db)) {
    std::error_code error;
    // A compaction may have replaced it meanwhile.
    if (fs::exists(dir / name, error) || error || !needed_files(db).contains(name)) continue;
    // Without its format the whole directory is gone, and the daemon stops.
    if (read_format(dir).value_or(std::nullopt))
      note((dir / name).string() + " was deleted" + kLastChance);
    return;
  }
  std::vector<rocksdb::LiveFileMetaData> tables;
  db.GetLiveFilesMetaData(&tables);
  for (const auto& table : tables) {
    const fs::path path = dir / fs::path(table.name).filename();
    std::error_code error;
    if (fs::file_size(path, error) < table.size && !error)
      return note(path.string() + " was cut" + kLastChance);
  }
  if (const fs::path manifest = dir / manifest_of(dir); has_changed(manifest))
    return note(manifest.string() + " was changed" + kLastChance);
  // Twice in a row: RocksDB itself begins a new manifest now and then.
  const bool is_other = has_other_manifest(db);
  if (had_other_manifest_.exchange(is_other) && is_other) note_overwritten(db);
}

bool TableDamage::has_changed(const fs::path& manifest) {
  constexpr uint64_t kBytesMax = 8 << 20;
  const std::lock_guard lock(logs_mutex_);
  const bool is_known = manifest == manifest_.path;
  const std::optional<uint64_t> inode = inode_of(manifest);
  if (is_known &&
      (inode.value_or(manifest_.inode) != manifest_.inode ||
       hash_of_first(manifest, manifest_.bytes).value_or(manifest_.hash) != manifest_.hash)) {
    return true;
  }
  std::error_code error;
  const uint64_t bytes = std::min<uint64_t>(fs::file_size(manifest, error), kBytesMax);
  if (error || !inode || (is_known && bytes <= manifest_.bytes)) return false;
  if (const auto hash = hash_of_first(manifest, bytes))
    manifest_ = {manifest, bytes, *hash, *inode};
  return false;
}

bool TableDamage::has_lost_log(rocksdb::DB& db) {
  // A write behind the end of a file that was cut fills the gap with zeros. No log begins so.
  constexpr std::string_view kNoHeader("\0\0\0\0\0\0\0", 7);
  const std::lock_guard lock(logs_mutex_);
  uint64_t newest_lost = 0;
  for (const auto& [path, seen] : std::exchange(logs_, {})) {
    // If a copy was renamed over it, RocksDB writes on to a file without a name.
    if (ends_of(path, seen.bytes).value_or(seen.ends) != seen.ends ||
        inode_of(path).value_or(seen.inode) != seen.inode) {
      newest_lost = std::max(newest_lost, number_of(path));
    }
  }
  for (const fs::path& path : files_of(db.GetName(), ".log")) {
    std::error_code error;
    const uint64_t bytes = fs::file_size(path, error);
    const auto ends = error ? std::nullopt : ends_of(path, bytes);
    if (!ends) continue;
    logs_[path] = {bytes, *ends, inode_of(path).value_or(0)};
    if (ends->starts_with(kNoHeader)) newest_lost = std::max(newest_lost, number_of(path));
  }
  // Last, since RocksDB itself deletes the logs that it no longer needs.
  uint64_t oldest_needed = 0;
  db.GetIntProperty(rocksdb::DB::Properties::kMinLogNumberToKeep, &oldest_needed);
  std::unique_ptr<rocksdb::LogFile> current;
  return (newest_lost != 0 && newest_lost >= oldest_needed) ||
         db.GetCurrentWalFile(&current).IsPathNotFound();
}

void TableDamage::note_overwritten(const rocksdb::DB& db) {
  note("files of the store in " + db.GetName() + " were cut or copied over" + kLastChance);
}

std::vector<std::string> keys_table_by_table(rocksdb::DB& db, std::string_view begin,
                                             std::string_view end, size_t count) {
  std::set<std::string> keys;
  const auto take = [&](rocksdb::Iterator* made) {
    const std::unique_ptr<rocksdb::Iterator> it(made);
    it->Seek(begin);
    for (size_t i = 0; i < count && it->Valid() && it->key().compare(end) < 0; ++i, it->Next()) {
      keys.insert(it->key().ToString());
      if (keys.size() > count) keys.erase(std::prev(keys.end()));
    }
  };
  db.DisableFileDeletions();  // a compaction must not take a table away before it is read
  rocksdb::ReadOptions in_memory;
  in_memory.read_tier = rocksdb::kMemtableTier;
  take(db.NewIterator(in_memory));
  std::vector<rocksdb::LiveFileMetaData> tables;
  db.GetLiveFilesMetaData(&tables);
  const rocksdb::ReadOptions whole;
  for (const auto& table : tables) {
    if (table.largestkey < begin || table.smallestkey >= end) continue;
    rocksdb::SstFileReader reader{rocksdb::Options()};
    if (reader.Open(table.db_path + table.name).ok()) take(reader.NewIterator(whole));
  }
  db.EnableFileDeletions(false);
  return {keys.begin(), keys.end()};
}

bool are_logs_whole(const std::string& dir, rocksdb::Options options) {
  const fs::path trial = fs::path(dir) / "log-trial";
  std::error_code error;
  fs::remove_all(trial, error);
  options.create_if_missing = true;
  options.listeners.clear();
  // What is replayed stays in memory, and is then forgotten.
  options.write_buffer_size = size_t{1} << 30;
  options.avoid_flush_during_recovery = true;
  options.avoid_flush_during_shutdown = true;
  const bool whole = replay(dir, trial, options);
  fs::remove_all(trial, error);
  return whole;
}

std::optional<LostWrites> find_lost_writes(const std::string& dir, rocksdb::Options options,
                                           uint64_t synced) {
  // Another process that has the store open changes it meanwhile; then it will not open here.
  rocksdb::FileLock* lock = nullptr;
  if (!options.env->LockFile(fs::path(dir) / "LOCK", &lock).ok()) return {};
  const fs::path trial = fs::path(dir) / "manifest-trial";
  std::error_code error;
  fs::remove_all(trial, error);
  LogEnd log_end;
  rocksdb::Options reading = options;
  reading.create_if_missing = false;
  reading.paranoid_checks = false;  // whether the tables can be read is not the question
  reading.skip_checking_sst_file_sizes_on_db_open = true;
  reading.db_paths = {{dir, std::numeric_limits<uint64_t>::max()}};
  reading.wal_filter = &log_end;
  const std::string manifest = link_manifest(dir, trial);
  std::optional<LostWrites> lost;
  rocksdb::DB* opened = nullptr;
  if (!manifest.empty() && link_logs(dir, trial) &&
      rocksdb::DB::OpenForReadOnly(reading, trial, &opened).ok()) {
    const std::unique_ptr<rocksdb::DB> db(opened);
    const uint64_t last = std::max(db->GetLatestSequenceNumber(), log_end.number());
    if (bool has_unlisted = false; has_lost_writes(dir, *db, has_unlisted)) {
      lost = {(fs::path(dir) / manifest).string() +
                  " has lost its end, or a log is gone: acknowledged writes are missing",
              has_unlisted};
    } else if (last < synced && are_logs_whole(dir, options)) {  // else opening names the damage
      lost = {short_log_words(dir, last, synced)};
    }
  }
  fs::remove_all(trial, error);
  options.env->UnlockFile(lock);
  return lost;
}

std::string short_log_words(const std::string& dir, uint64_t last, uint64_t synced) {
  return "data directory " + dir + " has lost writes that were synced: its log ends at " +
         std::to_string(last) + " of " + std::to_string(synced);
}

}  // namespace torc::storage
