#include "storage/rocks/background_jobs.h"

#include <sys/resource.h>

#include "storage/rocks/process_end.h"

namespace torc::storage {

// Compactions give way to requests: when these need all processors, a compaction still gets about a
// quarter of one. With less, it would fall behind, and the writes would wait for it.
void BackgroundJobs::OnCompactionBegin(rocksdb::DB* /*db*/,
                                       const rocksdb::CompactionJobInfo& /*job*/) {
  constexpr int kNice = 5;
  setpriority(PRIO_PROCESS, 0, kNice);  // of this thread, in Linux
  const std::lock_guard lock(mutex_);
  ++figures_.compactions_running;
}

void BackgroundJobs::OnCompactionCompleted(rocksdb::DB* /*db*/,
                                           const rocksdb::CompactionJobInfo& job) {
  const std::lock_guard lock(mutex_);
  --figures_.compactions_running;
  ++figures_.compactions;
  figures_.compacted_bytes += job.stats.total_output_bytes;
}

void BackgroundJobs::OnFlushCompleted(rocksdb::DB* /*db*/, const rocksdb::FlushJobInfo& /*job*/) {
  ++flushes_;
}

void BackgroundJobs::OnStallConditionsChanged(const rocksdb::WriteStallInfo& stall) {
  const std::lock_guard lock(mutex_);
  figures_.is_stalled = stall.condition.cur != rocksdb::WriteStallCondition::kNormal;
  if (figures_.is_stalled) ++figures_.stalls;
}

EngineFigures BackgroundJobs::figures() const {
  const std::lock_guard lock(mutex_);
  EngineFigures figures = figures_;
  figures.flushes = flushes_;
  return figures;
}

// A full disk is not final, unless a new log cannot be created or an older one synced: RocksDB goes
// on by itself when there is room, except as torn_log.h says.
void BackgroundJobs::OnBackgroundError(rocksdb::BackgroundErrorReason reason,
                                       rocksdb::Status* error) {
  using Severity = rocksdb::Status::Severity;
  // Without paranoid checks, RocksDB would forget a failed flush, and a wait for it would not end.
  // Compactions are meant to fail in such a store.
  if (error->severity() == Severity::kNoError &&
      reason != rocksdb::BackgroundErrorReason::kCompaction)
    *error = {*error, error->IsNoSpace() ? Severity::kHardError : Severity::kFatalError};
  // TableDamage is asked first, and has taken back the error of a compaction that met damage.
  if (error->severity() >= Severity::kFatalError) end_process(error->ToString());
}

}  // namespace torc::storage
