// Numbers in text, as std::from_chars reads them: without blanks, a plus sign or "0x", and in no
// locale. A number that its type cannot hold is no number. Pure.
#pragma once

#include <charconv>
#include <concepts>
#include <optional>
#include <string_view>

namespace torc::input {

// Takes `prefix` and the number behind it off the front of `text`, or leaves `text` as it is.
template <std::integral Number>
std::optional<Number> take_number(std::string_view& text, std::string_view prefix = {},
                                  int base = 10) {
  if (!text.starts_with(prefix)) return std::nullopt;
  Number number = 0;
  const auto [end, error] = std::from_chars(text.begin() + prefix.size(), text.end(), number, base);
  if (error != std::errc()) return std::nullopt;
  text = {end, text.end()};
  return number;
}

// All of `text`.
template <std::integral Number>
std::optional<Number> to_number(std::string_view text, int base = 10) {
  const auto number = take_number<Number>(text, {}, base);
  return text.empty() ? number : std::nullopt;
}

}  // namespace torc::input
