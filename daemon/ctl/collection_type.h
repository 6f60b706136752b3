// The types of collections that a dump carries, and the command that adds to each. Constants.
#pragma once

#include <array>
#include <cstddef>
#include <string_view>

namespace torc::ctl {

struct CollectionType {
  std::string_view name;  // as TYPE answers
  std::string_view add_command;
  size_t
      words_per_entry;  // of that command: 2 for a field and its value, or a score and its member
};

inline constexpr std::array<CollectionType, 4> kCollectionTypes = {
    {{"hash", "HSET", 2}, {"set", "SADD", 1}, {"zset", "ZADD", 2}, {"list", "RPUSH", 1}}};

// Null for any other type.
inline const CollectionType* collection_type_named(std::string_view name) {
  for (const CollectionType& type : kCollectionTypes) {
    if (type.name == name) return &type;
  }
  return nullptr;
}

}  // namespace torc::ctl
