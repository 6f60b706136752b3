// A record of format 4 is, with numbers little-endian:
//   0 | flags | hlc (8) | node (8) | flush (8) | type (1) | expiry (8) | log | lock | siblings |
//   value
// All from flush to siblings are there if their flag is set; the last three stand behind their
// length (2, 2 and 4 bytes). No older record begins with 0.
#include "storage/records/record.h"

#include <cassert>
#include <tuple>
#include <utility>

#include "storage/common/fixed_bytes.h"
#include "storage/records/causal.h"
#include "storage/upgrade/old_record.h"

namespace torc::storage {
namespace {

enum RecordFlag : uint8_t {
  kIsTombstone = 1,
  kIsShed = 2,
  kHasType = 4,
  kHasExpiry = 8,
  kHasLog = 16,
  kHasLock = 32,
  kHasCausal = 64,
  kHasFlush = 128,
};
constexpr size_t kFixedBytesMin = 18;
constexpr size_t kFixedBytesMax = kFixedBytesMin + 25;

// What no writer can have meant; nullptr when the record makes sense.
const char* nonsense_in(const RecordView& record) {
  if (!record.version) return "no version";
  if (record.type > ValueType::kPagedString) return "no known type";
  if (record.tombstone && ((!record.value.empty() && record.lock.empty()) ||
                           (record.expiry_ms != 0 && record.causal.empty()) || record.is_shed ||
                           record.type != ValueType::kString)) {
    return "a tombstone with a value";
  }
  if (record.is_shed && !record.value.empty()) return "shed, but with its bytes";
  if (!record.causal.empty() && !CausalValue::parse(record.causal)) return "malformed siblings";
  return nullptr;
}

[[gnu::cold]] void refuse(Result<RecordView>& record, const char* what) {
  record =
      std::unexpected(Status(StatusCode::kCorruption, std::string("malformed record: ") + what));
}

// Each field of the view is written once, in place: to clear it first, or to copy it, takes longer
// than all else. REQUIRES: the first byte is 0.
Result<RecordView> parse_format_4(std::string_view encoded) {
  FixedReader reader(encoded);
  reader.take(1);
  const auto flags = reader.take<uint8_t>();
  const auto has = [flags](RecordFlag flag) { return (flags & flag) != 0; };
  const auto version = reader.take<Version>();
  const auto flush = has(kHasFlush) ? reader.take<uint64_t>() : 0;
  const auto type = has(kHasType) ? reader.take<ValueType>() : ValueType::kString;
  const auto expiry_ms = has(kHasExpiry) ? reader.take<uint64_t>() : 0;
  const auto log = has(kHasLog) ? reader.take(reader.take<uint16_t>()) : std::string_view();
  const auto lock = has(kHasLock) ? reader.take(reader.take<uint16_t>()) : std::string_view();
  const auto causal = has(kHasCausal) ? reader.take(reader.take<uint32_t>()) : std::string_view();
  Result<RecordView> record(std::in_place, version, has(kIsTombstone), reader.rest(), expiry_ms,
                            causal, log, has(kIsShed), type, lock, std::nullopt, flush);
  if (const char* const what = reader.is_sound() ? nonsense_in(*record) : "it is cut off")
    refuse(record, what);
  return record;
}

}  // namespace

bool RecordView::operator==(const RecordView& other) const {
  const auto without_value = [](const RecordView& record) {
    // Does not compile when a field is added.
    const auto& [written, deleted, bytes, lifetime, siblings, writes, shed, kind, holder, former,
                 flushed] = record;
    return std::tuple(written, deleted, bytes.size(), lifetime, siblings, writes, shed, kind,
                      holder, former, flushed);
  };
  return version == other.version && without_value(*this) == without_value(other) &&
         (value.data() == other.value.data() || value == other.value);
}

bool RecordView::has_siblings() const {
  return !causal.empty() && !CausalValue::parse(causal)->current().empty();
}

uint64_t RecordView::expires_at() const {
  if (expiry_ms == 0 || !lock.empty()) return 0;
  if (!tombstone) return has_siblings() ? 0 : expiry_ms;
  return has_siblings() && !CausalValue::parse(causal)->has_logged_value() ? expiry_ms : 0;
}

bool RecordView::is_live(uint64_t now_ms) const {
  if (!is_key(*this) || (is_shed && !has_siblings())) return false;
  return expires_at() == 0 || expires_at() > now_ms;
}

Result<RecordView> RecordView::parse(std::string_view encoded) {
  if (encoded.empty()) return {};
  return encoded.front() == 0 ? parse_format_4(encoded) : parse_old(encoded);
}

bool is_bare_value(std::string_view encoded) {
  if (encoded.size() < kFixedBytesMin) return false;
  return encoded[0] == 0 ? (encoded[1] & ~(kHasType | kHasLog | kHasFlush) & 0xff) == 0
                         : is_old_bare_value(encoded);
}

uint64_t flush_of(std::string_view encoded) {
  if (encoded.size() < kFixedBytesMin || encoded[0] != 0 || (encoded[1] & kHasFlush) == 0) return 0;
  return FixedReader(encoded.substr(kFixedBytesMin)).take<uint64_t>();
}

std::string encode(const RecordView& record, size_t more_bytes) {
  if (record.old) return encode_old(record);
  if (!record.version) return {};
  assert(nonsense_in(record) == nullptr && record.log.size() <= UINT16_MAX &&
         record.lock.size() <= UINT16_MAX);
  const auto flag = [](bool is_set, RecordFlag bit) { return is_set ? bit : 0; };
  const auto flags = static_cast<uint8_t>(
      flag(record.tombstone, kIsTombstone) | flag(record.is_shed, kIsShed) |
      flag(record.type != ValueType::kString, kHasType) | flag(record.expiry_ms != 0, kHasExpiry) |
      flag(!record.log.empty(), kHasLog) | flag(!record.lock.empty(), kHasLock) |
      flag(!record.causal.empty(), kHasCausal) | flag(record.flush != 0, kHasFlush));
  std::string out;
  out.reserve(kFixedBytesMax + record.log.size() + record.lock.size() + record.causal.size() +
              record.value.size() + more_bytes);
  out.push_back(0);
  append_fixed(out, flags);
  append_fixed(out, record.version);
  if ((flags & kHasFlush) != 0) append_fixed(out, record.flush);
  if ((flags & kHasType) != 0) append_fixed(out, record.type);
  if ((flags & kHasExpiry) != 0) append_fixed(out, record.expiry_ms);
  for (const std::string_view field : {record.log, record.lock}) {
    if (field.empty()) continue;
    append_fixed(out, static_cast<uint16_t>(field.size()));
    out.append(field);
  }
  if ((flags & kHasCausal) != 0) {
    append_fixed(out, static_cast<uint32_t>(record.causal.size()));
    out.append(record.causal);
  }
  out.append(record.value);
  return out;
}

}  // namespace torc::storage
