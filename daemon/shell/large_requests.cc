#include "daemon/shell/large_requests.h"

#include <algorithm>
#include <optional>
#include <variant>

#include "storage/keys/key_codec.h"

namespace torc::shell {
namespace {

using storage::StorageRequest;
using storage::StorageResult;

constexpr char kSeemsLarge[] = "the record seems large";
constexpr uint64_t kStoredBytesMin = 16 << 10;  // a large record may be compressed to this

bool is_of_large_record(const StorageResult& result) {
  if (const auto* read = std::get_if<storage::ReadRecordResult>(&result.value))
    return read->record.size() + read->left_out >= storage::kLargeRecordBytes;
  const auto* reads = std::get_if<storage::ReadRecords>(&result.value);
  return reads != nullptr && std::ranges::any_of(reads->items, [](const auto& item) {
           return item.bytes >= storage::kLargeRecordBytes;
         });
}

bool has_large_key(const storage::BatchExecutor& executor, const storage::ReadRecords& reads) {
  for (size_t i = 0; i < reads.items.size(); ++i) {
    const auto key = storage::decode_data_key(reads.key_of(i));
    if (key && !reads.items[i].is_read &&
        executor.stored_bytes(key->partition, key->key) >= kStoredBytesMin) {
      return true;
    }
  }
  return false;
}

// Nullopt: it is to run now.
std::optional<StorageResult> answer_if_large(const storage::BatchExecutor& executor,
                                             const StorageRequest& request) {
  const auto busy = [&](auto value) {
    return StorageResult{request.tag, {StatusCode::kBusy, kSeemsLarge}, std::move(value)};
  };
  // Its keys come again one by one.
  if (const auto* reads = std::get_if<storage::ReadRecords>(&request.op))
    return has_large_key(executor, *reads) ? std::optional(busy(*reads)) : std::nullopt;
  const auto* read = std::get_if<storage::ReadRecord>(&request.op);
  const size_t bytes = read != nullptr ? executor.stored_bytes(read->partition, read->key) : 0;
  if (bytes < kStoredBytesMin) return {};
  return busy(storage::RecordSeemsLarge{read->key, std::max(bytes, storage::kLargeRecordBytes)});
}

}  // namespace

void send_back_large(const storage::BatchExecutor& executor, std::vector<StorageRequest>& rest,
                     std::vector<StorageResult>& results) {
  if (rest.empty() || std::ranges::none_of(results, is_of_large_record)) return;
  std::erase_if(rest, [&](const StorageRequest& request) {
    auto result = answer_if_large(executor, request);
    if (!result) return false;
    results.push_back(*std::move(result));
    return true;
  });
}

bool is_sent_back(const StorageResult& result) {
  return result.status.code() == StatusCode::kBusy && result.status.message() == kSeemsLarge;
}

}  // namespace torc::shell
