// Generations: a map by key that forgets what was not asked for in a while, so that its size has a
// limit: all entries are young or old; when the young ones are too many, or their keys too long,
// the old ones go, and the young ones are the old ones from then on. An entry that is found becomes
// young.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "daemon/node/base/key_hash.h"

namespace torc::node {

template <typename Value>
class Generations {
 public:
  static constexpr size_t kKeyBytesMean = 256;

  // Keeps at least the `young_max` entries that were asked for last, and at most twice as many;
  // fewer if their keys have more than kKeyBytesMean bytes on average.
  explicit Generations(size_t young_max) : young_max_(young_max) {}

  // Null when there is none, or it was forgotten. Until the next call.
  Value* find(const std::string& key) {
    if (const auto young = young_.find(key); young != young_.end()) return &young->second;
    const auto old = old_.find(key);
    if (old == old_.end()) return nullptr;
    Value value = std::move(old->second);
    old_.erase(old);
    return &put(key, std::move(value));
  }
  // The same, but it does not become young.
  const Value* peek(const std::string& key) const {
    for (const auto* entries : {&young_, &old_}) {
      if (const auto at = entries->find(key); at != entries->end()) return &at->second;
    }
    return nullptr;
  }
  // Replaces what is there. Until the next call.
  Value& put(const std::string& key, Value value) {
    old_.erase(key);
    if (young_.size() >= young_max_ || key_bytes_ >= young_max_ * kKeyBytesMean) {
      forgot_ |= !old_.empty();
      old_ = std::exchange(young_, {});
      key_bytes_ = 0;
    }
    const auto [at, is_new] = young_.insert_or_assign(key, std::move(value));
    if (is_new) key_bytes_ += key.size();
    return at->second;
  }
  void erase(const std::string& key) {
    if (young_.erase(key) != 0) key_bytes_ -= key.size();
    old_.erase(key);
  }
  // Whether entries were forgotten since the last call.
  bool take_forgot() { return std::exchange(forgot_, false); }
  bool empty() const { return young_.empty() && old_.empty(); }

 private:
  const size_t young_max_;
  size_t key_bytes_ = 0;  // of the young ones
  std::unordered_map<std::string, Value, KeyHash> young_{};
  std::unordered_map<std::string, Value, KeyHash> old_{};
  bool forgot_ = false;
};

}  // namespace torc::node
