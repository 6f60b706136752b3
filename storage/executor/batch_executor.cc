#include "storage/executor/batch_executor.h"

#include <algorithm>
#include <cassert>
#include <iterator>
#include <limits>
#include <set>
#include <string>
#include <string_view>

#include "storage/engine/stored_number.h"
#include "storage/executor/read_records.h"
#include "storage/keys/key_codec.h"
#include "storage/partitions/measure.h"
#include "storage/partitions/purge.h"
#include "storage/partitions/read_range.h"
#include "storage/records/record.h"
#include "storage/records/record.pb.h"

namespace torc::storage {
namespace {

bool runs_alone(const StorageRequest& request) {
  if (const auto* const meta = std::get_if<WriteMeta>(&request.op)) return meta->format != 0;
  return std::holds_alternative<ReadRecords>(request.op) ||
         std::holds_alternative<ReadRange>(request.op) ||
         std::holds_alternative<OpenSnapshot>(request.op) ||
         std::holds_alternative<CloseSnapshot>(request.op) ||
         std::holds_alternative<ReadBlock>(request.op) ||
         std::holds_alternative<StoreBlock>(request.op) ||
         std::holds_alternative<DropPartitions>(request.op) ||
         std::holds_alternative<MarkFlushes>(request.op) ||
         std::holds_alternative<ReadDigest>(request.op) ||
         std::holds_alternative<FindGarbage>(request.op) ||
         std::holds_alternative<PurgeRecords>(request.op) ||
         std::holds_alternative<ShedValues>(request.op) ||
         std::holds_alternative<CountKeys>(request.op) ||
         std::holds_alternative<RunJob>(request.op) ||
         std::holds_alternative<BackupStep>(request.op);
}

template <typename Value>
StorageResult answer(uint64_t tag, Result<Value> outcome) {
  if (!outcome) return {tag, std::move(outcome).error(), {}};
  return {tag, {}, *std::move(outcome)};
}

// Deleted records take space until their tables are rewritten, which is done when they were so many
// bytes, and this part of the store.
constexpr uint64_t kDeletedBytesMin = 4 << 20;
constexpr uint64_t kDeletedShare = 8;
constexpr uint64_t kEndOfTime = std::numeric_limits<uint64_t>::max();

std::string encode_summary(const Overview& overview) {
  pb::StoreSummary summary;
  summary.set_version_bound(overview.bounds.highest());
  summary.set_flush_bound(overview.flush_bounds.highest());
  return summary.SerializeAsString();
}

bool holds_records(Engine& engine) {
  bool found = false;
  const KeyRange range = data_range();
  const Status scanned =
      engine.scan(range.begin, range.end, [&](std::string_view, std::string_view) {
        found = true;
        return false;
      });
  return found || !scanned.ok();
}

Overview read_overview(Engine& engine) {
  const auto stored = engine.get(summary_key());
  if (stored && !*stored && !holds_records(engine)) return {};
  pb::StoreSummary summary;
  auto typed = TypedKeys::load(engine);
  const bool is_sound = stored && *stored && summary.ParseFromString(**stored) && typed &&
                        summary.version_bound() != 0;
  // Where nothing is known, every write reads.
  if (!is_sound) summary.set_version_bound(kEndOfTime);
  return {.bounds = VersionBounds(summary.version_bound()),
          .flush_bounds = VersionBounds(is_sound ? summary.flush_bound() : kEndOfTime),
          .typed = typed ? *std::move(typed) : TypedKeys(),
          .heads = {}};
}

}  // namespace

BatchExecutor::BatchExecutor(Engine& engine, size_t value_bytes_max)
    : engine_(engine),
      value_bytes_max_(value_bytes_max),
      overview_(read_overview(engine_)),
      // A mark that cannot be read is 0: then the store is behind whatever others saw.
      batches_(read_number(engine, kDiskMarkName).value_or(0)),
      disk_mark_(batches_) {
  overview_.flushes = &engine_.flushes();
  if (overview_.bounds.highest() == kEndOfTime) overview_.typed.hold_all();
}

std::vector<StorageResult> BatchExecutor::finish(Batch& batch) const {
  if (batch.asks_usage()) {
    const KeyRange all = data_range();
    const ReadUsageResult usage{
        .bytes = engine_.approximate_bytes(all.begin, all.end),
        .damage = engine_.damage(),
        .uncompressed_bytes = engine_.uncompressed_bytes(all.begin, all.end)};
    batch.answer_usage(usage);
  }
  std::vector<StorageResult> results = batch.take_results();
  for (StorageResult& result : results) {
    result.disk_mark = disk_mark_;
    if (auto* const meta = std::get_if<ReadMetaResult>(&result.value))
      meta->format = engine_.format();
  }
  return results;
}

Status BatchExecutor::write(std::vector<Mutation> mutations, bool sync) {
  const uint64_t mark = std::max(batches_, disk_mark_min_) + 1;
  mutations.push_back(number_mutation(kDiskMarkName, mark));
  if (has_unsaved_flushes_) mutations.push_back(engine_.flushes().save());
  for (const Mutation& mutation : mutations) overview_.heads.forget(mutation.key);
  Status written = engine_.write(mutations, sync);
  for (const Mutation& mutation : mutations) keys_.note_write(mutation.key);
  if (!written.ok()) return written;
  for (const Mutation& mutation : mutations) {
    if (mutation.value) overview_.heads.note(mutation.key, *mutation.value);
  }
  batches_ = mark;
  has_unsaved_flushes_ = false;
  has_unsynced_ = !sync;  // a synced write takes everything before it along
  if (sync) disk_mark_ = batches_;
  return {};
}

template <typename Together>
std::vector<StorageResult> BatchExecutor::execute_front(std::vector<StorageRequest>& requests,
                                                        Together together) {
  const auto alone = std::ranges::find_if(requests, runs_alone);
  if (alone != requests.end() && alone == requests.begin()) {
    std::vector<StorageResult> results;
    results.push_back(execute_alone(requests.front()));
    requests.erase(requests.begin());
    return results;
  }
  std::vector<StorageRequest> behind(std::make_move_iterator(alone),
                                     std::make_move_iterator(requests.end()));
  requests.erase(alone, requests.end());
  auto results = together();
  std::ranges::move(behind, std::back_inserter(requests));
  return results;
}

std::vector<StorageResult> BatchExecutor::execute_reads(std::vector<StorageRequest>& requests) {
  assert(std::ranges::all_of(requests, [](const auto& r) {
    return lane_of(r) != Lane::kWrites && lane_of(r) != Lane::kScans;
  }));
  return execute_front(requests, [&] {
    Batch batch(std::move(requests));
    requests = batch.load(engine_, value_bytes_max_);
    batch.run();
    return finish(batch);
  });
}

uint64_t BatchExecutor::stored_bytes(uint32_t partition, std::string_view key) const {
  if (partition >= kPartitionsMax) return 0;
  return engine_.approximate_bytes_of(data_key(partition, key));
}

std::optional<StorageResult> BatchExecutor::execute_cached(StorageRequest& request) const {
  if (auto* const reads = std::get_if<ReadRecords>(&request.op)) {
    skip_untyped(overview_.typed, *reads);
    if (!read_cached_records(engine_, *reads)) return {};
    return StorageResult{request.tag, {}, std::move(*reads), disk_mark_};
  }
  const auto* const read = std::get_if<ReadRecord>(&request.op);
  if (read == nullptr || read->partition >= kPartitionsMax) return {};
  auto cached = engine_.find_cached(data_key(read->partition, read->key));
  if (!cached) return {};
  const size_t bytes = cached->bytes.size() + cached->left_out;
  const bool is_summary = bytes > read->record_bytes_max;
  const auto record = RecordView::parse(cached->bytes);  // fails if more than the value is cut off
  if (!record || (cached->left_out > 0 && !is_summary)) return {};
  if (is_summary)
    cached->bytes = cached->bytes.substr(0, cached->bytes.size() - record->value.size());
  const size_t left_out = bytes - cached->bytes.size();
  StorageResult result{request.tag, {}, ReadRecordResult{std::move(cached->bytes), left_out}};
  result.disk_mark = disk_mark_;
  return result;
}

std::vector<StorageResult> BatchExecutor::execute_writes(std::vector<StorageRequest>& requests,
                                                         bool sync) {
  return execute_front(requests, [&] { return execute_batch(requests, sync, false); });
}

StorageResult BatchExecutor::execute_scan(const StorageRequest& request) {
  if (const auto* run = std::get_if<RunJob>(&request.op)) {
    run->job();
    return {request.tag, {}, RunJobResult{}};
  }
  if (const auto* range = std::get_if<ReadRange>(&request.op)) {
    // Until a compaction has come by, a scan would have to pass all that is flushed.
    if (range->database &&
        overview_.flush_bounds.of(range->partition) < engine_.flushes().of(*range->database))
      return {request.tag, {}, ReadRangeResult{.keys = {}, .next = kPositionsEnd}};
    return answer(request.tag, read_range(engine_, *range));
  }
  if (const auto* digest = std::get_if<ReadDigest>(&request.op)) {
    const PurgeMark swept = engine_.marks().of(digest->partition);
    StorageResult result = answer(request.tag, read_digest(engine_, *digest));
    if (auto* const read = std::get_if<ReadDigestResult>(&result.value)) read->swept = swept;
    return result;
  }
  if (const auto* find = std::get_if<FindGarbage>(&request.op)) {
    return answer(request.tag, find_garbage(engine_, *find));
  }
  if (const auto* count = std::get_if<CountKeys>(&request.op)) {
    CountKeysResult counts = keys_.count(engine_, *count);
    if (count->measures) counts.sizes = measure_partitions(engine_, count->partitions);
    return {request.tag, {}, std::move(counts)};
  }
  if (const auto* backup = std::get_if<BackupStep>(&request.op)) {
    return answer(request.tag, engine_.backup(*backup));
  }
  return answer(request.tag, bulk_.read_block(std::get<ReadBlock>(request.op)));
}

StorageResult BatchExecutor::execute_alone(StorageRequest& request) {
  if (auto* const reads = std::get_if<ReadRecords>(&request.op)) {
    skip_untyped(overview_.typed, *reads);
    read_records(engine_, *reads, value_bytes_max_);
    return {request.tag, {}, std::move(*reads), disk_mark_};
  }
  if (std::holds_alternative<OpenSnapshot>(request.op)) {
    return {request.tag, {}, bulk_.open_snapshot()};
  }
  if (const auto* close = std::get_if<CloseSnapshot>(&request.op)) {
    bulk_.close_snapshot(close->snapshot);
    return {request.tag, {}, CloseSnapshotResult{}};
  }
  if (const auto* meta = std::get_if<WriteMeta>(&request.op)) {
    if (meta->format > engine_.format()) {
      if (Status marked = engine_.raise_format(meta->format); !marked.ok())
        return {request.tag, std::move(marked), {}};
    }
    std::vector<StorageRequest> alone;
    alone.push_back(std::move(request));
    return std::move(execute_batch(alone, true, false).front());
  }
  if (const auto* dropped = std::get_if<DropPartitions>(&request.op)) {
    return {request.tag, drop(*dropped), DropPartitionsResult{}};
  }
  if (const auto* flushes = std::get_if<MarkFlushes>(&request.op)) {
    return {request.tag, flush(*flushes), WriteMetaResult{}};
  }
  if (const auto* purged = std::get_if<PurgeRecords>(&request.op)) {
    return {request.tag, purge(*purged), PurgeRecordsResult{}};
  }
  if (const auto* shed = std::get_if<ShedValues>(&request.op)) {
    engine_.shed_up_to(shed->past_ms);
    return {request.tag, {}, ShedValuesResult{give_back(shed->bytes, shed->is_disk_low)}};
  }
  if (auto* block = std::get_if<StoreBlock>(&request.op)) return answer(request.tag, store(*block));
  return execute_scan(request);
}

Status BatchExecutor::drop(const DropPartitions& request) {
  overview_.heads.forget_all();
  const Status dropped = bulk_.drop(request);
  for (const uint32_t partition : request.partitions) keys_.note_change(partition);
  return dropped.ok() ? write({}, false) : dropped;  // so that the next sync has work
}

Status BatchExecutor::flush(const MarkFlushes& request) {
  engine_.flushes().raise(request.flushes);
  overview_.heads.forget_all();
  keys_.note_change_of_all();
  has_unsaved_flushes_ = true;
  const Status written = write({}, true);
  if (const uint64_t bytes = engine_.flushed_bytes(); bytes > 0)
    give_back(bytes, request.is_disk_low);
  return written;
}

Status BatchExecutor::purge(const PurgeRecords& request) {
  const auto purged = purged_with(request.partition, request.mark.hlc);
  if (!purged) return purged.error();
  const bool marks = request.next >= kPositionsEnd &&
                     request.partition < PurgeMarks::kPartitionsMax &&
                     request.mark.covers(engine_.marks().of(request.partition));
  std::vector<Mutation> marking;
  if (marks) marking.push_back(SweptEngine::marking(request.partition, request.mark));
  if (Status removed =
          remove({.bytes = request.bytes}, request.partition, *purged, std::move(marking));
      !removed.ok()) {
    return removed;
  }
  if (marks) {
    engine_.on_marked(request.partition, request.mark);
    overview_.heads.forget(partition_range(request.partition));
  }
  // Before the last piece there is no mark that a compaction could follow.
  if (request.next >= kPositionsEnd && deleted_bytes_ > 0) give_back(0, request.is_disk_low);
  return {};
}

Result<uint64_t> BatchExecutor::purged_with(uint32_t partition, uint64_t hlc) const {
  const auto purged = read_number(engine_, purged_name(partition));
  return purged ? std::max(*purged, hlc) : purged;
}

Status BatchExecutor::remove(const Garbage& garbage, uint32_t partition, uint64_t purged,
                             std::vector<Mutation> mutations) {
  deleted_bytes_ += garbage.bytes;
  if (garbage.keys.empty() && mutations.empty()) return {};
  mutations.reserve(mutations.size() + garbage.keys.size() + 3);
  for (const std::string& key : garbage.keys) mutations.push_back({key, std::nullopt});
  mutations.push_back(number_mutation(purged_name(partition), purged));
  return write(std::move(mutations), false);
}

bool BatchExecutor::give_back(uint64_t more_bytes, bool is_disk_low) {
  const KeyRange all = data_range();
  const uint64_t bytes = deleted_bytes_ + more_bytes;
  const bool is_much = bytes >= kDeletedBytesMin &&
                       bytes * kDeletedShare >= engine_.uncompressed_bytes(all.begin, all.end);
  // Compactions follow only the marks that are durable.
  if ((!is_much && !is_disk_low) || !sync().ok()) return false;
  engine_.give_back(all.begin, all.end);
  deleted_bytes_ = 0;
  return true;
}

Result<StoreBlockResult> BatchExecutor::store(StoreBlock& request) {
  std::vector<StorageRequest> requests;
  RecordBlockReader reader(request.block);
  std::string_view engine_key;
  std::string_view record;
  while (reader.next(engine_key, record)) {
    const auto key = decode_data_key(engine_key);
    if (!key) return std::unexpected(Status(StatusCode::kInvalidArgument, "a malformed key"));
    requests.push_back(
        {0, MergeRecord{key->partition, std::string(key->key), std::string(record), 0}});
  }
  if (!reader.ok() || reader.summary() != request.expected) {
    return std::unexpected(Status(StatusCode::kCorruption, "the block is not what was sent"));
  }
  for (const PurgedRange& range : request.purged) {
    if (request.is_catch_up) {
      if (Status dropped = drop_missed(range); !dropped.ok()) return std::unexpected(dropped);
      continue;
    }
    const auto purged = drop_purged(range, requests);
    if (!purged) return std::unexpected(purged.error());
    request.values.emplace_back(purged_name(range.partition), std::to_string(*purged));
  }
  if (!request.values.empty()) requests.push_back({0, WriteMeta{std::move(request.values)}});
  while (!requests.empty()) {
    for (const StorageResult& result : execute_batch(requests, false, true)) {
      if (request.is_catch_up && result.status.code() == StatusCode::kCorruption) continue;
      if (!result.status.ok()) return std::unexpected(result.status);
    }
  }
  return StoreBlockResult{request.block.size()};
}

Result<uint64_t> BatchExecutor::drop_purged(const PurgedRange& range,
                                            const std::vector<StorageRequest>& block) {
  Result<Garbage> found = find_purged(engine_, range);
  if (!found) return std::unexpected(found.error());
  if (!found->keys.empty()) {
    std::set<std::string> kept;
    for (const StorageRequest& request : block) {
      const auto& merge = std::get<MergeRecord>(request.op);
      const auto record = RecordView::parse(merge.record);
      if (record && record->version == kNeverWritten) continue;  // it replaces nothing
      kept.insert(data_key(merge.partition, merge.key));
    }
    std::erase_if(found->keys, [&](const std::string& key) { return kept.contains(key); });
  }
  const auto purged = purged_with(range.partition, range.hlc);
  if (!purged) return purged;
  if (Status removed = remove(*found, range.partition, *purged); !removed.ok()) {
    return std::unexpected(std::move(removed));
  }
  return purged;
}

Status BatchExecutor::drop_missed(const PurgedRange& range) {
  return remove(*find_purged(engine_, range, true), range.partition,
                purged_with(range.partition, 0).value_or(0));
}

std::vector<StorageResult> BatchExecutor::execute_batch(std::vector<StorageRequest>& requests,
                                                        bool sync, bool is_bulk) {
  Batch batch(std::move(requests), &overview_);
  requests = batch.load(engine_, value_bytes_max_);
  batch.run();
  std::vector<Mutation> mutations = batch.take_mutations();
  if (batch.changes_records()) {
    std::ranges::move(overview_.typed.unsaved(), std::back_inserter(mutations));
    mutations.push_back({summary_key(), encode_summary(overview_)});
  }
  if (is_bulk) {
    for (Mutation& mutation : mutations) mutation.is_cold = true;
  }
  if (!mutations.empty()) {
    const bool synced = sync || (!is_bulk && batch.changes_meta());
    disk_mark_min_ = std::max(disk_mark_min_, batch.disk_mark_min());
    const Status written = write(std::move(mutations), synced);
    if (written.ok()) {
      if (batch.changes_records()) overview_.typed.set_saved();
      deleted_bytes_ += batch.deleted_bytes();
    } else {
      batch.fail(written);
    }
  }
  return finish(batch);
}

Status BatchExecutor::sync() {
  if (!has_unsynced_) return {};
  const Status synced = engine_.sync();
  if (synced.ok()) {
    has_unsynced_ = false;
    disk_mark_ = batches_;
  }
  return synced;
}

}  // namespace torc::storage
