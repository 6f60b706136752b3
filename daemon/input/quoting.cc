#include "daemon/input/quoting.h"

#include <algorithm>
#include <cstdint>

#include "daemon/input/number.h"

namespace torc::input {
namespace {

bool is_word_gap(char c) {
  return c == ' ' || (c >= '\t' && c <= '\r');
}

// Inside a word, Redis takes vertical tabs and form feeds for parts of it.
bool ends_bare_word(char c) {
  return c == ' ' || c == '\t' || c == '\n' || c == '\r' || c == '"' || c == '\'';
}

char take_byte(std::string_view& line) {
  const char byte = line.front();
  line.remove_prefix(1);
  return byte;
}

// Takes what follows a backslash. REQUIRES: `line` is not empty.
char take_escaped(std::string_view& line) {
  constexpr std::string_view kLetters = "nrtba";
  constexpr std::string_view kBytes = "\n\r\t\b\a";
  const char letter = take_byte(line);
  if (letter == 'x' && line.size() >= 2) {
    if (const auto byte = to_number<uint8_t>(line.substr(0, 2), 16)) {
      line.remove_prefix(2);
      return static_cast<char>(*byte);
    }
  }
  const size_t known = kLetters.find(letter);
  return known == std::string_view::npos ? letter : kBytes[known];
}

}  // namespace

// Quotes may open anywhere in a word, and end it. Between single ones only \' is special.
std::expected<bool, std::string_view> take_word(std::string_view& line, std::string& out) {
  line = {std::ranges::find_if_not(line, is_word_gap), line.end()};
  if (line.empty()) return false;
  const std::string_view bare(line.begin(), std::ranges::find_if(line, ends_bare_word));
  out += bare;
  line.remove_prefix(bare.size());
  if (line.empty() || is_word_gap(line.front())) return true;
  const char quote = take_byte(line);
  while (!line.empty() && line.front() != quote) {
    const char byte = take_byte(line);
    const bool escapes = byte == '\\' && !line.empty() && (quote == '"' || line.front() == quote);
    out += escapes ? take_escaped(line) : byte;
  }
  if (line.empty()) return std::unexpected("a quote is not closed");
  line.remove_prefix(1);
  if (line.empty() || is_word_gap(line.front())) return true;
  return std::unexpected("a blank must follow a closing quote");
}

}  // namespace torc::input
