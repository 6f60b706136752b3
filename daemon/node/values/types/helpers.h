// What the commands of several types share. Pure.
#pragma once

#include <bit>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "daemon/node/base/util/glob.h"
#include "daemon/node/base/util/key_hash.h"
#include "daemon/node/values/call.h"

namespace torc::node::commands {

// A range of positions, which includes `begin` but not `end`.
struct Range {
  size_t begin = 0;
  size_t end = 0;

  size_t size() const { return end - begin; }
  bool operator==(const Range&) const = default;
};
// Returns the range from index `first` to index `last` among so many elements. Negative indexes
// count from the end.
Range range_of(int64_t first, int64_t last, size_t size);
// Like range_of(), for the bytes of a string. As in Redis 7, an end before the value stands for its
// first byte, unless the range is reversed.
Range byte_range_of(int64_t first, int64_t last, size_t size);

// NameIndex finds names in a list of elements that may grow at its end, and in which every
// `stride`-th element is a name. The first searches are linear, and later ones use a hash table.
class NameIndex {
 public:
  explicit NameIndex(const Elements& elements, size_t stride = 1)
      : elements_(elements), stride_(stride) {}

  std::optional<size_t> find(std::string_view name);

 private:
  const Elements& elements_;
  const size_t stride_;
  size_t searches_ = 0;
  size_t indexed_ = 0;  // So many elements are covered by the table.
  std::unordered_map<std::string_view, size_t, KeyHash> places_;
};

inline uint64_t work_to_sort(size_t count) {
  return count * std::bit_width(count);
}

// Called before the reply of a command that has combined or sorted elements. A long reply counts as
// a listing (Call::expect_listing()).
template <typename All, typename Name = std::identity>
void expect_names(Call& call, const All& all, uint64_t frame_bytes, Name name_of = {}) {
  uint64_t bytes = 0;
  for (const auto& one : all) bytes += std::invoke(name_of, one).size();
  if (const uint64_t likely = bytes + frame_bytes * all.size(); likely > call.keyspace.room)
    call.expect_listing(bytes, likely);
}

// Returns the words from number `first` on.
Elements words_from(const Call& call, size_t first);

// Returns an integer whose sign tells a direction. Fails the call for the lowest integer, which
// cannot be negated.
int64_t negatable_at(Call& call, size_t i);

// Returns a name as an error message shows it.
std::string quoted_name(std::string_view name);
// Returns the error if the subcommand of OBJECT, XGROUP or XINFO is unknown, or takes another
// number of words.
std::string flaw_of_subcommand(const Arguments& arguments);

// Returns `count` distinct random positions below `size`, or all if there are fewer. With a
// negative count, it returns that many positions, which may repeat.
std::vector<size_t> pick_at_random(Call& call, int64_t count, size_t size);

// The words behind the key of HRANDFIELD, SRANDMEMBER and ZRANDMEMBER.
struct PickOptions {
  std::optional<int64_t> count{};
  bool with_values = false;

  // `with` is the option that asks for values, if there is one.
  static PickOptions of(Call& call, std::string_view with = {});
};
// Begins a reply of so many names, each with its value if `with_values`. The caller must call
// begin_pair() before each name.
void begin_pairs(Call& call, size_t count, bool with_values);
void begin_pair(Call& call, bool with_values);

// The words of HSCAN, SSCAN and ZSCAN.
struct ScanOptions {
  uint64_t cursor = 0;
  size_t count = 10;
  std::optional<Glob> pattern{};
  bool with_values = true;  // In ZSCAN, the values are the scores.

  static ScanOptions of(Call& call, ValueType type);
  bool wants(Call& call, std::string_view name) const;
};
void answer_scan(Call& call, uint64_t cursor, const Elements& found);

// The words of LMPOP, ZMPOP, BLMPOP and BZMPOP.
struct PopOptions {
  Range keys;  // These words are the keys.
  bool is_from_end = false;
  size_t count = 1;

  static PopOptions of(Call& call, ValueType type);
};
// Returns the first of these words that names a key with a value, or 0 if none does.
size_t first_filled(Call& call, ValueType type, Range keys);
// Returns true if word `i` is RIGHT. Fails the call unless it is LEFT or RIGHT.
bool is_right(Call& call, size_t i);

}  // namespace torc::node::commands
