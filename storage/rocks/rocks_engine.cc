#include "storage/rocks/rocks_engine.h"

#include <rocksdb/db.h>
#include <rocksdb/transaction_log.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <cassert>
#include <filesystem>

#include "storage/recovery/log_holes.h"
#include "storage/recovery/log_scrubber.h"
#include "storage/recovery/log_stamp.h"
#include "storage/recovery/manifest.h"
#include "storage/recovery/store_opening.h"
#include "storage/recovery/synced_mark.h"
#include "storage/recovery/table_damage.h"
#include "storage/recovery/torn_log.h"
#include "storage/rocks/background_jobs.h"
#include "storage/rocks/checkpoints.h"
#include "storage/rocks/data_dir.h"
#include "storage/rocks/logged_keys.h"
#include "storage/rocks/memtables.h"
#include "storage/rocks/rocks_options.h"
#include "storage/rocks/rocks_scan.h"
#include "storage/rocks/rocks_status.h"
#include "storage/rocks/space_reclaimer.h"
#include "storage/rocks/store_files.h"
#include "storage/rocks/value_cache.h"

namespace torc::storage {
namespace {

namespace fs = std::filesystem;

// A batch of so many bytes holds large values.
constexpr size_t kLargeBatchBytes = 1 << 20;

std::string_view view(const rocksdb::Slice& bytes) {
  return {bytes.data(), bytes.size()};
}

}  // namespace

struct RocksEngine::Impl {
  Impl(const std::string& dir, std::unique_ptr<LogHoles> found_holes,
       std::unique_ptr<rocksdb::DB> store, std::shared_ptr<TableDamage> found,
       std::shared_ptr<BackgroundJobs> running, NewLogs& new_logs, SyncedMark synced,
       const StoreMemory& memory)
      : holes(std::move(found_holes)),
        db(std::move(store)),
        damage(std::move(found)),
        jobs(std::move(running)),
        logs(*db, torn, new_logs),
        mark(std::move(synced)),
        memtable_bytes(memory.memtable_bytes),
        values(value_cache_bytes(memory.cache_bytes)),
        reclaimer(*db),
        checkpoints(*db, dir) {}
  // Closing deletes all unknown files in the directory, which may be another one by now.
  ~Impl() {
    if (is_replaced()) db->DisableFileDeletions();
  }

  std::unique_ptr<DirLock> dir_lock;
  std::unique_ptr<LogHoles> holes;  // the options of the store point to it
  std::unique_ptr<rocksdb::DB> db;
  const std::optional<uint64_t> lock = lock_inode(db->GetName());
  const std::optional<uint64_t> manifest = manifest_inode();  // the same if only LOCK is deleted
  std::shared_ptr<TableDamage> damage;
  std::shared_ptr<BackgroundJobs> jobs;
  std::shared_ptr<LoggedKeys> logged;
  std::once_flag first_write;
  bool has_written = false;  // else its start may have been refused, and must leave it as it is
  bool is_finished = false;
  RocksScan scan{*db};
  TornLog torn{*db};
  LogScrubber logs;
  const std::string log_stamp = log_stamp_of(*db);
  SyncedMark mark;
  uint64_t marked_flushes = 0;
  const size_t memtable_bytes;
  // RocksDB finds a record by twenty reads of memory, one after the other; this one by two.
  ValueCache values;
  SpaceReclaimer reclaimer;
  Checkpoints checkpoints;

