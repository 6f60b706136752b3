#include "daemon/input/text.h"

namespace torc::input {

std::string plain_text(std::string_view saved) {
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  if (saved.starts_with(kByteOrderMark)) saved.remove_prefix(kByteOrderMark.size());
  std::string text;
  text.reserve(saved.size());
  for (size_t at = 0; at < saved.size(); ++at) {
    if (!saved.substr(at).starts_with("\r\n")) text += saved[at];
  }
  return text;
}

std::string_view trimmed(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r\n";
  const size_t first = text.find_first_not_of(kBlanks);
  if (first == std::string_view::npos) return text.substr(text.size());
  return text.substr(first, text.find_last_not_of(kBlanks) + 1 - first);
}

std::string lower_case(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return lower;
}

}  // namespace torc::input
