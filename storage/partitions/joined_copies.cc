#include "storage/partitions/joined_copies.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "storage/engine/flushes.h"
#include "storage/engine/stored_number.h"
#include "storage/keys/key_codec.h"
#include "storage/partitions/purge.h"
#include "storage/records/reconcile.h"

namespace torc::storage {
namespace {

constexpr size_t kPieceBytes = 1 << 20;

// One copy, read from the front.
class Cursor {
 public:
  Cursor(Engine& engine, KeyRange range, uint64_t purged)
      : engine_(engine), range_(std::move(range)), purged_(purged) {}

  // Null behind the last record. REQUIRES: fill() was called since the last next().
  const std::string* key() const { return at_ < piece_.size() ? &piece_[at_].first : nullptr; }
  const std::string& record() const { return piece_[at_].second; }
  void next() { ++at_; }
  // Up to which version (HLC) this copy has purged.
  uint64_t purged() const { return purged_; }

  Status fill() {
    if (at_ < piece_.size() || range_.begin.empty()) return {};
    piece_.clear();
    at_ = 0;
    size_t bytes = 0;
    const Status scanned =
        engine_.scan(range_.begin, range_.end, [&](std::string_view key, std::string_view record) {
          piece_.emplace_back(key, record);
          bytes += key.size() + record.size();
          return bytes < kPieceBytes;
        });
    // The next key behind the last one; nothing is left when the piece is not full.
    range_.begin = bytes < kPieceBytes ? std::string() : piece_.back().first + '\0';
    return scanned;
  }

 private:
  Engine& engine_;
  KeyRange range_;
  const uint64_t purged_;
  std::vector<std::pair<std::string, std::string>> piece_;
  size_t at_ = 0;
};

}  // namespace

Status visit_joined(std::span<Engine* const> copies, uint32_t partition, const LooseRecords& loose,
                    const JoinedVisitor& visit) {
  const KeyRange range = partition_range(partition);
  std::vector<Cursor> cursors;
  FlushMarks flushes;
  for (Engine* copy : copies) {
    if (Status loaded = flushes.load(*copy); !loaded.ok()) return loaded;
    const auto purged = read_number(*copy, purged_name(partition));
    if (!purged) return purged.error();
    cursors.emplace_back(*copy, range, *purged);
  }
  auto at = loose.lower_bound(range.begin);
  const auto end = loose.lower_bound(range.end);
  while (true) {
    const std::string* first = at != end ? &at->first : nullptr;
    for (Cursor& cursor : cursors) {
      if (Status filled = cursor.fill(); !filled.ok()) return filled;
      const std::string* key = cursor.key();
      if (key != nullptr && (first == nullptr || *key < *first)) first = key;
    }
    if (first == nullptr) return {};

    const std::string key = *first;
    std::string joined;
    uint64_t purged = 0;  // by those that do not have it, or only a claim to it
    for (Cursor& cursor : cursors) {
      if (cursor.key() == nullptr || *cursor.key() != key) {
        purged = std::max(purged, cursor.purged());
        continue;
      }
      const auto held = RecordView::parse(cursor.record());
      if (held && held->version == kNeverWritten) purged = std::max(purged, cursor.purged());
      if (Status done = join_into(joined, cursor.record()); !done.ok()) return done;
      cursor.next();
    }
    const auto stored = RecordView::parse(joined);
    if (!stored) return stored.error();
    if (newest_hlc(*stored) <= purged) joined.clear();
    for (; at != end && at->first == key; ++at) {
      if (Status done = join_into(joined, at->second); !done.ok()) return done;
    }
    if (joined.empty() || flushes.hides(key, joined)) continue;
    const auto record = RecordView::parse(joined);
    const auto decoded = decode_data_key(key);
    if (!record) return record.error();
    if (!decoded) return {StatusCode::kCorruption, "a stored key is malformed"};
    if (!visit(decoded->key, *record)) return {};
  }
}

}  // namespace torc::storage
