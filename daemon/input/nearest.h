// The name that a mistyped word was most likely meant to be. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace torc::input {

// The name that the fewest slips of the hand turn into `word`, or else one that begins or ends with
// it, or with which it begins or ends; nullopt when none is near. Case, and '_' for '-', do not
// count. Of equally near names the first wins.
std::optional<std::string> nearest(std::string_view word, const std::vector<std::string>& names);

// "; did you mean NAME?", to end an error with; empty when no name is near.
std::string did_you_mean(std::string_view word, const std::vector<std::string>& names);

}  // namespace torc::input
