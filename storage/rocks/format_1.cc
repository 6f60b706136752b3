#include "storage/rocks/format_1.h"

#include <endian.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "storage/hlc.h"
#include "storage/key_codec.h"
#include "storage/old_record.h"
#include "storage/reconcile.h"
#include "storage/record.h"
#include "storage/record.pb.h"

namespace torc::storage {
namespace {

// Values of the daemon, as the two formats name them. Both are 64 bits, little-endian.
constexpr std::string_view kFormat1CeilingName = "hlc_ceiling";
constexpr std::string_view kFormat2FloorName = "expiry_floor";
// How far ahead of its HLC a daemon of format 1 stored the ceiling.
constexpr int64_t kFormat1CeilingAheadMs = 4'000;

// Format 1 ended keys by the HLC, which may be far ahead of the time. With the floor where the HLC
// was, those keys stay expired, and the others keep what was left of their lifetimes.
std::string floor_for_ceiling(std::string_view ceiling) {
  uint64_t number = 0;
  std::memcpy(&number, ceiling.data(), sizeof number);
  number = htole64(std::max<int64_t>(Hlc::to_ms(le64toh(number)) - kFormat1CeilingAheadMs, 0));
  std::string floor(sizeof number, '\0');
  std::memcpy(floor.data(), &number, sizeof number);
  return floor;
}

}  // namespace

std::optional<uint32_t> Format1Translator::partition_of(std::string_view key) {
  if (key.size() < kPartitionPrefixBytes || !key.starts_with(data_range().begin)) return {};
  uint32_t partition = 0;
  std::memcpy(&partition, key.data() + 1, sizeof partition);
  partition = be32toh(partition);
  return partition < kPartitionsMax ? std::optional(partition) : std::nullopt;
}

Status Format1Translator::translate(std::string_view key, std::string_view value,
                                    std::vector<Mutation>& out) {
  const auto add = [&](std::string new_key, std::string new_value) {
    out.push_back({.key = std::move(new_key), .value = std::move(new_value), .is_cold = true});
  };
  if (key.starts_with(meta_key({}))) {
    add(std::string(key), std::string(value));
    if (key == meta_key(kFormat1CeilingName) && value.size() == sizeof(uint64_t))
      add(meta_key(kFormat2FloorName), floor_for_ceiling(value));
    return {};
  }
  const std::optional<uint32_t> partition = partition_of(key);
  if (!partition) return {StatusCode::kCorruption, "a key is not one of format 1"};
  if (value.empty()) return {StatusCode::kCorruption, "an empty record"};
  auto record = parse_old(value);
  if (!record) return record.error();
  // 0 means never, and the HLC 1 was the time of what had expired when it was written.
  if (uint64_t& at = record->old->expiry.expires_at; at != 0)
    at = std::max<int64_t>(Hlc::to_ms(at), 1);

  add(data_key(*partition, key.substr(kPartitionPrefixBytes)), encode(*record));
  version_bound_ = std::max(version_bound_, newest_hlc(*record));
  return {};
}

void Format1Translator::finish(std::vector<Mutation>& out) const {
  if (version_bound_ == 0) return;  // a store without records has no summary
  pb::StoreSummary summary;
  summary.set_version_bound(version_bound_);
  out.push_back({.key = summary_key(), .value = summary.SerializeAsString()});
}

}  // namespace torc::storage
