// The lifetimes of the fields of a hash. A hash that has any is a root, whatever its size, and has
// two more entries for each (tree_layout.h). A field is over only once end_fields() has noted that
// in the root, so what a root shows does not depend on the time. Times are ms since the Unix epoch;
// an expiry of 0 is none. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/records/record.h"
#include "storage/tree/ordered_map.h"

namespace torc::storage {

// ---- Records

// As for a hash without any, if it is another value, or only a head.
inline tree::Lifetimes lifetimes_of(const RecordView& record) {
  return record.type == ValueType::kHash ? tree::lifetimes_in(record.value) : tree::Lifetimes();
}

// The record of a hash expires with its last field at the latest, so that all which looks only at
// heads takes it for gone. Returns that time, and keeps the key's own expiry in the root.
uint64_t stamp_expiry(std::string& hash, uint64_t key_expiry_ms);
// The key's own expiry.
inline uint64_t key_expiry_of(const RecordView& record) {
  const tree::Lifetimes lifetimes = lifetimes_of(record);
  return lifetimes.count != 0 ? lifetimes.key_expiry_ms : record.expiry_ms;
}

// Of a key with this value, or of one of its fields; 0: none has any.
inline uint64_t first_expiry(uint64_t key_expiry_ms, ValueType type, std::string_view value) {
  const uint64_t field_ms =
      type == ValueType::kHash ? tree::lifetimes_in(value).first_ms : UINT64_MAX;
  return field_ms == UINT64_MAX || (key_expiry_ms != 0 && key_expiry_ms < field_ms) ? key_expiry_ms
                                                                                    : field_ms;
}

struct EndedFields {
  std::string root;
  bool shows_fewer = false;
};
// Ends all fields that expire by `past_ms`, at the cost of a few lookups. If `may_remove`, it also
// removes some hundred of those that have ended. kBusy: pages are lacking.
Result<EndedFields> end_fields(std::string_view key, std::string_view root, uint64_t past_ms,
                               bool may_remove, PageSource& pages);

// How many of the fields that have ended are removed, those that ended first. The removal stops
// behind the field with which names and values reach `bytes_max`.
struct Removal {
  size_t fields_max = 0;
  uint64_t bytes_max = 0;
  // Whether the caller has noted a change of the field with this tree::name_key(). Such a field
  // counts among `fields_max`, and is left alone.
  std::function<bool(std::string_view name_key)> is_changed{};
};
// Notes the removal in `map`, which was made of the arguments that follow it. REQUIRES: at least
// `fields_max` fields of that root have ended.
tree::OrderedMap::Fault remove_ended(const Removal& removal, tree::OrderedMap& map,
                                     std::string_view key, std::string_view root, PageSource* pages,
                                     const tree::Layers& layers = {});

// ---- Single fields

struct HashField {
  std::string_view value{};
  uint64_t expiry_ms = 0;
};

// Notes the change of the field with this tree::name_key(). `before` may have ended.
void change_field(tree::OrderedMap& map, std::string_view name_key,
                  const std::optional<HashField>& before, const std::optional<HashField>& after);
// Finds out when the last field of a changed root expires, if that matters and is unknown.
tree::OrderedMap::Fault find_last_expiry(std::string_view key, tree::LayeredRoot& changed,
                                         PageSource* pages);

// ---- Whole hashes

// As walk_collection(), with the expiry of each field, and without those that have ended.
using FieldsVisitor =
    std::function<Status(std::vector<std::string> arguments, std::span<const uint64_t> expiries)>;
Status walk_fields(std::string_view key, std::string_view root, PageSource& pages,
                   const FieldsVisitor& take);

// On its way into a key, such a hash is flat, with one more element: the expiries, of 8 bytes each.
bool carries_lifetimes(ValueType type, std::string_view flat);
// Nullopt if it has more than `bytes_max`, or cannot be read.
std::optional<std::string> flat_with_lifetimes(std::string_view key, std::string_view root,
                                               PageSource& pages, size_t bytes_max);
// The next two REQUIRE that it carries lifetimes, and is well formed.
void shift_lifetimes(std::string& flat, int64_t by_ms);
// Of the fields that outlive `past_ms`; nullopt if none does.
std::optional<std::string> root_with_lifetimes(std::string_view flat, uint64_t past_ms,
                                               const TreeLimits& limits);

}  // namespace torc::storage
