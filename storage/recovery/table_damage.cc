#include "storage/recovery/table_damage.h"

#include <rocksdb/db.h>
#include <rocksdb/metadata.h>
#include <rocksdb/sst_file_reader.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <iomanip>
#include <memory>
#include <set>
#include <thread>
#include <utility>
#include <vector>

#include "storage/recovery/table_footer.h"
#include "storage/rocks/data_dir.h"
#include "storage/rocks/rocks_open.h"
#include "storage/rocks/rocks_status.h"
#include "storage/rocks/store_files.h"

namespace torc::storage {

namespace fs = std::filesystem;

namespace {

bool do_tables_stall_writes(rocksdb::DB& db) {
  using Properties = rocksdb::DB::Properties;
  const auto has = [&db](const std::string& property) {
    uint64_t value = 0;
    return db.GetIntProperty(property, &value) && value != 0;
  };
  // Else it may be the memtables, and their flush is still to come.
  return (has(Properties::kIsWriteStopped) || has(Properties::kActualDelayedWriteRate)) &&
         !has(Properties::kNumImmutableMemTable);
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
  if (words_.empty()) words_ = std::move(words);
}

Status TableDamage::note_read(Status read) {
  if (read.code() != StatusCode::kCorruption) return read;
  if (const std::string found = words(); found.contains(".sst") && !read.message().contains(".sst"))
    return {StatusCode::kCorruption, read.message() + "; " + found};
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
    is_remembered_ = (std::ofstream(path) << table.string() << std::endl) && sync_path(path).ok() &&
                     sync_path(db.GetName()).ok();
    return;
  }
}

void TableDamage::recall(rocksdb::DB& db) {
  constexpr int kNameBytesMax = 64;
  const fs::path dir = db.GetName();
  std::string table;
  if (!(std::ifstream(dir / kDamagedFile) >> std::setw(kNameBytesMax) >> table)) return;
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
  if (words().empty() || (lets_pile_up_ && !do_tables_stall_writes(db))) return;
  lets_pile_up_ = true;
  constexpr const char* kTablesMax = "1000000";
  [[maybe_unused]] const auto set = db.SetOptions({{"level0_slowdown_writes_trigger", kTablesMax},
                                                   {"level0_stop_writes_trigger", kTablesMax},
                                                   {"soft_pending_compaction_bytes_limit", "0"},
                                                   {"hard_pending_compaction_bytes_limit", "0"}});
}

rocksdb::Status TableDamage::write(rocksdb::DB& db, rocksdb::WriteOptions options,
                                   rocksdb::WriteBatch& batch) {
  options.no_slowdown = !words().empty();
  while (true) {
    rocksdb::Status written = db.Write(options, &batch);
    // A stall that a background error has ended has the same code, and other words.
    if (!written.IsIncomplete() || !written.ToString().contains("Write stall")) return written;
    let_tables_pile_up(db);
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
}

void TableDamage::wait_for_writes(rocksdb::DB& db) {
  uint64_t is_stopped = 0;
  while (db.GetIntProperty(rocksdb::DB::Properties::kIsWriteStopped, &is_stopped) &&
         is_stopped != 0) {
    let_tables_pile_up(db);
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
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
