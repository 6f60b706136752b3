// The sixteen databases. A key of database 0 is stored as it is named. Any other is
//   kReservedPrefix | 'N' | database (1) | name
// which no client can name, and is an ordinary key to all that places, copies and purges. Pure.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "storage/keys/key_codec.h"

namespace torc::storage {

using Database = uint32_t;
constexpr Database kDatabases = 16;
using DatabaseSet = std::bitset<kDatabases>;
constexpr char kDatabaseKind = 'N';
constexpr size_t kDatabasePrefixBytes = kReservedPrefix.size() + 2;

// REQUIRES: database < kDatabases.
inline std::string stored_key(Database database, std::string_view name) {
  if (database == 0) return std::string(name);
  std::string key;
  key.reserve(kDatabasePrefixBytes + name.size());
  key.append(kReservedPrefix).append({kDatabaseKind, static_cast<char>(database)}).append(name);
  return key;
}

// Of a stored key, here and below. 0 for those of torc itself, too.
inline Database database_of(std::string_view key) {
  if (key.size() < kDatabasePrefixBytes || key[kReservedPrefix.size()] != kDatabaseKind ||
      !is_reserved(key)) {
    return 0;
  }
  return static_cast<uint8_t>(key[kDatabasePrefixBytes - 1]) % kDatabases;
}

// As its clients name it.
inline std::string_view plain_name(std::string_view key) {
  return database_of(key) == 0 ? key : key.substr(kDatabasePrefixBytes);
}

// It is torc's own, and is neither listed nor counted.
inline bool is_internal(std::string_view key) {
  return is_reserved(key) && database_of(key) == 0;
}

}  // namespace torc::storage
