// Parses the TOML that an operator has written: the settings, or the users. It never throws. Pure.
#pragma once

#include <toml++/toml.h>

#include <expected>
#include <string>
#include <string_view>

namespace torc {

// Of the dotted keys in one table header, or in one key with its value. toml++ limits how deep
// values nest, but not keys, and it overflows the stack on a deep tree.
constexpr int kTomlDotsMax = 256;

// The error begins with the number of its line.
std::expected<toml::table, std::string> parse_toml(std::string_view saved);

}  // namespace torc
