#include "daemon/input/toml_text.h"

#include <algorithm>
#include <optional>

#include "daemon/input/text.h"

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

// For a line like `memory = 2GB`, of which the parser only says that it did not expect a G.
std::string_view advice_on(std::string_view text, const toml::parse_error& failure) {
  if (failure.description().contains("redefine")) return "";
  const toml::source_position& error = failure.source().begin;
  for (size_t line = 1; line < error.line && text.contains('\n'); ++line) {
    text.remove_prefix(text.find('\n') + 1);
  }
  text = text.substr(0, text.find_first_of("#\n"));
  const size_t equals = text.find('=');
  if (equals == std::string_view::npos || error.column <= equals + 1) return "";
  const std::string_view value = input::trimmed(text.substr(equals + 1));
  if (value.empty() || value.find_first_of("\"'") != std::string_view::npos) return "";
  return "; text, and a number with a unit, stand in quotes";
}

}  // namespace

std::expected<toml::table, std::string> parse_toml(std::string_view saved) {
  const auto plain = input::utf8_text(saved);
  if (!plain) return error_in(1, plain.error());
  const std::string_view text = *plain;
  if (const std::optional<size_t> at = first_dot_too_many(text)) {
    return error_in(1 + std::ranges::count(text.substr(0, *at), '\n'), "keys are nested too deep");
  }
  try {
    return toml::parse(text);
  } catch (const toml::parse_error& error) {
    return error_in(error.source().begin.line,
                    std::string(error.description()).append(advice_on(text, error)));
  }
}

}  // namespace torc
