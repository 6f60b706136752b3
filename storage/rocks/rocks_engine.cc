#include "storage/rocks/rocks_engine.h"

#include <rocksdb/db.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <atomic>
#include <cassert>
#include <filesystem>

#include "storage/keys/key_codec.h"
#include "storage/recovery/log_holes.h"
#include "storage/recovery/log_stamp.h"
#include "storage/recovery/manifest.h"
#include "storage/recovery/store_opening.h"
#include "storage/recovery/synced_mark.h"
#include "storage/recovery/table_damage.h"
#include "storage/recovery/torn_log.h"
#include "storage/rocks/background_jobs.h"
#include "storage/rocks/checkpoints.h"
#include "storage/rocks/compaction_room.h"
#include "storage/rocks/compression_ratio.h"
#include "storage/rocks/data_dir.h"
#include "storage/rocks/hash_memtable.h"
#include "storage/rocks/logged_keys.h"
#include "storage/rocks/memtables.h"
#include "storage/rocks/rocks_options.h"
#include "storage/rocks/rocks_scan.h"
#include "storage/rocks/rocks_status.h"
#include "storage/rocks/space_reclaimer.h"
#include "storage/rocks/store_files.h"
#include "storage/rocks/sweep_filter.h"
#include "storage/rocks/value_cache.h"
#include "storage/rocks/write_batch.h"

namespace torc::storage {
namespace {

namespace fs = std::filesystem;

// A batch of so many bytes holds large values.
constexpr size_t kLargeBatchBytes = 1 << 20;
// A small value is cached by itself, and to cache its block as well takes a fifth of the read. But
// RocksDB caches the blocks of an index only together with it. So one read in so many does both,
// which soon brings in the parts of the indexes that are used often.
constexpr uint32_t kReadsPerFill = 8;

std::string_view view(const rocksdb::Slice& bytes) {
  return {bytes.data(), bytes.size()};
}

// As the keys that a scan has listed are. The next ones are likely to be in the same blocks.
bool are_neighbours(std::span<const rocksdb::Slice> keys) {
  return keys.size() > 1 && keys.front().difference_offset(keys.back()) >= kPartitionPrefixBytes;
}

}  // namespace

struct RocksEngine::Impl {
  Impl(const std::string& dir, std::unique_ptr<LogHoles> found_holes,
       std::unique_ptr<rocksdb::DB> store, std::shared_ptr<TableDamage> found,
       std::shared_ptr<BackgroundJobs> running, SyncedMark synced, const StoreMemory& memory)
      : holes(std::move(found_holes)),
        db(std::move(store)),
        damage(std::move(found)),
        jobs(std::move(running)),
        mark(std::move(synced)),
        memtable_bytes(memory.memtable_bytes),
        values(value_cache_bytes(memory.cache_bytes)),
        reclaimer(*db),
        checkpoints(*db, dir) {}

  std::atomic<uint32_t> format = 0;
  Examination examination;
  std::vector<fs::path> kept_files;
  std::unique_ptr<DirLock> dir_lock;
  std::unique_ptr<LogHoles> holes;  // the options of the store point to it
  std::unique_ptr<rocksdb::DB> db;
  std::shared_ptr<TableDamage> damage;
  std::shared_ptr<BackgroundJobs> jobs;
  std::shared_ptr<LoggedKeys> logged;
  std::shared_ptr<SweepFilters> filters;
  CompressionRatio compression;
  std::once_flag first_write;
  bool has_written = false;  // else its start may have been refused, and must leave it as it is
  RocksScan scan{*db};
  TornLog torn{*db};
  const std::string log_stamp = log_stamp_of(*db);
  SyncedMark mark;
  uint64_t marked_flushes = 0;
  const size_t memtable_bytes;
  // RocksDB finds a record by twenty reads of memory, one after the other; this one by two.
  ValueCache values;
  std::atomic<uint32_t> table_reads = 0;
  SpaceReclaimer reclaimer;
  Checkpoints checkpoints;

