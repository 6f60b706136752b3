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

// Positions from `begin` up to, and without, `end`.
struct Range {
  size_t begin = 0;
  size_t end = 0;

  size_t size() const { return end - begin; }
  bool operator==(const Range&) const = default;
};
// From index `first` to index `last` of so many elements. Negative ones count from the end.
Range range_of(int64_t first, int64_t last, size_t size);
// The same for the bytes of a string. As in Redis 7, an end before the value stands for its first
// byte, unless the range is reversed.
Range byte_range_of(int64_t first, int64_t last, size_t size);

// Finds names among elements that grow at their end, of which one in `stride` is a name. The first
// searches go through them; more are worth a table.
class NameIndex {
 public:
  explicit NameIndex(const Elements& elements, size_t stride = 1)
      : elements_(elements), stride_(stride) {}

  std::optional<size_t> find(std::string_view name);

 private:
  const Elements& elements_;
  const size_t stride_;
  size_t searches_ = 0;
  size_t indexed_ = 0;  // elements
  std::unordered_map<std::string_view, size_t, KeyHash> places_;
};

inline uint64_t work_to_sort(size_t count) {
  return count * std::bit_width(count);
}

// Before a reply of elements that a command has combined or sorted: a long one is a listing.
template <typename All, typename Name = std::identity>
void expect_names(Call& call, const All& all, uint64_t frame_bytes, Name name_of = {}) {
  uint64_t bytes = 0;
  for (const auto& one : all) bytes += std::invoke(name_of, one).size();
  if (const uint64_t likely = bytes + frame_bytes * all.size(); likely > call.keyspace.room)
    call.expect_listing(bytes, likely);
}

// The words from number `first` on.
Elements words_from(const Call& call, size_t first);

// An integer whose sign tells a direction. Fails for the lowest, which has no opposite.
int64_t negatable_at(Call& call, size_t i);

// A name as an error shows it.
std::string quoted_name(std::string_view name);
// Of OBJECT, XGROUP and XINFO: the error if the subcommand is unknown, or takes another number of
// words.
std::string flaw_of_subcommand(const Arguments& arguments);

// So many different positions of `size`, or all; with a negative count, that many which may repeat.
std::vector<size_t> pick_at_random(Call& call, int64_t count, size_t size);

// The words behind the key of HRANDFIELD, SRANDMEMBER and ZRANDMEMBER.
struct PickOptions {
  std::optional<int64_t> count{};
  bool with_values = false;

  // `with` is the option that asks for values, if there is one.
  static PickOptions of(Call& call, std::string_view with = {});
};
// Begins a reply of so many names, each with its value if `with_values`; begin_pair() comes before
// each.
void begin_pairs(Call& call, size_t count, bool with_values);
void begin_pair(Call& call, bool with_values);

// The words of HSCAN, SSCAN and ZSCAN.
struct ScanOptions {
  uint64_t cursor = 0;
  size_t count = 10;
  std::optional<Glob> pattern{};
  bool with_values = true;  // or scores

  static ScanOptions of(Call& call, ValueType type);
  bool wants(Call& call, std::string_view name) const;
};
void answer_scan(Call& call, uint64_t cursor, const Elements& found);

// The words of LMPOP, ZMPOP, BLMPOP and BZMPOP.
struct PopOptions {
  Range keys;  // their words
  bool is_from_end = false;
  size_t count = 1;

  static PopOptions of(Call& call, ValueType type);
};
// Of these words, the first that names a key with a value; 0: none does.
size_t first_filled(Call& call, ValueType type, Range keys);
// Of the word LEFT or RIGHT.
bool is_right(Call& call, size_t i);

}  // namespace torc::node::commands
