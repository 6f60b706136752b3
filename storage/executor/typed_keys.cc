#include "storage/executor/typed_keys.h"

#include <algorithm>
#include <string>

#include "storage/keys/key_codec.h"

namespace torc::storage {
namespace {

constexpr int kBlockBits = 3;
constexpr int kKeyBits = 9;

struct Place {
  uint32_t block;
  uint32_t bit;
};

Place place_of(std::string_view engine_key) {
  const DataKey key = *decode_data_key(engine_key);
  return {key.partition << kBlockBits | key.position >> (32 - kBlockBits),
          key.position << kBlockBits >> (32 - kKeyBits)};
}

}  // namespace

Result<TypedKeys> TypedKeys::load(Engine& engine) {
  TypedKeys keys;
  const KeyRange range = typed_range();
  Status status;
  const Status scanned =
      engine.scan(range.begin, range.end, [&](std::string_view key, std::string_view bits) {
        const auto block = decode_typed_key(key);
        if (!block || bits.size() != Block().size() / 8) {
          status = {StatusCode::kCorruption, "malformed marks of causal and locked keys"};
          return false;
        }
        Block& loaded = keys.blocks_[*block];
        for (size_t i = 0; i < loaded.size(); ++i) loaded[i] = bits[i / 8] >> i % 8 & 1;
        return true;
      });
  if (!scanned.ok()) return std::unexpected(scanned);
  if (!status.ok()) return std::unexpected(status);
  return keys;
}

bool TypedKeys::may_hold(std::string_view engine_key) const {
  const std::lock_guard lock(*mutex_);
  if (holds_all_ || blocks_.empty()) return holds_all_;
  const Place place = place_of(engine_key);
  const auto block = blocks_.find(place.block);
  return block != blocks_.end() && block->second[place.bit];
}

void TypedKeys::add(std::string_view engine_key) {
  const Place place = place_of(engine_key);
  const std::lock_guard lock(*mutex_);
  Block& block = blocks_[place.block];
  if (block[place.bit]) return;
  block.set(place.bit);
  if (std::ranges::find(unsaved_, place.block) == unsaved_.end()) unsaved_.push_back(place.block);
}

std::vector<Mutation> TypedKeys::unsaved() const {
  std::vector<Mutation> mutations;
  mutations.reserve(unsaved_.size());
  for (const uint32_t number : unsaved_) {
    const Block& block = blocks_.at(number);
    std::string bits(block.size() / 8, '\0');
    for (size_t i = 0; i < block.size(); ++i) {
      if (block[i]) bits[i / 8] = static_cast<char>(bits[i / 8] | 1 << i % 8);
    }
    mutations.push_back({typed_key(number), std::move(bits)});
  }
  return mutations;
}

}  // namespace torc::storage
