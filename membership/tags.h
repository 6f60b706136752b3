// Tags: what a member says about itself to programs, such as role=web. They travel with every rumor
// about it, so they are small. Plain values and pure functions.
#pragma once

#include <cstddef>
#include <expected>
#include <map>
#include <string>
#include <string_view>

namespace torc::membership {

// A key has ASCII letters, digits and `_-./`. A value is UTF-8 without control characters.
using Tags = std::map<std::string, std::string>;

// Of encode_tags().
constexpr size_t kTagsBytesMax = 512;

// "key=value" for each tag, with a line feed between two.
std::string encode_tags(const Tags& tags);

// `tags` after the changes, which are lines "key=value"; "key=" removes a tag. Without tags, that
// is the inverse of encode_tags(). The error quotes nothing but a valid key.
std::expected<Tags, std::string> change_tags(Tags tags, std::string_view changes);

}  // namespace torc::membership
