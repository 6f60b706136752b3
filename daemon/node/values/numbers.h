// Decimal numbers as Redis reads and writes them. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace torc::node {

constexpr const char* kNotAnInteger = "ERR value is not an integer or out of range";
constexpr const char* kNotAFloat = "ERR value is not a valid float";
constexpr const char* kOverflow = "ERR increment or decrement would overflow";
constexpr const char* kNoFiniteSum = "ERR increment would produce NaN or Infinity";

// Parses a number as INCRBYFLOAT does.
std::optional<long double> parse_float(std::string_view number);
// Returns nullopt beyond the range of a double, where a number has thousands of digits and takes a
// millisecond to write.
std::optional<std::string> float_text(long double number);

std::optional<double> parse_score(std::string_view number);
// Parses a bound of a range of scores. Unlike parse_score(), it accepts an empty text and a number
// that is out of range.
std::optional<double> parse_loose_score(std::string_view number);

}  // namespace torc::node
