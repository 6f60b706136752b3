// A number with its noun, in the singular or the plural.
#pragma once

#include <cstdint>
#include <string>

namespace torc::ctl {

// "1 alarm", "2 alarms". `several`: the plural, unless it is made with an "s".
inline std::string counted(uint64_t count, const std::string& one, const char* several = nullptr) {
  return std::to_string(count) + " " + (count == 1 ? one : several ? several : one + "s");
}

}  // namespace torc::ctl
