#include "daemon/shell/large_requests.h"

#include <algorithm>
#include <optional>
#include <variant>

#include "storage/key_codec.h"

namespace torc::shell {
namespace {

using storage::StorageRequest;
using storage::StorageResult;

constexpr char kSeemsLarge[] = "the record seems large";
constexpr uint64_t kStoredBytesMin = 16 << 10;  // a large record may be compressed to this

bool is_of_large_record(const StorageResult& result) {
  if (const auto* read = std::get_if<storage::ReadRecordResult>(&result.value))
    return read->record.size() + read->left_out >= storage::kLargeRecordBytes;
  if (const auto* reads = std::get_if<storage::ReadRecords>(&result.value)) {
    return std::ranges::any_of(
        reads->items, [](const auto& item) { return item.bytes >= storage::kLargeRecordBytes; });
  }
  if (const auto* merges = std::get_if<storage::MergeRecordsResult>(&result.value)) {
    return std::ranges::any_of(merges->results, [](const auto& merge) {
      return merge && merge->read_bytes >= storage::kLargeRecordBytes;
    });
  }
  const auto* merge = std::get_if<storage::MergeRecordResult>(&result.value);
  return merge != nullptr && merge->read_bytes >= storage::kLargeRecordBytes;
}

// Of a batch of small requests: whether one of them would read a record that seems large.
bool has_large_key(const storage::BatchExecutor& executor, const StorageRequest& request) {
  if (const auto* reads = std::get_if<storage::ReadRecords>(&request.op)) {
    for (size_t i = 0; i < reads->items.size(); ++i) {
      const auto key = storage::decode_data_key(reads->key_of(i));
      if (key && executor.stored_bytes(key->partition, key->key) >= kStoredBytesMin) return true;
    }
  }
  const auto* merges = std::get_if<storage::MergeRecords>(&request.op);
  return merges != nullptr && std::ranges::any_of(merges->merges, [&](const auto& merge) {
           return executor.stored_bytes(merge.partition, merge.key) >= kStoredBytesMin;
         });
}

// From what size on disk a merge is deferred. Less beside large ones that are compressed well,
// though a block of small records may then seem large, too.
uint64_t deferred_bytes_min(const std::vector<StorageResult>& results) {
  constexpr uint64_t kRatioMax = 256;  // of LZ4; a lower estimate is of a record in memory
  uint64_t bytes = kStoredBytesMin;
  for (const StorageResult& result : results) {
    const auto* merge = std::get_if<storage::MergeRecordResult>(&result.value);
    if (merge != nullptr && merge->stored_bytes > merge->read_bytes / kRatioMax)
      bytes = std::min<uint64_t>(bytes, merge->stored_bytes / 4 * 3);
  }
  return bytes;
}

// Nullopt: it is to run now.
std::optional<StorageResult> answer_if_large(const storage::BatchExecutor& executor,
                                             const StorageRequest& request,
                                             uint64_t merge_bytes_min) {
  const auto busy = [&](auto value) {
    return StorageResult{request.tag, {StatusCode::kBusy, kSeemsLarge}, std::move(value)};
  };
  // Its keys come again one by one.
  if (has_large_key(executor, request)) return busy(storage::ReadRecords());
  if (const auto* read = std::get_if<storage::ReadRecord>(&request.op); read && !read->in_order) {
    const size_t bytes = executor.stored_bytes(read->partition, read->key);
    if (bytes < kStoredBytesMin) return {};
    return busy(storage::RecordSeemsLarge{read->key, std::max(bytes, storage::kLargeRecordBytes)});
  }
  const auto* merge = std::get_if<storage::MergeRecord>(&request.op);
  if (merge == nullptr || !merge->may_be_deferred) return {};
  const size_t bytes = executor.stored_bytes(merge->partition, merge->key);
  if (bytes < merge_bytes_min) return {};
  return busy(storage::MergeDeferred{merge->key, merge->record, bytes});
}

}  // namespace

void send_back_large(const storage::BatchExecutor& executor, std::vector<StorageRequest>& rest,
                     std::vector<StorageResult>& results) {
  if (rest.empty() || std::ranges::none_of(results, is_of_large_record)) return;
  const uint64_t merge_bytes_min = deferred_bytes_min(results);
  std::erase_if(rest, [&](const StorageRequest& request) {
    auto result = answer_if_large(executor, request, merge_bytes_min);
    if (!result) return false;
    results.push_back(*std::move(result));
    return true;
  });
}

bool is_sent_back(const StorageResult& result) {
  return result.status.code() == StatusCode::kBusy && result.status.message() == kSeemsLarge;
}

}  // namespace torc::shell
