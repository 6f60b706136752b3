#include "daemon/node/values/numbers.h"

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <cstdlib>
#include <limits>
#include <vector>

namespace torc::node {
namespace {

// A longer text counts as no number, so that a value with very many digits takes no time to parse.
constexpr size_t kFloatBytesMax = 5 * 1024 - 1;

// Returns the digits of a positive whole number. It uses Horner's rule, on 29 bits at a time.
std::string digits_of(long double whole) {
  constexpr int kBits = 29;
  constexpr uint64_t kBase = 1'000'000'000;  // The base must be above 2^kBits.
  std::vector<uint64_t> groups;              // The lowest group comes first.
  int bits = 0;
  for (long double rest = std::frexp(whole, &bits); bits > 0; bits -= kBits) {
    const int shift = std::min(bits, kBits);
    rest *= 1 << shift;
    auto carry = static_cast<uint64_t>(rest);
    rest -= carry;
    for (uint64_t& group : groups) {
      carry += group << shift;
      group = carry % kBase;
      carry /= kBase;
    }
    if (carry != 0) groups.push_back(carry);
  }
  std::string text;
  for (; !groups.empty(); groups.pop_back()) text.append(std::to_string(kBase + groups.back()), 1);
  return text.erase(0, text.find_first_not_of('0'));
}

// Writes a number as Redis does: with 17 decimals, without an exponent, and without trailing zeros.
std::string to_text(long double number) {
  // No long double of that size has a fraction. Near 1e300, to_chars() takes 35 times as long as
  // for a small number.
  if (std::fabs(number) >= 0x1p113L) return (number < 0 ? "-" : "") + digits_of(std::fabs(number));
  char buffer[64];
  const auto [end, error] =
      std::to_chars(buffer, buffer + sizeof(buffer), number, std::chars_format::fixed, 17);
  if (error != std::errc()) return {};
  std::string text(buffer, end);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text == "-0" ? "0" : text;
}

}  // namespace

std::optional<long double> parse_float(std::string_view number) {
  if (number.empty() || number.size() > kFloatBytesMax) return std::nullopt;
  const std::string text(number);
  if (std::isspace(static_cast<unsigned char>(text[0])) != 0) return std::nullopt;
  char* end = nullptr;
  errno = 0;
  // Beyond the range of a double, strtold() takes up to 0.1 ms; strtod() gives up at once.
  const double about = std::strtod(text.c_str(), &end);
  const bool is_out_of_range = errno == ERANGE;
  if (end != text.data() + text.size() || std::isnan(about)) return std::nullopt;
  if (is_out_of_range) return std::isinf(about) ? std::nullopt : std::optional(0.0L);
  return std::strtold(text.c_str(), nullptr);
}

std::optional<std::string> float_text(long double number) {
  if (!(std::fabs(number) <= std::numeric_limits<double>::max())) return std::nullopt;
  return to_text(number);
}

std::optional<double> parse_score(std::string_view number) {
  if (number.empty()) return std::nullopt;
  errno = 0;
  const auto score = parse_loose_score(number);
  if (score && errno == ERANGE && (std::isinf(*score) || *score == 0)) return std::nullopt;
  return score;
}

std::optional<double> parse_loose_score(std::string_view number) {
  if (number.size() > kFloatBytesMax) return std::nullopt;
  const std::string text(number);
  // strtod() would accept leading blanks and hexadecimal numbers.
  if (std::isspace(static_cast<unsigned char>(text[0])) != 0 || text.contains('x') ||
      text.contains('X'))
    return std::nullopt;
  char* end = nullptr;
  const double score = std::strtod(text.c_str(), &end);
  if (end != text.data() + text.size() || std::isnan(score)) return std::nullopt;
  return score;
}

}  // namespace torc::node
