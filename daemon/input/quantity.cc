#include "daemon/input/quantity.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <optional>

#include "daemon/input/number.h"
#include "daemon/input/text.h"

namespace torc::input {
namespace {

constexpr uint64_t kAmountEnd = uint64_t{1} << 63;

// A number and the letters after it.
struct Term {
  std::string_view digits;
  double number = 0;
  std::string_view unit;
};

// Takes one from the front of `text`, with the spaces after it.
std::optional<Term> take_term(std::string_view& text) {
  Term term;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), term.number);
  if (error != std::errc() || !std::isfinite(term.number) || text.starts_with('-')) {
    return std::nullopt;
  }
  term.digits = text.substr(0, static_cast<size_t>(end - text.data()));
  text = trimmed(text.substr(term.digits.size()));
  term.unit = text.substr(0, text.find_first_of("0123456789. \t"));
  text = trimmed(text.substr(term.unit.size()));
  return term;
}

// Exact for a whole number, which a double is not above 2^53.
std::optional<uint64_t> amount_of(const Term& term, uint64_t factor) {
  if (const auto whole = to_number<uint64_t>(term.digits)) {
    if (*whole > (kAmountEnd - 1) / factor) return std::nullopt;
    return *whole * factor;
  }
  const double amount = std::round(term.number * static_cast<double>(factor));
  if (amount >= static_cast<double>(kAmountEnd)) return std::nullopt;
  return static_cast<uint64_t>(amount);
}

std::optional<uint64_t> bytes_in(std::string_view unit) {
  const std::string name = lower_case(unit);
  if (name == "b" || name == "byte" || name == "bytes") return 1;
  const size_t power = std::string_view("kmgt").find(name.front());
  const std::string_view rest = std::string_view(name).substr(1);
  const bool is_binary = rest.empty() || rest == "i" || rest == "ib";
  if (power == std::string_view::npos || (!is_binary && rest != "b")) return std::nullopt;
  uint64_t bytes = 1;
  for (size_t i = 0; i <= power; ++i) bytes *= is_binary ? 1024 : 1000;
  return bytes;
}

std::optional<uint64_t> milliseconds_in(std::string_view unit) {
  struct TimeUnit {
    std::array<std::string_view, 5> names;
    uint64_t milliseconds;
  };
  static constexpr std::array kTimeUnits = {
      TimeUnit{{"ms", "msec", "msecs", "millisecond", "milliseconds"}, 1},
      TimeUnit{{"s", "sec", "secs", "second", "seconds"}, 1'000},
      TimeUnit{{"m", "min", "mins", "minute", "minutes"}, 60'000},
      TimeUnit{{"h", "hr", "hrs", "hour", "hours"}, 3'600'000},
      TimeUnit{{"d", "day", "days"}, 86'400'000}};
  const std::string name = lower_case(unit);
  for (const TimeUnit& known : kTimeUnits) {
    if (std::ranges::count(known.names, name) != 0) return known.milliseconds;
  }
  return std::nullopt;
}

std::optional<uint64_t> size_of(std::string_view text, uint64_t bare_unit) {
  text = trimmed(text);
  const std::optional<Term> term = take_term(text);
  if (!term || !text.empty()) return std::nullopt;
  const std::optional<uint64_t> factor = term->unit.empty() ? bare_unit : bytes_in(term->unit);
  return factor ? amount_of(*term, *factor) : std::nullopt;
}

std::optional<uint64_t> duration_of(std::string_view text, uint64_t bare_unit) {
  text = trimmed(text);
  uint64_t sum = 0;
  bool is_first = true;
  do {
    const std::optional<Term> term = take_term(text);
    if (!term) return std::nullopt;
    // The 30 of "1h30" is not in the bare unit.
    if (term->unit.empty() && !(is_first && text.empty())) return std::nullopt;
    const auto factor = term->unit.empty() ? bare_unit : milliseconds_in(term->unit);
    const auto amount = factor ? amount_of(*term, *factor) : std::nullopt;
    if (!amount || *amount >= kAmountEnd - sum) return std::nullopt;
    sum += *amount;
    is_first = false;
  } while (!text.empty());
  return sum;
}

std::unexpected<std::string> is_no(std::string_view text, std::string_view what) {
  return std::unexpected("'" + std::string(text) + "' is no " + std::string(what));
}

}  // namespace

std::expected<uint64_t, std::string> parse_size(std::string_view text, uint64_t bare_unit) {
  if (const auto bytes = size_of(text, bare_unit)) return *bytes;
  return is_no(text, "size; one is written like 512MB, 2GB or 1.5GiB");
}

std::expected<uint64_t, std::string> parse_rate(std::string_view text, uint64_t bare_unit) {
  std::string_view size = trimmed(text);
  if (size.ends_with("/s") || size.ends_with("/S")) size.remove_suffix(2);
  const bool may_be_bits = size.ends_with("Kb") || size.ends_with("Mb") || size.ends_with("Gb");
  if (const auto bytes = size_of(size, bare_unit); bytes && !may_be_bits) return *bytes;
  return is_no(text, "rate; one is written in bytes, like 500kB/s, 50MB/s or 1GiB/s");
}

std::expected<std::chrono::milliseconds, std::string> parse_duration(
    std::string_view text, std::chrono::milliseconds bare_unit) {
  if (const auto sum = duration_of(text, static_cast<uint64_t>(bare_unit.count()))) {
    return std::chrono::milliseconds(static_cast<int64_t>(*sum));
  }
  return is_no(text, "duration; one is written like 500ms, 90s, 5m or 1h30m");
}

}  // namespace torc::input
