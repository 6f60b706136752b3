// The value of a hash, list, set or sorted set. A large one is the root of a tree (tree/pages.h). A
// small one is flat: the number of its elements in four bytes, lowest first, and then each element
// behind its length (LEB128). There is at least one. Pure.
//   hash        field, value, field, value ... in the order in which the fields came
//   list        from left to right
//   set         by length, and then by bytes, so that numbers stand in their order
//   sorted set  by score, and then by bytes; an element is the score (IEEE 754, lowest byte first)
//               and the member
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/records/record.h"
#include "storage/tree/pages.h"

namespace torc::storage {

// As the command TYPE answers.
std::string_view name_of(ValueType type);
std::optional<ValueType> type_named(std::string_view name);

// Views into an encoded collection.
using Elements = std::vector<std::string_view>;

// The first so many elements; nullopt if the bytes hold none such.
std::optional<Elements> decode_collection(std::string_view bytes, size_t at_most = SIZE_MAX);
// As its first bytes tell; 0 if there are none.
size_t count_elements(std::string_view bytes);
// Whether the commands of this type can have left this flat value; false for a root.
bool is_well_formed(ValueType type, std::string_view bytes);
// What HSET, RPUSH, SADD or ZADD take behind the key to make it. REQUIRES: it is well formed.
std::vector<std::string> arguments_for(ValueType type, std::string_view bytes);
// The same for a collection of any size, flat or not, in batches: of a flat one all, else up to
// 1,024 elements or some 4 MiB. It ends at the first error, be it that of `take`. `pages` may drop
// all pages whenever `take` is called; those on the way from the root are then asked for again.
Status walk_collection(ValueType type, std::string_view key, std::string_view bytes,
                       PageSource& pages,
                       const std::function<Status(std::vector<std::string> arguments)>& take);
// The flat value with the elements of a root. Nullopt if it might have more than `bytes_max`, or
// cannot be read.
std::optional<std::string> flat_of(ValueType type, std::string_view key, std::string_view root,
                                   PageSource& pages, size_t bytes_max);

class CollectionWriter {
 public:
  // With room for about so many bytes.
  explicit CollectionWriter(size_t bytes = 0);

  void add(std::string_view element);
  void add(std::span<const std::string_view> elements);
  void add(double score, std::string_view member);
  // The elements of an encoded collection, without a look at each. `skipped` are its first ones.
  void add_rest(std::string_view bytes, std::span<const std::string_view> skipped = {});

  bool empty() const { return count_ == 0; }
  std::string take();

 private:
  void add_length(size_t length);

  std::string bytes_;
  size_t count_ = 0;
};

inline bool precedes_in_set(std::string_view a, std::string_view b) {
  return a.size() != b.size() ? a.size() < b.size() : a < b;
}

struct ScoredMember {
  double score = 0;
  std::string_view name{};

  // Nullopt if it is too short, or the score is no number.
  static std::optional<ScoredMember> of(std::string_view element);
  std::partial_ordering operator<=>(const ScoredMember&) const = default;
};
// With the fewest digits that read as the same number, laid out as Valkey does.
std::string score_text(double score);

}  // namespace torc::storage
