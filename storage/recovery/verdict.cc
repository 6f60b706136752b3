#include "storage/recovery/verdict.h"

#include <rocksdb/db.h>
#include <rocksdb/env.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "storage/engine/engine.h"
#include "storage/recovery/log_holes.h"
#include "storage/recovery/log_stamp.h"
#include "storage/recovery/manifest.h"
#include "storage/recovery/synced_mark.h"
#include "storage/rocks/data_dir.h"
#include "storage/rocks/rocks_open.h"
#include "storage/rocks/rocks_status.h"
#include "storage/rocks/store_files.h"

namespace torc::storage {
namespace {

namespace fs = std::filesystem;

// What RocksDB and the file SYNCED tell of a store that opens.
struct Facts {
  fs::path dir;
  fs::path manifest;
  std::string table_error;
  std::string log_error;
  uint64_t tables_end = 0;
  LogRun run;
  std::set<fs::path> missing_tables;
  std::vector<fs::path> unlisted_tables;
  std::optional<uint64_t> synced;
  bool is_manifest_short = false;  // of its mark

  bool logs_begin_late() const { return run.first > tables_end + 1; }
  bool logs_continue_tables() const { return run.first != 0 && !logs_begin_late(); }
  uint64_t end() const {
    return logs_continue_tables() ? std::max(tables_end, run.next - 1) : tables_end;
  }
};

Status corruption_in(const std::string& place, const std::string& error) {
  return {StatusCode::kCorruption, place + " is damaged (" + error + ")"};
}

// Also "" if the directory cannot be listed.
std::string newest_log(const fs::path& dir) {
  const std::vector<fs::path> logs = files_of(dir, ".log");
  return logs.empty() ? "" : std::ranges::max(logs, {}, number_of_log).string();
}

// A hole shows only at the record behind it, which may be in the next log.
std::string damaged_log_words(const Facts& facts, const std::string& error) {
  const LogRun& run = facts.run;
  std::string log = facts.logs_begin_late() ? run.first_log : run.log_behind_hole;
  if (log.empty()) log = newest_log(facts.dir);
  const bool is_certain = log == run.last_log && !facts.logs_begin_late();
  return corruption_in(log, error.empty() ? "its writes are out of sequence" : error).message() +
         (is_certain ? "" : ", or the log before it is cut, damaged or gone");
}

// Opens the store as a start would. After damage it does so again without paranoid checks, which
// passes over damaged tables and log records. kCorruption: it does not open even so.
Status open_to_examine(rocksdb::Options options, LogHoles& holes, ReadOnlyRocks& store,
                       Facts& facts) {
  options.create_if_missing = false;
  options.wal_filter = &holes;
  Status opened = from_rocks(store.open(options, facts.dir));
  if (opened.code() == StatusCode::kCorruption) {
    (holes.run().has_begun ? facts.log_error : facts.table_error) = opened.message();
    options.paranoid_checks = false;
    opened = from_rocks(store.open(options, facts.dir));
  }
  facts.run = holes.run();
  if (opened.code() != StatusCode::kCorruption) return opened;
  // A record with right checksums that is no write, as from a misplaced block.
  if (facts.run.has_begun) return {opened.code(), damaged_log_words(facts, opened.message())};
  return corruption_in("data directory " + facts.dir.string(), opened.message());
}

Status check_logs_are_own(const Facts& facts, const rocksdb::DB& db) {
  // `ldb repair` begins with a manifest that has a new id.
  if (facts.manifest.filename() == kFirstManifest) return {};
  const std::string own = log_stamp_of(db);
  for (const auto& [stamp, log] : facts.run.logs_by_stamp) {
    if (stamp.empty() || stamp == own) continue;
    return {StatusCode::kInvalidArgument,
            "data directory " + facts.dir.string() +
                " holds files of two stores: " + fs::path(log).filename().string() +
                " does not belong to " + facts.manifest.filename().string() +
                ". Move out what was copied here, and put back what it replaced. " +
                std::string(kDamageAdvice)};
  }
  return {};
}

// kCorruption: the store does not open.
Result<Facts> gather_facts(const fs::path& dir, const rocksdb::Options& options) {
  if (is_missing(dir / "CURRENT")) {
    return std::unexpected(
        Status(StatusCode::kCorruption,
               "data directory " + dir.string() + " has lost its store: CURRENT is missing"));
  }
  if (const Status ordered = check_manifest(dir); !ordered.ok()) return std::unexpected(ordered);
  Facts facts;
  facts.dir = dir;
  facts.manifest = dir / manifest_of(dir);
  LogHoles holes;
  ReadOnlyRocks store;
  Status status = open_to_examine(options, holes, store, facts);
  if (status.ok()) status = check_logs_are_own(facts, store.db());
  if (!status.ok()) return std::unexpected(status);
  facts.tables_end = store.db().GetLatestSequenceNumber();

  const auto tables = list_files(dir, ".sst");
  if (!tables) return std::unexpected(tables.error());
  facts.missing_tables = tables_of(store.db());
  for (const fs::path& table : *tables) {
    if (facts.missing_tables.erase(table.filename()) == 0) facts.unlisted_tables.push_back(table);
  }

  const auto synced = SyncedMark::read(dir / kSyncedFile);
  if (!synced) return std::unexpected(synced.error());
  facts.synced = *synced;
  const auto mark = SyncedMark::read_manifest(dir / kSyncedFile);
  if (!mark) return std::unexpected(mark.error());
  const Result<bool> is_short = has_lost_records(facts.manifest, *mark);
  if (!is_short) return std::unexpected(is_short.error());
  // `ldb repair` numbers its manifests anew.
  facts.is_manifest_short = *is_short && !is_repaired_by_hand(dir).value_or(false);
  return facts;
}

// Why the unlisted tables may be the store's own; "": a crash explains them. RocksDB takes a
// manifest that has lost its end for one whose last record was torn.
std::string why_tables_are_lost(const Facts& facts) {
  if (facts.unlisted_tables.empty()) return {};
  const bool ends_early =
      !facts.logs_continue_tables() && facts.synced.value_or(UINT64_MAX) > facts.end();
  if (!ends_early && !facts.is_manifest_short && facts.missing_tables.empty()) return {};
  const std::string manifest = facts.manifest;
  if (facts.manifest.filename() == kFirstManifest)
    return manifest + " does not list all tables: ldb repair has failed, or was cut off";
  std::string cause = manifest + " has lost records";
  if (!facts.missing_tables.empty()) {
    cause += ", or the table " + facts.missing_tables.begin()->string() +
             " is gone: put that back if you can";
  } else if (!facts.is_manifest_short) {
    cause = facts.log_error.empty() ? cause + ", or a log is gone"
                                    : damaged_log_words(facts, facts.log_error);
  }
  return cause + ". Opening would leave out unlisted tables, as " +
         facts.unlisted_tables.front().filename().string();
}

// "": nothing shows that synced writes are missing.
std::string why_writes_are_lost(const Facts& facts) {
  if (facts.is_manifest_short)
    return facts.manifest.string() + " has lost records: tables may be missing";
  const bool is_damaged = !facts.log_error.empty() || facts.logs_begin_late();
  // Without a mark, nothing says that damage has hit only what was not synced.
  const bool is_short = facts.synced ? facts.end() < *facts.synced : is_damaged;
  if (!is_short && !facts.run.has_stray_record) return {};
  if (is_damaged || !facts.run.log_behind_hole.empty()) {
    return damaged_log_words(facts, facts.log_error) +
           ": any new writes behind the damage are lost here, though they were acknowledged";
  }
  const fs::path log = newest_log(facts.dir);
  return short_log_words(facts.dir, facts.end(), facts.synced.value_or(0)) +
         (log.empty() ? ", and no *.log is left" : " after the end of " + log.filename().string());
}

Examination judge(const Facts& facts) {
  Examination found;
  if (found.words = why_tables_are_lost(facts); !found.words.empty()) {
    found.verdict = Verdict::kUnreadable;
  } else if (found.words = why_writes_are_lost(facts); !found.words.empty()) {
    found.verdict = Verdict::kBehind;
  } else if (found.words = facts.table_error; !found.words.empty()) {
    found.verdict = Verdict::kDamaged;
  }
  found.table_error = facts.table_error;
  found.log_error = facts.log_error;
  found.tables_end = facts.tables_end;
  found.end = facts.end();
  // After a power cut the mark can be old, so a hole beyond it leaves a doubt as well.
  const bool has_hole = facts.logs_begin_late() || !facts.run.log_behind_hole.empty();
  if (found.verdict != Verdict::kSound || !facts.synced || has_hole)
    found.doubtful_tables = facts.unlisted_tables;
  return found;
}

}  // namespace

Result<Examination> examine_store(const fs::path& dir, const rocksdb::Options& options) {
  // Another process that has the store open would change it meanwhile.
  rocksdb::FileLock* lock = nullptr;
  if (const auto locked = options.env->LockFile(dir / "LOCK", &lock); !locked.ok())
    return std::unexpected(is_lock_refused(locked) ? in_use(dir, locked) : from_rocks(locked));
  const Result<Facts> facts = gather_facts(dir, options);
  options.env->UnlockFile(lock);
  if (facts) return judge(*facts);
  if (facts.error().code() != StatusCode::kCorruption) return std::unexpected(facts.error());
  Examination found;
  found.verdict = Verdict::kUnreadable;
  found.words = facts.error().message();
  return found;
}

std::string short_log_words(const std::string& dir, uint64_t last, uint64_t synced) {
  return "data directory " + dir + " has lost writes that were synced: the last " +
         std::to_string(synced - last) + " log entries are missing";
}

}  // namespace torc::storage
