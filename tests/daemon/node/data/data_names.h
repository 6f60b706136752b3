// The members and records that the tests of the data path use. Plain values.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "storage/record.h"
#include "tests/daemon/node/member_names.h"

namespace torc::node {

inline std::string name_of_member(int member) {
  return "n" + std::to_string(member);
}

inline storage::Version version_at(uint64_t hlc, int member) {
  return {hlc, id_of(member)};
}
inline std::string record_of(std::string_view value, storage::Version version) {
  return storage::encode({.version = version, .tombstone = false, .value = value, .expiry = {}});
}
inline std::string tombstone_of(storage::Version version) {
  return storage::encode({.version = version, .tombstone = true, .value = {}, .expiry = {}});
}

}  // namespace torc::node
