#include "daemon/shell/large_requests.h"

#include <algorithm>
#include <optional>

namespace torc::shell {
namespace {

using storage::StorageRequest;
using storage::StorageResult;

constexpr uint64_t kStoredBytesMin = 16 << 10;  // a large record may be compressed to this

bool is_of_large_record(const StorageResult& result) {
  if (const auto* read = std::get_if<storage::ReadRecordResult>(&result.value))
    return read->record.size() + read->left_out >= storage::kLargeRecordBytes;
  const auto* merge = std::get_if<storage::MergeRecordResult>(&result.value);
  return merge != nullptr && merge->read_bytes >= storage::kLargeRecordBytes;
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
    return StorageResult{
        request.tag, {StatusCode::kBusy, "the record seems large"}, std::move(value)};
  };
  if (const auto* read = std::get_if<storage::ReadRecord>(&request.op); read && !read->in_order) {
    const size_t bytes = executor.stored_bytes(read->partition, read->key);
    if (bytes < kStoredBytesMin) return {};
    return busy(storage::RecordSeemsLarge{read->key, std::max(bytes, storage::kLargeRecordBytes)});
  }
  const auto* merge = std::get_if<storage::MergeRecord>(&request.op);
  if (merge == nullptr || !merge->may_be_deferred) return {};
  if (executor.stored_bytes(merge->partition, merge->key) < merge_bytes_min) return {};
  return busy(storage::MergeDeferred{merge->key, merge->record});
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
  return std::holds_alternative<storage::RecordSeemsLarge>(result.value) ||
         std::holds_alternative<storage::MergeDeferred>(result.value);
}

}  // namespace torc::shell
