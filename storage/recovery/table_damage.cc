#include "storage/recovery/table_damage.h"

#include <rocksdb/db.h>
#include <rocksdb/metadata.h>
#include <rocksdb/sst_file_reader.h>
#include <xxhash.h>

#include <algorithm>
#include <filesystem>
#include <iomanip>
#include <memory>
#include <set>
#include <thread>
#include <utility>
#include <vector>

#include "storage/engine.h"
#include "storage/recovery/manifest.h"
#include "storage/recovery/special_files.h"
#include "storage/recovery/table_footer.h"
#include "storage/rocks/data_dir.h"
#include "storage/rocks/rocks_open.h"
#include "storage/rocks/rocks_status.h"
#include "storage/rocks/store_files.h"

namespace torc::storage {
namespace {

namespace fs = std::filesystem;

// The open store reads on from files that are gone.
constexpr const char* kLastChance = ", so the store, or a part of it, may not open again";

std::set<fs::path> needed_files(rocksdb::DB& db) {
  std::set<fs::path> names = tables_of(db);
  names.insert("CURRENT");
  // Other bytes are no name; has_other_manifest() finds them.
  if (const std::string name = manifest_of(db.GetName()); is_store_file(name)) names.insert(name);
  return names;
}

// Whether the files name another manifest than the open store, a shorter one, or a longer one that
// a start would refuse. It is also longer while RocksDB writes to it.
bool has_other_manifest(rocksdb::DB& db) {
  std::vector<std::string> files;
  uint64_t bytes = 0;
  if (!db.GetLiveFiles(files, &bytes, false).ok()) return false;
  const auto name = read_current(db.GetName());
  if (!name) return false;
  std::error_code error;
  const uintmax_t found = fs::file_size(fs::path(db.GetName()) / *name, error);
  if (std::ranges::count(files, "/" + *name) == 0) return true;
  return !error && (found < bytes || (found > bytes && check_manifest(db.GetName()).code() ==
                                                           StatusCode::kCorruption));
}

// Nullopt: the file does not open, or is shorter.
std::optional<uint64_t> hash_of_first(const fs::path& path, uint64_t bytes) {
  std::string text(bytes, '\0');
  if (!open_to_read(path).read(text.data(), static_cast<std::streamsize>(bytes)))
    return std::nullopt;
  return XXH3_64bits(text.data(), text.size());
}

// Whether the file, which has the properties `found`, is not the table that the store has opened.
bool is_another_table(rocksdb::DB& db, const rocksdb::LiveFileMetaData& table,
                      const rocksdb::TableProperties& found) {
  const std::string end = table.smallestkey + '\0';
  const rocksdb::Range first(table.smallestkey, end);
  rocksdb::TablePropertiesCollection known;
  if (!db.GetPropertiesOfTablesInRange(db.DefaultColumnFamily(), &first, 1, &known).ok())
    return false;
  const auto at = known.find(table.db_path + table.name);
  return at != known.end() && (at->second->db_session_id != found.db_session_id ||
                               at->second->orig_file_number != found.orig_file_number);
}

}  // namespace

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

Status TableDamage::note_read(rocksdb::DB& db, Status read) {
  if (read.code() != StatusCode::kCorruption) return read;
  if (!read.message().contains(".sst")) {
    look_at_files(db);
    if (const std::string found = words(); found.contains(".sst"))
      return {StatusCode::kCorruption, read.message() + "; " + found};
  }
  note(read.message());
  return read;
}

std::string TableDamage::words() const {
  const std::lock_guard lock(mutex_);
  return words_;
}

void TableDamage::remember(rocksdb::DB& db) {
  const std::string found = words();
  if (found.empty() || is_remembered_) return;
  const fs::path path = fs::path(db.GetName()) / kDamagedFile;
  for (const fs::path& table : tables_of(db)) {
    if (!found.contains("/" + table.string())) continue;
    is_remembered_ = (open_to_write(path) << table.string() << std::endl) && sync_path(path).ok() &&
                     sync_path(db.GetName()).ok();
    return;
  }
}

void TableDamage::recall(rocksdb::DB& db) {
  constexpr int kNameBytesMax = 64;
  const fs::path dir = db.GetName();
  std::string table;
  if (!(open_to_read(dir / kDamagedFile) >> std::setw(kNameBytesMax) >> table)) return;
  if (tables_of(db).contains(table)) {
    rocksdb::Options options;
    options.env = db.GetEnv();
    rocksdb::SstFileReader reader(options);
    rocksdb::Status read = reader.Open(dir / table);
    if (read.ok()) read = reader.VerifyChecksum();
    is_remembered_ = read.IsCorruption();
    if (is_remembered_) note(from_rocks(read).message());
    if (!read.ok()) return;
  }
  std::error_code error;
  fs::remove(dir / kDamagedFile, error);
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

void TableDamage::look_at_files(rocksdb::DB& db) {
  constexpr auto kInterval = std::chrono::seconds(5);
  const auto now = std::chrono::steady_clock::now();
  {
    const std::lock_guard lock(mutex_);
    if (words_.ends_with(kLastChance) || now < look_at_) return;
    look_at_ = now + kInterval;
  }
  look(db);
}

void TableDamage::look_last(rocksdb::DB& db) {
  look(db);
  if (had_bad_format_ || had_other_manifest_) look(db);
}

void TableDamage::look(rocksdb::DB& db) {
  const fs::path dir = db.GetName();
  const auto format = read_format(dir);
  const bool is_bad = format ? *format && !check_format(dir, **format).ok()
                             : format.error().code() == StatusCode::kCorruption;
  // Twice in a row: somebody may be writing the same bytes to it.
  if (had_bad_format_.exchange(is_bad) && is_bad)
    return note((dir / "FORMAT").string() + " was changed" + kLastChance);
  if (!check_files(db)) return;
  open_next_tables(db);
  // Twice in a row: RocksDB itself begins a new manifest now and then.
  const bool is_other = has_other_manifest(db);
  if (had_other_manifest_.exchange(is_other) && is_other) note_overwritten(db);
}

bool TableDamage::check_files(rocksdb::DB& db) {
  const fs::path dir = db.GetName();
  for (const fs::path& name : needed_files(db)) {
    if (is_special(dir / name)) {
      note((dir / name).string() + " was replaced by a named pipe, device or socket" + kLastChance);
      return false;
    }
    std::error_code error;
    // A compaction may have replaced it meanwhile.
    if (fs::exists(dir / name, error) || error || !needed_files(db).contains(name)) continue;
    // Without its format the whole directory is gone, and the daemon stops.
    if (read_format(dir).value_or(std::nullopt))
      note((dir / name).string() + " was deleted (if it is back, restart this daemon)" +
           kLastChance);
    return false;
  }
  std::vector<rocksdb::LiveFileMetaData> tables;
  db.GetLiveFilesMetaData(&tables);
  for (const auto& table : tables) {
    const fs::path path = dir / fs::path(table.name).filename();
    std::error_code error;
    if (const uintmax_t bytes = fs::file_size(path, error); bytes != table.size && !error) {
      note(path.string() + (bytes < table.size ? " was cut" : " was changed") + kLastChance);
      return false;
    }
  }
  const fs::path manifest = dir / manifest_of(dir);
  if (!has_changed(manifest)) return true;
  note(manifest.string() + " was changed" + kLastChance);
  return false;
}

void TableDamage::open_next_tables(rocksdb::DB& db) {
  // The time goes with the size of the index, and so of the table.
  constexpr uint64_t kBytesPerLook = 64 << 20;
  constexpr uint64_t kTableBytesMin = 4 << 20;
  std::vector<rocksdb::LiveFileMetaData> tables;
  db.GetLiveFilesMetaData(&tables);
  // From the newest down, so that a round ends although new ones come all the time.
  std::ranges::sort(tables, {}, [below = last_opened_.load()](const auto& table) {
    return std::pair(table.file_number >= below, ~table.file_number);
  });
  rocksdb::Options options;
  options.env = db.GetEnv();
  uint64_t bytes = 0;
  for (auto table = tables.begin(); table != tables.end() && bytes < kBytesPerLook; ++table) {
    bytes += std::max<uint64_t>(table->size, kTableBytesMin);
    last_opened_ = table->file_number;
    const std::string path = table->db_path + table->name;
    rocksdb::SstFileReader reader(options);
    const rocksdb::Status opened = reader.Open(path);
    if (opened.ToString().contains(kBadSectorWords))
      return note(std::string(kBadSectorWords) + " of " + path + kLastChance);
    if (opened.ok() ? is_another_table(db, *table, *reader.GetTableProperties())
                    : opened.IsCorruption())
      return note(path + " was changed or damaged" + kLastChance);
  }
}

bool TableDamage::has_changed(const fs::path& manifest) {
  constexpr uint64_t kBytesMax = 8 << 20;
  const std::lock_guard lock(manifest_mutex_);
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
  rocksdb::Options options;
  options.env = env_with_checked_footers();
  for (const auto& table : tables) {
    if (table.largestkey < begin || table.smallestkey >= end) continue;
    rocksdb::SstFileReader reader(options);
    if (reader.Open(table.db_path + table.name).ok()) take(reader.NewIterator(whole));
  }
  resume_file_deletions(db);
  return {keys.begin(), keys.end()};
}

}  // namespace torc::storage
