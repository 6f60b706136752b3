// SizeSample: estimates the bytes of a database from a few thousand of its keys, although no write
// tells what it replaces. A key is in the sample if its priority, which is its size divided by a
// hash between 0 and 1, exceeds a threshold. It then stands for at least the threshold's bytes, so
// large keys count exactly (threshold sampling: Duffield, Lund and Thorup, 2005). Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string_view>

#include "membership/instant.h"
#include "storage/requests/key_size.h"

namespace torc::node {

struct SizedKey {
  std::string_view name;  // The name is a stored one.
  uint32_t partition = 0;
  storage::KeySize size{};
};

class SizeSample {
 public:
  // The standard error is about 1 / sqrt(keys), so 3 % or less.
  static constexpr size_t kKeysMin = 1024;
  static constexpr size_t kKeysMax = 4096;

  enum class Fate : uint8_t { kCounts, kStays, kGoes };
  using Judge = std::function<Fate(uint32_t partition, Instant noted_at)>;

  // Replaces what is known of the key, unless that is newer. The key adds to bytes() if it
  // `counts`.
  void note(const SizedKey& key, bool counts, Instant now);
  // Drops the keys that have expired, and has `judge` decide on the others. Call it regularly.
  void recount(uint64_t past_ms, const Judge& judge);

  uint64_t bytes() const { return bytes_; }
  size_t keys() const { return entries_.size(); }
  // Returns true if some key stands for more than so many bytes of others, only because the
  // database was much larger when it was noted. Noting all keys again mends that.
  bool is_coarser_than(uint64_t bytes) const;

 private:
  struct Entry {
    storage::KeySize size;
    double priority;
    uint64_t weight;  // The entry stands for so many bytes.
    Instant noted_at;
    uint32_t partition;
    bool counts;

    uint64_t counted_bytes() const { return counts ? weight : 0; }
  };

  void raise_threshold();

  std::map<uint64_t, Entry> entries_;  // Their keys are hashes of the names.
  uint64_t threshold_ = 1;
  uint64_t bytes_ = 0;
};

}  // namespace torc::node
