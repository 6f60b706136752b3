// TypedKeys: which keys may have siblings or a lock, so that a blind write looks at the record
// before it replaces it. Keys are known by a hash of 12 bits within their partition, and never
// taken back: one too many costs reads, no more. What is new is written in the batch that makes it
// so. Any thread may ask; only the one that writes changes it.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "storage/engine/engine.h"

namespace torc::storage {

class TypedKeys {
 public:
  // As the last batch has left them.
  static Result<TypedKeys> load(Engine& engine);
  // For a store of which nothing is known.
  void hold_all() { holds_all_ = true; }

  // REQUIRES: a data_key(), here and below.
  bool may_hold(std::string_view engine_key) const;
  void add(std::string_view engine_key);

  // What the next batch has to write.
  std::vector<Mutation> unsaved() const;
  // It has been written.
  void set_saved() { unsaved_.clear(); }

 private:
  // The keys of an eighth of a partition, by the next bits of their position.
  using Block = std::bitset<512>;

  std::unordered_map<uint32_t, Block> blocks_;  // those with a key
  std::vector<uint32_t> unsaved_;
  bool holds_all_ = false;
  std::unique_ptr<std::mutex> mutex_ = std::make_unique<std::mutex>();  // of blocks_
};

}  // namespace torc::storage
