#include "membership/tags.h"

#include <utf8.h>

#include <algorithm>

namespace torc::membership {
namespace {

bool is_tag_key(std::string_view key) {
  constexpr std::string_view kAllowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./";
  return !key.empty() && key.size() < kTagsBytesMax && key.find_first_not_of(kAllowed) == key.npos;
}

// Prometheus refuses a whole page for one label that is not UTF-8.
bool is_tag_value(std::string_view text) {
  const auto is_control = [](char32_t code) {
    return code < 0x20 || (code >= 0x7f && code < 0xa0);
  };
  return utf8::is_valid(text) && std::ranges::none_of(utf8::utf8to32(text), is_control);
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
