#include "daemon/toml_text.h"

#include <algorithm>
#include <optional>

namespace torc {
namespace {

// The position of the last quote of the string that begins at `at`; beyond the text if it has none.
size_t end_of_string(std::string_view text, size_t at) {
  const char quote = text[at];
  const std::string triple(3, quote);
  const bool is_long = text.substr(at).starts_with(triple);
  for (at += is_long ? triple.size() : 1; at < text.size(); ++at) {
    if (quote == '"' && text[at] == '\\') {
      ++at;
    } else if (!is_long && text[at] == quote) {
      return at;
    } else if (text.substr(at).starts_with(triple)) {  // it may end with quotes of its own
      return std::min(text.find_first_not_of(quote, at), text.size()) - 1;
    }
  }
  return at;
}

std::optional<size_t> first_dot_too_many(std::string_view text) {
  int dots = 0;
  int brackets = 0;  // that are open
  for (size_t at = 0; at < text.size(); ++at) {
    const char next = text[at];
    if (next == '"' || next == '\'') at = end_of_string(text, at);
    if (next == '#') at = std::min(text.find('\n', at), text.size()) - 1;
    if (next == '[' || next == '{') ++brackets;
    if (next == ']' || next == '}') --brackets;
    if (next == '\n' && brackets == 0) dots = 0;
    if (next == '.' && ++dots > kTomlDotsMax) return at;
  }
  return std::nullopt;
}

std::unexpected<std::string> error_in(size_t line, std::string_view what) {
  return std::unexpected("line " + std::to_string(line) + ": " + std::string(what));
}

}  // namespace

std::expected<toml::table, std::string> parse_toml(std::string_view text) {
  if (const std::optional<size_t> at = first_dot_too_many(text)) {
    return error_in(1 + std::ranges::count(text.substr(0, *at), '\n'), "keys are nested too deep");
  }
  try {
    return toml::parse(text);
  } catch (const toml::parse_error& error) {
    return error_in(error.source().begin.line, error.description());
  }
}

}  // namespace torc
