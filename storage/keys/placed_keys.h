// Reserved keys that name their partition, where all others lie by their hash: the decisions on
// transactions, and the pages of large collections. Pure.
//   kReservedPrefix | 'D' | partition (4) | ballot (16)
//   kReservedPrefix | 'P' | partition (4) | generation (8) | number (8) | the collection's key
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/common/version.h"
#include "storage/keys/key_codec.h"

namespace torc::storage {

// Such a key is longer than its collection's plain name by at most so much.
constexpr size_t kPlacedKeyBytes = 64;

std::string decision_key(uint32_t partition, const Version& ballot);
bool is_decision_key(std::string_view key);
// REQUIRES: is_decision_key(key).
Version ballot_of_decision(std::string_view key);

// All pages that one value of a key has had, since it was made or last replaced as a whole.
struct Generation {
  uint32_t partition = 0;
  uint64_t id = 0;
  std::string key{};

  auto operator<=>(const Generation&) const = default;
};
std::string page_key(const Generation& generation, uint64_t number);
bool is_page_key(std::string_view key);
// REQUIRES: is_page_key(key).
Generation generation_of_page(std::string_view key);
// REQUIRES: is_page_key(key).
uint64_t number_of_page(std::string_view key);
// A key that stands for this page and 63 others of its generation. They share its position, so that
// a scan passes them with one seek. REQUIRES: is_page_key(key).
std::string neighbours_of_page(std::string_view key);
// Sorts behind the keys of all pages, and before all later keys.
std::string behind_page_keys();

// Nullopt for any other key.
std::optional<uint32_t> named_partition(std::string_view key);

}  // namespace torc::storage