  std::optional<uint64_t> manifest_inode() const {
    return inode_of(fs::path(db->GetName()) / manifest_of(db->GetName()));
  }
  bool is_replaced() const { return lock_inode(db->GetName()) != lock; }
  bool takes_last_write() const {
    return has_written && !is_replaced() && can_create_files(db->GetName()) &&
           !jobs->figures().is_stalled;
  }
  rocksdb::WriteBatch new_batch(size_t bytes = 0) const {
    rocksdb::WriteBatch batch(bytes);
    batch.PutLogData(log_stamp);
    return batch;
  }
  Status write(rocksdb::WriteBatch& batch, bool sync) {
    std::call_once(first_write, [this] { damage->wait_for_writes(*db); });
    if (Status status = torn.check(); !status.ok()) return status;
    if (batch.GetDataSize() >= kLargeBatchBytes) limit_memtables(*db, memtable_bytes);
    rocksdb::WriteOptions options;
    options.sync = sync;
    const rocksdb::Status written = db->Write(options, &batch);
    has_written = true;
    if (sync && written.ok()) mark_synced();
    return torn.note_write(written);
  }
  // REQUIRES: everything written is durable, and this is the one thread that writes.
  void mark_synced() {
    // The record of a compaction needs no mark: without it, its inputs are missed.
    if (const uint64_t flushes = jobs->flushes(); std::exchange(marked_flushes, flushes) != flushes)
      mark_manifest(*db, mark);
    if (mark.set(db->GetLatestSequenceNumber())) return;
    damage->note_overwritten(*db);
    flush_memtables(*db, true);  // saves what the log held
  }
};

RocksEngine::RocksEngine(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

RocksEngine::~RocksEngine() {
  if (!impl_->is_finished) finish();
}

bool RocksEngine::finish() {
  if (!std::exchange(impl_->is_finished, true) && impl_->takes_last_write()) log_keys_if_due();
  if (impl_->has_written && !impl_->is_replaced()) impl_->damage->look_last(*impl_->db);
  const bool is_gone = impl_->is_replaced() && impl_->manifest_inode() != impl_->manifest;
  return is_gone || impl_->logs.save_writes();
}

void RocksEngine::log_keys_if_due() {
  if (impl_->logged->is_due()) static_cast<void>(write({}, true));
}

bool RocksEngine::repeat_in_logs(std::vector<std::string> keys, bool accepts_loss) {
  return impl_->logged->start(*this, std::move(keys), accepts_loss);
}

bool RocksEngine::is_new(const std::string& dir) {
  std::error_code error;
  const bool is_other_file = fs::exists(dir, error) && !fs::is_directory(dir, error);
  const auto format = read_format(dir);
  const bool has_store =
      fs::exists(fs::path(dir) / "CURRENT", error) || has_part_of_store(dir).value_or(true);
  return !is_other_file && format && !*format && !has_store;
}

Result<std::unique_ptr<RocksEngine>> RocksEngine::open(const std::string& dir, StoreMemory memory,
                                                       LogLoss loss) {
  if (Status status = create_dir_durably(dir); !status.ok()) return std::unexpected(status);
  auto dir_lock = std::make_unique<DirLock>(dir);
  if (!dir_lock->status().ok()) return std::unexpected(dir_lock->status());
  const auto format = read_format(dir);
  if (!format) return std::unexpected(format.error());
  if (Status status = check_before_opening(dir, *format); !status.ok())
    return std::unexpected(status);
  std::error_code error;
  const fs::space_info disk = fs::space(dir, error);
  rocksdb::Options options = make_options(memory, error ? UINT64_MAX : disk.capacity);
  // A directory that once held a store and holds none now is damaged, not new.
  options.create_if_missing = !*format;
  const fs::path mark_path = fs::path(dir) / kSyncedFile;
  std::string advice(kDamageAdvice);
  if (has_records(dir)) advice += ". " + accept_loss_advice(dir);
  const bool accepts_loss = loss != LogLoss::kRefuse;
  if (accepts_loss) options.wal_recovery_mode = rocksdb::WALRecoveryMode::kPointInTimeRecovery;
  const auto marked = SyncedMark::read(mark_path);
  if (!marked) return std::unexpected(marked.error());
  auto holes = std::make_unique<LogHoles>(accepts_loss ? std::nullopt : *marked);
  const uint64_t synced = holes->synced();
  options.wal_filter = holes.get();
  const auto trial = find_lost_writes(dir, options, *holes);
  if (!trial) return std::unexpected(trial.error());
  const std::optional<LostWrites>& lost = *trial;
  if (lost && lost->kind == LostWrites::kForeignLog)
    return std::unexpected(Status(StatusCode::kInvalidArgument, lost->words));
  const bool are_in_tables = lost && lost->kind == LostWrites::kInTables;
  if (are_in_tables || (lost && loss != LogLoss::kGiveUp && !is_missing(mark_path))) {
    const std::string way = are_in_tables ? std::string(kDamageAdvice) + kRepairAdvice : advice;
    return std::unexpected(Status(StatusCode::kCorruption, lost->words + ". " + way));
  }
  // A link to nowhere must refuse the start now: RocksDB 11 deletes the logs as it opens.
  if (fs::is_symlink(mark_path, error)) {
    if (const auto linked = SyncedMark::open(mark_path); !linked)
      return std::unexpected(linked.error());
  }
  const auto damage = std::make_shared<TableDamage>();
  const auto jobs = std::make_shared<BackgroundJobs>();
  const auto new_logs = std::make_shared<NewLogs>();
  const auto logged = std::make_shared<LoggedKeys>();
  options.listeners.insert(options.listeners.end(), {new_logs, logged});  // the store keeps them
  auto opened = open_db(options, dir, *holes, damage, jobs);
  if (!opened) return std::unexpected(opened.error());

  std::unique_ptr<rocksdb::DB> store = *std::move(opened);
  auto mark = SyncedMark::open(mark_path);
  if (!mark) return std::unexpected(mark.error());
  const uint64_t last = store->GetLatestSequenceNumber();
  if (synced > last) {  // the trial above leaves damaged logs to the opening
    return std::unexpected(
        Status(StatusCode::kCorruption, short_log_words(dir, last, synced) + ". " + advice));
  }
  delete_replayed_logs(*store);
  damage->recall(*store);
  mark_manifest(*store, *mark);
  if (const auto found = mark->found()) mark->set(*found);  // this start may never sync
  std::unique_ptr<RocksEngine> engine(new RocksEngine(std::make_unique<Impl>(
      dir, std::move(holes), std::move(store), damage, jobs, *new_logs, *std::move(mark), memory)));
  engine->impl_->dir_lock = std::move(dir_lock);
  engine->impl_->logged = logged;
  if (!*format) {
    // Either new, or its creation was cut short before the format was written; nothing was stored
    // then.
    bool empty = true;
    Status status = engine->scan({}, {}, [&](std::string_view, std::string_view) {
      empty = false;
      return false;
    });
    if (status.ok() && !empty) {
      status =
          Status(StatusCode::kCorruption, "data directory " + dir + " has lost its file FORMAT");
    }
    if (status.ok()) {
      engine->impl_->mark_synced();  // from now on a store without a mark has lost it
      status = write_format(dir, kFormatOfNewStore);
    }
    if (!status.ok()) return std::unexpected(status);
  }
  return engine;
}

std::vector<Result<std::optional<std::string>>> RocksEngine::multi_get(
    std::span<const std::string> keys) {
  std::vector<Result<std::optional<std::string>>> results(keys.size());
  struct Miss {
    size_t index;  // among the keys
    ValueCache::Ticket ticket;
  };
  std::vector<Miss> misses;
  std::vector<rocksdb::Slice> slices;
  for (const std::string& key : keys) impl_->values.prefetch(key);
  for (size_t i = 0; i < keys.size(); ++i) {
    Miss miss{i, 0};
    if (auto cached = impl_->values.find(keys[i], miss.ticket); cached && cached->left_out == 0) {
      *results[i] = std::move(cached->bytes);
      continue;
    }
    misses.push_back(miss);
    slices.emplace_back(keys[i]);
  }
  if (misses.empty()) return results;

  std::vector<rocksdb::PinnableSlice> values(misses.size());
  std::vector<rocksdb::Status> statuses(misses.size());
  rocksdb::DB& db = *impl_->db;
  db.MultiGet(rocksdb::ReadOptions(), db.DefaultColumnFamily(), misses.size(), slices.data(),
              values.data(), statuses.data());
  for (size_t m = 0; m < misses.size(); ++m) {
    // A table that does not open also fails those keys of a batch that lie outside of it.
    if (misses.size() > 1 && !statuses[m].ok() && !statuses[m].IsNotFound()) {
      values[m].Reset();
      statuses[m] = db.Get({}, db.DefaultColumnFamily(), slices[m], &values[m]);
    }
    auto& result = results[misses[m].index];
    const auto found = statuses[m].ok() ? std::optional(view(values[m])) : std::nullopt;
    *result = impl_->values.fill(view(slices[m]), found, misses[m].ticket);
    if (result->has_value() || statuses[m].IsNotFound()) continue;
    if (!statuses[m].ok()) {
      result = std::unexpected(impl_->damage->note_read(db, from_rocks(statuses[m])));
      continue;
    }
    if (values[m].IsPinned()) {
      *result = view(values[m]);
    } else {
      *result = std::move(*values[m].GetSelf());
    }
  }
  return results;
}

std::optional<CachedValue> RocksEngine::find_cached(std::string_view key) {
  ValueCache::Ticket ticket = 0;
  return impl_->values.find(key, ticket);
}

Status RocksEngine::write(std::span<const Mutation> mutations, bool sync) {
  constexpr size_t kBytesPerMutation = 16;  // type and lengths, generously
  size_t bytes = 64;
  for (const Mutation& mutation : mutations) {
    bytes +=
        kBytesPerMutation + mutation.key.size() + (mutation.value ? mutation.value->size() : 0);
  }
  rocksdb::WriteBatch batch = impl_->new_batch(bytes);
  impl_->logged->add_if_due(*this, batch);
  for (const Mutation& mutation : mutations) {
    const rocksdb::Status added =
        mutation.value ? batch.Put(mutation.key, *mutation.value) : batch.Delete(mutation.key);
    if (!added.ok()) return from_rocks(added);
  }
  const Status written = impl_->write(batch, sync);
  impl_->logged->note_write(written);
  for (const Mutation& mutation : mutations) impl_->values.prefetch(mutation.key);
  for (const Mutation& mutation : mutations) {
    // After a failed write, only the map knows what is stored.
    if (written.ok() && mutation.value && !mutation.is_cold) {
      impl_->values.put(mutation.key, *mutation.value);
    } else {
      impl_->values.erase(mutation.key);
    }
  }
  if (written.ok() && !mutations.empty()) log_keys_if_due();  // this write may have begun a log
  return written;
}

Status RocksEngine::sync() {
  if (Status status = impl_->torn.check(); !status.ok()) return status;
  const rocksdb::Status synced = impl_->db->FlushWAL(true);
  if (synced.ok()) impl_->mark_synced();
  return impl_->torn.note_sync(synced);
}

std::shared_ptr<const Snapshot> RocksEngine::snapshot() {
  return std::make_shared<const RocksSnapshot>(*impl_->db);
}

Status RocksEngine::scan(std::string_view begin, std::string_view end, const Visitor& visit,
                         const Snapshot* at) {
  rocksdb::ReadOptions options;
  if (at != nullptr) options.snapshot = static_cast<const RocksSnapshot*>(at)->get();
  return impl_->damage->note_read(*impl_->db, impl_->scan.run(options, begin, end, visit));
}

std::vector<std::string> RocksEngine::keys_in_gap(std::string_view begin, std::string_view end,
                                                  size_t count) {
  return keys_table_by_table(*impl_->db, begin, end, count);
}

Status RocksEngine::delete_range(std::string_view begin, std::string_view end, bool sync) {
  assert(!end.empty());
  if (begin >= end) return {};
  rocksdb::WriteBatch batch = impl_->new_batch();
  const rocksdb::Status added = batch.DeleteRange(begin, end);
  if (!added.ok()) return from_rocks(added);
  const Status written = impl_->write(batch, sync);
  impl_->values.erase_range(begin, end);
  if (written.ok()) impl_->reclaimer.reclaim(begin, end);
  return written;
}

void RocksEngine::give_back(std::string_view begin, std::string_view end) {
  impl_->reclaimer.reclaim(begin, end);
}

uint64_t RocksEngine::approximate_bytes(std::string_view begin, std::string_view end) {
  assert(!end.empty());
  rocksdb::SizeApproximationOptions options;
  options.include_memtables = true;
  const rocksdb::Range range(begin, end);
  uint64_t bytes = 0;
  rocksdb::DB& db = *impl_->db;
  const rocksdb::Status status =
      db.GetApproximateSizes(options, db.DefaultColumnFamily(), &range, 1, &bytes);
  return status.ok() ? bytes : 0;
}

Result<BackupList> RocksEngine::backup(const BackupStep& step) {
  if (step.kind != BackupStep::kCreate) return impl_->checkpoints.run(step);
  if (Status status = impl_->torn.check(); !status.ok()) return std::unexpected(status);
  impl_->damage->check_files(*impl_->db);
  const std::string words = impl_->damage->words();
  if (words.empty()) return impl_->checkpoints.run(step);
  return std::unexpected(Status(StatusCode::kCorruption, "the store is damaged: " + words));
}

EngineFigures RocksEngine::figures() {
  EngineFigures figures = impl_->jobs->figures();
  impl_->db->GetIntProperty(rocksdb::DB::Properties::kEstimatePendingCompactionBytes,
                            &figures.pending_bytes);
  figures.damaged_logs = impl_->logs.found();
  figures.has_unsaved_writes = impl_->logs.has_unsaved_writes();
  if (impl_->torn.is_final()) {
    // A damaged store may not open again, and can still be read.
    figures.needs_reopening =
        impl_->damage->check_files(*impl_->db) && impl_->damage->words().empty();
    figures.needs_restart = !figures.needs_reopening;
  }
  return figures;
}

std::string RocksEngine::damage() {
  impl_->torn.flush_if_needed();
  impl_->logs.look();
  impl_->damage->look_at_files(*impl_->db);
  impl_->damage->let_tables_pile_up(*impl_->db);
  impl_->damage->remember(*impl_->db);
  return impl_->damage->words();
}

}  // namespace torc::storage
