#include "daemon/node/base/util/text.h"

#include <algorithm>

#include "membership/node_id.h"

namespace torc::node {
namespace {

bool is_unprintable(char c) {
  return c < 0x20 || c > 0x7e;  // not ASCII either
}

}  // namespace

bool is_printable(std::string_view text) {
  return std::ranges::none_of(text, is_unprintable);
}

std::string printable(std::string_view text, size_t bytes_max) {
  std::string result(text.substr(0, bytes_max));
  std::ranges::replace_if(result, is_unprintable, '?');
  return result;
}

std::string list_of(std::vector<std::string> names) {
  std::ranges::sort(names);
  std::string text;
  for (const std::string& name : names) text += (text.empty() ? "" : ", ") + name;
  return text;
}

std::string shell_word(std::string_view text) {
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           std::string_view("-_./:").contains(c);
  };
  if (!text.empty() && std::ranges::all_of(text, is_plain)) return std::string(text);
  std::string word = "'";
  for (const char c : text) word += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return word + "'";
}

std::string hex(uint64_t value) {
  return NodeId{value}.to_string();
}

}  // namespace torc::node
