// How the elements of each type stand in an ordered map. Numbers in keys have their highest byte
// first. Pure.
//   hash        the name's hash (6 bytes) and the name -> the value. Behind all these, two entries
//   for
//               each lifetime: kNameHashEnd - 1, 'n' and the field's key -> the expiry; and
//               kNameHashEnd - 1, 't', the expiry and the field's key -> the value's size (a
//               varint)
//   set         the name's hash and the name -> nothing
//   sorted set  'n', the name's hash and the name -> the score, as in a flat value; and behind all
//               these 's', the score in a form that sorts and the name -> nothing
//   list        a position, of one or more digits of 8 bytes -> the element
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/tree/pages.h"
#include "storage/types/collection.h"

namespace torc::storage::tree {

// Hashes of names are below it, and so are the cursors of scans.
constexpr uint64_t kNameHashEnd = uint64_t{1} << 48;

std::string name_key(ValueType type, std::string_view name);
// Not above the keys of all names with this hash or a higher one. REQUIRES: hash < kNameHashEnd
std::string name_key_from(ValueType type, uint64_t hash);
uint64_t hash_in(ValueType type, std::string_view key);
std::string_view name_in(ValueType type, std::string_view key);

// Of the two entries for the lifetime of the field with this name_key().
std::string lifetime_key(std::string_view name_key);
std::string expiry_key(uint64_t expiry_ms, std::string_view name_key);
uint64_t expiry_in_key(std::string_view expiry_key);
// Of either.
std::string_view name_key_in(std::string_view key);
std::string expiry_value(uint64_t expiry_ms);
// 0 for none.
uint64_t expiry_in_value(std::optional<std::string_view> value);

std::string score_key(const ScoredMember& member);
// Above the keys of all members with this score, and not above the others behind them.
std::string score_key_behind(double score);
ScoredMember member_in(std::string_view score_key);
std::string score_value(double score);
double score_in(std::string_view value);

// So many places to the right of the key of an element; to the left if negative.
std::string position_beside(std::string_view key, int64_t distance);
// Repeated insertion before or behind one element does not make these longer.
std::string position_between(std::string_view left, std::string_view right);

// The bytes of all names and values, or of all elements of a list, from those of the map.
uint64_t content_bytes(ValueType type, size_t size, uint64_t key_bytes, uint64_t value_bytes);

// Whether a flat value may be stored as it is.
bool stays_flat(ValueType type, std::string_view flat, const TreeLimits& limits);
// A root without pages that has its elements; nullopt if it is malformed.
std::optional<std::string> root_of(ValueType type, std::string_view flat, const TreeLimits& limits);

}  // namespace torc::storage::tree
