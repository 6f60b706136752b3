#include "storage/engine/sweeper.h"

#include <cassert>

#include "storage/keys/key_codec.h"

namespace torc::storage {

PurgeMark PurgeMarks::of(uint32_t partition) const {
  const Block* const block =
      partition < kPartitionsMax ? blocks_[partition / kBlockMarks].load() : nullptr;
  if (block == nullptr) return {};
  const Mark& mark = (*block)[partition % kBlockMarks];
  return {mark.hlc, mark.expired_ms};
}

void PurgeMarks::raise(uint32_t partition, const PurgeMark& mark) {
  assert(partition < kPartitionsMax && mark.covers(of(partition)));
  std::atomic<Block*>& block = blocks_[partition / kBlockMarks];
  if (block == nullptr) block = owned_.emplace_back(std::make_unique<Block>()).get();
  Mark& stored = (*block)[partition % kBlockMarks];
  stored.expired_ms = mark.expired_ms;
  stored.hlc = mark.hlc;
}

bool PurgeMarks::is_purged(std::string_view engine_key, std::string_view encoded) const {
  if (is_bare_value(encoded)) return false;
  const auto key = decode_data_key(engine_key);
  return key && is_swept(encoded, of(key->partition));
}

Sweeper::Fate Sweeper::judge(std::string_view engine_key, std::string_view encoded,
                             std::string& marker) const {
  if (flushes.hides(engine_key, encoded)) return Fate::kDrop;
  if (encoded.empty() || is_bare_value(encoded)) return Fate::kKeep;
  const auto key = decode_data_key(engine_key);
  if (!key) return Fate::kKeep;
  const auto record = RecordView::parse(encoded);
  if (!record) return Fate::kKeep;
  if (is_garbage(*record, marks.of(key->partition))) return Fate::kDrop;
  if (!can_shed(*record, past_ms)) return Fate::kKeep;
  marker = encode(shed(*record));
  return Fate::kReplace;
}

}  // namespace torc::storage
