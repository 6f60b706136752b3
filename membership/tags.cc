#include "membership/tags.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>

namespace torc::membership {
namespace {

bool is_tag_key(std::string_view key) {
  constexpr std::string_view kAllowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./";
  return !key.empty() && key.size() < kTagsBytesMax && key.find_first_not_of(kAllowed) == key.npos;
}

// Prometheus refuses a whole page for one label that is not UTF-8.
bool is_tag_value(std::string_view text) {
  // By the length of a sequence. Below these are overlong forms, and the control characters.
  constexpr std::array<uint32_t, 5> kLeast = {0x20, UINT32_MAX, 0xa0, 0x800, 0x10000};
  while (!text.empty()) {
    const auto first = static_cast<uint8_t>(text.front());
    const auto ones = static_cast<size_t>(std::countl_one(first));
    const size_t length = std::max<size_t>(ones, 1);
    if (ones >= kLeast.size() || length > text.size()) return false;
    uint32_t code = first & 0x7fU >> ones;
    for (const char c : text.substr(1, length - 1)) {
      if ((c & 0xc0) != 0x80) return false;
      code = code << 6 | (c & 0x3f);
    }
    const bool is_surrogate = code >= 0xd800 && code <= 0xdfff;
    if (code < kLeast.at(ones) || code == 0x7f || is_surrogate || code > 0x10ffff) return false;
    text.remove_prefix(length);
  }
  return true;
}

}  // namespace

std::string encode_tags(const Tags& tags) {
  std::string text;
  for (const auto& [key, value] : tags) text += (text.empty() ? "" : "\n") + key + "=" + value;
  return text;
}

std::expected<Tags, std::string> change_tags(Tags tags, std::string_view changes) {
  while (!changes.empty()) {
    const std::string_view line = changes.substr(0, changes.find('\n'));
    changes.remove_prefix(std::min(line.size() + 1, changes.size()));
    const size_t equals = line.find('=');
    const std::string key(line.substr(0, equals));
    if (equals == line.npos || !is_tag_key(key))
      return std::unexpected("a tag is KEY=VALUE, with letters, digits and _-./ in the key");
    const std::string_view value = line.substr(equals + 1);
    if (!is_tag_value(value))
      return std::unexpected("the value of '" + key + "' must be UTF-8 without control characters");
    if (value.empty()) {
      tags.erase(key);
    } else {
      tags[key] = value;
    }
  }
  if (const size_t bytes = encode_tags(tags).size(); bytes > kTagsBytesMax) {
    return std::unexpected("the tags of a member have at most " + std::to_string(kTagsBytesMax) +
                           " bytes together, and these would have " + std::to_string(bytes));
  }
  return tags;
}

}  // namespace torc::membership
