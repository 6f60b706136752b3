// A log is base | forgotten | changed | made, and then versions, the newest first. Each number has
// 8 bytes, little-endian.
#include "daemon/node/base/shared/key_log.h"

#include <algorithm>
#include <cstring>

#include "storage/common/fixed_bytes.h"
#include "storage/common/hlc.h"
#include "storage/records/causal.h"
#include "storage/records/reconcile.h"

namespace torc::node {

using storage::Version;

namespace {

KeyLog stored_log(const storage::RecordView& record, uint64_t purged) {
  const uint64_t written = record.old ? storage::newest_hlc(record) : record.version.hlc;
  if (record.old) return {.forgotten = written, .changed = written, .made = record.version.hlc};
  if (!record.version || record.is_only_log()) return {.forgotten = purged};
  if (record.log.empty() || record.log == kWeakLog)
    return {.base = written, .changed = written, .made = written};
  storage::FixedReader reader(record.log);
  return {reader.take<uint64_t>(), reader.take<uint64_t>(), reader.take<uint64_t>(),
          reader.take<uint64_t>(), reader.rest()};
}

}  // namespace

KeyLog KeyLog::of(const storage::RecordView& record, uint64_t purged) {
  KeyLog log = stored_log(record, purged);
  if (record.causal.empty()) return log;
  for (const storage::Update& update : storage::log_of(record.causal).updates)
    log.changed = std::max(log.changed, update.dot.hlc);
  return log;
}

uint64_t KeyLog::last_of(NodeId coordinator) const {
  for (storage::FixedReader reader(entries); !reader.rest().empty();) {
    if (const auto entry = reader.take<Version>(); entry.node == coordinator) return entry.hlc;
  }
  return 0;
}

std::string KeyLog::encode(const Version& ballot, bool has_effect) const {
  // Its coordinator has given up long before.
  constexpr uint64_t kKeptFor = storage::Hlc::from_ms(30'000);
  constexpr size_t kBytesMax = 1024;
  std::string out;
  out.reserve(4 * sizeof(uint64_t) + sizeof ballot + entries.size());
  for (const uint64_t time : {base, forgotten, changed, made}) storage::append_fixed(out, time);
  if (has_effect) storage::append_fixed(out, ballot);
  uint64_t dropped = forgotten;
  for (storage::FixedReader reader(entries); !reader.rest().empty();) {
    const auto entry = reader.take<Version>();
    if (has_effect && entry.node == ballot.node) continue;
    if (ballot.hlc - entry.hlc < kKeptFor && out.size() < kBytesMax) {
      storage::append_fixed(out, entry);
    } else {
      dropped = std::max(dropped, entry.hlc);
    }
  }
  std::memcpy(out.data() + sizeof base, &dropped, sizeof dropped);
  return out;
}

}  // namespace torc::node
