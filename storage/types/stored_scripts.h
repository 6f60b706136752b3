// The scripts of a cluster, all in the value of one reserved key: a list, the oldest first, whose
// elements are a letter that says for how long the script is kept, and its text. Pure.
#pragma once

#include <string>
#include <string_view>

#include "storage/keys/key_codec.h"
#include "storage/types/collection.h"

namespace torc::storage {

inline std::string scripts_key() {
  return std::string(kReservedPrefix) + "scripts";
}

// Its value is a pb::Libraries: what FUNCTION LOAD has stored.
inline std::string libraries_key() {
  return std::string(kReservedPrefix) + "libraries";
}

// Each with its letter.
inline Elements script_entries_in(std::string_view value) {
  Elements entries = decode_collection(value).value_or(Elements());
  std::erase(entries, "");
  return entries;
}

inline Elements scripts_in(std::string_view value) {
  Elements scripts = script_entries_in(value);
  for (std::string_view& script : scripts) script.remove_prefix(1);
  return scripts;
}

}  // namespace torc::storage
