// SortedRun: entries in the order of their keys, encoded so that they can be searched in place.
// Leaves, buffers and the tables of children are all such runs. Pure.
//
//   1 byte    the width of the numbers in a slot: 2, 4 or 8
//   4 bytes   the number of entries
//   slots     for each entry: where it ends, and the sum of the counts up to and including it
//   entries   varint: twice the key's length, plus 1 if `displaced` follows as a varint; key; value
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace torc::storage::tree {

// The count of a change is what it adds to the number of elements. Counts are unsigned and wrap
// around, so damaged ones cause no overflow.
constexpr uint64_t kInserts = 1;
constexpr uint64_t kReplaces = 0;
constexpr uint64_t kErases = UINT64_MAX;

// An entry is an element, a pending change, or a child with the number of its elements.
struct Entry {
  std::string_view key{};
  std::string_view value{};
  uint64_t count = kInserts;
  // This extra weight stands for the large value that a change turns into garbage, so that the
  // change is pushed down sooner.
  uint64_t displaced = 0;

  // Returns about the entry's encoded size, plus `displaced`.
  size_t weight() const { return key.size() + value.size() + 5 + displaced; }
};

// Combines two changes of one key into one. Returns nullopt if they cancel out.
std::optional<Entry> compose(const Entry& older, Entry newer);

template <typename Signed>
uint64_t load_number(const char* numbers, size_t i) {
  Signed number = 0;
  std::memcpy(&number, numbers + i * sizeof number, sizeof number);
  return static_cast<uint64_t>(int64_t{number});
}

class SortedRun {
 public:
  SortedRun() = default;
  // Malformed parts read as empty and set `is_damaged`, either now or when they are read.
  SortedRun(std::string_view bytes, bool& is_damaged);

  size_t size() const { return size_; }
  size_t bytes() const { return 2 * width_ * size_ + entries_.size(); }
  // REQUIRES: i < size()
  Entry operator[](size_t i) const;
  std::vector<Entry> entries(size_t begin, size_t end) const;
  std::string_view key(size_t i) const {
    // Most keys are short, and displace nothing.
    if (const uint64_t at = offset(i); at < entries_.size()) {
      const size_t head = static_cast<uint8_t>(entries_[at]);
      if ((head & 0x81) == 0 && head / 2 < entries_.size() - at)
        return {entries_.data() + at + 1, head / 2};
    }
    return (*this)[i].key;
  }
  // Returns the sum of the counts of the entries before `end`. REQUIRES: end <= size().
  uint64_t sum(size_t end) const { return end == 0 ? 0 : number(2 * end - 1); }
  uint64_t sum() const { return sum(size_); }
  // Returns the first entry from `begin` on whose key is not below `wanted`, or else `end`.
  size_t lower_bound(std::string_view wanted, size_t begin, size_t end) const;
  size_t lower_bound(std::string_view wanted) const { return lower_bound(wanted, 0, size_); }

 private:
  friend class RunWriter;

  uint64_t number(size_t i) const {
    if (width_ == 2) return load_number<int16_t>(slots_, i);
    return width_ == 4 ? load_number<int32_t>(slots_, i) : load_number<int64_t>(slots_, i);
  }
  uint64_t offset(size_t i) const { return i == 0 ? 0 : number(2 * i - 2); }
  std::string_view encoded(size_t begin, size_t end) const;

  const char* slots_ = nullptr;
  std::string_view entries_;
  size_t size_ = 0;
  size_t width_ = 0;
  bool* is_damaged_ = nullptr;
};

// RunWriter encodes a SortedRun. It takes the entries in the order of their keys.
class RunWriter {
 public:
  RunWriter(size_t entries, size_t bytes);

  void add(const Entry& entry);
  // Copies the entries in [begin, end) without decoding them. REQUIRES: they are elements or
  // changes.
  void add(const SortedRun& run, size_t begin, size_t end);
  void append_to(std::string& out) const;
  // Returns `head`, followed by the run. If the constructor's `bytes` had room for both, no second
  // buffer is allocated.
  std::string take_behind(std::string head);

 private:
  // Appends everything that stands before the entries, and reserves `more` bytes behind it.
  void append_slots(std::string& out, size_t more) const;
  uint64_t sum() const { return slots_.empty() ? 0 : slots_.back(); }

  std::vector<uint64_t> slots_;
  std::string entries_;
  uint64_t largest_count_ = 1;
};

void append_run(std::string& out, std::span<const Entry> entries);

}  // namespace torc::storage::tree