  uint64_t bytes_of(const rocksdb::Range& range, bool in_memtables, bool in_tables) const {
    rocksdb::SizeApproximationOptions options;
    options.include_memtables = in_memtables;
    options.include_files = in_tables;
    uint64_t bytes = 0;
    const rocksdb::Status status =
        db->GetApproximateSizes(options, db->DefaultColumnFamily(), &range, 1, &bytes);
    return status.ok() ? bytes : 0;
  }
  bool takes_last_write() const {
    return has_written && can_create_files(db->GetName()) && !jobs->figures().is_stalled;
  }
  rocksdb::WriteBatch new_batch() const {
    rocksdb::WriteBatch batch;
    batch.PutLogData(log_stamp);
    return batch;
  }
  Status write(rocksdb::WriteBatch& batch, bool sync, std::span<const std::string_view> keys = {}) {
    std::call_once(first_write, [this] {
      damage->wait_for_writes(*db);
      if (damage->words().empty()) reclaimer.rewrite_old_tables();
    });
    if (Status status = torn.check(); !status.ok()) return status;
    if (batch.GetDataSize() >= kLargeBatchBytes) limit_memtables(*db, memtable_bytes);
    rocksdb::WriteOptions options;
    options.sync = sync;
    const UpcomingKeys upcoming(keys);
    const rocksdb::Status written = damage->write(*db, options, batch);
    has_written = true;
    if (sync && written.ok()) mark_synced();
    return torn.note_write(written);
  }
  // REQUIRES: everything written is durable, and this is the one thread that writes.
  void mark_synced() {
    // The record of a compaction needs no mark: without it, its inputs are missed.
    if (const uint64_t flushes = jobs->flushes(); std::exchange(marked_flushes, flushes) != flushes)
      mark_manifest(*db, mark);
    mark.set(db->GetLatestSequenceNumber());
  }
};

RocksEngine::RocksEngine(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

RocksEngine::~RocksEngine() {
  if (impl_->takes_last_write()) log_keys_if_due();
}

const Examination& RocksEngine::examination() const {
  return impl_->examination;
}

const std::vector<fs::path>& RocksEngine::kept_files() const {
  return impl_->kept_files;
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
  const bool has_store = *format || !is_missing(fs::path(dir) / "CURRENT");
  const auto found = has_store ? examine_store(dir, options) : Examination();
  if (!found) return std::unexpected(found.error());
  if (found->verdict > (loss == LogLoss::kAccept ? Verdict::kBehind : Verdict::kDamaged))
    return std::unexpected(refusal_of(dir, *found));

  // Before the logs are deleted, since it can fail. A new file holds no mark until the first sync.
  auto mark = SyncedMark::open(fs::path(dir) / kSyncedFile);
  if (!mark) return std::unexpected(mark.error());
  auto kept = keep_doubtful_files(dir, *found);
  if (!kept) return std::unexpected(kept.error());
  auto holes = replay_as_examined(*found, options);
  const auto damage = std::make_shared<TableDamage>();
  const auto jobs = std::make_shared<BackgroundJobs>();
  const auto logged = std::make_shared<LoggedKeys>();
  // `damage` takes back errors that `jobs` would end at.
  options.listeners = {logged, damage, jobs};
  const auto filters = std::make_shared<SweepFilters>();
  options.compaction_filter_factory = filters;
  damage->note(found->table_error);
  auto store = open_db(options, dir, *found);
  if (!store) return std::unexpected(store.error());

  damage->recall(**store);
  mark_manifest(**store, *mark);
  if (const auto synced = mark->found()) mark->set(*synced);  // this start may never sync
  std::unique_ptr<RocksEngine> engine(new RocksEngine(std::make_unique<Impl>(
      dir, std::move(holes), *std::move(store), damage, jobs, *std::move(mark), memory)));
  engine->impl_->examination = *found;
  engine->impl_->kept_files = *std::move(kept);
  engine->impl_->dir_lock = std::move(dir_lock);
  engine->impl_->logged = logged;
  engine->impl_->filters = filters;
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
    if (!status.ok()) return std::unexpected(status);
    engine->impl_->mark_synced();  // from now on a store without a mark has lost it
  }
  engine->impl_->format = format->value_or(0);
  if (engine->format() < kPreviousFormat) {
    if (Status status = engine->raise_format(kPreviousFormat); !status.ok())
      return std::unexpected(status);
  }
  return engine;
}

uint32_t RocksEngine::format() {
  return impl_->format;
}

Status RocksEngine::raise_format(uint32_t newer) {
  Status status = write_format(impl_->db->GetName(), newer);
  if (status.ok()) impl_->format = newer;
  return status;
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
  bool has_large = false;
  visit_cached(std::vector<std::string_view>(keys.begin(), keys.end()),
               [&](size_t i, std::string_view found, size_t bytes) {
                 if (found.size() == bytes) results[i]->emplace(found);
               });
  for (size_t i = 0; i < keys.size(); ++i) {
    if (*results[i]) continue;
    Miss miss{i, 0};
    auto cached = impl_->values.find(keys[i], miss.ticket);
    if (cached && cached->left_out == 0) {
      *results[i] = std::move(cached->bytes);
      continue;
    }
    has_large |= cached.has_value();
    misses.push_back(miss);
    slices.emplace_back(keys[i]);
  }
  if (misses.empty()) return results;

  std::vector<rocksdb::PinnableSlice> values(misses.size());
  std::vector<rocksdb::Status> statuses(misses.size());
  rocksdb::DB& db = *impl_->db;
  rocksdb::ReadOptions options;
  options.fill_cache =
      has_large || are_neighbours(slices) || ++impl_->table_reads % kReadsPerFill == 0;
  db.MultiGet(options, db.DefaultColumnFamily(), misses.size(), slices.data(), values.data(),
              statuses.data());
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
      result = std::unexpected(impl_->damage->note_read(from_rocks(statuses[m])));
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

void RocksEngine::visit_cached(std::span<const std::string_view> keys, const CacheVisitor& visit) {
  impl_->values.visit(keys, visit);
}

Status RocksEngine::write(std::span<const Mutation> mutations, bool sync) {
  rocksdb::WriteBatch first = impl_->new_batch();
  impl_->logged->add_if_due(*this, first);
  rocksdb::WriteBatch batch = with_mutations(first, mutations);
  std::vector<std::string_view> keys(mutations.size());
  std::ranges::transform(mutations, keys.begin(), &Mutation::key);
  const Status written = impl_->write(batch, sync, keys);
  impl_->logged->note_write(written);
  impl_->values.note_write(mutations, written.ok());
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
  return impl_->damage->note_read(impl_->scan.run(options, begin, end, visit));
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

void RocksEngine::sweep_with(const std::shared_ptr<const Sweeper>& sweeper) {
  impl_->filters->set(sweeper);
}

uint64_t RocksEngine::approximate_bytes(std::string_view begin, std::string_view end) {
  assert(!end.empty());
  return impl_->bytes_of({begin, end}, true, true);
}

uint64_t RocksEngine::uncompressed_bytes(std::string_view begin, std::string_view end) {
  if (!impl_->damage->words().empty()) return approximate_bytes(begin, end);
  const EngineFigures jobs = impl_->jobs->figures();
  const double ratio = impl_->compression.of(*impl_->db, jobs.flushes + jobs.compactions);
  const auto in_tables = static_cast<double>(impl_->bytes_of({begin, end}, false, true));
  return impl_->bytes_of({begin, end}, true, false) + static_cast<uint64_t>(in_tables * ratio);
}

Result<BackupList> RocksEngine::backup(const BackupStep& step) {
  const bool flushes = step.kind == BackupStep::kCreate || step.kind == BackupStep::kPrepare ||
                       step.kind == BackupStep::kDraft;
  if (!flushes) return impl_->checkpoints.run(step);
  if (Status status = impl_->torn.check(); !status.ok()) return std::unexpected(status);
  const std::string words = impl_->damage->words();
  if (words.empty()) return impl_->checkpoints.run(step);
  return std::unexpected(Status(StatusCode::kCorruption, "the store is damaged: " + words));
}

EngineFigures RocksEngine::figures() {
  EngineFigures figures = impl_->jobs->figures();
  impl_->db->GetIntProperty(rocksdb::DB::Properties::kEstimatePendingCompactionBytes,
                            &figures.pending_bytes);
  figures.compaction_room = compaction_room(*impl_->db);
  figures.damaged_logs = impl_->examination.verdict == Verdict::kBehind ? 1 : 0;
  if (impl_->torn.is_final()) {
    // A damaged store may not open again, and can still be read.
    figures.needs_reopening = impl_->damage->words().empty();
    figures.needs_restart = !figures.needs_reopening;
  }
  return figures;
}

std::string RocksEngine::damage() {
  impl_->torn.flush_if_needed();
  impl_->damage->let_tables_pile_up(*impl_->db);
  impl_->damage->remember(*impl_->db);
  return impl_->damage->words();
}

}  // namespace torc::storage
